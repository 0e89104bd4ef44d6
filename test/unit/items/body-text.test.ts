// Examples of bodies whose text or fields are easy to misread. body.test.ts has the rules that hold for all.
import { expect, test } from 'vitest';
import { Body, FORM_TYPE } from '../../../src/model/body/body.ts';
import { newItem } from '../../support/new-item.ts';

const MULTIPART = 'multipart/form-data; boundary=b0';
const END = '--b0--\r\n';
const part = (name: string, value: string, head = '') =>
  `--b0\r\nContent-Disposition: form-data; name="${name}"\r\n${head}\r\n${value}\r\n`;
const bodyOf = (latin1: string, type: string) => Body.ofRequest(Buffer.from(latin1, 'latin1'), type);
const fieldsOf = ({ tree }: Body): unknown => tree && JSON.parse(tree.text);

test.each(['text/plain', 'text/plain; charset=shift_jis'])('bodies that are invalid as %s stay different', (type) => {
  const bodies = ['a\xff', 'a\xfe'].map((bytes) => bodyOf(bytes, type));
  expect(bodies.map(({ text, hasRawBytes }) => [text, hasRawBytes])).toEqual([
    ['aÿ', true],
    ['aþ', true],
  ]);
});

test('JSON is found after a byte order mark', () => {
  expect(fieldsOf(bodyOf('\xef\xbb\xbf{"a":1}', 'application/json'))).toEqual({ a: 1 });
});

test.each(['US-ASCII', 'UTF_8', 'x-unicode20utf8', 'no-such-charset'])('the charset %s is read as UTF-8', (name) => {
  const bytes = Buffer.from('ä');
  expect(Body.ofRequest(bytes, `text/plain; charset=${name}`).utf8).toBe(bytes);
});

test('a part in UTF-16 is decoded, although its bytes are valid UTF-8', () => {
  const text = part('a', 'h\0i\0', 'Content-Type: text/plain; charset=utf-16le\r\n') + END;
  expect(fieldsOf(bodyOf(text, MULTIPART))).toEqual({ a: 'hi' });
});

test.each([
  ['utf-16le', 'ab', 'ab'],
  ['koi8-r', '\xc3\xa4\0', 'ä\0'],
])('a part that claims %s is read as UTF-8 if its bytes look like that', (charset, bytes, a) => {
  const text = part('a', bytes, `Content-Type: text/plain; charset=${charset}\r\n`) + END;
  expect(fieldsOf(bodyOf(text, MULTIPART))).toEqual({ a });
});

test('XML whose declaration is readable without UTF-16 is never decoded as that', () => {
  const xml = '<?xml version="1.0" encoding="utf-16"?><a>\xe4\xe4</a>';
  expect(bodyOf(xml, 'text/xml').text).toBe(xml);
});

test.each([
  [1_000, 'Д'],
  [1_001, 'ä'],
])('the list of charsets of SendGrid counts only up to a size: with %i bytes, a field is %s', (bytes, a) => {
  const text = part('a', '\xe4') + part('charsets', '{"a":"koi8-r"}'.padEnd(bytes)) + END;
  expect(fieldsOf(bodyOf(text, MULTIPART))).toMatchObject({ a });
});

test('the parts of a form with too many are not decoded one by one', () => {
  const labelled = part('a', '\xe4', 'Content-Type: text/plain; charset=koi8-r\r\n');
  const bodies = [999, 1_000].map((parts) => bodyOf(labelled.repeat(parts) + END, MULTIPART));
  expect(bodies.map(({ hasRawBytes }) => hasRawBytes)).toEqual([false, true]);
});

test.each([
  ['escapes in UTF-8', 'a=%C3%A4', '; charset=koi8-r', 'ä'],
  ['escapes in the charset of the request', 'a=%E4', '; charset=koi8-r', 'Д'],
  ['other escapes as Latin-1', 'a=%E4', '', 'ä'],
  ['letters beside escapes', 'a=\xe4%E4', '; charset=koi8-r', 'Дä'],
  ['a percent sign that is no escape', 'a=100%+%41', '', '100% A'],
])('a form with %s', (_, text, charset, a) => expect(fieldsOf(bodyOf(text, FORM_TYPE + charset))).toEqual({ a }));

test('a form keeps its last field, however many come before it', () => {
  const many = Array.from({ length: 2_000 }, (_, n) => `f${n}=1`).join('&');
  expect(fieldsOf(bodyOf(`${many}&id=7`, FORM_TYPE))).toHaveProperty('id', '7');
});

test.each([
  ['base64', part('a', btoa('text'), 'Content-Transfer-Encoding: base64\r\n'), { a: 'text' }],
  ['an escaped name', part('a%22b', '1'), { 'a"b': '1' }],
  ['escaped line breaks in a name', part('a%0D%0Ab', '1'), { 'a\r\nb': '1' }],
  ['a name in capitals', part('a', '1').replace('name=', 'NAME='), { a: '1' }],
  ['a name that comes twice', part('a', '1') + part('a', '2'), { a: ['1', '2'] }],
  ['an empty value', part('a', ''), { a: '' }],
  ['a file', part('a"; filename="a.txt', '1'), { a: { filename: 'a.txt', type: 'text/plain', text: '1' } }],
  ['no name', part('a', '1').replace('name=', 'other='), null],
  ['no form data', part('a', '1').replace('form-data', 'form-date'), null],
  ['an invalid header', part('a', '1', 'no colon\r\n'), null],
  ['its boundary in a value', part('a', 'the b0 of it'), null],
  ['its last boundary in a value', part('a', 'the b0-- of it'), null],
])('a multipart form with %s', (_, parts, fields) => expect(fieldsOf(bodyOf(parts + END, MULTIPART))).toEqual(fields));

test.each([
  ['a form', 'a=1&b=2', { a: '1', b: '2' }],
  ['a multipart form', part('a', '1') + END, { a: '1' }],
  ['a sentence', 'it is a=1', null],
  ['markup', '<a/>=1', null],
])('an item without a request that looks like %s', (_, text, fields) => {
  expect(fieldsOf(Body.ofItem(newItem(text)))).toEqual(fields);
});

test('an item is read by the type of its request, unless it is JSON', () => {
  const original = { method: 'POST', query: '', headers: { 'content-type': MULTIPART } };
  const item = newItem(`a preamble\r\n${part('a', '1')}${END}`);
  expect(fieldsOf(Body.ofItem({ ...item, original }))).toEqual({ a: '1' });
  expect(fieldsOf(Body.ofItem(newItem({ kind: 'json', text: '"a=1"' })))).toBeNull();
});

test('earlier releases read the escapes of a form as Latin-1, whatever charset it names', () => {
  expect(fieldsOf(bodyOf('a=%E4', `${FORM_TYPE}; charset=koi8-r`).asReadEarlier as Body)).toEqual({ a: 'ä' });
  expect(bodyOf('a=%E4', FORM_TYPE).asReadEarlier).toBeNull();
});

test.each([
  [FORM_TYPE, 'b=%31&%61=old&ab=2', 'b=%31&%61=1%262&ab=2'],
  [MULTIPART, part('b', '1') + part('a', 'old') + END, part('b', '1') + part('a', '1&2') + END],
])('another value in a field of %s leaves the rest as it was written', (type, text, changed) => {
  expect(bodyOf(text, type).withField('a', '1&2')).toBe(changed);
});
