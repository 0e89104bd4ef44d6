import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EncodedContent } from '../../../../src/model/content.ts';
import { compressed, decompressed, digestHintIn, withDecompressed } from '../../../../src/redis/data/compression.ts';
import { event } from '../../../../stack/events.ts';
import { anyCharacter } from '../../../support/any-character.ts';

const storedOf = (text: string): Buffer => Buffer.from(compressed({ kind: 'string', text }));

test('every text comes back, and never takes more room', () => {
  const repeated = fc
    .tuple(fc.string({ unit: anyCharacter, maxLength: 40 }), fc.nat(300))
    .map(([text, times]) => text.repeat(times));
  fc.assert(
    fc.property(repeated, (text) => {
      const stored = storedOf(text);
      expect(decompressed(stored).toString()).toBe(text);
      expect(stored.length).toBeLessThanOrEqual(Buffer.byteLength(text));
    }),
    { seed: 1 },
  );
});

test('real events take less than half, as text or as bytes', () => {
  const bodies = Array.from({ length: 100 }, (_, n) => event(n).body);
  const stored = bodies.map((body) => Buffer.from(compressed(new EncodedContent('json', Buffer.from(body)))));
  expect(stored.map((bytes) => decompressed(bytes).toString())).toEqual(bodies);
  expect(Buffer.concat(stored).length).toBeLessThan(bodies.join('').length / 2);
});

test('a small content stays as it is', () => {
  expect(storedOf('a'.repeat(1_023)).toString()).toBe('a'.repeat(1_023));
});

test('a content that is cut off, or has another size than it says, is an error', () => {
  const stored = storedOf(randomBytes(200_000).toString('hex'));
  expect(() => decompressed(stored.subarray(0, -100))).toThrow(/instead of|end of file/);
  for (const size of [1_000, 500_000]) {
    stored.writeUInt32BE(size, 1);
    expect(() => decompressed(stored)).toThrow(/instead of|larger than/);
  }
});

const DIGEST = 'da39a3ee5e6b4b0d3255bfef95601890afd80709';

test('the hint of a digest comes back, and is no part of the content', () => {
  const content = { kind: 'json', text: event(1, 'code').body } as const;
  const stored = Buffer.from(compressed(content, DIGEST));
  expect([digestHintIn(stored), decompressed(stored).toString()]).toEqual([DIGEST, content.text]);
  expect(digestHintIn(Buffer.from(compressed(content)))).toBeUndefined();
});

test('a content whose frame ends like a hint comes back whole', () => {
  const hint = Buffer.from(compressed({ kind: 'json', text: event(1, 'code').body }, DIGEST)).subarray(-28);
  // zstd keeps a short last block as it is.
  const bytes = Buffer.concat([Buffer.alloc(128 * 1_024, 'a'), hint]);
  const stored = Buffer.from(compressed(new EncodedContent('string', bytes)));
  expect(digestHintIn(stored)).toBe(DIGEST);
  expect(decompressed(stored).equals(bytes)).toBe(true);
});

test('a content that was only used is freed, but nothing that shares its memory', () => {
  for (const length of [10, 1_024, Buffer.poolSize / 2 - 64, Buffer.poolSize - 64, 100_000]) {
    const text = 'a'.repeat(length);
    const [neighbour, stored] = [Buffer.from('b'), storedOf(text)];
    const plain = withDecompressed(stored, (bytes) => (expect(bytes.toString()).toBe(text), bytes));
    expect([neighbour.toString(), decompressed(stored).toString()]).toEqual(['b', text]);
    expect(plain.length).toBeOneOf(length === 100_000 ? [0] : [0, length]);
  }
});
