import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { GAP_BYTES, joinedFrame, onlyBlockOf } from '../../../../src/redis/archiver-store/joined-frame.ts';
import { Unpacker } from '../../../../src/redis/archiver-store/unpacker.ts';
import { compressed } from '../../../../src/redis/data/compression.ts';
import { event } from '../../../../stack/events.ts';
import { anyCharacter } from '../../../support/any-character.ts';

const storedOf = (text: string, hint?: string): Buffer => Buffer.from(compressed({ kind: 'string', text }, hint));
const EVENTS = Array.from({ length: 100 }, (_, n) => event(n, n % 2 === 0 ? 'shop' : 'code').body);

/** Short periods are written with the offsets that a frame begins with. */
const periodic = fc
  .tuple(fc.string({ unit: anyCharacter, minLength: 1, maxLength: 9 }), fc.integer({ min: 100, max: 1_500 }))
  .map(([text, times]) => text.repeat(times));

test('a joined frame has the content of each frame, at any level', () => {
  const withFirstOffsets = ['a', 'abcd', 'abcdefgh'].map((period) => `xyz${period.repeat(200)}`);
  const plain = fc.oneof(periodic, fc.constantFrom(...EVENTS), fc.constantFrom(...withFirstOffsets));
  fc.assert(
    fc.property(fc.array(fc.tuple(plain, fc.constantFrom(1, 3, 19)), { minLength: 1 }), (all) => {
      const members = all.flatMap(([text, level]) => {
        const bytes = Buffer.from(text);
        const params = { [constants.ZSTD_c_compressionLevel]: level };
        const block = onlyBlockOf(zstdCompressSync(bytes, { params, pledgedSrcSize: bytes.length }));
        return block === null ? [] : [{ bytes, block }];
      });
      const size = members.reduce((sum, { bytes }) => sum + bytes.length + GAP_BYTES, 0);
      const blocks = members.map(({ block }) => block);
      const joined = zstdDecompressSync(joinedFrame(blocks, size));
      let at = 0;
      for (const { bytes } of members) {
        expect(joined.subarray(at, at + bytes.length).equals(bytes)).toBe(true);
        at += bytes.length + GAP_BYTES;
      }
    }),
    { numRuns: 50 },
  );
});

test('every content comes back, in any order and more than once', () => {
  const text = fc.oneof(periodic, fc.string(), fc.constantFrom(...EVENTS, EVENTS.join()));
  const hint = fc.constantFrom(undefined, 'ab'.repeat(20));
  const contents = fc.array(fc.tuple(text, hint), { minLength: 1, maxLength: 80, size: 'max' });
  fc.assert(
    fc.property(contents, fc.array(fc.nat()), (all, picks) => {
      const stored = all.map((one) => storedOf(...one));
      const unpacker = new Unpacker(stored);
      for (const i of [...picks.map((pick) => pick % all.length), ...all.keys()])
        expect(unpacker.with(stored[i]!, String)).toBe(Buffer.from(all[i]![0]).toString());
    }),
    { numRuns: 30 },
  );
});

test('real events share few buffers, which are freed after their use', () => {
  const stored = EVENTS.map((text) => storedOf(text));
  const unpacker = new Unpacker(stored);
  const buffers = new Set(stored.map((one) => unpacker.with(one, ({ buffer }) => buffer)));
  expect([...buffers].map(({ byteLength }) => byteLength)).toEqual([0, 0, 0, 0]);
});

test('only damaged contents fail, also if their wrong sizes have the right sum', () => {
  const stored = EVENTS.slice(0, 3).map((text) => storedOf(text));
  const [first, second, third] = stored as [Buffer, Buffer, Buffer];
  first.writeUInt32BE(first.readUInt32BE(1) + 1, 1);
  second.writeUInt32BE(second.readUInt32BE(1) - 1, 1);
  const unpacker = new Unpacker(stored);
  expect(() => unpacker.with(first, String)).toThrow('bytes instead of');
  expect(() => unpacker.with(second, String)).toThrow('bytes instead of');
  expect(unpacker.with(third, String)).toBe(EVENTS[2]);
});
