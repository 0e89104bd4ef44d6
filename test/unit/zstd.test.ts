// Frames that other programs can read, and that an older Node without zstd shares with a newer one.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { checksum, compress, compressFast, decompress, skippableHeader } from '../../src/lib/zstd.ts';
import { event } from '../../stack/events.ts';

const BYTES = Buffer.from(event(1).body);

test('a frame of a file has a checksum of its own, so that `zstd --test` notices damage', () => {
  const frame = compress(Buffer.from('order 4711'));
  frame.write('5', frame.indexOf('4711'));
  expect(() => zstdDecompressSync(frame)).toThrow(/checksum/);
});

test('the checksum in stored files is CRC-32', () => {
  expect(checksum(Buffer.from('123456789'))).toBe(0xcbf43926);
});

test('a frame that readers skip has the header of RFC 8878', () => {
  expect(skippableHeader(0x0102).toString('hex')).toBe('502a4d1802010000');
});

test('a Node without zstd reads the frames of one with it, and writes frames that this reads', () => {
  const program = `
    import { readFileSync } from 'node:fs';
    import zlib from 'node:zlib';
    for (const name of ['zstdCompressSync', 'zstdDecompressSync', 'crc32']) delete zlib[name];
    const { compress, compressFast, decompress, HAS_CHECKSUM } = await import('./src/lib/zstd.ts');
    const [first, second] = JSON.parse(readFileSync(0)).map((hex) => decompress(Buffer.from(hex, 'hex'), ${BYTES.length}));
    const frames = [compress(first), compressFast(second)].map((frame) => frame.toString('hex'));
    console.log(JSON.stringify({ text: first.toString(), frames, HAS_CHECKSUM }));`;
  const input = JSON.stringify([compress(BYTES), compressFast(BYTES)].map((frame) => frame.toString('hex')));
  const options = { cwd: join(import.meta.dirname, '../..'), input, encoding: 'utf8' } as const;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', program], options);
  const { frames, ...rest } = JSON.parse(output) as { frames: string[] };
  expect(rest).toEqual({ text: event(1).body, HAS_CHECKSUM: false });
  expect(frames.map((hex) => decompress(Buffer.from(hex, 'hex'), BYTES.length))).toEqual([BYTES, BYTES]);
});
