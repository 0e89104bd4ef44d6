// A compressed body is whole or rejected, on every route and wherever it is cut.
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import zlib from 'node:zlib';
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { unpack } from '../../../../src/http/server/request/content-coding.ts';
import { ZstdFrames } from '../../../../src/http/server/request/zstd-frames.ts';
import { skippableHeader } from '../../../../src/lib/zstd.ts';
import { decodable, pretendNode20 } from '../../../support/node-version.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sourceWith } from '../../../support/sources.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp({ sources: new Map([['one', sourceWith({ verify: 'none' })]]) });

const { ZSTD_c_checksumFlag, ZSTD_c_contentSizeFlag } = zlib.constants;
const PACKERS: [string, (text: string) => Buffer][] = [
  ['gzip', (text) => zlib.gzipSync(text)],
  ['deflate', (text) => zlib.deflateSync(text)],
  ['br', (text) => zlib.brotliCompressSync(text)],
  ['zstd', (text) => zlib.zstdCompressSync(text, { params: { [ZSTD_c_checksumFlag]: 1 } })],
];
const ITEM = '{"content":"order 17"}';

test.each(decodable(PACKERS))(
  '%s that is cut at any byte is rejected, also in a second frame',
  async (coding, pack) => {
    const packed = pack(ITEM);
    const unpacked = async (...pieces: Buffer[]) =>
      Buffer.concat(await Array.fromAsync(unpack(Readable.from(pieces), coding))).toString();
    expect(await unpacked(...Array.from(packed, (byte) => Buffer.of(byte)))).toBe(ITEM);
    for (let length = 1; length < packed.length; length++) {
      const cut = packed.subarray(0, length);
      for (const pieces of [[cut], [packed, cut], [Buffer.concat([packed, cut])]])
        await expect(unpacked(...pieces)).rejects.toMatchObject({ code: 'bad-request' });
    }
  },
);

test.each(decodable(PACKERS))(
  'an item, a batch or a webhook without the last byte of its %s is not saved',
  async (coding, pack) => {
    for (const [path, body] of [
      ['/v1/items', ITEM],
      ['/v1/items/batch', `{"items":[${ITEM}]}`],
      ['/v1/sources/one', ITEM],
    ] as const)
      problemOf(
        await service.post(pack(body).subarray(0, -1), { 'content-encoding': coding }, path),
        400,
        'bad-request',
      );
    expect(service.items.saves).toEqual([]);
  },
);

test.each(decodable(PACKERS))('a stream without the last byte of its %s ends with an error', async (coding, pack) => {
  const headers = { 'content-type': 'application/x-ndjson', 'content-encoding': coding };
  const { body } = await service.post(pack(`${ITEM}\n`).subarray(0, -1), headers, '/v1/items/batch');
  expect(body.trim().split('\n').at(-1)).toContain(`not valid ${coding}`);
});

/** Raw, repeated and compressed blocks, in sizes around the limits of the fields for them. */
const content = fc
  .tuple(fc.constantFrom(0, 1, 255, 256, 65_791, 65_792, 300_000), fc.constantFrom('noise', 'same', 'text'))
  .map(([length, kind]) =>
    kind === 'noise'
      ? createHash('shake128', { outputLength: length }).digest()
      : Buffer.alloc(length, kind === 'same' ? 'a' : 'order 17, '),
  );
const frame = fc.oneof(
  fc.tuple(content, fc.nat(1), fc.nat(1), fc.boolean()).map(([bytes, checksum, size, isPledged]) =>
    zlib.zstdCompressSync(bytes, {
      params: { [ZSTD_c_checksumFlag]: checksum, [ZSTD_c_contentSizeFlag]: size },
      ...(isPledged && { pledgedSrcSize: bytes.length }),
    }),
  ),
  fc.nat(9).map((length) => Buffer.concat([skippableHeader(length), Buffer.alloc(length)])),
);

test('the ends of all zstd frames are found, however the data is divided', () => {
  fc.assert(
    fc.property(fc.array(frame, { minLength: 1, maxLength: 4 }), fc.integer({ min: 5, max: 999 }), (all, step) => {
      const [data, frames, ends] = [Buffer.concat(all), new ZstdFrames(), [0]];
      for (let at = 0; at < data.length; at += step)
        frames.add(data.subarray(at, at + step), (end) => ends.push(at + end));
      expect(ends.slice(1).map((end, i) => end - (ends[i] ?? 0))).toEqual(all.map(({ length }) => length));
      expect(frames.isWhole).toBe(true);
    }),
  );
});

test.each([
  ['/v1/sources/one', 'application/json'],
  ['/v1/items', 'application/json'],
  ['/v1/items/batch', 'application/x-ndjson'],
])('on a Node without the fix, Brotli for %s gets a 415 and reaches no decoder', async (url, type) => {
  pretendNode20();
  using decode = vi.spyOn(zlib, 'createBrotliDecompress');
  const headers = { 'content-type': type, 'content-encoding': 'identity, BR' };
  const answer = await service.app.inject({ method: 'POST', url, headers, body: zlib.brotliCompressSync(ITEM) });
  expect(problemOf(answer, 415, 'unsupported-media-type').detail).toContain('CVE-2026-111497');
  expect(answer.headers['accept-encoding']).toBe('gzip, deflate, zstd');
  expect(decode).not.toHaveBeenCalled();
});
