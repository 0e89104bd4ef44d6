// Searches and filters read forms, queries and headers in the charset that they have.
import { expect, test } from 'vitest';
import type { NewItem } from '../../../src/model/content.ts';
import { atOnce } from '../../../src/features/search/work.ts';
import { selectorIn, valuesAt } from '../../../src/features/delivery/item-values.ts';
import { queryOf } from '../../support/query.ts';

const FORM = 'application/x-www-form-urlencoded';
const webhook = (text: string, headers: Record<string, string> = {}, query = ''): NewItem => ({
  content: { kind: 'string', text },
  details: {},
  original: { method: 'POST', query, headers: { 'content-type': FORM, ...headers } },
});
const withCharset = (charset: string) => ({ 'content-type': `${FORM}; charset=${charset}` });
const isFound = (text: string, item: NewItem): boolean => atOnce(queryOf(`"${text}"`, 'whole').findIn(item)) !== null;

test.each([
  ['Šimek', '/name', webhook('charset=windows-1252&name=%8Aimek')],
  ['5 €', '/name', webhook('name=5+%80')],
  ['Иванов', '/name', webhook('name=%C8%E2%E0%ED%EE%E2', withCharset('windows-1251'))],
  ['Иванов', '/name', webhook('name=%C8%E2%E0%ED%EE%E2&_charset_=windows-1251')],
  ['ヤマダ', '/name', webhook('name=%83%84%83%7D%83_&charset=Shift_JIS')],
  ['Müller', '/name', webhook('charset=windows-1251&name=M%C3%BCller')],
  ['Müller', '/name', webhook('charset=unknown&name=M%FCller')],
  ['Łódź', 'query:city', webhook('a=1', {}, 'city=%A3%F3d%BC&charset=iso-8859-2')],
  ['Köln', 'query:city', webhook('a=1', {}, 'city=K%F6ln')],
  ['Jörg Šimek', 'header:x-name', webhook('a=1', { 'x-name': Buffer.from('Jörg Šimek').toString('latin1') })],
  ['Jörg Šimek', 'header:x-name', webhook('a=1', { 'x-name': 'J\xf6rg \x8aimek' })],
  ['Иван', 'header:x-name', webhook('a=1', { 'x-name': '\xc8\xe2\xe0\xed', ...withCharset('windows-1251') })],
])('%s is found, and is the value at %s', (text, path, item) => {
  expect(isFound(text, item)).toBe(true);
  expect(valuesAt(selectorIn(path)!, item).map(({ scalar }) => scalar)).toEqual([text]);
});

test('a form with bytes that are not escaped is searched in the charset that it names', () => {
  const item = { ...webhook('charset=windows-1251&name=\xc8\xe2\xe0\xed'), details: { hasRawBytes: true } } as const;
  expect(isFound('Иван', item)).toBe(true);
});

test('a long form is read wherever a step ends', () => {
  for (let length = 8_150; length < 8_200; length++)
    expect(isFound('Иван', webhook(`a=${'x'.repeat(length)}&name=%C8%E2%E0%ED&charset=windows-1251`))).toBe(true);
});
