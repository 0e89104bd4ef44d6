// The sheets and tables of a workbook in `items import`.
import { unzipSync, zipSync } from 'fflate';
import { describe, expect, test } from 'vitest';
import { openText } from '../../../client/cli/import-source.ts';
import { newState, obstacle } from '../../../client/cli/import-state.ts';
import { contents, type Options, read, readRows } from '../../support/import-reading.ts';
import { archive, type TestBook, type TestCell, type TestSheet, workbook } from '../../support/workbook.ts';

const ORDERS: TestSheet = { name: 'Orders', rows: [['order', 'total'], ['A-17', 9.5], ['A-18']] };
const ROWS = [
  { order: 'A-17', total: '9.5' },
  { order: 'A-18', total: '' },
];
const NOTES: TestSheet = { name: 'Notes', rows: [['Exported by the shop'], ['on Friday']] };
const CHART: TestSheet = { name: 'Chart', rows: [], isChart: true };
const LISTS: TestSheet = {
  name: 'Lists',
  rows: [
    ['a', 'b'],
    [1, 2],
  ],
  isHidden: true,
};

const rowsOf = async (sheet: TestSheet, options?: Options) => (await readRows(workbook([sheet]), options)).rows;

test('the first sheet with cells that is not hidden is read, and the others are named', async () => {
  const file = workbook([CHART, { name: 'Empty', rows: [] }, LISTS, ORDERS, NOTES]);
  expect(await readRows(file)).toEqual({ rows: ROWS, notes: '' });
  expect((await read(file)).form).toBe(
    'the sheet "Orders" of an Excel workbook without "Lists", "Notes", each row is an item with order, total',
  );
  expect((await readRows(file, { sheet: 'Lists' })).rows).toEqual([{ a: '1', b: '2' }]);
});

test.each<[string, NonNullable<TestBook['edit']>]>([
  ['prefixes on all elements', (xml) => xml.replaceAll(/<(\/?)(?=\w)/g, '<$1x:')],
  ['rows and cells without a place', (xml) => xml.replaceAll(/ r="[A-Z]*\d+"/g, '')],
  ['absolute links in another case', (xml) => xml.replace('Target="sheets', 'Target="/XL/Sheets')],
  [
    'indented XML with a byte order mark',
    (xml) => `\u{feff}<?xml version="1.0"?>\n${xml.replaceAll('><', '>\r\n  <')}`,
  ],
  ['styles that do not exist', (xml) => xml.replaceAll(' s="0"', ' s="7"')],
  ['a wrong size', (xml) => xml.replace('<sheetData>', '<dimension ref="A1"/><sheetData>')],
  [
    'a colour in the last cell',
    (xml) => xml.replace('</sheetData>', '<row r="1048576"><c r="XFD1048576" s="0"/></row>$&'),
  ],
])('a workbook with %s opens', async (_name, edit) => {
  expect((await readRows(workbook([ORDERS], { edit }))).rows).toEqual(ROWS);
});

const ORDERS_FILE = workbook([ORDERS]);

test('a workbook opens with the text that a script has printed after it', async () => {
  expect((await readRows(Buffer.concat([ORDERS_FILE, Buffer.from('\n<html></html>')]))).rows).toEqual(ROWS);
});

/** The directory at the end of a ZIP archive has the size of a file 22 bytes before its name. */
function withSize(file: Buffer, sizeBytes: number): Buffer {
  const changed = Buffer.from(file);
  changed.writeUInt32LE(sizeBytes, changed.lastIndexOf('xl/sheets/0.xml') - 22);
  return changed;
}

function withLatin1(file: Buffer): Buffer {
  const parts = Object.entries(unzipSync(file));
  return Buffer.from(
    zipSync(Object.fromEntries(parts.map(([path, xml]) => [path, Buffer.from(Buffer.from(xml).toString(), 'latin1')]))),
  );
}

const cutSheet = (xml: string): string => xml.replace(/<row r="3".*/, '');
const edited = (from: string, to: string): Buffer => workbook([ORDERS], { edit: (xml) => xml.replace(from, to) });
const officeFile = (path: string): Buffer =>
  archive({
    '_rels/.rels': `<Relationships><Relationship Type="/officeDocument" Target="${path}"/></Relationships>`,
    [path]: '<document/>',
  });

