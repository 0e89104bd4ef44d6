// What a client gets does not depend on how it groups its items into chunks, frames and requests.
import { Readable } from 'node:stream';
import zlib from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { NdjsonLines } from '../../../../src/http/routes/items/ndjson-lines.ts';
import { unpack } from '../../../../src/http/server/request/content-coding.ts';
import { ZstdFrames } from '../../../../src/http/server/request/zstd-frames.ts';
import { ProblemError } from '../../../../src/http/server/response/problems.ts';
import { skippableHeader } from '../../../../src/lib/zstd.ts';
import { expectLinearTime, fuzzRuns } from '../../../support/fuzz.ts';
import { MAX_CONTENT_BYTES, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });

/** Pieces of these sizes, in turn. */
function divided(bytes: Buffer, by: readonly number[]): Buffer[] {
  const pieces: Buffer[] = [];
  for (let at = 0; at < bytes.length;) pieces.push(bytes.subarray(at, (at += by[pieces.length % by.length]!)));
  return pieces;
}

function linesOf(chunks: readonly Buffer[], maxBytes?: number): (string | null)[] {
  const lines = new NdjsonLines(maxBytes);
  const all = [...chunks.flatMap((chunk) => [...lines.push(chunk)]), ...lines.end()];
  return all.map((line) => (line instanceof ProblemError ? null : line.toString()));
}

const LINE_PIECES = ['a', 'é', '{"a":1}', ' ', '\r', '\n', '\n', '\r\n'];

test('the lines of a stream are those of its whole text, in whatever chunks it comes', () => {
  const texts = fc.string({ unit: fc.constantFrom(...LINE_PIECES), maxLength: 40, size: 'max' });
  fc.assert(
    fc.property(texts, sizes, fc.integer({ min: 1, max: 30 }), (text, by, maxBytes) => {
      const expected = text.split('\n');
      // What follows the last line feed, and then one empty line.
      if (expected.at(-1) === '') expected.pop();
      if (/^\r?$/.test(expected.at(-1) ?? 'none')) expected.pop();
      expect(linesOf(divided(Buffer.from(text), by), maxBytes)).toEqual(
        expected.map((line) => (Buffer.byteLength(line) > maxBytes ? null : line)),
      );
    }),
    fuzzRuns(500),
  );
});

/** Null if the data is rejected. */
const unpacked = (chunks: readonly Buffer[], coding: string): Promise<string | null> =>
  Array.fromAsync(unpack(Readable.from(chunks), coding)).then(
    (pieces) => Buffer.concat(pieces).toString('latin1'),
    (error: unknown) => (error instanceof ProblemError ? null : Promise.reject(error)),
  );

const { ZSTD_c_checksumFlag, ZSTD_c_contentSizeFlag } = zlib.constants;
const plainText = fc
  .tuple(fc.string(), fc.constantFrom(0, 1, 1, 300, 20_000))
  .map(([text, times]) => text.repeat(times));
const zstdFrame = fc.oneof(
  fc.tuple(plainText, fc.nat(1), fc.nat(1)).map(([text, checksum, size]) => ({
    text,
    bytes: zlib.zstdCompressSync(text, {
      params: { [ZSTD_c_checksumFlag]: checksum, [ZSTD_c_contentSizeFlag]: size },
      pledgedSrcSize: text.length,
    }),
  })),
  fc.nat(9).map((length) => ({ text: '', bytes: Buffer.concat([skippableHeader(length), Buffer.alloc(length)]) })),
);
const gzipMember = plainText.map((text) => ({ text, bytes: zlib.gzipSync(text) }));
const CODINGS = [
  ['zstd', fc.array(zstdFrame, { minLength: 1, maxLength: 5 })],
  ['gzip', fc.array(gzipMember, { minLength: 1, maxLength: 5 })],
] as const;

test.each(CODINGS)(
  '%s unpacks to the texts of all its frames, in whatever chunks it comes',
  async (coding, allFrames) => {
    await fc.assert(
      fc.asyncProperty(allFrames, sizes, async (frames, by) => {
        const each = frames.map(({ bytes }) => bytes);
        const whole = Buffer.concat(each);
        for (const chunks of [[whole], each, divided(whole, by)])
          expect(await unpacked(chunks, coding)).toBe(frames.map(({ text }) => text).join(''));
      }),
      fuzzRuns(25),
    );
  },
);

