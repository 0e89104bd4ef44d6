// Bodies with a Content-Encoding: accepted ones, and limits for hostile ones.
import { PassThrough, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import zlib from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { MemoryShare } from '../../../../src/http/server/memory-share.ts';
import { MAX_ZSTD_FRAMES, unpack } from '../../../../src/http/server/request/content-coding.ts';
import {
  MAX_UNPACKED_BYTES,
  MAX_UNPACKED_LINES,
  unpackedLines,
} from '../../../../src/http/server/request/packed-stream.ts';
import { decodable } from '../../../support/node-version.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();

const BODY = JSON.stringify({ content: { text: 'é'.repeat(1_000) } });
const [gzip, brotli, zstd] = [zlib.gzipSync(BODY), zlib.brotliCompressSync(BODY), zlib.zstdCompressSync(BODY)];
const half = (packed: Buffer) => packed.subarray(0, packed.length / 2);
const and = (...parts: (Buffer | string)[]) => Buffer.concat(parts.map((part) => Buffer.from(part)));

test.each(
  decodable([
    ['gzip', 'gzip', gzip],
    ['gzip in capitals', 'GZIP', gzip],
    ['gzip by its old name', 'x-gzip', gzip],
    ['gzip in two members', 'gzip', and(zlib.gzipSync(BODY.slice(0, 9)), zlib.gzipSync(BODY.slice(9)))],
    ['gzip beside identity', 'identity, gzip', gzip],
    ['deflate', 'deflate', zlib.deflateSync(BODY)],
    ['deflate without its header', 'deflate', zlib.deflateRawSync(BODY)],
    ['Brotli', 'br', brotli],
    ['Zstandard', 'zstd', zstd],
    [
      'Zstandard in two frames',
      'zstd',
      and(zlib.zstdCompressSync(BODY.slice(0, 9)), zlib.zstdCompressSync(BODY.slice(9))),
    ],
  ]),
)('%s is decompressed', async (_name, encoding, body) => {
  const answer = await service.post(body, { 'content-encoding': encoding });
  expect(answer.statusCode).toBe(201);
  expect(answer.json()).toMatchObject(JSON.parse(BODY) as object);
});

const WIDE_WINDOW = { params: { [zlib.constants.ZSTD_c_windowLog]: 24 } };
test.each(
  decodable([
    ['plain text', 'gzip', Buffer.from(BODY)],
    ['nothing', 'gzip', Buffer.alloc(0)],
    ['one byte of deflate', 'deflate', Buffer.of(0x78)],
    ['gzip that is cut off', 'gzip', half(gzip)],
    ['gzip with a wrong checksum', 'gzip', and(gzip.subarray(0, -8), Buffer.alloc(8))],
    ['gzip with something behind it', 'gzip', and(gzip, 'x')],
    ['Brotli that is cut off', 'br', half(brotli)],
    ['Brotli with something behind it', 'br', and(brotli, 'x')],
    ['Zstandard with something behind it', 'zstd', and(zstd, 'x')],
    ['a Zstandard window of 16 MB', 'zstd', zlib.zstdCompressSync(Buffer.alloc(2 ** 25), WIDE_WINDOW)],
  ]),
)('%s is a 400', async (_name, encoding, body) => {
  const answer = await service.post(body, { 'content-encoding': encoding });
  expect(problemOf(answer, 400, 'bad-request').detail).toContain(encoding);
  expect(service.items.saves).toEqual([]);
});

const FAST = { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 1 } };
test.each(
  decodable<[string, (bytes: Buffer) => Buffer]>([
    ['gzip', (bytes) => zlib.gzipSync(bytes)],
    ['br', (bytes) => zlib.brotliCompressSync(bytes, FAST)],
    ['zstd', (bytes) => zlib.zstdCompressSync(bytes)],
  ]),
)('a body that is too large in %s is a 413, and not decompressed completely', async (encoding, pack) => {
  // Its end is missing, so complete decompression would be a 400.
  const bomb = half(pack(Buffer.alloc(64 * 2 ** 20, ' ')));
  problemOf(await service.post(bomb, { 'content-encoding': encoding }), 413, 'payload-too-large');
});

