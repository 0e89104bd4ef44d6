// The seeded traffic that each version gets. Only the log shipper retries, so whatever else is refused is lost.
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAcknowledged, send } from '../../../bench/burst.ts';
import { seededRandom } from '../../../chaos/load/random.ts';
import { event } from '../../../stack/events.ts';
import { waitFor } from '../../../stack/wait.ts';
import { whileFull } from './full-redis.ts';
import { postBatch, statusOfPost } from '../http-load.ts';
import { type JsonValue, spell } from '../json-spelling.ts';
import { hmac } from '../senders.ts';
import type { Deployment, SourceName } from './deployment.ts';

/** As GitHub does. */
const GIVE_UP_MS = 10_000;
const NDJSON = 'application/x-ndjson';

export type Content = { readonly name: string; readonly order?: string; readonly data: unknown };

type Traffic = {
  readonly contents: readonly Content[];
  readonly fillsRedis?: true;
  /** At the end, its first events are searched for with each of these texts, and erased. */
  readonly searches?: (name: string) => string[];
  /** Returns the acknowledged ones. */
  readonly send: (to: Deployment, contents: readonly Content[]) => Promise<Content[]>;
};

const events = (name: string, count: number, kind: Parameters<typeof event>[1]): Content[] =>
  Array.from({ length: count }, (_, n) => ({ name: `${name}-${n}`, data: JSON.parse(event(n, kind).body) as unknown }));

/** Changes of one order, which its handler must get one after the other. */
const changes = (order: string, count: number): Content[] =>
  events(order, count, 'small').map(({ name, data }) => ({ name, order, data }));

function large(name: string, bytes: number): Content {
  const data = Array.from({ length: bytes / 40 }, (_, n) => `vendor/lib/generated/file-${10_000_000 + n}.js`);
  return { name: `${name}-${bytes}`, data };
}

/** Changes whose first is the largest, and cannot be compressed much. */
function largestFirst(order: string, count: number, bytes: number): Content[] {
  const data = Array.from({ length: bytes / 44 }, (_, n) => hash('sha256', `${order} ${n}`, 'base64'));
  return [{ name: `${order}-whole`, order, data }, ...changes(order, count - 1)];
}

/** Values whose canonical form is easy to get wrong. */
const ODD_DATA = JSON.parse(`[
  {"__proto__": {"": null}, "10": 1, "9": 2, "a": 3, "A": 4, "\\uffff": 5, "\\ud83d\\udce6": 6},
  [0, -1.5, 0.1, 1e21, 1e-7, 9007199254740991, 5e-324],
  "Größe \\"42\\" \\\\ / \\u0000 \\u2028 \\ud83d\\udce6 cafe\\u0301",
  [[], {}, [[{"b": {"d": 1, "c": [true, false]}, "a": {}}]]]
]`) as unknown;

const SPELLED = events('spelled', 12, 'mix').map(({ name, data }) => ({ name, data: [data, ODD_DATA] }));

/** The status, or 0 without a whole response. */
async function statusOf(url: string, type: string, body: string, headers = {}): Promise<number> {
  const request = { method: 'POST', headers: { 'content-type': type, ...headers }, body };
  try {
    const response = await fetch(url, { ...request, signal: AbortSignal.timeout(GIVE_UP_MS) });
    await response.arrayBuffer();
    return response.status;
  } catch {
    return 0;
  }
}

/** Each seed gives other spaces, escapes, notations of numbers and orders of fields. A duplicate is acknowledged, too. */
function postSpelled({ url }: Deployment, contents: readonly Content[], seed: number): Promise<Content[]> {
  const random = seededRandom(seed);
  return inTurn(contents, async (content) => {
    const body = spell({ content } as JsonValue, (ways) => Math.floor(random() * ways));
    return [201, 409].includes(await statusOf(`${url}/v1/items`, 'application/json', body)) ? [content] : [];
  });
}

