// Work over HTTP that is the same for the service and its baseline.
import { type Ask, type Headers, NDJSON } from '../ask.ts';
import { times } from './shapes.ts';

type Page = { readonly items: readonly { readonly id: string }[]; readonly nextCursor: string | null };

export const itemOf = (content: string): string => `{"content":${content}}`;

/** Does `work` for each element, `width` at a time. */
export async function forEach<T>(all: readonly T[], width: number, work: (one: T) => Promise<unknown>): Promise<void> {
  const left = all.values();
  await Promise.all(
    times(width, async () => {
      for (const one of left) await work(one);
    }),
  );
}

export async function saveStream(ask: Ask, contents: readonly string[], headers: Headers = {}): Promise<void> {
  const body = contents.map((content) => `${itemOf(content)}\n`).join('');
  const answer = await ask('POST', '/v1/items/batch', body, { ...NDJSON, prefer: 'return=minimal', ...headers });
  if (/"failed":[1-9]/.test(answer.slice(-300))) throw new Error(`Some lines failed: ${answer.slice(0, 300)}`);
}

/** The ids in the pages of a list, until it has `count`. Throws if the list ends before. */
export async function readPages(ask: Ask, path: string, count: number): Promise<string[]> {
  const ids: string[] = [];
  for (let cursor: string | null = ''; ids.length < count;) {
    if (cursor === null) throw new Error(`${path} has ${ids.length} items, and not ${count}.`);
    const page = JSON.parse(await ask('GET', cursor === '' ? path : `${path}&cursor=${cursor}`)) as Page;
    ids.push(...page.items.map(({ id }) => id));
    cursor = page.nextCursor;
  }
  return ids;
}

export async function searchAll(ask: Ask, text: string): Promise<void> {
  for (let cursor: string | null | undefined; cursor !== null;)
    cursor = (JSON.parse(await ask('POST', '/v1/events/search', JSON.stringify({ text, cursor }))) as Page).nextCursor;
}

/** Pulls and confirms `count` items of the subscription `all`. */
export async function pullAll(ask: Ask, count: number): Promise<void> {
  let done: string[] = [];
  for (let left = count; left > 0 || done.length > 0; left -= done.length) {
    const body = JSON.stringify({ max: 100, done, waitSeconds: left > 0 ? 20 : 0 });
    const { deliveries } = JSON.parse(await ask('POST', '/v1/subscriptions/all/pull', body)) as {
      deliveries: { receipt: string }[];
    };
    done = deliveries.map(({ receipt }) => receipt);
    if (left > 0 && done.length === 0) throw new Error(`${left} of ${count} items were not delivered.`);
  }
}
