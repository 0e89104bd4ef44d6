// Delimiters, headers and rows of CSV files in `items import`.
import { expect, test } from 'vitest';
import { MAX_MESSAGE_BYTES } from '../../../client/limits.ts';
import { contents, expectRead, read, utf16 } from '../../support/import-reading.ts';

/** The contents of a table whose cells are separated by bars. */
const table = (header: string, ...rows: string[]): string[] => {
  const names = header.split('|');
  return contents(...rows.map((row) => Object.fromEntries(row.split('|').map((cell, at) => [names[at], cell]))));
};
const bad = (...lines: number[]): string[] => lines.map((line) => `line ${line}: malformed-csv`);

const ID_7 = table('id|name', '7|Zoë, "Z"', '8|two\nlines');
const AB = table('a|b', '1|2', '3|4');

test.each<[string, Uint8Array | string, string[]]>([
  ['commas', 'id,name\n7,"Zoë, ""Z"""\n\n8,"two\nlines"\n', ID_7],
  ['semicolons of Excel', '\u{feff}id;name;\r\n7;"Zoë, ""Z""";\r\n8;"two\nlines";\r\n;;\r\n', ID_7],
  ['tabs of Excel', utf16('id\tname\r\n7\t"Zoë, ""Z"""\r\n8\t"two\nlines"\r\n'), ID_7],
  ['a table of a database', ' a | b \n---+---\n 1 | 2\n 3 | 4\n(2 rows)\n', AB],
  ['remarks above', 'sep=,\nReport,\na,b\n1,2\n3,4\n', AB],
  ['a remark with a comma above', '# by X, today\na,b\n1,2\n3,4\n', AB],
  ['a remark as its header', '# a,b\n1,2\n', table('# a|b', '1|2')],
  ['files that were joined', 'a,b\n1,2\na,b\n3,4\n', AB],
  ['line ends of Python on Windows, and the last mark of DOS', 'a,b\r\r\n1,2\r\r\n3,4\r\r\n\u001a', AB],
  ['line ends of an old Mac', 'id,name\r7,"Zoë, ""Z"""\r8,"two\nlines"\r', ID_7],
  ['odd rows', 'a,b\n1,2\n1\n1,2,3\n3,4\n', [...table('a|b', '1|2', '1|'), ...bad(4), ...table('a|b', '3|4')]],
  ['a row that was cut', 'a,b,c\n1,2,3\n4,5', [...table('a|b|c', '1|2|3'), ...bad(3)]],
  ['rows without the last, empty cells', 'a,b,c\n1,2\n3,4,5\n6\n', table('a|b|c', '1|2|', '3|4|5', '6||')],
  ['a comma in each address', 'id;place\n1;Hauptstr. 5, Rom\n', table('id|place', '1|Hauptstr. 5, Rom')],
  ['a comma in each name', 'Name, Vorname;Ort\nLee, Ann;Rom\n', table('Name, Vorname|Ort', 'Lee, Ann|Rom')],
  ['years as names', 'name,2025,2026\nAnn,1,2\n', table('name|2025|2026', 'Ann|1|2')],
  ['two columns of one name', 'a,b,a\n1,2,3\n', table('a|b|a (2)', '1|2|3')],
  ['a column without a name', 'a,b,\n1,2,3\n3,4,\n', [...table('a|b|column 3', '1|2|3'), ...table('a|b', '3|4')]],
  ['numbers of rows by pandas', ',a,b\n0,1,2\n1,3,4\n', AB],
  ['an empty first column', ',a,b\n,1,2\n,3,4\n', AB],
  ['inches', 'id,size\n7,5" pipe\n8,6" pipe\n', table('id|size', '7|5" pipe', '8|6" pipe')],
  ['backslashes before quotes', 'id,say\n1,"a \\"b\\", c"\n2,"d"\n', table('id|say', '1|a "b", c', '2|d')],
  ['folders of Windows', 'id,folder\n1,"C:\\a, b\\"\n2,"d"\n', table('id|folder', '1|C:\\a, b\\', '2|d')],
  ['JSON and doubled quotes', 'j;say\n{"a":"x\\"y"};"""hi"" there"\n', table('j|say', '{"a":"x\\"y"}|"hi" there')],
  ['lines and inches in a row', 'id,text,size\n1,"a ""b""\nc",5" x\n', table('id|text|size', '1|a "b"\nc|5" x')],
  [
    'a quote that nothing closes',
    'id,size\n1,"5 inch\n2,a\n3,"6 inch"\n4,"Best" cup\n',
    table('id|size', '1|"5 inch', '2|a', '3|6 inch', '4|"Best" cup'),
  ],
  [
    'a cell with several lines that was cut',
    'id,text\n1,x\n2,"first\nsecond\nthird',
    [...table('id|text', '1|x'), ...bad(3, 4, 5)],
  ],
  ['tabs and quotes of no meaning', 'a\tb\n1\t"Quote\n2\tfoo\n3\tbar"\n', table('a|b', '1|"Quote', '2|foo', '3|bar"')],
  ['tabs and two odd quotes in a row', 'a\tb\tc\n1\t"Bob\t10"\n2\tAnn\tx\n', table('a|b|c', '1|"Bob|10"', '2|Ann|x')],
  [
    'a dump of MySQL with line breaks, tabs and missing values',
    'id\ttext\tnote\n1\ttwo\\\nlines\ta\\\tb\n2\t"\\\\"\t\\N\n',
    table('id|text|note', '1|two\nlines|a\tb', '2|"\\"|'),
  ],
  ['a dump with escaped letters', 'a\tb\r\nx\\ny\\rz\\t!\ttwo\\\nlines\r\n', table('a|b', 'x\ny\rz\t!|two\nlines')],
  ['the marks of a chat around it', '```csv\na,b\n1,2\n3,4\n```\n', AB],
  ['spaces after a quoted cell', 'a,b\n"1" ,2\n3,4\n', AB],
  ['three columns of one name', 'a,a,a (2),a\n1,2,3,4\n', table('a|a (2)|a (2) (2)|a (3)', '1|2|3|4')],
  ['spaces around the names', 'a ,b \n1,2\na ,b \n3,4\n', AB],
  ['a row that has only one of the names', 'a,b\na,2\n', table('a|b', 'a|2')],
  ['a column with the name __proto__', '__proto__,b\n1,2\n', ['{"content":{"__proto__":"1","b":"2"}}']],
  [
    'a customer with the name of a sum',
    'a,b,c\nTotal,1,2\nSaldo,x,\nSumatra,1,\n',
    table('a|b|c', 'Total|1|2', 'Saldo|x|', 'Sumatra|1|'),
  ],
  ['a sum that fills all columns, after an empty row', 'a,b\n1,2\n3,4\n\nTotal,6\n', [...AB, ...bad(5)]],
  ['a sum right below the rows', 'a,b,c\n1,2,3\nGrand total:,,3\n', [...table('a|b|c', '1|2|3'), ...bad(3)]],
  ['a short row long after an empty one', 'a,b,c\n1,2,3\n\n4,5,6\n7,,\n', table('a|b|c', '1|2|3', '4|5|6', '7||')],
  [
    'a short row long after a cell without an end',
    'a,b\n1,2\n5,"x\ny\n3,4\n6\n',
    [...table('a|b', '1|2'), ...bad(3, 4), ...table('a|b', '3|4', '6|')],
  ],
  ['tabs and folders of Windows', 'a\tb\n1\tC:\\new\\\n2\tC:\\temp\\\n', table('a|b', '1|C:\\new\\', '2|C:\\temp\\')],
  ['a last row without its line end', 'a,b\n1,2\n3,4', AB],
  ['a last row that lacks only a column without a name', 'a,b,\n1,2,\n3,4', AB],
  ['spaces before a bar that are not for alignment', 'a|b\nx |2\n', table('a|b', 'x |2')],
  ['an empty row between short rows', 'a,b,c\n1,2,3\n\n4,5,\n', table('a|b|c', '1|2|3', '4|5|')],
  [
    'two remarks below',
    'a,b,c\n1,2,3\n4,5,6\n\nEnd,,\nPage 1,,\n',
    [...table('a|b|c', '1|2|3', '4|5|6'), ...bad(5, 6)],
  ],
  [
    'three cells after an empty row of a wide table',
    'a,b,c,d,e,f,g,h,i\n,,,,,,,,\n1,2,3,,,,,,\n\n4,5,,,,,,,\n',
    [...table('a|b|c|d|e|f|g|h|i', '1|2|3||||||'), ...bad(5)],
  ],
  ['a header without rows is text', 'a,b\n', contents('a,b')],
  ['long sentences are text', `${'a'.repeat(65)},b\nc,d\n`, contents(`${'a'.repeat(65)},b`, 'c,d')],
  ['a log with commas is text', '2026-12-01 10:00:00,123 - INFO - A\n', contents('2026-12-01 10:00:00,123 - INFO - A')],
  ['a log with bars is text', '2026-12-01 10:00:00.12|INFO|A.B\n', contents('2026-12-01 10:00:00.12|INFO|A.B')],
])('%s', (_name, bytes, sent) => expectRead(bytes, /./, sent));

