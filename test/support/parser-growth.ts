// Feeds every parser of ours with texts that nest, repeat and escape, at two sizes, and prints how much more work the larger
// one takes.
import { stepsOf } from './steps.ts';

const { canonicalJson } = await import('../../src/model/json/canonical-json.ts');
const { hasMoreValues, partsOf } = await import('../../src/model/json/json-scan.ts');
const { decodeCursor } = await import('../../src/model/list-cursor.ts');
const { readBatch, readItem } = await import('../../src/http/routes/items/item-body.ts');
const { atOnce } = await import('../../src/lib/slices.ts');
const { NdjsonLines } = await import('../../src/http/routes/items/ndjson-lines.ts');
const { idempotencyKeyOf } = await import('../../src/http/server/request/request-headers.ts');
const { readPreferences } = await import('../../src/http/server/request/prefer.ts');
const { keyOfRest } = await import('../../src/features/sources/dedup-key.ts');
const { itemsOf } = await import('../../src/features/sources/webhook-items.ts');
const { meets, where } = await import('../../src/features/delivery/item-filter.ts');
const { secretOf, sourceWith, webhook } = await import('./sources.ts');
const { parseExactly, stringifyExactly } = await import('../../client/cli/exact-json.ts');
const { partAt } = await import('../../client/json-parts.ts');
const { csvForm } = await import('../../client/cli/csv-form.ts');
const { importLines } = await import('../../client/cli/import-lines.ts');

/** A text for each size. Only built-in functions may repeat, or their blocks count as those of the parser. */
type Shape = (times: number) => string;

const around = (opening: readonly string[], closing: readonly string[]): [string, Shape][] =>
  opening.flatMap((open) =>
    closing.map((close): [string, Shape] => [`${open}…${close}`, (n) => open.repeat(n) + '0' + close.repeat(n)]),
  );
const repeated = (before: string, units: readonly string[], after: string): [string, Shape][] =>
  units.map((unit) => [`${before}${unit}…${after}`, (n) => before + unit.repeat(n) + after]);

const NO_LIMITS = { maxContentBytes: Infinity, maxContentLevels: Infinity };

const JSON_SHAPES: readonly [string, Shape][] = [
  ...around(['[', '[1,', '["\\u0061",'], [']', ',[]]']),
  ...around(['{"a":', '{"b":"","a":', '{"\\u0061":1,"b":', '{"a":1,"a":'], ['}', ',"c":{}}']),
  ...repeated('[', ['1,', '"a",', '"\\"\\\\",', '{"a":1},', '[],', '1.10,', '0.1000000000000000055,', ' '], '0]'),
  ...repeated('["', ['a', '\\"', '\\\\', '\\u00e4', '[', ','], '"]'),
  ...repeated('[0.', ['0', '1'], '1]'),
  ['{"0":0,"1":0…}', (n) => `{"${[...Array(n).keys()].join('":0,"')}":0}`],
];

/** All texts of two units, in turn or one after the other. */
const mixed = (units: readonly string[]): [string, Shape][] =>
  units.flatMap((a, i) =>
    units
      .slice(i)
      .flatMap((b): [string, Shape][] => [
        [`${a}${b}…`, (n) => (a + b).repeat(n)],
        ...(a === b ? [] : [[`${a}…${b}…`, (n) => a.repeat(n) + b.repeat(n)] satisfies [string, Shape]]),
      ]),
  );

const secretFile = 'secret';
const signedBy = (scheme: string) => sourceWith({ verify: { scheme, secretFile } }, 'abcd');
/** Reads the items of a body as a source with this entry does. */
const itemsIn = (entry: object, type: string, wrap = (text: string) => text) => {
  const source = sourceWith(entry);
  return (text: string) =>
    itemsOf(source, webhook({ body: Buffer.from(wrap(text), 'latin1'), headers: { 'content-type': type } }));
};
const BY_ID = { dedupKey: 'body:/id' };
const paths = Array.from({ length: 32 }, (_, i) => ['*', `a${i}`]);
const deepPath = Array.from({ length: 32 }, () => 'a');