test('a body reserves memory for its unpacked size', async () => {
  using hold = vi.spyOn(MemoryShare.prototype, 'hold');
  await service.post(gzip, { 'content-encoding': 'gzip' });
  expect(hold.mock.calls.map(([bytes]) => bytes)).toEqual([Buffer.byteLength(BODY)]);
});

test('at most four bodies are decompressed at a time, and the others wait', async () => {
  const { createGunzip } = zlib;
  const decoders: zlib.Gunzip[] = [];
  let mostAtOnce = 0;
  using create = vi.spyOn(zlib, 'createGunzip');
  create.mockImplementation((options) => {
    const decoder = createGunzip(options);
    decoders.push(decoder);
    mostAtOnce = Math.max(mostAtOnce, decoders.filter(({ readableEnded }) => !readableEnded).length);
    return decoder;
  });
  const bodies = Array.from({ length: 12 }, (_, content) => zlib.gzipSync(JSON.stringify({ content })));
  const answers = await Promise.all(bodies.map((body) => service.post(body, { 'content-encoding': 'gzip' })));
  expect(answers.map(({ statusCode }) => statusCode)).toEqual(bodies.map(() => 201));
  expect(decoders).toHaveLength(bodies.length);
  expect(mostAtOnce).toBeLessThanOrEqual(4);
});

test('deflate without its header is decompressed, also if its first bytes have the checksum of one', async () => {
  const body = zlib.deflateRawSync('{"content":"123456789"}', { level: 0 });
  expect(body.readUInt16BE() % 31).toBe(0);
  expect((await service.post(body, { 'content-encoding': 'deflate' })).statusCode).toBe(201);
});

test('a stream can be in deflate, although its beginning is not known in advance', async () => {
  const headers = { 'content-type': 'application/x-ndjson', 'content-encoding': 'deflate' };
  const answer = await service.post(zlib.deflateSync(`${BODY}\n`), headers, '/v1/items/batch');
  expect(JSON.parse(answer.body)).toMatchObject({ status: 201 });
});

test.each([
  [8_388_608, 201],
  [8_388_609, 413],
])('a body that unpacks to %i bytes is a %i', async (length, status) => {
  const body = zlib.gzipSync('{"content":1}'.padEnd(length));
  expect((await service.post(body, { 'content-encoding': 'gzip' })).statusCode).toBe(status);
});

test('a lost connection ends the decompression with its own error, and not as invalid data', async () => {
  const [packed, lost] = [new PassThrough(), new Error('aborted')];
  const unpacked = Array.fromAsync(unpack(packed, 'gzip'));
  packed.write(gzip.subarray(0, 10), () => packed.destroy(lost));
  await expect(unpacked).rejects.toBe(lost);
});

const framesOf = (count: number) => and(...Array<Buffer>(count - 1).fill(zlib.zstdCompressSync(' ')), zstd);

test('a body can have a limited number of zstd frames, and a stream any number', async () => {
  const headers = { 'content-encoding': 'zstd' };
  expect((await service.post(framesOf(MAX_ZSTD_FRAMES), headers)).statusCode).toBe(201);
  const tooMany = framesOf(MAX_ZSTD_FRAMES + 1);
  expect(problemOf(await service.post(tooMany, headers), 413).detail).toContain(`${MAX_ZSTD_FRAMES} zstd frames`);
  const stream = await service.post(tooMany, { ...headers, 'content-type': 'application/x-ndjson' }, '/v1/items/batch');
  expect(stream.json()).toMatchObject({ code: 'duplicate-item' });
});

test.each([
  ['lines', '\n', MAX_UNPACKED_LINES],
  ['bytes', ' ', MAX_UNPACKED_BYTES],
])('a compressed stream ends when it unpacks to too many %s for its size', async (unit, fill, { always }) => {
  const frame = zlib.zstdCompressSync(Buffer.alloc(always / 8, fill));
  const unpackAll = (frames: number) =>
    finished(unpackedLines(Readable.from(Array<Buffer>(frames).fill(frame)), 'zstd').resume());
  await unpackAll(8);
  await expect(unpackAll(1_000)).rejects.toMatchObject({
    code: 'payload-too-large',
    message: expect.stringContaining(`${always} ${unit}`) as string,
  });
});