const NUMBERS = Array.from({ length: 120 }, (_, n) => `${n}`);

// These could also be text.
test.each<[string, string, string[]]>([
  ['spaces', 'id, name\n7, "x, y"\n', table('id|name', '7|x, y')],
  ['one column', 'mail\na@b\n', table('mail', 'a@b')],
  ['decimal commas in one column', 'Preis\r\n1,5\r\n1.002,75\r\n', table('Preis', '1,5', '1.002,75')],
  ['decimal commas', 'tag;soll;haben\n1.12.2026;9,99;0,50\n', table('tag|soll|haben', '1.12.2026|9,99|0,50')],
  ['rows that end with a comma', 'a,b\n1,2,\n3,4,\n', AB],
  ['more empty cells than names', 'a;b;;;\r\n1;2;;;\r\n3;4;;;\r\n', AB],
  ['numbers of rows by R and one column', '"","name"\n"1","Ann"\n"2","Bob"\n', table('name', 'Ann', 'Bob')],
  [
    'a remark beside the numbers of rows',
    `,id\n${NUMBERS.map((n) => `${n},${n}\n`).join('')}remark,7\n`,
    [...table('id', ...NUMBERS), ...table('column 1|id', 'remark|7')],
  ],
  ['a colon in the only name', 'time:utc\nnoon\n', table('time:utc', 'noon')],
  ['a colon in each cell of the first column', 'a:b,c\nx:y,z\n', table('a:b|c', 'x:y|z')],
  ['a header and no rows', 'a,b\n', []],
  ['a named row among groups', ',a,b\nShop,,\n,1,2\nBank,3,4\n', table('column 1|a|b', 'Shop|1|2', 'Bank|3|4')],
  ['names of rows by R', '"a","b"\n"1",5,6\n', bad(2)],
  ['names of rows and of all columns', '"","mpg"\n"Mazda RX4",21\n', table('column 1|mpg', 'Mazda RX4|21')],
  ['dates of rows', ',a,b\n2026-12-01,1,2\n2026-12-02,,\n', table('column 1|a|b', '2026-12-01|1|2', '2026-12-02||')],
  [
    'facts about the file above the header, by DATEV',
    '"EXTF";700;21;"Buchungsstapel";13;20260105101500000;;"RE";"EUR"\r\nUmsatz;Konto;Belegfeld 1\r\n119,00;10001;"RE-1"\r\n',
    table('Umsatz|Konto|Belegfeld 1', '119,00|10001|RE-1'),
  ],
  [
    'facts above and a sum below, by a bank',
    'Konto;DE12;\nVon;01.11.2026;\nSaldo;9,99;\nInhaber;Ann;\n\nTag;Zweck;Betrag;Saldo\n30.11.2026;Miete;-5,00;1,00\n\nSumme;;-5,00;\n',
    [...table('Tag|Zweck|Betrag|Saldo', '30.11.2026|Miete|-5,00|1,00'), ...bad(9)],
  ],
  [
    'titles above and remarks below, by a report',
    'Acme\n"Nov 1-30, 2026"\n\nDate,No,Name\n11/30/2026,1,Ann\n\n"Monday, 10:00"\n',
    [...table('Date|No|Name', '11/30/2026|1|Ann'), ...bad(7)],
  ],
  [
    'definitions above, by a shop',
    '"All amounts in USD, unless specified"\n"Definitions:"\n"id","type","sku","total"\n"1","Order","X","9.99"\n',
    table('id|type|sku|total', '1|Order|X|9.99'),
  ],
  [
    'groups, by QuickBooks',
    'Acme\nSales by Customer\n"November 1-30, 2026"\n\n,Date,No,Item,Amount\nBirds Ltd,,,,\nShop,,,,\n,11/03/2026,7,Cup,9.00\n' +
      'Total for Shop,,,,$9.00\n,11/04/2026,8,Cup,9.00\nTotal for Birds Ltd,,,,$18.00\nCats,,,,\n,11/04/2026,9,Cup,9.00\nTotal for Cats,,,,$9.00\n' +
      'TOTAL,,,,$27.00\n\n\n"Monday, Dec 21, 2026 09:15 AM - Accrual Basis"\n',
    [
      ...table(
        'column 1|Date|No|Item|Amount',
        'Birds Ltd:Shop|11/03/2026|7|Cup|9.00',
        'Birds Ltd|11/04/2026|8|Cup|9.00',
        'Cats|11/04/2026|9|Cup|9.00',
      ),
      ...bad(15, 18),
    ],
  ],
])('a file with the name of a CSV file and %s', (_name, text, sent) =>
  expectRead(text, /^CSV/, sent, { named: 'csv' }),
);

