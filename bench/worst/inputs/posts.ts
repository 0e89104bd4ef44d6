// The costliest posts, batches and streams.
import { randomBytes } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { MAX_BATCH_ITEMS, MAX_BODY_BYTES, MAX_EXPORTED_LINE_BYTES } from '../../../src/http/server/limits.ts';
import { MAX_ZSTD_FRAMES } from '../../../src/http/server/request/content-coding.ts';
import { filled, type Requests, type Service, times, type WorstInput, type WorstRequest } from '../input.ts';

/** A little below the default size of a content, and below that of a body. */
const CONTENT = 1_048_000;
const BODY = MAX_BODY_BYTES - 500;

const NDJSON = { 'content-type': 'application/x-ndjson' };
const item = (body: string): WorstRequest => ({ path: '/v1/items', body, encoding: 'gzip' });
const batch = (body: string): WorstRequest => ({ ...item(body), path: '/v1/items/batch' });
const batchOf = (items: readonly string[]): WorstRequest => batch(`{"items":[${items.join()}]}`);
const stream = (lines: readonly string[], path = ''): WorstRequest => ({
  path: `/v1/items/batch${path}`,
  headers: NDJSON,
  body: lines.join('\n'),
  encoding: 'gzip',
});
const inZstd = (request: WorstRequest, frames: readonly Buffer[], unpackedBytes: number): WorstRequest => ({
  path: request.path,
  headers: { ...request.headers, 'content-encoding': 'zstd' },
  body: Buffer.concat(frames),
  unpackedBytes,
});
const input = (name: string, status: number, make: (n: number) => WorstRequest): WorstInput => ({
  name,
  status,
  prepare: () => make,
});

/** New for each `n`. */
const listOf = (unit: string, n: number, length = CONTENT): string => filled(length, '[', unit, `${n}]`);
const namesOf = (count: number): string => times(count, (i) => `"${((i * 7_919) % 1e6).toString(36)}":0`).join();
const withContent = (content: string): string => `{"content":${content}}`;

const ITEMS = [
  input('item of decimals, below the size of a content', 201, (n) => item(withContent(listOf('1.0,', n)))),
  input('item of unsorted names, below the size', 201, (n) => item(withContent(`{${namesOf(110_000)},"_":${n}}`))),
  input('item of escapes, below the size', 201, (n) => item(filled(6 * CONTENT, `{"content":"${n}`, '\\u0001', '"}'))),
  input('item of values, above the size of a content', 422, (n) => item(withContent(listOf('[],', n, BODY)))),
  input('item, above the levels', 422, () => item(withContent('['.repeat(CONTENT / 2) + ']'.repeat(CONTENT / 2)))),
  input('item, above the fields', 422, () => item(`{"content":1,${namesOf(900_000)}}`)),
  input('item, above the size of a body', 413, () => item(filled(MAX_BODY_BYTES + 9, '{"content":"', 'a', '"}'))),
  input('item, above the frames of zstd', 413, () =>
    inZstd(item(''), Array<Buffer>(1_000 * MAX_ZSTD_FRAMES).fill(zstdCompressSync('')), 0),
  ),
  input('lookup of growing numbers, below the size', 404, (n) => ({
    ...item(withContent(listOf('1e20,', n))),
    path: '/v1/items/lookup',
  })),
];

const zeros = (count: number, n: number): string[] =>
  times(count, (i) => withContent(listOf('0,', count * n + i, Math.floor(BODY / count) - 20)));

const BATCHES = [
  input('batch of zeros, below the items and the size', 200, (n) => batchOf(zeros(MAX_BATCH_ITEMS, n))),
  input('batch of large lists, below the size', 200, (n) =>
    batchOf(times(8, (i) => withContent(listOf('[],', 8 * n + i)))),
  ),
  input('batch, above the items', 422, () => batch(filled(BODY, '{"items":[', '0,', '0]}'))),
  input('batch, above the fields', 422, () => batch(`{"items":[{"content":1}],${namesOf(900_000)}}`)),
  input('batch of open brackets', 400, () => batch('['.repeat(BODY))),
];

/** Saves large items with the deduplication keys `name 0`, `name 1` and so on, and returns tiny duplicates of them. */
async function repeatsOf(service: Service, name: string, keys: number, content: unknown): Promise<string[]> {
  for (let n = 0; n < keys; n++) await service.ask('POST', '/v1/items', { dedupKey: `${name} ${n}`, content });
  return times(MAX_BATCH_ITEMS, (n) => JSON.stringify({ dedupKey: `${name} ${n % keys}`, content: [n] }));
}
const repeats = (name: string, keys: number, content: () => unknown, send: (items: string[]) => Requests) => ({
  name,
  status: 200,
  prepare: async (service: Service) => send(await repeatsOf(service, name, keys, content())),
});
const catalogue = () => times(40_000, (sku) => ({ sku, stock: 5 }));