const linesOf = (values: readonly unknown[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('');

/** As a log shipper does: it reads only the status, and repeats the whole request a few times after a 5xx or no response. */
async function ship(
  { url }: Deployment,
  as: 'batch' | 'stream' | 'source',
  contents: readonly Content[],
): Promise<Content[]> {
  const items = contents.map((content) => ({ content }));
  const post = {
    batch: () => statusOf(`${url}/v1/items/batch`, 'application/json', JSON.stringify({ items })),
    stream: () => statusOf(`${url}/v1/items/batch`, NDJSON, linesOf(items)),
    source: () => statusOf(`${url}/v1/sources/stock`, NDJSON, linesOf(contents)),
  }[as];
  for (let tries = 0; tries < 3; tries++) {
    const status = await post();
    if (status > 0 && status < 500) return status < 300 ? [...contents] : [];
    await sleep(1_000);
  }
  return [];
}

/** Texts that are only in the path, the query and a header of a request. */
const textsAround = (name: string): [string, string, string] => [
  `Größe ${name}`,
  `jo+${name}@example.com`,
  `Müller-${name}`,
];

async function postWithTexts({ url }: Deployment, content: Content): Promise<Content[]> {
  const [path, mail, shop] = textsAround(content.name);
  const target = `${url}/v1/sources/stock/${encodeURIComponent(path)}?mail=${encodeURIComponent(mail)}`;
  const headers = { 'x-shop': Buffer.from(shop).toString('latin1') };
  const status = await statusOf(target, 'application/json', JSON.stringify([content]), headers);
  return status >= 200 && status < 300 ? [content] : [];
}

/** Signs a webhook, and returns the function that sends it. Signing during a burst would spread the burst out. */
function webhook({ port }: Deployment, source: SourceName, content: Content | Content[]): () => Promise<Content[]> {
  const [body, contents] = [JSON.stringify(content), [content].flat()];
  const head = [
    `POST /v1/sources/${source} HTTP/1.1`,
    `host: 127.0.0.1:${port}`,
    'connection: close',
    'content-type: application/json',
    `content-length: ${Buffer.byteLength(body)}`,
    `x-github-delivery: ${contents[0]?.name}`,
    `x-hub-signature-256: sha256=${hmac(body)}`,
  ];
  const request = Buffer.from([...head, '', body].join('\r\n'));
  return async () => (isAcknowledged(await send(port, request, GIVE_UP_MS)) ? contents : []);
}

async function burst(to: Deployment, source: SourceName, contents: readonly Content[], gapMs = 0): Promise<Content[]> {
  const posts = contents.map((content) => webhook(to, source, content));
  return (await Promise.all(posts.map((post, n) => sleep(n * gapMs).then(post)))).flat();
}

async function inTurn<T>(parts: readonly T[], post: (part: T) => Promise<Content[]>): Promise<Content[]> {
  const acknowledged: Content[] = [];
  for (const part of parts) acknowledged.push(...(await post(part)));
  return acknowledged;
}

/** A short list after a long one, which it could overtake. */
const twoLists = (to: Deployment, contents: readonly Content[]): Promise<Content[]> =>
  inTurn([contents.slice(0, -1), contents.slice(-1)], (list) => webhook(to, 'orders', list)());

function withLateRedis({ toRedis }: Deployment, delayMs: number, work: () => Promise<Content[]>): Promise<Content[]> {
  toRedis.delayMs = delayMs;
  return work().finally(() => (toRedis.delayMs = 0));
}

async function withoutRedis({ toRedis, url }: Deployment, work: () => Promise<Content[]>): Promise<Content[]> {
  const { to: port } = toRedis;
  toRedis.reset(null);
  const isNoticed = async () => (await (await fetch(`${url}/readyz`)).text()).includes('"storeReachable":false');
  await waitFor(isNoticed, { what: 'the outage was not noticed' });
  return await work().finally(() => toRedis.reset(port));
}

/** In the order of sending. The burst comes first, because a process that has just started is slowest. */
export const TRAFFIC: Readonly<Record<string, Traffic>> = {
  'a short burst': {
    contents: events('burst', 1_000, 'code'),
    send: (to, contents) => burst(to, 'code', contents),
  },
  'a burst with a wrong secret': {
    contents: events('rejected', 300, 'payments'),
    send: (to, contents) => burst(to, 'rotated', contents),
  },
  'large bodies with a wrong secret': {
    contents: [500_000, 2_000_000].map((bytes) => large('large-rejected', bytes)),
    send: (to, contents) => inTurn(contents, (content) => webhook(to, 'rotated', content)()),
  },
  'single posts, each twice': {
    contents: events('post', 20, 'mix'),
    send: ({ url }, contents) =>
      inTurn([...contents, ...contents], async (one) => ((await statusOfPost(url, one)) === 201 ? [one] : [])),
  },
  'single webhooks, each twice': {
    contents: events('webhook', 20, 'mix'),
    searches: (name) => [name],
    send: (to, contents) => inTurn([...contents, ...contents], (content) => webhook(to, 'code', content)()),
  },
  'webhooks with escapes in their path, query and header': {
    contents: events('around', 2, 'small'),
    searches: textsAround,
    send: (to, contents) => inTurn(contents, (content) => postWithTexts(to, content)),
  },
  'batches that overlap': {
    contents: events('batch', 150, 'payments'),
    send: ({ url }, contents) =>
      inTurn([contents.slice(0, 100), contents.slice(50)], async (batch) => {
        const results = await postBatch(url, batch);
        return batch.filter((_, n) => results?.[n]?.status === 201);
      }),
  },
  'streams that overlap': {
    contents: events('stream', 150, 'payments'),
    send: (to, contents) => inTurn([contents.slice(0, 100), contents.slice(50)], (lines) => ship(to, 'stream', lines)),
  },
  'JSON lines at a source, twice': {
    contents: events('line', 50, 'small'),
    send: (to, contents) => inTurn([contents, contents], (lines) => ship(to, 'source', lines)),
  },
  'posts that are repeated with their Idempotency-Key': {
    contents: events('replay', 6, 'mix'),
    send: ({ url }, contents) =>
      inTurn(contents, async (one) => {
        const post = () => statusOfPost(url, one, { 'idempotency-key': one.name });
        return (await post()) === 201 && (await post()) === 201 ? [one] : [];
      }),
  },
  'posts in two unusual spellings': {
    contents: SPELLED,
    searches: (name) => [name],
    send: (to, contents) => inTurn([1, 2], (seed) => postSpelled(to, contents, seed)),
  },
  lists: { contents: changes('list', 121), send: twoLists },
  'large bodies': {
    contents: [100_000, 1_000_000, 8_000_000].map((bytes) => large('large', bytes)),
    send: (to, contents) => burst(to, 'code', contents),
  },
  'a burst with a slow Redis': {
    contents: events('slow', 400, 'code'),
    send: (to, contents) => withLateRedis(to, 250, () => burst(to, 'code', contents, 2)),
  },
  'a long list with a distant Redis': {
    contents: events('long', 3_000, 'small'),
    send: (to, contents) => withLateRedis(to, 70, webhook(to, 'stock', [...contents])),
  },
  'lists without Redis': {
    contents: changes('held-list', 151),
    send: (to, contents) => withoutRedis(to, () => twoLists(to, contents)),
  },
  'a burst without Redis': {
    contents: events('held', 200, 'mix'),
    send: (to, contents) => withoutRedis(to, () => burst(to, 'code', contents)),
  },
  'lists and a large body with a full Redis': {
    contents: [
      ...largestFirst('full-list', 40, 800_000),
      ...largestFirst('full-held', 20, 800_000),
      large('full', 4_000_000),
    ],
    fillsRedis: true,
    send(to, contents) {
      const posts = [
        webhook(to, 'returns', contents.slice(0, 40)),
        webhook(to, 'orders', contents.slice(40, -1)),
        webhook(to, 'code', contents.at(-1) as Content),
      ];
      return whileFull(to, async () => (await Promise.all(posts.map((post) => post()))).flat());
    },
  },
  'a log shipper with a full Redis': {
    contents: events('shipped', 300, 'payments'),
    fillsRedis: true,
    send(to, contents) {
      const ways = ['batch', 'stream', 'source'] as const;
      const shipAll = () => Promise.all(ways.map((as, n) => ship(to, as, contents.slice(100 * n, 100 * (n + 1)))));
      return whileFull(to, async () => (await shipAll()).flat());
    },
  },
  'archived posts in a third spelling': {
    contents: SPELLED,
    send: (to, contents) => postSpelled(to, contents, 3),
  },
};