test('the names of columns may be numbers if the format is given', async () => {
  await expectRead('a,17\n1,2\n', /with a, 17$/, contents({ 17: '2', a: '1' }), { format: 'csv' });
});

test.each([
  ['id,name\n7,x\n', /^CSV separated by commas.* id, name$/],
  ['a;b\n1;2\n', /semicolons/],
  ['a\tb\n1\t2\n', /tabs/],
  [' a | b \n 1 | 2\n', /vertical bars/],
  ['sep=,\nReport,\nid,name\n7,x\n', /without the 2 above/],
  [',a,b\nAnn,1,2\n', /with column 1, a, b$/],
  [',id,name\n0,7,Ann\n1,8,Bob\n', /with id, name, without the first column$/],
])('the preview of %j says how it is read', async (text, form) => {
  expect((await read(text)).form).toMatch(form);
});

test.each<[string, string, RegExp]>([
  ...[
    '1,Ann,5\n2,Bob,6\n',
    'Ann;9,99\nBob;5,00\n',
    'Ann,2024\nBob,2023\n',
    '2001,Ann\n17,Bob\n',
    '1b4e28ba-2fa1-11d2-883f-0016d3cca427,Ann\n6fa459ea-ee8a-3ca4-894e-db77e160355e,Bob\n',
    'Ann,ann@example.com\nBob,bob@example.com\n',
    'Ann\t\\N\nBob\t\\N\n',
  ].map((rows): [string, string, RegExp] => ['rows without a header', rows, /Row 1 .* has data.*--format csv/]),
  ['a year in the first column', '2026,name\nAnn,Bob\n', /Row 1 .* has data/],
  ['rows in quotes', '"id,name"\n"1,Ann"\n"2,Bob"\n', /one column, "id,name", that seems/],
  ['cells between spaces', '"id" "name"\n"1" 21\n', /one column.* seems to be several/],
  ['cells between other marks', 'id^name\n1^Ann\n', /one column.* seems to be several/],
  ['single quotes', "'id','name'\n'1','Ann'\n", /single quotes/],
  ['an error', 'Internal Server Error\nPlease try again.\n', /no table, but the text/],
  ['a word', 'Expired', /no table, but the text "Expired"/],
  ['nothing', '\r\n', /CSV file is empty/],
  ['ids without a name', ',name\n7,Ann\n9,Bob\n', /first column .* no name/],
])('rejects %s as CSV, and says what to do: %j', async (_name, text, message) => {
  await expect(read(text, { named: 'csv' })).rejects.toThrow(message);
});

