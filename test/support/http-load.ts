// Saves items over HTTP, also through faults and operations, and compares what was acknowledged with what is stored.
import { expect } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';

export type StoredItem = {
  readonly id: string;
  readonly content: string;
  readonly source: string;
  readonly createdAt: string;
};

type Headers = Readonly<Record<string, string>>;

const postJson = (url: string, body: unknown, headers: Headers): Promise<Response> =>
  fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });

/** Posts a content to a service. */
export const post = (url: string, content: unknown, headers: Headers = {}): Promise<Response> =>
  postJson(`${url}/v1/items`, { content }, headers);

/** The same, but returns only the status. */
export async function statusOfPost(...args: Parameters<typeof post>): Promise<number> {
  const answer = await post(...args);
  await answer.arrayBuffer();
  return answer.status;
}

type BatchResult = { readonly status: number; readonly item?: StoredItem };

/** Posts contents as a batch. Without results, it was not started. */
export async function postBatch(url: string, contents: readonly unknown[]): Promise<BatchResult[] | undefined> {
  const answer = await postJson(`${url}/v1/items/batch`, { items: contents.map((content) => ({ content })) }, {});
  return ((await answer.json()) as { results?: BatchResult[] }).results;
}

/** All items at `url`, or those of a query, in the order of their ids. */
export async function listAll(url: string, query = ''): Promise<StoredItem[]> {
  const items: StoredItem[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page = await fetch(`${url}/v1/items?limit=1000${query}${cursor && `&cursor=${cursor}`}`);
    expect(page.status).toBe(200);
    const body = (await page.json()) as { items: StoredItem[]; nextCursor: string | null };
    items.push(...body.items);
    cursor = body.nextCursor;
  }
  return items;
}

export const contentsAt = async (url: string): Promise<string[]> => (await listAll(url)).map(({ content }) => content);

/**
 * Runs tasks concurrently, 25 at first, then one more for each that ends, up to 400. Thousands of connections at once
 * would overflow the backlog of nginx, or time out after 10 s on a busy machine.
 */
export async function inParallel<T>(count: number, work: (n: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  let [next, running] = [0, 25];
  const one = async (): Promise<void> => {
    const more: Promise<void>[] = [];
    while (next < count) {
      const n = next++;
      results[n] = await work(n);
      if (running++ < 400) more.push(one());
    }
    await Promise.all(more);
  };
  await Promise.all(Array.from({ length: running }, one));
  return results;
}

export type Counter = {
  /** Contents that were answered with 201. */
  readonly created: string[];
  /** Contents with any other response, or none. They may be stored. */
  readonly unknown: string[];
  /** The counts of other statuses and of errors. */
  readonly failures: Record<string, number>;
};

export type Load = {
  /** The number of 201 responses so far. */
  readonly count: () => number;
  /** Waits until this many further contents are saved. */
  readonly more: (count?: number) => Promise<void>;
  readonly stop: () => Promise<Counter>;
};

/** Those of all clients in this process. */
const counters: { readonly place: string; readonly counter: Counter }[] = [];
/** With the test file, because the stack of a later one can get the same port. */
const placeOf = (url: string): string => `${expect.getState().testPath} ${url}`;

/** For clients whose contents `expectStoredOnce` checks, too. */
export function newCounter(url: string): Counter {
  const counter: Counter = { created: [], unknown: [], failures: {} };
  counters.push({ place: placeOf(url), counter });
  return counter;
}

/** Posts new contents. Every client waits for its response before the next post, so a slow stack is not flooded. */
export function startLoad(url: string, clients = 16): Load {
  const counter = newCounter(url);
  const label = counters.length;
  const stopping = new AbortController();
  const running = Array.from({ length: clients }, async (_, client) => {
    for (let n = 0; !stopping.signal.aborted; n++) {
      const content = `load ${label} ${client} ${n}`;
      const result = await outcome(url, content);
      (result === '201' ? counter.created : counter.unknown).push(content);
      if (result !== '201') counter.failures[result] = (counter.failures[result] ?? 0) + 1;
    }
  });
  const count = () => counter.created.length;
  const stop = atEnd(async () => {
    stopping.abort();
    await Promise.all(running);
  });
  return {
    count,
    async more(more = 100) {
      const before = count();
      await waitFor(() => count() > before + more, { what: `${more} further contents were not saved` });
    },
    stop: async () => (await stop(), counter),
  };
}

/** Saves items before, during and after the work. No client may notice it, except with these failures. */
export async function expectUnnoticed(
  url: string,
  work: (load: Load) => Promise<unknown>,
  { clients, except = /^$/ }: { readonly clients?: number; readonly except?: RegExp } = {},
): Promise<Counter> {
  const load = startLoad(url, clients);
  await load.more();
  await work(load);
  await load.more();
  const counter = await load.stop();
  expect(Object.entries(counter.failures).filter(([failure]) => !except.test(failure))).toEqual([]);
  return counter;
}

/** Every acknowledged content of all counters, and each of the others, is stored once, and nothing else is. */
export async function expectStoredOnce(url: string, others: readonly string[] = []): Promise<void> {
  const own = counters.flatMap((one) => (one.place === placeOf(url) ? [one.counter] : []));
  const saved = [...own.flatMap(({ created }) => created), ...others];
  const sent = new Set([...saved, ...own.flatMap(({ unknown }) => unknown)]);
  const stored = Map.groupBy(await contentsAt(url), (content) => content);
  expect({
    lost: saved.filter((content) => !stored.has(content)),
    duplicate: [...stored.values()].filter(({ length }) => length > 1),
    phantom: [...stored.keys()].filter((content) => !sent.has(content)),
  }).toEqual({ lost: [], duplicate: [], phantom: [] });
}

async function outcome(url: string, content: string): Promise<string> {
  try {
    const answer = await post(url, content);
    const body = await answer.text();
    // The code of a problem, to group equal failures.
    return answer.status === 201
      ? '201'
      : `${answer.status} ${/"code":"([^"]+)"/.exec(body)?.[1] ?? body.slice(0, 200)}`;
  } catch (error) {
    return String((error instanceof Error && error.cause) || error);
  }
}