const noted = (name: string, unit: string): WorstInput => ({
  name: `repeat whose differences are noted, ${name} the values that are compared one by one`,
  status: 409,
  async prepare(service) {
    const [saved = '', sent = ''] = times(
      2,
      (n) => `{"dedupKey":"${name}","content":${filled(262_000, `[${n}`, unit, ']')}}`,
    );
    await service.ask('POST', '/v1/items', JSON.parse(saved) as object);
    return item(sent);
  },
});

const REPEATS = [
  repeats('batch of repeats of one large item', 1, catalogue, batchOf),
  repeats('batch of repeats of many large items', 100, catalogue, batchOf),
  noted('below', ',1234567890123'),
  noted('above', ',0'),
  repeats('stream of repeats of large strings', 20, () => '\u0001'.repeat(CONTENT), stream),
  repeats('dry run of repeats of one large item', 1, catalogue, (lines) =>
    stream(lines.slice(0, 200), '/import?dryRun=true'),
  ),
];

const ARCHIVED_REPEATS: WorstInput = {
  name: 'batch of repeats of many large items in the archive',
  status: 200,
  storage: 'archive',
  hasArchive: true,
  async prepare(service) {
    const items = await repeatsOf(service, 'archived', 100, catalogue());
    await service.archive();
    return batchOf(items);
  },
};

const IMPORTS: WorstInput[] = [
  {
    name: 'import into a source with ignored fields and a filter, below the size of a content',
    status: 200,
    storage: 'import',
    async prepare(service) {
      await service.configure('sources', 'history', { verify: 'none', ignore: ['/*/a'] });
      await service.configure('subscriptions', 'filter', { where: { '/*/a': 1 } });
      return (n) => stream([withContent(listOf('0,', n))], '/import?source=history');
    },
  },
  {
    name: 'import of a thousand events for a hundred filters',
    status: 200,
    storage: 'import',
    async prepare(service) {
      await service.configure('sources', 'small', { verify: 'none' });
      for (let n = 0; n < 100; n++) await service.configure('subscriptions', `f${n}`, { where: { [`/*/${n}`]: 1 } });
      return (n) =>
        stream(
          times(1_000, (i) => withContent(listOf('0,', 1_000 * n + i, 40))),
          '/import?source=small',
        );
    },
  },
];

const EXPORT = '/import?exported=true';
const exported = (content: string, request: object): string =>
  `{"space":null,"source":"old","content":${content},"request":${JSON.stringify({ method: 'POST', query: '', headers: {}, ...request })}}`;

let noise: string | undefined;
/** Base64 compresses to three quarters. */
function withNoise(n: number, length: number): WorstRequest {
  noise ??= randomBytes(3 * BODY).toString('base64');
  return { ...stream([exported(`"${n}${noise.slice(0, length)}"`, { body: '' })], EXPORT), encoding: undefined };
}

const STREAMS = [
  input('stream of line separators, below the size of a content', 200, (n) =>
    stream(times(4, (i) => filled(CONTENT / 2, `{"content":"${n} ${i}`, '\u0085', '"}'))),
  ),
  input('stream, below the size of a line', 422, (n) => stream([withContent(listOf('[],', n, BODY))])),
  input('stream, above the size of a line', 422, () => stream(['a'.repeat(4 * MAX_BODY_BYTES)])),
  input('stream of empty lines, above the lines of a compressed one', 413, () =>
    inZstd(stream([]), [zstdCompressSync(Buffer.alloc(1e8, '\n'))], 1e8),
  ),
  input('export with a body in another spelling, below the size of a webhook', 200, (n) =>
    stream([exported(listOf('0,', n, 5e6), { body: listOf('0,\n', n, 7.5e6) })], EXPORT),
  ),
  input('export whose body almost has its content', 200, (n) =>
    stream([exported(`"ab${'a'.repeat(CONTENT)}"`, { body: 'a'.repeat(BODY) + n })], EXPORT),
  ),
  input('export, below the size of a line and of a stored body', 200, (n) =>
    stream(
      [
        exported(`"${n}"`, { body: `${n}${'€a\n'.repeat(MAX_EXPORTED_LINE_BYTES / 14 - 50)}` }).replaceAll(
          '€a',
          String.raw`\u20ac\u0061`,
        ),
      ],
      EXPORT,
    ),
  ),
  input('export, below the size of a line and above that of a stored body', 422, (n) =>
    stream([exported(`"${n}"`, { body: '€\n\n'.repeat((MAX_EXPORTED_LINE_BYTES - 500) / 7) })], EXPORT),
  ),
  input('export, below the size of a compressed content', 200, (n) => withNoise(n, 20_000_000)),
  input('export, above the size of a compressed content', 422, (n) => withNoise(n, 3 * BODY)),
  input('export, above the size of a line', 422, () => stream(['a'.repeat(MAX_EXPORTED_LINE_BYTES + 1)], EXPORT)),
];

export const posts: readonly WorstInput[] = [
  ...ITEMS,
  ...BATCHES,
  ...REPEATS,
  ...STREAMS,
  ...IMPORTS,
  ARCHIVED_REPEATS,
];
