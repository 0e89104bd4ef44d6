// Packed script arguments: format, growth and limits.
import { expect, test } from 'vitest';
import { ByteWriter } from '../../../../src/features/items/redis/save/byte-writer.ts';

test('values are written in the format that struct.unpack reads', () => {
  const writer = new ByteWriter(64);
  writer.byte(7);
  writer.hex('00ff');
  writer.shortText('ä');
  writer.text('€');
  expect([...writer.bytes]).toEqual([7, 0, 255, 2, 0xc3, 0xa4, 0, 0, 0, 3, 0xe2, 0x82, 0xac]);
});

test('the buffer grows beyond its expected size', () => {
  const writer = new ByteWriter(1);
  for (let i = 0; i < 300; i++) {
    writer.byte(i % 256);
    writer.hex('726177');
    writer.shortText('short');
    writer.text('€'.repeat(i));
  }
  let at = 0;
  for (let i = 0; i < 300; i++) {
    expect(writer.bytes.readUInt8(at)).toBe(i % 256);
    expect(writer.bytes.toString('utf8', at + 1, at + 10)).toBe('raw\u0005short');
    expect(writer.bytes.readUInt32BE(at + 10)).toBe(3 * i);
    expect(writer.bytes.toString('utf8', at + 14, at + 14 + 3 * i)).toBe('€'.repeat(i));
    at += 14 + 3 * i;
  }
  expect(writer.bytes).toHaveLength(at);
});

test('a full buffer grows for a single byte', () => {
  const writer = new ByteWriter(1);
  for (const value of [1, 2, 3]) writer.byte(value);
  expect([...writer.bytes]).toEqual([1, 2, 3]);
});

test('a value that does not fit throws', () => {
  const writer = new ByteWriter(8);
  expect(() => writer.byte(256)).toThrow(RangeError);
  expect(() => writer.shortText('x'.repeat(256))).toThrow(RangeError);
});
