// A compressed file of `items import` is whole or rejected.
import { gzipSync, constants, zstdCompressSync } from 'node:zlib';
import { zipSync, unzipSync } from 'fflate';
import { expect, test } from 'vitest';
import { skippableHeader } from '../../../src/lib/zstd.ts';
import { contents, read, readRows } from '../../support/import-reading.ts';
import { workbook } from '../../support/workbook.ts';

const zstd = (text: string) => zstdCompressSync(text, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
const [A, B] = ['{"a":1}\n', '{"a":2}\n'];
const SKIPPED = Buffer.concat([skippableHeader(4), Buffer.alloc(4)]);
const DAMAGED = /data is damaged or incomplete/;

test.each([
  ['gzip with padding', [gzipSync(A), gzipSync(B), Buffer.alloc(2_000)]],
  ['zstd with an empty frame', [zstd(A), zstd(''), zstd(B)]],
  ['zstd with skippable frames', [SKIPPED, zstd(A), SKIPPED, zstd(B), SKIPPED]],
])('%s is read to its end', async (_name, parts) => {
  for (const chunkBytes of [1, 7, 10_000])
    expect((await read(Buffer.concat(parts), { chunkBytes })).sent).toEqual(contents({ a: 1 }, { a: 2 }));
});

test.each([
  ['gzip', (text: string) => gzipSync(text)],
  ['zstd', zstd],
])('%s is rejected if it is cut anywhere, or goes on after zeros', async (_name, pack) => {
  const file = Buffer.concat([pack(A), pack(B)]);
  const lengths = [...file.keys()].filter((length) => length >= 4 && length !== pack(A).length);
  for (const length of lengths) await expect(read(file.subarray(0, length))).rejects.toThrow(DAMAGED);
  for (const zeros of [1, 100_000])
    await expect(read(Buffer.concat([pack(A), Buffer.alloc(zeros), pack(B)]))).rejects.toThrow(DAMAGED);
});

function changed(file: Uint8Array, from: string, to: string): Buffer {
  const copy = Buffer.from(file);
  copy.write(to, copy.indexOf(from));
  return copy;
}

test('a changed byte is found by the checksum of zstd', async () => {
  await expect(read(changed(zstd(A), '"a":1', '"a":7'))).rejects.toThrow(DAMAGED);
});

test('a changed byte is found by the checksum of a workbook', async () => {
  const rows = [
    ['order', 'total'],
    ['A-17', 9.5],
  ];
  const stored = zipSync(unzipSync(workbook([{ rows }])), { level: 0 });
  expect((await readRows(stored)).rows).toEqual([{ order: 'A-17', total: '9.5' }]);
  await expect(read(changed(stored, '9.5', '7.5'))).rejects.toThrow(/damaged.*CRC/);
});