test.each<[string, Uint8Array, RegExp, Options?]>([
  ['a missing sheet', workbook([ORDERS]), /There is no sheet "Order", only "Orders"/, { sheet: 'Order' }],
  [
    'a table that goes on in another sheet',
    workbook([ORDERS, { ...ORDERS, name: 'More' }]),
    /"Orders", "More".*--sheet/,
  ],
  ['values above an empty row', workbook([{ rows: [['var'], [1], [], ['a'], [2], [3]] }]), /--header 1.*--header 4/],
  ['a chart', workbook([CHART, ORDERS]), /The sheet "Chart" has no cells/, { sheet: 'Chart' }],
  ['notes before the table', workbook([NOTES, ORDERS]), /"Notes", looks like notes.*--sheet: "Orders"/],
  ['only hidden sheets', workbook([CHART, LISTS]), /Only hidden sheets have cells: "Lists"/],
  ['no cells', workbook([{ rows: [] }]), /The workbook is empty/],
  ['a sheet that was cut', workbook([ORDERS], { edit: cutSheet }), /damaged or incomplete/],
  [
    'a table without a header',
    workbook([
      {
        rows: [
          ['A-17', 9.5],
          ['A-18', 3],
        ],
      },
    ]),
    /Row 1 .* looks like a record.*--header none.*--header 1/,
  ],
  [
    'an error in the header',
    workbook([
      {
        rows: [
          ['a', { type: 'e', value: '#REF!' }],
          [1, 2],
        ],
      },
    ]),
    /header.*B1.*#REF!/,
  ],
  ['scattered cells', workbook([{ rows: [['a'], [null, null, 'b']] }]), /too few names for a header/],
  ['a file of LibreOffice', archive({ 'content.xml': '' }), /OpenDocument.*Save it as \.xlsx/],
  ['a file of Apple Numbers', archive({ 'Index/Document.iwa': '' }), /Apple Numbers/],
  ['a binary workbook', officeFile('xl/workbook.bin'), /binary Excel workbook/],
  ['a document of Word', officeFile('word/document.xml'), /no Excel workbook/],
  ['a link to a missing sheet', edited('Target="sheets', 'Target="lost'), /xl\/lost\/0\.xml is missing/],
  ['a cell beyond the last column', edited('r="B2"', 'r="XFE2"'), /no cell "XFE2"/],
  ['a cell beyond the last row', edited('r="B2"', 'r="B16777217"'), /no cell "B16777217"/],
  ['a cell above the first row', edited('r="B2"', 'r="B0"'), /no cell "B0"/],
  ['merged cells without an end', workbook([{ ...ORDERS, merged: ['A2:x'] }]), /no cells "A2:x"/],
  ['merged cells without a beginning', workbook([{ ...ORDERS, merged: ['x:A2'] }]), /no cells "x:A2"/],
  ['an empty sheet', workbook([{ name: 'Empty', rows: [] }, ORDERS]), /"Empty" has no cells/, { sheet: 'Empty' }],
  ['a sheet that is larger than it claims', withSize(ORDERS_FILE, 20), /damaged.*size/],
  ['bytes that are not UTF-8', withLatin1(workbook([{ rows: [['name'], ['Zoë']] }])), /damaged.*sharedStrings.*utf-8/],
  ['another archive', archive({ 'a.csv': 'a' }), /no Excel workbook.*CSV/],
])('rejects %s, and says what to do', async (_name, file, message, options) => {
  await expect(read(file, options)).rejects.toThrow(message);
});

const times = (count: number, xml: (n: number) => string): string =>
  Array.from({ length: count }, (_, n) => xml(n)).join('');
const inSheet = (xml: string): Buffer => edited('</sheetData>', `${xml}$&`);
const withLongText = (sheet: TestSheet): Buffer =>
  workbook([sheet], { edit: (xml) => xml.replace('>long<', `>${'x'.repeat(1_000_000)}<`) });
const column = (count: number, cell: TestCell): TestCell[][] => Array.from({ length: count }, () => [cell, 1]);

