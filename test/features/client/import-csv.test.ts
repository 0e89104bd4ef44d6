// Delimiters, headers and rows of CSV files in `items import`.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { UsageError } from '../../../client/cli/command.ts';
import { MAX_CSV_COLUMNS } from '../../../client/cli/csv-rows.ts';
import { MAX_MESSAGE_BYTES } from '../../../client/limits.ts';
import { type GeneratedTable, generatedTable, type TablePlan, tablePlans } from '../../support/generated-tables.ts';
import { contents, expectRead, type Options, read, readRows, utf16 } from '../../support/import-reading.ts';
import { workbook } from '../../support/workbook.ts';
import RECORDED from './import-csv-recorded.json' with { type: 'json' };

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
  ['folders of Windows', 'id,folder\n1,"C:\\a, b\\"\n2,"d"\n', table('id|folder', '1|C:\\a, b\\', '2|d')],
  ['the marks of a chat around it', '```csv\na,b\n1,2\n3,4\n```\n', AB],
  ['three columns of one name', 'a,a,a (2),a\n1,2,3,4\n', table('a|a (2)|a (2) (2)|a (3)', '1|2|3|4')],
  ['spaces around the names', 'a ,b \n1,2\na ,b \n3,4\n', AB],
  ['a row that has only one of the names', 'a,b\na,2\n', table('a|b', 'a|2')],
  ['a column with the name __proto__', '__proto__,b\n1,2\n', ['{"content":{"__proto__":"1","b":"2"}}']],
  [
    'a customer with the name of a sum',
    'a,b,c\nAnn,1,x\nTotal,2,\nBob,3,y\nSumatra,1,\n',
    table('a|b|c', 'Ann|1|x', 'Total|2|', 'Bob|3|y', 'Sumatra|1|'),
  ],
  ['a sum that fills all columns, after an empty row', 'a,b\n1,2\n3,4\n\nTotal,6\n', [...AB, ...bad(5)]],
  ['a sum right below the rows', 'a,b,c\n1,2,3\nGrand total:,,3\n', [...table('a|b|c', '1|2|3'), ...bad(3)]],
  ['a short row long after an empty one', 'a,b,c\n1,2,3\n\n4,5,6\n7,,\n', table('a|b|c', '1|2|3', '4|5|6', '7||')],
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
    'a short last row after an empty one',
    'a,b,c,d,e,f,g,h,i\n,,,,,,,,\n1,2,3,,,,,,\n\n4,5,,,,,,,\n',
    table('a|b|c|d|e|f|g|h|i', '1|2|3||||||', '4|5|||||||'),
  ],
  ['a short row after an empty one', 'a,b,c\n1,2,3\n\n4\n5,6,7\n', table('a|b|c', '1|2|3', '4||', '5|6|7')],
  ['a word in place of an amount', 'a,b\nx,1\ny,open\nz,2\n', table('a|b', 'x|1', 'y|open', 'z|2')],
  [
    'the sum of a group',
    'a,b,c\nN,x,1\nN Total,,1\nS,y,2\n',
    [...table('a|b|c', 'N|x|1'), ...bad(3), ...table('a|b|c', 'S|y|2')],
  ],
  ['a heading between rows', 'a,b\n1,2\nFebruary,\n3,4\n', [AB[0]!, ...bad(3), AB[1]!]],
  ['joined files with marks and titles', '\u{feff}T\na,b\n1,2\n\u{feff}T\na,b\n3,4\n', [AB[0]!, ...bad(4), AB[1]!]],
  ['a separator that has moved an empty cell', 'a,b\n1,2\nx,5,\n3,4\n', [AB[0]!, ...bad(3), AB[1]!]],
  ['a header without rows is text', 'a,b\n', contents('a,b')],
  ['long sentences are text', `${'a'.repeat(65)},b\nc,d\n`, contents(`${'a'.repeat(65)},b`, 'c,d')],
  ['a log with commas is text', '2026-12-01 10:00:00,123 - INFO - A\n', contents('2026-12-01 10:00:00,123 - INFO - A')],
  ['a log with bars is text', '2026-12-01 10:00:00.12|INFO|A.B\n', contents('2026-12-01 10:00:00.12|INFO|A.B')],
])('%s', (_name, bytes, sent) => expectRead(bytes, /./, sent));

const NUMBERS = Array.from({ length: 120 }, (_, n) => `${n}`);

