// Reads all items as programs do: in pages, and from the feed.
import { setTimeout as sleep } from 'node:timers/promises';
import { createParser } from 'eventsource-parser';
import { type ItemJson, itemsShownIn, type ShownItem } from '../journal/shown-items.ts';
import { digestOfBody, isWebhook } from '../journal/webhooks.ts';
import type { Listing } from './copy.ts';

const TIMEOUT_MS = 30_000;
const FEED_TIMEOUT_MS = { least: 120_000, perItem: 5 };
const TRIES = 5;
/** Of the newest webhooks. On the nodes and in the files, all are compared. */
const ORIGINALS_READ = 200;

type Page = { readonly items: readonly ItemJson[]; readonly nextCursor: string | null };

/** All items that the service lists, the newest webhooks with their original. Throws if a request fails several times. */
export async function readListing(url: string): Promise<Listing> {
  const items: (ShownItem & { body?: string })[] = await readPages(url, 'asc');
  for (const item of items.filter(({ content }) => isWebhook(content)).slice(-ORIGINALS_READ))
    item.body = digestOfBody(await readBody(`${url}/v1/items/${item.id}/original`));
  return { items };
}

export async function readPages(url: string, order: 'asc' | 'desc'): Promise<ShownItem[]> {
  const items: ShownItem[] = [];
  for (let query = `order=${order}`; ;) {
    const text = (await readBody(`${url}/v1/items?limit=1000&${query}`)).toString();
    const page = JSON.parse(text) as Page;
    items.push(...itemsShownIn(text, page.items));
    if (page.nextCursor === null) return items;
    query = `cursor=${page.nextCursor}`;
  }
}

const inOneLine = (event: string): string => event.replaceAll('\n', ' ');

/** Reads the feed from its beginning, until it has this many items or says that it has no more. */
export async function readFeed(url: string, count: number): Promise<ShownItem[]> {
  const signal = AbortSignal.timeout(FEED_TIMEOUT_MS.least + FEED_TIMEOUT_MS.perItem * count);
  const response = await fetch(`${url}/v1/items/feed`, { signal });
  if (!response.ok || response.body === null) throw new Error(`The feed answered ${response.status}.`);
  const items: ShownItem[] = [];
  const comments = new Set<string>();
  const parser = createParser({
    onEvent: ({ data }) => items.push(...itemsShownIn(data, [JSON.parse(data) as ItemJson], inOneLine)),
    onComment: (comment) => comments.add(comment),
  });
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    parser.feed(chunk);
    if (items.length >= count || comments.has('nothing new')) return items;
  }
  throw new Error(`The feed ended after ${items.length} of ${count} items.`);
}

async function readBody(url: string): Promise<Buffer> {
  for (let tries = 1; ; tries++) {
    try {
      const answer = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      if (answer.status !== 200) throw new Error(`GET ${url} answered ${answer.status}: ${await answer.text()}`);
      return Buffer.from(await answer.arrayBuffer());
    } catch (error) {
      if (tries === TRIES) throw error;
      await sleep(500);
    }
  }
}