test('an empty CSV file is accepted if its format is named', async () => {
  await expect(read('', { named: 'csv', isFile: true })).rejects.toThrow('--format');
  await expectRead('', /text/, [], { named: 'csv', isFile: true, format: 'csv' });
});

test('a cell can have hundreds of lines', async () => {
  const text = 'line\n'.repeat(900);
  expect((await read(`a,b\n1,2\n3,"${text}"\n`, { named: 'csv' })).sent).toEqual(table('a|b', '1|2', `3|${text}`));
});

test('a quote that is open for a thousand lines does not swallow them', async () => {
  const { sent } = await read(`a,b\n1,"x\n${'3,4\n'.repeat(1_000)}5,y"\n`, { named: 'csv' });
  expect([sent.length, sent[0], sent.at(-1)]).toEqual([1_002, ...table('a|b', '1|"x', '5|y"')]);
});

test('a row that is too long fails, and is not saved in part', async () => {
  const text = `a,b\n${'1,2\n'.repeat(100)}5,${'x'.repeat(MAX_MESSAGE_BYTES)}\n3,4\n`;
  const { sent } = await read(text, { named: 'csv', chunkBytes: 65_536 });
  expect(sent.slice(100)).toEqual([expect.stringMatching(/^line 102: /), AB[1]]);
});
