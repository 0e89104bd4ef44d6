// What the cells of a workbook mean in `items import`.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Options, readRows } from '../../support/import-reading.ts';
import { type TestBook, type TestCell, workbook } from '../../support/workbook.ts';

/** Reads cells that are below each other, in rows that are equal otherwise. A failed row is its reason. */
async function column(cells: readonly TestCell[], book?: TestBook, options?: Options) {
  const file = workbook([{ rows: [['name', 'value'], ...cells.map((cell) => ['x', cell])] }], book);
  const { rows, notes } = await readRows(file, options);
  return { values: rows.map((row) => (typeof row === 'string' ? row : row['value'])), notes };
}

const ACCOUNTING = '_("$"* #,##0.00_);_("$"* \\(#,##0.00\\);_("$"* "-"??_);_(@_)';

// These texts must never change, or rows that are imported again would look new.
test.each<[TestCell, string, shown: string]>([
  [{ value: '19.989999999999998' }, '19.99', '19.99'],
  [{ value: 1234.5, format: '#,##0.00\\ [$€-407]' }, '1234.5', '1,234.50 €'],
  [{ value: 1234.5, format: '#,##0.00 "zł"' }, '1234.5', '1,234.50 zł'],
  [{ value: -1234.5, format: ACCOUNTING }, '-1234.5', '$(1,234.50)'],
  [{ value: 0, format: ACCOUNTING }, '0', '$-'],
  [{ value: 23.7881, format: 2 }, '23.7881', '23.79'],
  [{ value: 0.15, format: 9 }, '0.15', '15%'],
  [{ value: 1.5, format: 12 }, '1.5', '1 1/2'],
  [{ value: 1_234_567, format: '0.0,,"M"' }, '1234567', '1.2M'],
  [{ value: 12_345, format: '00000' }, '12345', '12345'],
  [{ value: '6.02E+23' }, '6.02e+23', '6.02e+23'],
  [{ value: 7, format: 'no format' }, '7', '7'],
  [{ value: 46_381, format: 14 }, '2026-12-25', '12/25/2026'],
  [{ value: 46_381, format: '[$-407]d. mmmm yyyy' }, '2026-12-25', '25. Dezember 2026'],
  [{ value: 46_381.5, format: 'mm:ss.0' }, '2026-12-25T12:00:00', '00:00.0'],
  [{ value: '2026-12-25T12:00:00', type: 'd', format: 'dd.mm.yy h:mm' }, '2026-12-25T12:00:00', '25.12.26 12:00'],
  [{ value: 0, type: 'b' }, 'FALSE', 'FALSE'],
  [{ value: 5, format: '"CHF" 0.00' }, '5', 'CHF 5.00'],
  [{ value: 5, format: '0.00 [$Lek-41C]' }, '5', '5.00 Lek'],
  [{ value: '1.234567890123457E+18', format: 11 }, '1234567890123460000', '1.23E+18'],
  [{ value: 46_381, format: 'yyyy-mm-dd;;;;' }, '2026-12-25', '2026-12-25'],
  [{ value: 46_381.5, format: 'dd.mm.yy h:mm;;;;' }, '2026-12-25T12:00:00', '2026-12-25 12:00:00'],
  [{ value: '2026-12-25T00:00:00Z', type: 'd' }, '2026-12-25', '2026-12-25'],
  [{ value: 46_381, format: 71 }, '2026-12-25', '25/12/2026'],
  [{ value: 'a_x000D_b', type: 'str' }, 'a\rb', 'a\rb'],
  [
    { type: 'inlineStr', xml: '<is><t>&lt;&amp;lt;&gt;&apos;<![CDATA[&amp;]]></t></is>' },
    "<&lt;>'&amp;",
    "<&lt;>'&amp;",
  ],
  [{ value: 1, type: 'b' }, 'TRUE', 'TRUE'],
  [{ xml: '<f>A1</f><v></v>', type: 'str' }, '', ''],
  [{ xml: '<f>2*5</f><v>10</v>' }, '10', '10'],
  ['a; \\"b\\"\n\t\\N\t_x0041_', 'a; \\"b\\"\n\t\\N\tA', 'a; \\"b\\"\n\t\\N\tA'],
  [{ type: 'inlineStr', xml: '<is><r><t>東</t></r><r><t>京</t></r><rPh><t>トウ</t></rPh></is>' }, '東京', '東京'],
])('%j is %j, or %j as shown', async (cell, plain, shown) => {
  const { values, notes } = await column([cell]);
  expect(values).toEqual([plain]);
  expect(notes.includes(`${plain} for "${shown}"`)).toBe(plain !== shown);
  expect((await column([cell], {}, { asShown: true })).values).toEqual([shown]);
});