// These could also be text.
test.each<[string, string, string[]]>([
  ['spaces', 'id, name\n7, "x, y"\n', table('id|name', '7|x, y')],
  ['titles with commas', 'Acme, Inc\nOrders, May\nid;price\n1;2,50\n', table('id|price', '1|2,50')],
  ['a title above one column', 'Newsletter\n\nmail\na@b\nc@d\n', table('mail', 'a@b', 'c@d')],
  ["Excel's separator above one column", 'sep=;\nname\nLee, Ann\n', table('name', 'Lee, Ann')],
  ["PowerShell's type above one column", '#TYPE User\r\n"Name"\r\n"Ann"\r\n', table('Name', 'Ann')],
  ['quoted cells after spaces', '"a", "b"\n"1", "x, y"\n', table('a|b', '1|x, y')],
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
  ['names of rows and of all columns', '"","mpg"\n"Mazda RX4",21\n', table('column 1|mpg', 'Mazda RX4|21')],
  ['dates of rows', ',a,b\n2026-12-01,1,2\n2026-12-02,,\n', table('column 1|a|b', '2026-12-01|1|2', '2026-12-02||')],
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

const numbered = (...rows: string[]): string[] => table('column 1|column 2', ...rows);

// Each file stops the import, whose message has the option for each reading.
test.each<[string, string, ...[option: string, Options, string[]][]]>([
  [
    'numbers as names',
    'a,17\n1,2\n',
    ['--header 1', { header: 1 }, table('a|17', '1|2')],
    ['--header none', { header: 'none' }, numbered('a|17', '1|2')],
  ],
  [
    'two separators',
    'a;b,c\nx;y,z\n',
    ['--separator comma', { separator: ',' }, table('a;b|c', 'x;y|z')],
    ['--separator semicolon', { separator: ';' }, table('a|b,c', 'x|y,z')],
  ],
  ['a table above a wider one', 'a,b\n1,2\n\nc,d,e\n3,4,5\n', ['--header 4', { header: 4 }, table('c|d|e', '3|4|5')]],
  [
    'a title as wide as the table',
    'Orders,May\na,b\n1,2\n3,4\n',
    ['--header 2', { header: 2 }, AB],
    ['--header 1', { header: 1, allRows: true }, table('Orders|May', 'a|b', '1|2', '3|4')],
  ],
  [
    'one column with commas',
    'who\nLee,Ann\nKim,Bo\n',
    ['--header 1', { header: 1, separator: null }, table('who', 'Lee,Ann', 'Kim,Bo')],
  ],
  [
    'a second header with swapped columns',
    'a,b\n1,2\nb,a\n4,3\n',
    ['--header 3', { header: 3 }, table('b|a', '4|3')],
    ['--all-rows', { allRows: true }, table('a|b', '1|2', 'b|a', '4|3')],
  ],
  ['inches', 'id,size\n7,5" pipe\n', ['--quotes none', { quotes: 'none' }, table('id|size', '7|5" pipe')]],
  ['a quote that nothing closes', 'a,b\n1,"x\n', ['--quotes none', { quotes: 'none' }, table('a|b', '1|"x')]],
  [
    'backslashes before quotes',
    'id,say\n1,"a \\"b\\", \\\\c"\n2,C:\\d\n',
    ['--quotes backslash', { quotes: 'backslash' }, table('id|say', '1|a "b", \\c', '2|C:\\d')],
  ],
  [
    'rows between two quotes',
    'a,b\n1,"x\n2,y"\n',
    ['--quotes none', { quotes: 'none' }, table('a|b', '1|"x', '2|y"')],
    ['--quotes double', { quotes: 'double' }, table('a|b', '1|x\n2,y')],
  ],
  [
    'tabs between two quotes',
    'a\tb\tc\n1\t"x\t10"\n',
    ['--quotes none', { quotes: 'none' }, table('a|b|c', '1|"x|10"')],
  ],
  [
    'a line break in a cell without quotes',
    'a,b,c\n1,x,2\n3,one\ntwo,4\n5,y,6\n',
    ['--all-rows', { allRows: true }, table('a|b|c', '1|x|2', '3|one|', 'two|4|', '5|y|6')],
  ],
  ['a dump of MySQL', 'a\tb\n1\tone\\\ntwo\n', ['--all-rows', { allRows: true }, table('a|b', '1|one\\', 'two|')]],
  ['ids without a name', ',a\n7,x\n9,y\n', ['--header 1', { header: 1 }, table('column 1|a', '7|x', '9|y')]],
  ['another separator', 'a^b\n1^2\n3^4\n', ['--separator', { separator: '^' }, AB]],
])('a file with %s has several readings', async (_name, text, ...readings) => {
  for (const [option, options, sent] of readings) {
    await expect(read(text, { named: 'csv' })).rejects.toThrow(option);
    await expectRead(text, /^CSV/, sent, { named: 'csv', ...options });
  }
});

test('a table without the name of a CSV file does not become text because its header is in doubt', async () => {
  await expect(read('shop,25%\nA,7\n')).rejects.toThrow(/--header 1.*--format text/);
});

test.each(['Transactions Total,8', '***END OF FILE***,', 'Total,8'])(
  'the last row %s fails, unless an option says what it is',
  async (row) => {
    const text = `a,b\n1,2\n3,4\n${row}\n`;
    expect((await readRows(Buffer.from(text))).rows.at(-1)).toMatch(/^line 4: .*--footer 1\b.*--all-rows/);
    await expectRead(text, /without the last 1/, AB, { footer: 1 });
    await expectRead(text, /^CSV/, [...AB, ...table('a|b', row.replace(',', '|'))], { allRows: true });
  },
);

test('a backslash that escapes nothing is not removed, as PHP writes it', async () => {
  const text = 'id,model\n1,"App\\Order"\n2,"27\\" black"\n';
  await expect(read(text)).rejects.toThrow('Row 3 has a quote');
  await expect(read(text, { quotes: 'backslash' })).rejects.toThrow(/Row 2 has a backslash.*fputcsv/);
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
    '2027-01-04T10:00:00Z,Ann\n2027-01-05T11:00:00Z,Bob\n',
    'Ann,04-Jan-2027\nBob,05-Feb-2027\n',
    'Ann,$3.10\nBob,$500.00\n',
    'ch_3Nf8Ax,Ann\nch_9Zk2By,Bob\n',
    'Ann,paid\nBob,open\nCy,paid\n',
  ].map((rows): [string, string, RegExp] => ['rows without a header', rows, /--header none/]),
  ['a year in the first column', '2026,name\nAnn,Bob\n', /Row 1 .* looks like a record/],
  ['rows in quotes', '"id,name"\n"1,Ann"\n"2,Bob"\n', /one column, "id,name", that seems/],
  ['names of rows by R', '"a","b"\n"1",5,6\n', /Most rows have more cells than row 1/],
  ['cells between other marks', 'id^name\n1^Ann\n', /one column.* seems to be several/],
  ['a second header with another separator', 'a,b\nx,1\ny,2\nz,3\na;b\nw;4\n', /Row 5 .* another header/],
  ['single quotes', "'id','name'\n'1','Ann'\n", /single quotes/],
  ['an error', 'Internal Server Error\nPlease try again.\n', /no table, but the text/],
  ['a word', 'Expired', /no table, but the text "Expired"/],
  ['nothing', '\r\n', /CSV file is empty/],
])('rejects %s as CSV, and says what to do: %j', async (_name, text, message) => {
  await expect(read(text, { named: 'csv' })).rejects.toThrow(message);
});

test('an empty CSV file is accepted if its format is named', async () => {
  await expect(read('', { named: 'csv', isFile: true })).rejects.toThrow('--format');
  await expectRead('', /text/, [], { named: 'csv', isFile: true, format: 'csv' });
});

test('a cell can have thousands of lines with separators and quotes', async () => {
  const text = 'step, "done"\n'.repeat(6_000);
  const { sent } = await read(`a,b\n1,2\n3,"${text.replaceAll('"', '""')}"\n`, { named: 'csv' });
  expect(sent).toEqual(table('a|b', '1|2', `3|${text}`));
});

test.each([
  ['bytes', 'x'.repeat(MAX_MESSAGE_BYTES + 1)],
  ['cells', ','.repeat(MAX_CSV_COLUMNS)],
])('a row with too many %s stops the import', async (unit, row) => {
  const text = `a,b\n${'1,2\n'.repeat(200)}5,${row}\n3,4\n`;
  await expect(read(text, { named: 'csv', chunkBytes: 65_536 })).rejects.toThrow(
    new RegExp(`^Row 202 has more than \\d+ ${unit}`),
  );
});

// The contents are those that the command of 1.3.1 has sent. With others, an import of the same file would save them again.
test.each(Object.entries(RECORDED))('%s gives the same contents as in 1.3.1', async (_name, { text, sent }) => {
  expect((await read(text, { named: 'csv' })).sent).toEqual(contents(...sent));
});

const itemsIn = async (bytes: Uint8Array, options: Options): Promise<unknown[] | null> => {
  try {
    return (await readRows(bytes, { named: 'csv', ...options })).rows.filter((row) => typeof row !== 'string');
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
};
/** A title needs a wider header to stand out, and a backslash before a line break may be that of a dump. */
const isOrdinary = ({ title, amounts, texts, separator }: TablePlan): boolean =>
  (title === 'none' || amounts.length + texts.length > 1) && !(separator === '\t' && texts.includes('model'));

describe('a generated table', () => {
  test.each([
    ['a CSV file', 400, ({ text }: GeneratedTable) => Buffer.from(text)],
    [
      'a workbook',
      60,
      ({ rows }: GeneratedTable) => workbook([{ rows: rows.map((cells) => cells.map((cell) => cell || null)) }]),
    ],
  ])('in %s gives its records or a refusal, and its records if it is ordinary', async (_name, numRuns, fileOf) => {
    await fc.assert(
      fc.asyncProperty(tablePlans, async (plan) => {
        const generated = generatedTable(plan);
        const allowed = isOrdinary(plan) ? [generated.records] : [generated.records, null];
        expect(allowed).toContainEqual(await itemsIn(fileOf(generated), {}));
      }),
      { numRuns },
    );
  });

  test('gives its records with options that say its shape', async () => {
    await fc.assert(
      fc.asyncProperty(tablePlans, async (plan) => {
        const { text, records, headerRow, footerCount } = generatedTable({ ...plan, header: 'header', joined: 'none' });
        const options = {
          separator: plan.separator,
          quotes: 'double',
          header: headerRow,
          footer: footerCount,
          allRows: true,
        } as const;
        expect(await itemsIn(Buffer.from(text), options)).toEqual(records);
      }),
    );
  });
});