const conditions = where.parse({ [`/${deepPath.join('/')}`]: 1, '/*/*/a': { gt: 1 }, '/*': { not: 'b' } });
const itemOf = (text: string) => ({ content: { kind: 'json', text }, details: {} }) as const;
const SIGNERS = ['stripe', 'basic', 'okta', 'gitlab'].map(signedBy);
const BODY_SIGNERS = ['twilio', 'mailgun', 'adyen', 'microsoft-graph'].map(signedBy);

const readAll = async (text: string, form: object): Promise<void> => {
  for await (const _ of importLines([Buffer.from(text)] as never, form as never));
};
const sample = (text: string) => ({ sample: text, isWhole: true }) as never;
const csv = csvForm(sample('a,b\n1,2\n'), 'certain');

/** Calls `push` with pieces of the text. */
const inPieces = (text: string, push: (piece: string) => void): void => {
  for (let at = 0; at < text.length; at += 16) push(text.slice(at, at + 16));
};
const ignoreErrors = (read: () => unknown): void => {
  try {
    read();
  } catch {
    // Invalid texts are part of the shapes.
  }
};

const PARSERS: readonly [string, readonly [string, Shape][], (text: string) => unknown][] = [
  ['the canonical form', JSON_SHAPES, canonicalJson],
  ['the parts of a JSON text', JSON_SHAPES, partsOf],
  ['the number of values', mixed(['[', '"', '\\', ',']), (text) => hasMoreValues(text, Infinity)],
  ['a posted item', JSON_SHAPES, (text) => atOnce(readItem(Buffer.from(`{"content":${text}}`), NO_LIMITS))],
  [
    'a posted batch',
    JSON_SHAPES,
    (text) =>
      atOnce(readBatch(Buffer.from(`{"items":[{"content":${text}},{"content":${text}}]}`), NO_LIMITS)).map(atOnce),
  ],
  ['ignored fields', JSON_SHAPES, (text) => keyOfRest(text, paths)],
  ['nested ignored fields', JSON_SHAPES, (text) => keyOfRest(text, [deepPath])],
  ['a key in a body', JSON_SHAPES, itemsIn({ dedupKey: `body:/${deepPath.join('/')}` }, '')],
  ['a JSON webhook', JSON_SHAPES, itemsIn({}, '')],
  ['a broken JSON webhook', mixed(['[', '{', '"', '\\', '\\u', '1', ',']), itemsIn(BY_ID, '')],
  ['the elements of a webhook', JSON_SHAPES, itemsIn({ items: 'body:/*', ...BY_ID }, '')],
  [
    'JSON lines',
    mixed(['{}\n', '[1]\n', '{', '\n', '\r\n', ' ']),
    itemsIn({ items: 'body:/*', ...BY_ID }, 'application/x-ndjson'),
  ],
  ['a filter', JSON_SHAPES, (text) => meets(conditions.slice(1), itemOf(text)) || meets(conditions, itemOf(text))],
  [
    'a form',
    mixed(['a', '=', '&', '%ff', '%c3%a4', '%', '+']),
    itemsIn(BY_ID, 'application/x-www-form-urlencoded; charset=koi8-r'),
  ],
  [
    'a multipart form',
    mixed(['\r\n--b\r\nContent-Disposition: form-data; name="a"\r\n\r\n', '--b', '\r\n', 'a', '"', ';', '\xff']),
    itemsIn(BY_ID, 'multipart/form-data; boundary=b', (text) => `--b${text}\r\n--b--\r\n`),
  ],
  [
    'the headers of a part',
    mixed(['; a=b', ' ', 'a', '"', ';', '\r\na:']),
    itemsIn(
      BY_ID,
      'multipart/form-data; boundary=X',
      (text) => `--X\r\nContent-Disposition: form-data${text}\r\n\r\n\r\n--X--`,
    ),
  ],
  [
    'lines of a stream',
    mixed(['a', '\n', '\r']),
    (text) => {
      const lines = new NdjsonLines();
      inPieces(text, (piece) => void Array.from(lines.push(Buffer.from(piece))));
    },
  ],
  ['a cursor', mixed(['~', '.', '1', 'a']), (text) => decodeCursor(Buffer.from(`a${text}`).toString('base64url'), 12)],
  [
    'an idempotency key',
    mixed(['"', '\\', 'a', ',']),
    (text) => ignoreErrors(() => idempotencyKeyOf({ 'idempotency-key': `"${text}` })),
  ],
  ['preferences', mixed([',', ';', '"', ' ', 'return=']), (text) => readPreferences({ prefer: text })],
  [
    'a signature',
    mixed([',', '=', 'v1=00', 't=1', ' ']),
    (text) => {
      const time = String(Math.floor(Date.now() / 1_000));
      const headers = {
        'stripe-signature': `t=${time},${text}`,
        authorization: `Basic ${text}`,
        'webhook-id': 'a',
        'webhook-timestamp': time,
        'webhook-signature': text,
      };
      for (const source of SIGNERS) secretOf(source, webhook({ headers }), Date.now());
    },
  ],
  [
    'a signed body',
    [...JSON_SHAPES, ...mixed(['a=', '&', '%'])],
    (body) =>
      BODY_SIGNERS.map((source) => secretOf(source, webhook({ body, headers: { 'x-twilio-signature': 'a' } }), 0)),
  ],
  [
    'a page in the client',
    JSON_SHAPES,
    (text) => stringifyExactly(parseExactly(`{"items":[{"content":${text}},{"content":${text}}]}`)),
  ],
  ['a field in the client', JSON_SHAPES, (text) => partAt(text, `/${deepPath.join('/')}`)],
  ['an imported JSON file', JSON_SHAPES, (text) => readAll(`[${text}]`, { format: 'json', layout: 'array' })],
  ['an imported CSV file', mixed(['a', ',', '"', '\n', '""']), (text) => readAll(`a,b\n${text}`, csv).catch(() => {})],
  [
    'the columns of a CSV file',
    mixed(['a', ',', ';', '"', '\n']),
    (text) => ignoreErrors(() => csvForm(sample(text), 'possible')),
  ],
];