test.each<[TestCell, string, TestBook?]>([
  [{ value: 2134, format: '00000' }, '02134'],
  [{ value: 17, format: '"INV-"0000' }, 'INV-0017'],
  [{ value: 6_175_550_100, format: '[<=9999999]###-####;(###) ###-####' }, '(617) 555-0100'],
  [{ value: 491_701_234, format: '\\+0' }, '+491701234'],
  [{ value: 612_345_678, format: '000\\ 000\\ 000' }, '612 345 678'],
  [{ value: -2.5, format: '0.00" CR";0.00" DR"' }, '2.50 DR'],
  [{ value: 'x', type: 'str', format: '"No. "@' }, 'No. x'],
  [{ value: '4100202612250001', format: 1 }, '4100202612250001'],
  [{ value: '4.100202612250001E15', format: '0000\\-0000\\-0000\\-0000' }, '4100-2026-1225-0001'],
  [{ value: '12345678901234567891', format: '0000000000000000000000' }, '0012345678901234567891'],
  [{ value: '46381.479166666664', format: 22 }, '2026-12-25T11:30:00'],
  [{ value: '46381.9999999998', format: 22 }, '2026-12-26'],
  [{ value: '46381.50000142361', format: 'yyyy-mm-dd hh:mm:ss.000000' }, '2026-12-25T12:00:00.123'],
  [{ value: 46_381, format: 'yyyymmdd' }, '2026-12-25'],
  [{ value: 1, format: 14 }, '1900-01-01'],
  [{ value: 1, format: '[$-F800]h:mm' }, '1900-01-01'],
  [{ value: 60, format: 14 }, '1900-02-29'],
  [{ value: '-12345678901234567891' }, '-12345678901234567891'],
  [{ value: 0, format: 14 }, '1900-01-00'],
  [{ value: 44_919, format: 14 }, '2026-12-25', { settings: '<workbookPr date1904="true"/>' }],
  [{ value: '0.47916666666666663', format: 21 }, '11:30:00'],
  [{ value: 0.5, format: 20 }, '12:00', { settings: '<workbookPr date1904="1"/>' }],
  [{ value: 0.5, format: 76 }, '12:00:00'],
  [{ value: 0.5, format: 'h:mm;;;;' }, '12:00:00'],
  [{ value: 10_000, format: '[h]:mm' }, '240000:00'],
  [{ value: 61, format: 'yyyymmdd' }, '1900-03-01'],
  [{ value: '1899-12-30T11:30:00', type: 'd', format: 21 }, '11:30:00'],
  [{ value: '11:30:00', type: 'd' }, '11:30:00'],
  [{ value: '4100202612250001', format: '#,##0.00' }, '4100202612250001'],
  [{ value: '4100202612250001', format: '"No. "##################' }, 'No. 4100202612250001'],
  [{ value: 90 / 86_400, format: 45 }, '01:30'],
  [{ value: 1.53125, format: '[h]:mm' }, '36:45'],
  [{ value: -0.0625, format: '[h]:mm' }, '-1:30'],
  [{ value: '11:30:00', type: 'd', format: 21 }, '11:30:00'],
  [' a ', ' a '],
])('%j is %j', async (cell, text, book) => {
  const { values } = await column([cell], book);
  expect(values).toEqual([text]);
});

test('an emoji can be written as its number', async () => {
  expect((await column([{ type: 'inlineStr', xml: '<is><t>&#128512;&#x1F600;</t></is>' }])).values).toEqual(['😀😀']);
});

