// JSON files in `items import` whose records are not at the top: the fields of an object, and lists within values.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { UsageError } from '../../../client/cli/command.ts';
import { EqualRows } from '../../../client/cli/equal-rows.ts';
import { expectLinearTime } from '../../support/fuzz.ts';
import { contents, expectRead, type Options, read } from '../../support/import-reading.ts';

const [A, B] = [
  { sku: 'L-7', count: 1 },
  { sku: 'D-2', count: 2 },
];
const A_B = contents(A, B);
const lines = (...values: unknown[]): string => values.map((value) => JSON.stringify(value)).join('\n');

/** The path that the refusal of this file names first. */
async function advisedPath(text: string): Promise<string> {
  const refusal = await read(text).then(
    () => 'it was read',
    (error: Error) => error.message,
  );
  expect(refusal).toMatch(/--items '?\/.*--items ""/);
  return /--items '?([^' ]+)/.exec(refusal)?.[1] ?? '';
}

test.each<[string, string]>([
  ['a filtered list of PHP', lines({ 1: A, 4: B })],
  ['records by their ids', lines({ 'A-17': A, 'A-18': B })],
  ['records by their names', lines({ lamp: A, desk: B })],
  ['records by ids within a response', lines({ success: true, data: { 1: A, 4: B } })],
  ['records by ids beside other fields', lines({ shop: 'x', orders: { 1: A, 4: B } })],
  ['records by ids on each line', lines({ 1: A }, { 4: B })],
  ['records by their names on each line', lines({ lamp: A }, { desk: B })],
  ['pages of which PHP has filtered one', lines([A], { 4: B })],
  ['wrapped pages of which PHP has filtered one', lines({ orders: { 4: A } }, { orders: [B] })],
  ['the same in the other order', lines({ orders: [A] }, { orders: { 4: B } })],
  ['a list beside other fields', lines({ shop: 'x', exported: 'today', orders: [A, B] })],
  ['a list whose name also fits a remark', lines({ ok: true, messages: [A, B] })],
  ['a list of pages', lines([[A], [B]])],
  [
    'a list of responses',
    lines([
      { orders: [A], next: 2 },
      { orders: [B], next: null },
    ]),
  ],
  ['a list of objects with records by ids', lines([{ 1: A }, { 4: B }])],
])('%s: the refusal names both readings, and its path gives the records', async (_name, text) => {
  await expectRead(text, /^JSON/, A_B, { items: await advisedPath(text) });
  expect((await read(text, { items: '' })).sent).not.toEqual(A_B);
});

test.each<[string, unknown[]]>([
  ['an order with its lines', [{ id: 7, customer: { name: 'Ann' }, lines: [A, B] }]],
  ['an order with two addresses', [{ order_id: 7, address1: { city: 'a' }, address2: { city: 'b' } }]],
  ['an object with different parts', [{ customer: { name: 'Ann' }, article: A }]],
  [
    'orders with their lines',
    [
      { order: 'a', lines: [A, B] },
      { order: 'b', lines: [A] },
    ],
  ],
  [
    'changes',
    [
      { before: A, after: B },
      { before: B, after: A },
    ],
  ],
  [
    'rows of pandas with numbers as names',
    [
      { 0: 'a', 1: 2 },
      { 0: 'b', 1: 3 },
    ],
  ],
  ['events with links', [{ a: 1, _links: { self: { href: 'a' }, next: { href: 'b' } } }]],
])('%s: each value is an item', async (_name, values) => {
  await expectRead(lines(...values), /^JSON/, contents(...values));
  await expectRead(lines(values), /^JSON/, contents(...values));
});

const COLUMNS = { order: { 1: 'A-2', 2: 'A-3' }, total: { 1: 12, 2: 9 } };

test.each<[string, string, RegExp, Options?]>([
  ['a filtered table of pandas', lines(COLUMNS), /orient="records".*--items ""/],
  [
    'one with ids as its index',
    lines({ name: { 'A-2': 'a', 'A-3': 'b' }, total: { 'A-2': 1, 'A-3': 2 } }),
    /orient="records"/,
  ],
  ['its columns as records', lines(COLUMNS), /orient="records"/, { items: '/*' }],
  ['a list for each column', lines({ order: ['a', 'b'], total: [1, 2] }), /orient="records"/],
  ['rows without names', lines({ columns: ['a', 'b'], index: [0], data: [[1, 2]] }), /orient="records"/],
  ['a filtered list of texts', lines({ 1: 'a', 4: 'b' }), /--items '\/\*'/],
  ['a list for each group', lines({ rome: [A], oslo: [B] }), /leaves out \/oslo.*--items '\/\*\/\*'/],
  ['members without a star', lines({ data: { 1: A } }), /--items '\/data\/\*'/, { items: '/data' }],
  ['the same in pages', lines({ data: { 1: A } }, { data: { 4: B } }), /--items '\/data\/\*'/, { items: '/data' }],
  ['the fields of records as members', lines({ id: 1, article: A }), /fields of one record/, { items: 'body:/*' }],
  ['a member without a name', '{"1":{"a":1},{"a":2}}', /member.*not valid JSON/, { items: '/*' }],
  ['a bracket too many', '{"a":[1]}}{"a":[2]}', /bracket too many/, { items: '/a' }],
])('refuses %s', async (_name, text, message, options) => {
  await expect(read(text, options)).rejects.toThrow(message);
});