describe('a workbook is too large, and CSV is recommended,', () => {
  test('with more than 250 MB, and the rest of it is not read', async () => {
    const megabyte = Buffer.alloc(1_000_000);
    workbook([ORDERS]).copy(megabyte);
    async function* file(): AsyncGenerator<Uint8Array> {
      for (let n = 0; n < 250; n++) yield megabyte;
      yield Buffer.alloc(1);
      throw new Error('the rest was read');
    }
    await expect(openText(file())).rejects.toThrow(/more than 250,000,000 bytes\..*CSV/);
  });

  test.each<[string, () => Buffer]>([
    ['1,000,000,000 bytes when it is unpacked', () => withSize(workbook([{ rows: column(5_000, 1) }]), 1_000_000_001)],
    ['20,000,000 bytes in its list', () => edited('<cellXfs>', `$&${'<xf/>'.repeat(4_000_000)}`)],
    ['1,000 sheets', () => edited('<sheets>', `$&${'<sheet r:id="r0"/>'.repeat(1_000)}`)],
    ['20,000 parts', () => edited('<Relationships>', `$&${'<Relationship/>'.repeat(20_000)}`)],
    ['1,000 characters in a number format', () => workbook([{ rows: [[{ value: 1, format: '['.repeat(1_001) }]] }])],
    ['100 levels', () => inSheet('<a>'.repeat(100))],
    ['4,000,000 characters in one cell', () => inSheet(' '.repeat(9_000_000))],
    [
      '4,000,000 characters in one cell',
      () => inSheet(`<c><is>${`<t>${'x'.repeat(1_000)}</t>`.repeat(4_001)}</is></c>`),
    ],
    ['200,000,000 characters', () => withLongText({ rows: [['long'], ...column(200, { type: 's', value: 0 })] })],
    ['200,000,000 characters', () => withLongText({ rows: [['long'], ...column(200, null)], merged: ['A1:A201'] })],
    ['1,048,576 rows', () => inSheet('<c r="A1048577"><v>1</v></c>')],
    ['25,000,000 cells', () => inSheet(times(1_600, (n) => `<c r="XFD${n + 9}"><v>1</v></c>`))],
    ['25,000,000 merged cells', () => inSheet(`<c r="XFD9"><v>1</v></c>${'<mergeCell ref="A9:XFD9"/>'.repeat(1_600)}`)],
  ])('with more than %s', async (limit, file) => {
    await expect(read(file())).rejects.toThrow(new RegExp(`^The workbook has more than ${limit}.*CSV`));
  });

  test('with more than 10 million cells, also if a few formulas fill them', async () => {
    const formula = { xml: '<f t="array" ref="A1:A3200"/><v>0</v>' };
    const file = workbook([{ rows: column(3_200, formula) }], { settings: '<calcPr fullCalcOnLoad="1"/>' });
    await expect(read(file)).rejects.toThrow(/more than 10,000,000 cells with a value.*CSV/);
  });
});

test('years and months can be the names of columns', async () => {
  const rows = [
    ['shop', 2026, { value: 46_357, format: 'mmm-yy' }],
    ['a', 7, 8],
  ];
  expect(await rowsOf({ rows })).toEqual([{ shop: 'a', 2026: '7', '2026-12-01': '8' }]);
});

test('a first row with numbers is the header or a record, as --header says', async () => {
  const rows = [
    ['shop', 1],
    ['a', 7],
  ];
  await expect(rowsOf({ rows })).rejects.toThrow('Row 1 (shop, 1) looks like a record');
  expect(await rowsOf({ rows }, { header: 1 })).toEqual([{ shop: 'a', 1: '7' }]);
  expect(await rowsOf({ rows }, { header: 'none', footer: 1 })).toEqual([{ 'column 1': 'shop', 'column 2': '1' }]);
});

test('a title in two cells is left out, and a table above the header is not', async () => {
  const table = [
    ['order', 'customer', 'total'],
    ['A-1', 'Ada', 10],
  ];
  const items = [{ order: 'A-1', customer: 'Ada', total: '10' }];
  expect(await rowsOf({ rows: [['Order list', 'January'], ...table] })).toEqual(items);
  const rows = [['order', 'total'], ['A-7', 5], [], ...table];
  await expect(rowsOf({ rows })).rejects.toThrow(/--header 1 .*--header 4 /);
  expect(await rowsOf({ rows }, { header: 4 })).toEqual(items);
});

