// Items as CSV: no field is lost, and a spreadsheet runs and converts no text.
import { parse } from 'csv-parse/sync';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CsvTable } from '../../../client/csv-table.ts';

function csvOf(...contents: string[]): string {
  const items = contents.map((content, n) => `{"id":"1-0-${n}","content":${content}}`);
  const table = new CsvTable();
  for (const item of items) table.addColumnsOf(item);
  return table.header + table.rowsOf(items);
}
const rowsOf = (...contents: string[]) =>
  parse<Record<string, string>>(csvOf(...contents), { bom: true, columns: true });
const cellOf = (json: string): string | undefined => rowsOf(json)[0]?.['content'];

test('each field of any item has a column, and a list stays JSON', () => {
  expect(csvOf('{"a":{"b":1,"c":{}},"d":[1, 2]}', '{"e":"ü;x","a":{"b":null}}', '"text"').split('\r\n')).toEqual([
    '\uFEFFid,createdAt,source,dedupKey,content.a.b,content.a.c,content.d,content.e,content',
    '1-0-0,,,,1,{},"[1, 2]",,',
    '1-0-1,,,,,,,"ü;x",',
    '1-0-2,,,,,,,,text',
    '',
  ]);
});

const FORMULAS = ['=1+1', '+49 151', '-x', '@SUM(A1)', '\t=1', ' =1', '＝1', "'quoted"];
const CONVERTED = [
  '007',
  '123456789012',
  '1E5',
  '1.10',
  '1-2',
  '3/4',
  '12:30',
  'MARCH1',
  '5%',
  '$5',
  '(5)',
  'TRUE',
  '#N/A',
];

test.each([...FORMULAS, ...CONVERTED])('the text %j is marked', (text) => {
  expect(cellOf(JSON.stringify(text))).toBe(`'${text}`);
});

test.each(['4711', '#4711', 'ORD-4711', '12 Main Street', 'jo@example.com', '2027-01-31T12:00:00Z', 'May'])(
  'the text %j is not marked',
  (text) => expect(cellOf(JSON.stringify(text))).toBe(text),
);

test('a call after a semicolon or a line break is marked, and a list is not', () => {
  expect(cellOf(JSON.stringify('a;=1;@SUM(A1)\n- milk (2)\n+49 151'))).toBe("a;'=1;'@SUM(A1)\n- milk (2)\n+49 151");
});

test('a NUL character, which a spreadsheet would remove, hides no formula', () => {
  expect(cellOf(JSON.stringify('\0=1;\0=2'))).toBe('␀=1;␀=2');
});

test('a number stays one, unless a spreadsheet would show or keep other digits', () => {
  const [short, long] = [
    ['0', '-5', '19.90', '12345678901'],
    ['123456789012', '0.1234567890123456', '1e400', '-12345678901234567890'],
  ];
  expect([...short, ...long].map(cellOf)).toEqual([...short, ...long.map((number) => `'${number}`)]);
});

test('any text is the same again without its marks, and begins no formula, also if the file is split at semicolons', () => {
  const texts = fc.string({ unit: fc.constantFrom(...Array.from('=+-@\'",;\t\r\n 01e.aü😀')) });
  fc.assert(
    fc.property(texts, (text) => {
      const cell = cellOf(JSON.stringify(text));
      expect(cell).not.toMatch(/^\s*[=+@-]/);
      expect(cell).not.toMatch(/[;\r\n][ \t"]*=/);
      expect(cell?.replace(/^'/, '').replaceAll(/([;\r\n])'(?=[ \t"']*=)/g, '$1')).toBe(text);
    }),
  );
});

test('fields beyond the last column, with a name that is taken or too long, or too deep, stay as JSON', () => {
  const wide = Object.fromEntries(Array.from({ length: 995 }, (_, n) => [`f${n}`, n]));
  const deep = `${'{"a":'.repeat(50_000)}1${'}'.repeat(50_000)}`;
  const long = 'n'.repeat(201);
  const rows = rowsOf(`{"a.b":1,"a":{"b":2},"${long}":3}`, JSON.stringify(wide), '{"late":4}');
  expect(rows.map((row) => row['otherFields'])).toEqual([
    `{"content.a.b":2,"content.${long}":3}`,
    '',
    '{"content.late":4}',
  ]);
  expect(rowsOf(deep)[0]?.['content.a.a.a.a.a.a.a']).toMatch(/^\{"a":.*… \(cut, of \d+ characters\)$/);
});