test('each field is read with its name, wherever the object is and however it is written', async () => {
  const record = fc.dictionary(fc.stringMatching(/^[a-z]{1,3}$/), fc.jsonValue({ maxDepth: 2 }), { maxKeys: 3 });
  const fields = fc.array(fc.tuple(fc.string({ minLength: 1, unit: 'binary' }), record), { maxLength: 5 });
  const places = fc.constantFrom(['/*', '#'], ['/a/*', '{"x":{"a":{}},"a":#}'], ['/*/a/*', '[{"a":#}]']);
  await fc.assert(
    fc.asyncProperty(
      fields,
      places,
      fc.constantFrom('', '\n '),
      fc.integer({ min: 1, max: 50 }),
      async (all, [items, frame], space, chunkBytes) => {
        const texts = all.map(([name, value]) => [name, value].map((one) => `${space}${JSON.stringify(one)}${space}`));
        const text = frame.replace('#', () => `{${texts.map((field) => field.join(':')).join()}${space}}`);
        const { sent } = await read(text, { items, chunkBytes, dedupKey: ['@name'] });
        expect(sent).toEqual(all.map(([dedupKey, content]) => JSON.stringify({ content, dedupKey })));
      },
    ),
  );
});

test('fields that are no records fail', async () => {
  const text = lines({ count: 2, 1: A, 2: null, 3: 'text', error: { code: 500 } });
  const { sent } = await read(text, { items: '/*' });
  expect(sent).toEqual([A_B[0], 'line 2: no-item', '{"content":"text"}', 'line 4: no-item', 'line 5: no-item']);
});

const sentWith = async (areKept: boolean) =>
  (await read(lines({ 17: A, 18: A }), { items: '/*', equalRows: new EqualRows(areKept, 9) })).sent;

test('fields with equal values do not become one item', async () => {
  expect(await sentWith(false)).toEqual([A_B[0], 'line 2: equal-member']);
  expect(await sentWith(true)).toEqual([A_B[0], expect.stringContaining('"dedupKey":"equal-row-2-')]);
});

const EXPORTED = { id: '1-0-13', content: 1, source: 'a', createdAt: '' };
const PAGE = { items: [EXPORTED], nextCursor: 'c' };
const ENTRY = { cursor: 'c', item: EXPORTED };

test.each<[string, string, Options?]>([
  ['text among pages', '{"a":[1]}\nToo many requests\n{"a":[1]}', { items: '/a' }],
  ['an error among our own pages', lines(PAGE, { title: 'Unavailable' }, PAGE)],
  ['an exported item among them', lines(PAGE, EXPORTED, PAGE)],
  ['an exported item among the entries of the feed', lines(ENTRY, EXPORTED, ENTRY)],
])('%s fails, and is not skipped', async (_name, text, options) => {
  const { sent } = await read(text, options);
  expect(sent).toEqual(['{"content":1}', expect.stringMatching(/^line \d: no-item$/), '{"content":1}']);
});

test.each([
  lines,
  (value: unknown) => JSON.stringify([value], null, 1),
  (value: unknown) => JSON.stringify(value, null, 1),
])('files that were joined can each have a byte order mark', async (write) => {
  const { sent } = await read([A, B].map((value) => `\u{feff}${write(value)}\n`).join(''));
  expect(sent.map((line): unknown => JSON.parse(line))).toEqual([{ content: A }, { content: B }]);
});

test.each([undefined, '/a', '/*', '/*/a/*'])(
  'any text is read or refused, in linear time, with --items %s',
  async (items) => {
    await expectLinearTime(['{', '}', '[', ']', '"', '\\', '"a":', '"1":', ',', '1', ' ', '\n'], async (text) => {
      await read(text, { named: 'json', chunkBytes: 16_384, ...(items && { items }) }).catch((error: unknown) => {
        if (!(error instanceof UsageError)) throw error;
      });
    });
  },
);

test('a value with over a million levels fails alone, and a long broken one stops the import', async () => {
  const deep = `{"a":${'['.repeat(1_100_000)}${']'.repeat(1_100_000)}}`;
  const { sent } = await read(`{"a":1}\n{"a":2}\n${deep}\n{"a":3}\n`, { chunkBytes: 65_536 });
  expect(sent.slice(2)).toEqual(['line 3: payload-too-large', '{"content":{"a":3}}']);
  const broken = `[{"a":1},{"a":[${'x,'.repeat(1_100_000)}]},{"a":3}]`;
  await expect(read(broken, { chunkBytes: 65_536 })).rejects.toThrow('is not valid JSON, so the rest cannot be read');
});