test('every second is itself, in both date systems and with the 15 digits that LibreOffice writes', async () => {
  const seconds = fc.array(fc.integer({ min: 0, max: 4_000_000_000 }), { minLength: 50, maxLength: 50 });
  const property = fc.asyncProperty(seconds, fc.boolean(), fc.constantFrom(15, 17), async (all, is1904, digits) => {
    const epoch = is1904 ? 24_107 : 25_569;
    const cells = all.map((second) => ({ value: (epoch + second / 86_400).toPrecision(digits), format: 22 }));
    const { values } = await column(cells, { settings: `<workbookPr date1904="${Number(is1904)}"/>` });
    expect(values.map((text = '') => Date.parse(text.includes('T') ? `${text}Z` : text) / 1_000)).toEqual(all);
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

describe('different rows stay different', () => {
  test('if only their currency differs', async () => {
    const { values, notes } = await column(['"$"0.00', '0.00\\ [$€-407]'].map((format) => ({ value: 5, format })));
    expect(values).toEqual(['$5.00', '5.00 €']);
    expect(notes).toContain('Column B keeps its currencies, because it has several: $, €.');
  });

  test('if the sheet hides the difference', async () => {
    const { values, notes } = await column([41_400, 41_420, 45_000].map((s) => ({ value: s / 86_400, format: 20 })));
    expect(values).toEqual(['11:30:00', '11:30:20', '12:30']);
    expect(notes).toContain('Rows that only look equal, such as 2 and 3');
  });

  test('with any format', async () => {
    const formats = fc.constantFrom(0, 1, 2, 9, 11, 12, 14, 20, 22, 46, '00000', '0" kg"', '"Yes"', ';;;', '0.0,,');
    const steps = fc.uniqueArray(fc.nat(50), { minLength: 2, maxLength: 10 });
    const sizes = fc.constantFrom(1e-7, 1e-3, 1);
    const property = fc.asyncProperty(formats, steps, sizes, fc.boolean(), async (format, all, size, asShown) => {
      const cells = all.map((step) => ({ value: 100 + step * size, format }));
      expect(new Set((await column(cells, {}, { asShown })).values).size).toBe(all.length);
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });
});

test.each<[TestCell, RegExp]>([
  [{ xml: '<f>B1*2</f><v></v>' }, /formula without a result.*recalculate/],
  [{ xml: '<f>B1*2</f>', type: 'str' }, /formula without a result/],
  [{ xml: '<f>1/0</f><v>#DIV/0!</v>', type: 'e' }, /the error #DIV\/0!/],
  [{ value: '1.234567890123457E+18' }, /last digits are lost/],
  [{ value: 20_261_225, format: 14 }, /20261225 is no date/],
  [{ value: -700_000, format: 14 }, /-700000 is no date/],
  [{ value: 'NaN' }, /"NaN" where a number should be/],
  [{ value: 99, type: 's' }, /a text that the file has lost/],
])('%j fails its row, and no other', async (cell, reason) => {
  const { values } = await column([cell, 1]);
  expect(values).toEqual([expect.stringMatching(/^line 2: the cell B2 /), '1']);
  expect(values[0]).toMatch(reason);
});

test('a result of 0 is a placeholder if the writer asks for a calculation and has no other results', async () => {
  const [zero, ten] = [{ xml: '<f>A1</f><v>0</v>' }, { xml: '<f>A1</f><v>10</v>' }];
  const settings = '<calcPr fullCalcOnLoad="1"/>';
  expect((await column([zero, 0], { settings })).values).toEqual([expect.stringMatching(/without a result/), '0']);
  expect((await column([zero, ten], { settings })).values).toEqual(['0', '10']);
  expect((await column([zero])).values).toEqual(['0']);
});

test('ids that a spreadsheet has rounded get a warning', async () => {
  const rounded = [{ value: '4100202612250010' }, { value: '4.10020261225002E+015' }];
  expect((await column(rounded)).notes).toMatch(/from B2 on all end in 0/);
  expect((await column([...rounded, { value: '4100202612250011' }])).notes).not.toMatch(/end in 0/);
});

test('LibreOffice counts the days of early 1900 as the calendar does', async () => {
  const book = { settings: '<fileVersion appName="Calc"/>' };
  expect((await column([{ value: 2, format: 14 }], book)).values).toEqual(['1900-01-01']);
});

test('a date that is written as text does not depend on the date system', async () => {
  const book = { settings: '<workbookPr date1904="1"/>' };
  expect((await column([{ value: '2026-12-25', type: 'd', format: 14 }], book)).values).toEqual(['2026-12-25']);
});

test('the reading aid of one text does not hide the next text', async () => {
  const aided = { type: 'inlineStr', xml: '<is><t>東</t><rPh><t>トウ</t></rPh></is>' };
  expect((await column([aided, { type: 'inlineStr', xml: '<is><t>京</t></is>' }])).values).toEqual(['東', '京']);
});

test('a long text keeps all its characters', async () => {
  const text = '€'.repeat(70_000);
  expect((await column([text])).values).toEqual([text]);
});

test('all cells of an array formula without a result fail', async () => {
  const cells = [{ xml: '<f t="array" ref="B2:B3">A1</f><v>0</v>' }, 0, 0];
  const failed = expect.stringMatching(/without a result/) as string;
  expect((await column(cells, { settings: '<calcPr fullCalcOnLoad="1"/>' })).values).toEqual([failed, failed, '0']);
});
