// Binary data in the console.
import { expect, test } from 'vitest';
import { hexLines, withoutFiles } from '../../../console/src/event/binary-text.ts';

test('bytes are shown as digits, and as letters where they are some', () => {
  expect(hexLines(Buffer.from('\u0089PNG\r\n\u001A\n\0\0A', 'latin1')).split('\n')).toEqual([
    '89 50 4e 47 0d 0a 1a 0a  .PNG....',
    '00 00 41                 ..A',
  ]);
});

const formWith = (photo: string): string =>
  [
    '--b\r\nContent-Disposition: form-data; name="subject"\r\n\r\nGrüße\r\n',
    '--b\r\nContent-Disposition: form-data; name="a"; filename="a.txt"\r\n\r\none\ttwo\r\n',
    `--b\r\nContent-Disposition: form-data; name="b"; filename="b.png"\r\n\r\n${photo}\r\n`,
    '--b--\r\n',
  ].join('');

test('of a multipart form, only binary files are left out', () => {
  const form = formWith('PNG\r\n\r\n\u001A\0\0');
  expect(withoutFiles(form, 'multipart/form-data; boundary="b"')).toBe(formWith('(binary data)'));
  expect(withoutFiles(form, 'text/plain')).toBe(form);
});