test('a single column can have the numbers of its rows beside it, as pandas writes them', async () => {
  const rows = [
    [null, 'name'],
    [0, 'Ann'],
    [1, 'Bob'],
  ];
  expect(await rowsOf({ rows })).toEqual([{ name: 'Ann' }, { name: 'Bob' }]);
  const indented = rows.map((cells) => [null, null, ...cells]);
  expect(await rowsOf({ rows: indented })).toMatchObject([{ name: 'Ann' }, { name: 'Bob' }]);
});

test('a short list is read if no other sheet has a table', async () => {
  const list = { rows: [['mail'], ['a@example.com']] };
  const file = workbook([list, NOTES, { name: 'Header', rows: [['a', 'b']] }]);
  expect((await readRows(file)).rows).toEqual([{ mail: 'a@example.com' }]);
});

test('a workbook needs no shared texts and no styles', async () => {
  const file = archive({
    'xl/workbook.xml': '<workbook><sheet name="A" r:id="r"/></workbook>',
    'xl/_rels/workbook.xml.rels':
      '<Relationships><Relationship Id="r" Type="/worksheet" Target="a.xml"/></Relationships>',
    'xl/a.xml': '<worksheet><row><c t="str"><v>id</v></c></row><row><c><v>7</v></c></row></worksheet>',
  });
  expect((await readRows(file)).rows).toEqual([{ id: '7' }]);
});

test('a table can begin far down, and a failed row has its number in the sheet', async () => {
  const rows = [...Array.from({ length: 150 }, () => []), ...ORDERS.rows, ['A-19', { type: 'e', value: '#N/A' }]];
  expect(await rowsOf({ rows })).toEqual([...ROWS, expect.stringMatching(/^line 154: the cell B154/)]);
});

test('hidden rows and columns are imported, with a note', async () => {
  const hidden = '<cols><col min="2" max="2" hidden="1"/></cols>';
  const edit = (xml: string) => xml.replace('<row r="2"', '$& hidden="1"').replace('<sheetData>', `${hidden}$&`);
  expect(await readRows(workbook([ORDERS], { edit }))).toEqual({
    rows: ROWS,
    notes: 'What is hidden or filtered out is imported, too: 1 row, the column "total".',
  });
});

describe('merged cells', () => {
  test('belong to each row beside them, whatever the covered cells still have', async () => {
    const rows = [
      ['order', 'line'],
      ['A-17', 'desk'],
      ['stale', 'post'],
      ['A-18', 'lamp'],
      [null, 'post'],
    ];
    const seen = await readRows(workbook([{ rows, merged: ['A2:A3', 'A4:A1048576'] }]));
    expect(seen.rows).toEqual([
      { order: 'A-17', line: 'desk' },
      { order: 'A-17', line: 'post' },
      { order: 'A-18', line: 'lamp' },
      { order: 'A-18', line: 'post' },
    ]);
    expect(seen.notes).toMatch(/merged cell, such as A2:A3/);
  });

  test('that only make the cells of a report larger add nothing', async () => {
    const rows = [['order', null, 'total'], [], ['A-17', null, 9.5], ['stale'], ['A-18']];
    expect(await rowsOf({ rows, merged: ['A1:B2', 'C1:C2', 'A3:B4', 'C3:C4', 'A5:B5'] })).toEqual(ROWS);
  });

  test.each([[['A1:C1', 'A3:A4', 'B3:C3']], [['A1:C1', 'B3:C3']]])('make a header of two rows: %j', async (merged) => {
    const rows = [['Orders'], [], ['order', 'amount'], [null, 'net', 'gross'], ['A-17', 10, 12]];
    expect(await rowsOf({ rows, merged })).toEqual([{ order: 'A-17', 'amount net': '10', 'amount gross': '12' }]);
  });
});

test('an import that has read the sheet in another way does not continue', async () => {
  const now = { url: 'http://a', file: null, form: (await read(workbook([ORDERS]))).form };
  const form =
    'the sheet "Orders" of an Excel workbook, CSV separated by commas, each row is an item with order, total';
  expect(obstacle(newState({ ...now, form, idempotencyKey: 'k' }), now)).toBe(`it read the file as ${form}`);
});

test('a sheet is read to its end, and one with a single long column is not taken for notes', async () => {
  const mails = Array.from({ length: 3_000 }, (_, n) => `${n}@example.com`);
  const { rows } = await readRows(workbook([{ rows: [['mail'], ...mails.map((mail) => [mail])] }, ORDERS]));
  expect(rows).toEqual(mails.map((mail) => ({ mail })));
});

