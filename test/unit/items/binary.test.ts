// What counts as binary data.
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { isBinary } from '../../../src/model/body/binary.ts';

const packed = gzipSync('order 4711').toString('latin1');

test.each([
  ['a compressed file', packed, true],
  ['a file that begins with text', `%PDF-1.7\n${'1 0 obj\n'.repeat(500)}${packed}`, true],
  ['a short message of Protocol Buffers', '\u0008\u0096\u0001', true],
  ['no text', '', false],
  ['Latin-1', 'Größe\t42\r\n', false],
  ['a log with colours', '\u001B[31mfailed\u001B[0m\n'.repeat(9), false],
  ['FIX', '8=FIX.4.2\u00019=65\u000135=A\u000149=SERVER\u0001', false],
  ['a text with a stray byte', 'a line from a program in C\0', false],
])('is it binary: %s', (_name, text, expected) => {
  expect(isBinary(text)).toBe(expected);
});