/** Less than this is the noise of the runtime. */
const NOISE = { blocks: 1_000, bytes: 50_000, passed: 1_000 } as const;
/** For texts that are four times as long. Quadratic work grows sixteenfold. */
const MAX_GROWTH = 6;

/** What grows too fast from `times` repetitions to four times as many, or null. */
async function findGrowth(parse: (text: string) => unknown, shape: Shape, times: number): Promise<string | null> {
  const [small, large] = [shape(times), shape(4 * times)];
  const [before, after] = [await stepsOf(() => parse(small)), await stepsOf(() => parse(large))];
  const growth = Object.entries(NOISE).map(([unit, noise]) => {
    const name = unit as keyof typeof NOISE;
    return { unit, factor: after[name] / Math.max(before[name], noise) };
  });
  const found = growth.find(({ factor }) => factor > MAX_GROWTH);
  return found === undefined ? null : `${found.factor.toFixed(1)} times the ${found.unit}`;
}

const faults: Record<string, string[]> = {};
for (const [name, shapes, parse] of PARSERS) {
  faults[name] = [];
  // The first call loads and compiles.
  await stepsOf(() => parse(shapes[0]?.[1](1) ?? ''));
  for (const [label, shape] of shapes) {
    // Quadratic work shows each time, at both sizes. What the runtime allocates for itself does not come again, and a parser
    // that works in another way above a limit, such as 1,000 fields, makes one step.
    let found = await findGrowth(parse, shape, 250);
    for (const times of [1_000, 250, 1_000, 250]) found &&= await findGrowth(parse, shape, times);
    if (found !== null) faults[name].push(`${label}: ${found}`);
  }
}
console.log(JSON.stringify(faults));