test.each([
  ['show', 'Lists'],
  ['Visible', 'Lists'],
  ['', 'Lists'],
  ['Hidden', 'Orders'],
  [' veryhidden ', 'Orders'],
])('with the state %j of the first sheet, %s is read', async (state, name) => {
  const file = workbook([LISTS, ORDERS], { edit: (xml) => xml.replace('"hidden"', `"${state}"`) });
  expect((await read(file)).form).toContain(`the sheet "${name}"`);
});

test('a first sheet that the workbook has lost is not passed over, unless it is hidden', async () => {
  const book: TestBook = { edit: (xml) => xml.replace('r:id="r0"', 'r:id=""') };
  const file = workbook([{ ...ORDERS, name: 'Returns' }, ORDERS], book);
  await expect(read(file)).rejects.toThrow('the sheet "Returns" is missing');
  expect((await readRows(file, { sheet: 'Orders' })).rows).toEqual(ROWS);
  expect((await readRows(workbook([LISTS, ORDERS], book))).rows).toEqual(ROWS);
});

test('types of cells and links can be in another case', async () => {
  const book: TestBook = { edit: (xml) => xml.replaceAll('t="s"', 't="S"').replace('/worksheet"', '/Worksheet"') };
  expect((await readRows(workbook([ORDERS], book))).rows).toEqual(ROWS);
});

test.each([
  ['True', true],
  [' 1 ', true],
  ['on', true],
  ['-1', true],
  ['False', false],
  ['off', false],
  ['', false],
])('a switch with the value %j is on: %s', async (value, isOn) => {
  const rows = [
    ['order', 'day'],
    ['A-17', { value: 44_919, format: 14 }],
  ];
  const edit = (xml: string) => xml.replace('<row r="2"', `$& hidden="${value}"`);
  const table = await readRows(workbook([{ rows }], { settings: `<workbookPr date1904="${value}"/>`, edit }));
  expect(table.rows).toEqual([{ order: 'A-17', day: isOn ? '2026-12-25' : '2022-12-24' }]);
  expect(table.notes.includes('hidden')).toBe(isOn);
});

test('a sheet that only a macro can show is hidden, too', async () => {
  const file = workbook([LISTS, ORDERS], { edit: (xml) => xml.replace('"hidden"', '"veryHidden"') });
  expect((await readRows(file)).rows).toEqual(ROWS);
});

test('a cell beside the table is kept', async () => {
  const rows = [['a', 'b', 'c'], ...Array.from({ length: 100 }, () => [1, 2, 3]), [1, 2, 3, 'call back']];
  expect((await rowsOf({ rows })).at(-1)).toEqual({ a: '1', b: '2', c: '3', 'column 4': 'call back' });
});

test('column AA comes after Z, and a failed cell there has that name', async () => {
  const names = Array.from({ length: 27 }, (_, n) => `c${n}`);
  const rows = [names, names.map((_, n) => n), [...names.slice(1), { type: 'e', value: '#N/A' }]];
  const file = workbook([{ rows }], { edit: (xml) => xml.replaceAll('r="[', 'r="AA') });
  expect((await readRows(file, { header: 1 })).rows).toEqual([
    Object.fromEntries(names.map((name, n) => [name, `${n}`])),
    expect.stringContaining('the cell AA3 '),
  ]);
});

test('only a column with several currencies keeps them', async () => {
  const [dollar, euro] = ['"$"0', '"€"0'].map((format) => ({ value: 5, format }));
  const rows = [
    ['paid', 'fee'],
    [dollar!, euro!],
    [euro!, euro!],
  ];
  expect(await rowsOf({ rows })).toEqual([
    { paid: '$5', fee: '5' },
    { paid: '€5', fee: '5' },
  ]);
});

test('a row of data below a merged name is not taken for a part of the header', async () => {
  const rows = [
    ['id', 'size', null],
    [null, 10, 12],
  ];
  expect(await rowsOf({ rows, merged: ['B1:C1'] })).toEqual([{ id: '', size: '10', 'column 3': '12' }]);
});

test('--format text saves each row of a sheet as a line of CSV', async () => {
  const file = workbook([{ rows: [['a', 'b'], ['5" pipe']] }]);
  expect((await read(file, { format: 'text' })).sent).toEqual(contents('"a","b"', '"5"" pipe",""'));
});