test.each(CODINGS)(
  'damaged %s is rejected or has the same text, in whatever chunks it comes',
  async (coding, allFrames) => {
    const damage = fc.tuple(fc.nat(), fc.nat(3), fc.array(fc.oneof(fc.constant(0), fc.nat(255)), { maxLength: 3 }));
    await fc.assert(
      fc.asyncProperty(allFrames, sizes, damage, async (frames, by, [fromEnd, removed, added]) => {
        const whole = Buffer.concat(frames.map(({ bytes }) => bytes));
        const at = whole.length - (fromEnd % whole.length);
        const bytes = Buffer.concat([whole.subarray(0, at), Buffer.from(added), whole.subarray(at + removed)]);
        const results = [await unpacked(divided(bytes, by), coding), await unpacked([bytes], coding)];
        // libzstd checks a frame more strictly if it comes in one piece. In several, it accepts a wrong size before an empty last block.
        expect(new Set(results.filter((text) => coding !== 'zstd' || text !== null)).size).toBeLessThanOrEqual(1);
      }),
      fuzzRuns(50),
    );
  },
);

/** `#` stands for a number that differs between the ways of sending, so that each begins with new items. */
const ITEMS = [
  '{"content":"#"}',
  '{"content":{"a":1.0,"b":#}}',
  '{"content":{"b":#,"a":1}}',
  `{"content":[#,${'1.50,'.repeat(2_000)}0]}`,
  `{"content":[#,${'1.5,'.repeat(2_000)}0]}`,
  '{"content":[1],"dedupKey":"#"}',
  `{"content":[1${' '.repeat(300)}],"dedupKey":"#"}`,
  '{"content":[2],"dedupKey":"#"}',
  `{"content":"${'x'.repeat(MAX_CONTENT_BYTES + 1)}"}`,
  `{"content":${'['.repeat(200)}#${']'.repeat(200)}}`,
  '{"content":1,"content":2}',
  '{"content":1,"other":2}',
  '[#]',
];

type Result = { readonly status: number; readonly contentDiffers?: boolean };
const resultsIn = (body: string): Result[] =>
  body
    .trim()
    .split('\n')
    .flatMap((line) => {
      const json = JSON.parse(line) as Result & { readonly results?: Result[] };
      return json.results ?? json;
    });
const WAYS: readonly ((items: string[]) => Promise<Result[]>)[] = [
  async (items) => {
    const results: Result[] = [];
    for (const item of items) {
      const answer = await service.post(item);
      results.push({ ...answer.json<object>(), status: answer.statusCode });
    }
    return results;
  },
  async (items) => resultsIn((await service.post(`{"items":[${items.join()}]}`, {}, '/v1/items/batch')).body),
  async (items) => {
    const frames = Buffer.concat(items.map((item) => zlib.zstdCompressSync(`${item}\n`)));
    const headers = { 'content-type': 'application/x-ndjson', 'content-encoding': 'zstd' };
    return resultsIn((await service.post(frames, headers, '/v1/items/batch')).body);
  },
];

test('items have the same results alone, in batches and in streams', async () => {
  const groups = fc.array(fc.array(fc.constantFrom(...ITEMS), { minLength: 1, maxLength: 5 }), { maxLength: 3 });
  let number = 0;
  await fc.assert(
    fc.asyncProperty(groups, async (requests) => {
      const ofEachWay: unknown[] = [];
      for (const send of WAYS) {
        const own = String(++number);
        const results: Result[] = [];
        for (const items of requests) results.push(...(await send(items.map((item) => item.replace('#', own)))));
        ofEachWay.push(results.map(({ status, contentDiffers }) => [status, contentDiffers]));
      }
      expect(ofEachWay).toEqual(WAYS.map(() => ofEachWay[0]));
    }),
    fuzzRuns(15),
  );
});

test('the time of finding lines and frames grows like the data', async () => {
  await expectLinearTime(LINE_PIECES, (text) => linesOf(divided(Buffer.from(text), [1, 7])));
  const [magic, skippable] = ['\x28\xb5\x2f\xfd\0\0', '\x50\x2a\x4d\x18\0\0\0\0'];
  await expectLinearTime([magic, skippable, '\0\0\0', '\x01\0\0', '\x0a\0\0a', '\xff'], (text) =>
    new ZstdFrames().add(Buffer.from(magic + text, 'latin1')),
  );
});
