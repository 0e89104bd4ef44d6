// Formats and encodings of `items import`.
import { gzipSync, zstdCompressSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { openText } from '../../../client/cli/import-source.ts';
import { partAt } from '../../../client/json-parts.ts';
import { POSTED_FIELDS } from '../../../client/contract.ts';
import { newItem } from '../../../src/http/routes/items/item-body.ts';
import { contents, expectRead, type Options, read, utf16 } from '../../support/import-reading.ts';

const LINES = '{"a":1}\n{"a":2}\n';
const A_B = contents({ a: 1 }, { a: 2 });
const BROKEN = [A_B[0]!, 'line 2: malformed-json', A_B[1]!];
const ESCAPES = [{ a: '"},' }, { a: 'C:\\' }, { a: ']' }];
const WINDOWS = { encoding: 'windows-1252' };
const ORDERS = '{"errors":[{"x":1}],"data":{"a/b":[{"id":[1,"]"]},{"id":2}],"c":[3]},"next":null}';

test.each<[string, Uint8Array | string, RegExp, string[], Options?]>([
  ['objects, one a line', LINES, /^JSON, each line/, A_B],
  ['an array', '[\n  {"a":1},\n  {\n"a":2}\n]\n', /^JSON, each element/, A_B],
  ['an array on one line', '[{"a":1},{"a":2}]', /^JSON, each element/, A_B],
  [
    'an array with quotes and backslashes in its texts',
    JSON.stringify(ESCAPES),
    /^JSON, each element/,
    contents(...ESCAPES),
  ],
  ['lists of numbers, one a line', '[1,2]\n[3,4]\n', /^JSON, each line/, contents([1, 2], [3, 4])],
  ['texts in quotes', '"a"\n"b"\n', /^JSON, each line/, contents('a', 'b')],
  [
    'objects with lists of texts',
    '{"a":["x"]}\n{"a":["y"]}\n',
    /^JSON, each line/,
    contents({ a: ['x'] }, { a: ['y'] }),
  ],
  ['text after the last object', '{\n"a":1}\n{\n"a":2\n}\nnull', /^JSON, each value/, [...A_B, ...contents(null)]],
  ['a response with a good status', '{"status":200}', /^JSON/, contents({ status: 200 }), { named: 'json' }],
  ['an order with an error', '{"id":7,"error":"late"}', /^JSON/, contents({ id: 7, error: 'late' }), { named: 'json' }],
  ['a log with names in brackets', '<ann> hi\n<bob> ho\n', /^text/, contents('<ann> hi', '<bob> ho')],
  ['lists of one name in two places', '{"x":{"b":[0]},"y":{"b":[{"a":1},{"a":2}]}}', /^JSON/, A_B, { items: '/y/b' }],
  ['a carriage return within a line', 'a\rb\nc\nd\n', /^text/, contents('a\rb', 'c', 'd')],
  ['a mark that contradicts --encoding', utf16('Zoë\n'), /^UTF-16LE/, contents('Zoë'), WINDOWS],
  ['a euro as latin1', Buffer.from('5 \x80\n', 'latin1'), /^WINDOWS-1252/, contents('5 €'), { encoding: 'latin1' }],
  ['Chinese that is UTF-8 by chance', Buffer.from('c4a30a', 'hex'), /^GBK/, contents('模'), { encoding: 'gbk' }],
  ['arrays on lines of their own', '[{"a":1}]\n[{"a":2}]\n', /^JSON, each element/, A_B],
  ['objects over several lines', '{\n"a":1}\n{\n"a":2\n}', /^JSON, each value/, A_B],
  ['objects with a list', '{"id":17,"lines":[{"a":1}]}', /^JSON, each line/, contents({ id: 17, lines: [{ a: 1 }] })],
  ['one error of a program', '{"error":"full"}', /^JSON, each line/, contents({ error: 'full' })],
  [
    'lines of an order with a code',
    '{"line":7,"code":"a","count":2}',
    /^JSON/,
    contents({ line: 7, code: 'a', count: 2 }),
  ],
  ['a broken line among others', '{"a":1}\n{"a":\n{"a":2}', /^JSON/, BROKEN],
  ['two members for one', '{"a":1}\n{"a":2},"dedupKey":"x"\n{"a":2}', /^JSON/, BROKEN],
  ['an array with a number that is none', '[\n{"a": NaN},\n{"a":1}]', /^JSON/, ['line 1: malformed-json', A_B[0]!]],
  ['dictionaries of Python', "{'a': 1}\n", /^JSON/, ['line 1: malformed-json']],
  ['a whole response', '{"a":[{"id":1}]}', /^JSON/, contents({ a: [{ id: 1 }] }), { items: '' }],
  ['the list in a response', ORDERS, /\/data\/a~1b/, contents({ id: [1, ']'] }, { id: 2 }), { items: '/data/a~1b' }],
  ['lists on each line', '{"b":[{"a":1}]}\n{"b":[]}\n{"b":[{"a":2}]}\n', /^JSON, each element/, A_B, { items: '/b' }],
  ['a file of DOS', Buffer.from('J\x81rgen\n', 'latin1'), /^CP850, text/, contents('Jürgen'), { encoding: 'cp850' }],
  ['a euro of Windows', Buffer.from('5 \x80\n', 'latin1'), /^WINDOWS-1252, text/, contents('5 €'), WINDOWS],
  ['an empty file with its format', '', /^text/, [], { isFile: true, format: 'json' }],
  ['lines of text', ' order 1\r\n\r\n{order 2}\n[info] 3', /^text/, contents(' order 1', '{order 2}', '[info] 3')],
  ['ids', '1001\n1002\n', /^text/, contents('1001', '1002')],
  ['prose', 'Hello, world\nYes, sir\n', /^text/, contents('Hello, world', 'Yes, sir')],
  ['quoted names with spaces between them', '"a", "b"\n"x", 2\n', /^CSV/, contents({ a: 'x', b: '2' })],
  ['lines of an old Mac', 'a\rb\r', /^text/, contents('a', 'b')],
  ['nothing', '', /^text/, []],
  ['JSON as text', '{"a":1}', /^text/, contents('{"a":1}'), { format: 'text' }],
  ['JSON under the name of CSV', LINES, /^JSON/, A_B, { named: 'csv', format: 'json' }],
  ['an error that is wanted whole', '{"error":"x"}', /^JSON/, contents({ error: 'x' }), { named: 'json', items: '' }],
  [
    'an array of two errors',
    '[{"error":1},{"error":2}]',
    /^JSON/,
    contents({ error: 1 }, { error: 2 }),
    { named: 'json' },
  ],
  ['a response with data', '{"data":{"id":1}}', /^JSON/, contents({ data: { id: 1 } }), { named: 'json' }],
  ['a high number that is no status', '{"code":404}', /^JSON/, contents({ code: 404 }), { named: 'json' }],
  [
    'objects with different lists',
    '{"a":[{"x":1}]}\n{"b":[{"x":1}]}',
    /^JSON/,
    contents({ a: [{ x: 1 }] }, { b: [{ x: 1 }] }),
  ],
  ['lists of lists, one a line', '[[1]]\n[[2]]\n', /^JSON, each line/, contents([[1]], [[2]])],
  ['blank lines with spaces and tabs', '{"a":1}\n \t\n{"a":2}', /^JSON/, A_B],
  ['an array with a comma before a brace', '[\n{"a":0,},\n{"a":1}]', /^JSON/, ['line 1: malformed-json', A_B[0]!]],
  [
    'the list in a response before other text',
    '{"b":[{"a":1},{"a":2}]}\nok',
    /^JSON/,
    [...A_B, 'line 3: no-item'],
    { items: '/b' },
  ],
  ['UTF-16 in another script', utf16('注文\n'), /^UTF-16LE, text/, contents('注文')],
  ['CSV of an old Mac without its name', 'a,b\r1,2\r', /^CSV/, contents({ a: '1', b: '2' })],
  ['gzip', gzipSync(LINES), /^gzip, JSON/, A_B],
  ['two gzip files as one', Buffer.concat([gzipSync('{"a":1}\n'), gzipSync('{"a":2}')]), /^gzip, JSON/, A_B],
  ['zstd', zstdCompressSync(LINES), /^zstd, JSON/, A_B],
  ['two zstd files as one', Buffer.concat(['{"a":1}\n', '{"a":2}'].map((a) => zstdCompressSync(a))), /^zstd/, A_B],
  [
    'joined tables with a mark each',
    '\u{feff}"a","b"\n1,2\n\u{feff}"a","b"\n3,4\n',
    /^CSV/,
    contents({ a: '1', b: '2' }, { a: '3', b: '4' }),
  ],
  ['a mark within a cell', 'a,b\n1,"x\n\u{feff}"\n', /^CSV/, contents({ a: '1', b: 'x\n\u{feff}' })],
  ['UTF-8 with a mark', `\u{feff}${LINES}`, /^JSON/, A_B],
  ['UTF-16', utf16('order 1\r\norder 2\r\n'), /^UTF-16LE, text/, contents('order 1', 'order 2')],
  ['UTF-16 big endian', utf16('order ö\n').swap16(), /^UTF-16BE, text/, contents('order ö')],
  ['UTF-16 without a mark', Buffer.from('a\nb', 'utf16le'), /^UTF-16LE/, contents('a', 'b'), { encoding: 'utf-16' }],
  ['Windows-1252', Buffer.from('Zoë\n', 'latin1'), /^WINDOWS-1252/, contents('Zoë'), { encoding: 'latin1' }],
])('%s', (_name, ...file) => expectRead(...file));

const exported = (content: string, more = '') =>
  `{"id":"1-0-13","content":${content},"source":"a"${more},"createdAt":""}`;

const overLines = (json: string) => json.replaceAll(',"', ',\n "');
const indented = (json: string) => JSON.stringify(JSON.parse(json), null, 2);

describe('items', () => {
  /** More than the sample that the format is detected from. */
  const LONG = 'x'.repeat(200_000);
  const WRAPPED = [`{"content":"${LONG}","dedupKey":"k"}`, '{"content":1}'];
  const SHORT = exported('1');
  const FIRST = exported(`"${LONG}"`, ',"dedupKey":"k"');
  const PAGE = `{"items":[${SHORT},${exported('{"items":[{"a":"}"}]}')}],"nextCursor":"b"}`;
  const PAGE_SENT = ['{"content":1}', '{"content":{"items":[{"a":"}"}]}}'];
  const OWN_TIME = '{"id":"7","content":1,"source":"a","createdAt":""}';
  const DIGITS = '{"n":12345678901234567890}';

  test.each<[string, Uint8Array | string, RegExp, string[], Options?]>([
    [
      'wrapped, and a mistake',
      `${WRAPPED[1]}\n`.repeat(2) + '{"c":1}',
      /^items,/,
      [WRAPPED[1]!, WRAPPED[1]!, '{"c":1}'],
    ],
    ['exported', exported(DIGITS), /^items,/, [`{"content":${DIGITS}}`]],
    ['with a time of their own', OWN_TIME, /^items,/, [OWN_TIME], { format: 'items' }],
    ['one wrapped among others is none', '{"content":1}\n{"a":2}\n', /^JSON/, contents({ content: 1 }, { a: 2 })],
    ['articles with a content are none', '{"id":1,"content":"a"}\n', /^JSON/, contents({ id: 1, content: 'a' })],
    ['a page', PAGE, /^items, each element of "items"/, PAGE_SENT],
    ['pages', [PAGE, '{"items":[],"nextCursor":"c"}', PAGE].join('\n'), /^items/, [...PAGE_SENT, ...PAGE_SENT]],
    ['a page over several lines', overLines(PAGE), /^items, each element of "items"/, PAGE_SENT],
    ['an indented page', indented(`{"items":[${SHORT}]}`), /^items, each element of "items"/, contents(1)],
    ['an empty page first', `{"items":[],"nextCursor":"c"}\n${PAGE}`, /^items, each element of "items"/, PAGE_SENT],
    ['an indented entry of the feed', indented(`{"cursor":"1","item":${SHORT}}`), /each "item"/, contents(1)],
    [
      'an entry of another feed is none',
      '{"cursor":"1","item":{"id":"7","content":1}}',
      /^JSON/,
      contents({ cursor: '1', item: { id: '7', content: 1 } }),
    ],
    ['a page as a content', PAGE, /^JSON/, [`{"content":${PAGE}}`], { format: 'json' }],
    ['a page with a long one', `{"items":[${FIRST},${SHORT}],"nextCursor":null}`, /^items/, WRAPPED],
    ['items tail --json', `{"cursor":"1","item":${FIRST}}\n{"cursor":"2","item":${SHORT}}\n`, /each "item"/, WRAPPED],
    ['a long one first', `${FIRST}\n${SHORT}\n`, /^items, each line/, WRAPPED],
    ['a long one after a mark, in gzip', gzipSync(`\u{feff}${FIRST}\n${SHORT}`), /^gzip, items, each line/, WRAPPED],
    ['a long one in zstd', zstdCompressSync(`${FIRST}\n${SHORT}`), /^zstd, items, each line/, WRAPPED],
    ['a long one in an array', `[${FIRST},\n${SHORT}]`, /^items, each element/, WRAPPED],
    ['a long one over several lines', overLines(FIRST), /^items, each value/, WRAPPED.slice(0, 1)],
    ['a long wrapped one first', WRAPPED.join('\n'), /^items, each line/, WRAPPED],
    ['a key first', `{"dedupKey":"k","content":"${LONG}"}`, /^items/, [`{"dedupKey":"k","content":"${LONG}"}`]],
    ['a long object is none', `{"a":"${LONG}"}\n{"a":2}`, /^JSON, each line/, contents({ a: LONG }, { a: 2 })],
  ])('%s', (_name, ...file) => expectRead(...file));
});

test.each<[string, Uint8Array | string, RegExp, Options?]>([
  ['a workbook that was cut', Buffer.from('504b030414000600', 'hex'), /damaged or incomplete/],
  ['a web page', '<!doctype html>\n<html>\n<body>Sign in</body></html>', /web page/, { named: 'csv' }],
  ['XML', '<?xml version="1.0"?>\n<orders>\n<order id="1"/>\n</orders>', /XML.*--format text/],
  ['XML without a first line', '<orders>\n<order id="1"/>\n</orders>', /XML/],
  ['text in a JSON file', 'Too many requests\n', /name of a JSON file.*--format text/, { named: 'json' }],
  ['JSON in a CSV file', '{"error":"unauthorized"}', /contains JSON/, { named: 'csv' }],
  ['the list of a shop', '{"orders":[{"id":1},{"id":2}],"next":null}', /--items \/orders .*--items ""/],
  ['a list further down', '{"data":{"a":{"edges":[{"node":1}],"pageInfo":{"x":1}}}}', /--items \/data\/a\/edges/],
  ['lists on several lines', '{"orders":[{"id":1}]}\n{"orders":[]}\n', /--items \/orders /],
  ['a list beside related ones', '{"data":[{"id":"1"}],"included":[{"id":"9"}]}', /--items \/data /],
  ['a list of HAL', '{"_embedded":{"orders":[{"id":1}]},"_links":{"self":{}}}', /--items \/_embedded\/orders /],
  ['a list of places', '{"type":"FeatureCollection","name":"x","features":[{"id":1}]}', /--items \/features /],
  ['a list after facts about it', '{"meta":{"a":{"b":1},"c":2},"links":[1],"orders":[{"id":1}]}', /--items \/orders /],
  ['a list after an empty object', '{"a":{},"orders":[{"id":1}]}', /--items \/orders /],
  ['a list of texts over several lines', '{\n"ids":["a","b"]\n}', /--items \/ids /],
  ['a list of texts on one line', '{"ids":["a","b"]}', /--items \/ids /],
  ['orders in a page of their own', '{"items":[{"id":"7","content":"a"}]}', /--items \/items/],
  ['a missing list', '{"orders":{"id":1}}', /object at \/orders/, { items: '/orders' }],
  ['a misspelled list', '{"orders":[]}', /no list at \/order\./, { items: '/order' }],
  ['columns of pandas', '{"id":{"0":7,"1":8},"name":{"0":"a","1":"b"}}', /orient="records"/],
  ['a table of phpMyAdmin', '[\n{"type":"header","comment":"PHPMyAdmin"},\n{"type":"table","data":[]}]', /as CSV/],
  ['what Elasticsearch reads', '{"index":{"_id":"1"}}\n{"name":"Ann"}\n', /command for Elasticsearch.*--format json/],
  ['a dump of a database', '-- MySQL dump 10.13\n--\nDROP TABLE a;\n', /commands for a database.*--format text/],
  ['contacts', 'BEGIN:VCARD\nFN:Ann\nEND:VCARD\n', /contacts.*--format text/],
  ['an array below a comment', '// a\n[\n  {"id":1, },\n  {"id":2}\n]\n', /not valid JSON/],
  ['an array on one line below a comment', '// a\n[{"id":1},{"id":2}]\n', /not valid JSON/],
  ['an array with a quote too many', '[{"a":1},\n{"a":"5"" pipe"},\n{"a":2}]', /not valid JSON.*rest cannot be read/],
  ['an array that was cut', '[{"a":1},{"a":2}', /incomplete/],
  ...[
    '{"errors":[{"message":"Throttled"}],"data":null}',
    '{"code":"forbidden","message":"Sorry","data":{"status":401}}',
    '{"title":"Bad Request","status":400}',
    '{"title":"Forbidden","status":403}',
    '[{"message":"Session expired","errorCode":"INVALID_SESSION_ID"}]',
  ].map((text): [string, string, RegExp, Options] => [text, text, /an error instead of data/, { named: 'json' }]),
  [
    'failed lines',
    '{"line":7,"code":"a","detail":"b","input":"x"}\n',
    /failed lines of an earlier import.*--format json/,
  ],
  ['indented failed lines', indented('{"line":7,"code":"a-b","detail":"c"}'), /failed lines of an earlier import/],
  ['xz', Buffer.from('fd377a585a00', 'hex'), /xz -dc/],
  ['a picture', Buffer.from('89504e470d0a1a0a0000000d', 'hex'), /not text/],
  ['zero bytes in a long text', 'order 1\u0000order 2\n', /not text/],
  ['zero bytes at an even place', 'order 12\u0000order 2\n', /not text/],
  ['only zero bytes', Buffer.alloc(100), /not text/],
  ['Windows-1252 without its name', Buffer.from('a\nZoë\n', 'latin1'), /Line 2 is not UTF-8.*--encoding windows-1252/],
  ['a file of DOS as Windows-1252', Buffer.from('a\nJ\x81rgen\n', 'latin1'), /line 2 .* U\+0081.*cp850/, WINDOWS],
  ['the same far down', Buffer.from(`${'a\n'.repeat(40_000)}J\x81rgen\n`, 'latin1'), /line 40001 .* U\+0081/, WINDOWS],
  ['UTF-8 as Windows-1252', 'a\nZoë\n', /is UTF-8 and not windows-1252/, WINDOWS],
  ['UTF-16 without a mark or its name', Buffer.from('Zoë', 'utf16le'), /zero bytes.*--encoding utf-16le/],
  ['a bad byte far down', Buffer.from(`${'a\n'.repeat(40_000)}Zoë\nb\n`, 'latin1'), /Line 40001 is not UTF-8/],
  ['a bad byte in named UTF-8', Buffer.from([0xeb, 10]), /Line 1 is not UTF-8/, { encoding: 'utf-8' }],
  ['UTF-8 that ends within a character', Buffer.from('a\nZoë').subarray(0, -1), /Line 2 is not UTF-8/],
  ['a byte that a code page lacks', Buffer.from('61d50a', 'hex'), /Line 1 is not CP857/, { encoding: 'cp857' }],
  ['an encoding that is not for text', 'a', /does not know "hex"/, { encoding: 'hex' }],
  ['a compressed PDF', gzipSync('%PDF-1.7\n'), /a PDF/],
  ['an empty file', '', /file is empty.*--format/, { isFile: true }],
  ['a file with only a byte order mark and a line', '\u{feff}\r\n', /file is empty/, { isFile: true }],
  ['an empty file that is compressed', gzipSync(''), /file is empty/, { isFile: true }],
  ['UTF-32', Buffer.from('fffe000061000000', 'hex'), /is UTF-32/],
  ['UTF-16 that ends within a character', utf16('order 1\norder 2').subarray(0, -1), /Line 2 is not UTF-16LE/],
  ['bytes that the named encoding lacks', Buffer.from('61ff0a', 'hex'), /not SHIFT_JIS/, { encoding: 'shift_jis' }],
  ['a PDF', '%PDF-1.7\n', /a PDF/],
  ['an old workbook', Buffer.from('d0cf11e0', 'hex'), /old or encrypted Excel workbook/],
  ['an encoding that does not exist', 'a', /does not know "utf-9"/, { encoding: 'utf-9' }],
  ['a gzip file that was cut', gzipSync('abcdefgh').subarray(0, 20), /gzip data is damaged/],
  ['a zstd file that was cut', zstdCompressSync('abcdefgh').subarray(0, 12), /zstd data is damaged/],
])('rejects %s, and says what to do', async (_name, bytes, message, options) => {
  await expect(read(bytes, options)).rejects.toThrow(message);
});

describe('--dedup-key', () => {
  test.each([
    ['a text', '{"id":"x\\"1"}', '"x\\"1"'],
    ['a number with all its digits', '{"id":12345678901234567890}', '"12345678901234567890"'],
    ['a number in another notation', '{"id":17.0}', '"17"'],
    ['a negative number', '{"id":-7}', '"-7"'],
    ['a number that would be rounded to its neighbour', '{"id":9007199254740993}', '"9007199254740993"'],
    ['a member further down', '{"id":1,"order":{"id":7}}', '"7"', ['/order/id']],
    ['several members', '{"id":7,"sku":"a"}', '"[\\"7\\",\\"a\\"]"', ['/id', '/sku']],
  ])('%s', async (_name, text, key, dedupKey = ['/id']) => {
    expect((await read(text, { dedupKey })).sent).toEqual([`{"content":${text},"dedupKey":${key}}`]);
  });

  test('of cells and wrapped items', async () => {
    const dedupKey = ['/id'];
    expect((await read('id,b\n7,x\n', { dedupKey })).sent).toEqual(['{"content":{"id":"7","b":"x"},"dedupKey":"7"}']);
    expect((await read('{"content":{"id":7}}', { dedupKey })).sent).toEqual(['{"content":{"id":7},"dedupKey":"7"}']);
  });

  test.each(['{"ID":1}', '{"id":null}', '{"id":""}'])('there is none in %s', async (text) => {
    expect((await read(text, { dedupKey: ['/id'] })).sent).toEqual(['line 1: no-dedup-key']);
  });

  test('finds what JSON.parse finds', () => {
    const json = fc.json({ maxDepth: 4 });
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.string(), json), { minLength: 1 }), json, (fields, other) => {
        const text = `{ ${fields.map(([name, value]) => `${JSON.stringify(name)} :${value}`).join(' , ')},"x":${other}}`;
        const value = JSON.parse(text) as Record<string, unknown>;
        for (const name of Object.keys(value)) {
          const pointer = `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
          expect(JSON.parse(partAt(text, pointer) ?? '')).toEqual(value[name]);
        }
      }),
    );
  });
});

test('a copy keeps every field that an item can be posted with', () => {
  expect(POSTED_FIELDS).toEqual(Object.keys(newItem.shape));
});

test.each([
  ['/data/*/payload', '{"data":[{"payload":{"a":1}}, {"x":[],"payload": {"a":2} }],"done":true}'],
  ['body:/data', '{"data":[{"a":1},{"a":2}]}'],
  ['body:/*', '[{"a":1},\n{"a":2}]'],
  ['/entry/*/changes/*', '{"entry":[{"changes":[{"a":1},{"a":2}]},{"changes":[]}]}'],
  ['/pages/1/list', '{"pages":[{"list":[0]},{"list":[{"a":1},{"a":2}]}]}'],
  ['/events', JSON.stringify({ events: '[{"a":1},{"a":2}]' })],
  ['/Message/list/*', JSON.stringify({ Message: '{"list":[{"a":1},{"a":2}]}' })],
  ['/payload', '{"payload":{"a":1}}\n{"payload":{"a":2}}\n'],
  ['body:/Message', '{"Message":"{\\"a\\":1}"}\n{"Message":"{\\"a\\":2}"}\n'],
])('--items %s finds what a source finds', async (items, text) => {
  await expectRead(text, /^JSON, each/, A_B, { items });
});

test('an envelope without the item fails, and ../ leads into the envelope', async () => {
  const text = '{"data":[{"id":"m1","in":{"body":1}},{"id":"m2","in":{"body":null}},{"id":"m3"},{"in":{"body":4}}]}';
  expect((await read(text, { items: '/data/*/in/body', dedupKey: ['../../id'] })).sent).toEqual([
    '{"content":1,"dedupKey":"m1"}',
    'line 2: no-item',
    'line 3: no-item',
    'line 4: no-dedup-key',
  ]);
  expect((await read('{"order":{"a":1}}', { items: 'body:/order' })).sent).toEqual(contents({ a: 1 }));
});

test.each([
  [
    '/data',
    '{"data":[1]}{"error":{"data":[]}}\n{"data":[]}{"data":[2]}',
    ['{"content":1}', 'line 2: no-item', '{"content":2}'],
  ],
  ['/data/*/p', '{}{"data":[{"p":1}]}{"data":"2"}\n', ['line 1: no-item', '{"content":1}', 'line 3: no-item']],
])('a page without the list of --items %s fails', async (items, text, sent) => {
  expect((await read(text, { items })).sent).toEqual(sent);
});

test('a key is not taken from the objects in a list', async () => {
  expect((await read('{"n":1,"order":[{"id":7}]}', { dedupKey: ['/order/id'] })).sent).toEqual([
    'line 1: no-dedup-key',
  ]);
});

test('an error of the disk is not blamed on the compressed data', async () => {
  const broken = Object.assign(new Error('EIO'), { syscall: 'read' });
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    yield gzipSync(LINES).subarray(0, 12);
    throw broken;
  };
  await expect(openText(chunks())).rejects.toBe(broken);
});

test('only the beginning of a file is read to find its format', async () => {
  let readBytes = 0;
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    for (; readBytes < 1_000_000; readBytes += 1_000) yield Buffer.alloc(1_000, 'a\n');
  };
  expect((await openText(chunks())).isWhole).toBe(false);
  expect(readBytes).toBeLessThan(100_000);
});
