// What a typed text finds, and that the filters of the archive never rule out an item that it finds.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Match, type Query } from '../../../src/features/search/query.ts';
import { type Searchable, searchedTexts } from '../../../src/features/search/searched-texts.ts';
import { findTerms } from '../../../src/features/search/terms.ts';
import { atOnce, STEP_LENGTH } from '../../../src/features/search/work.ts';
import { event } from '../../../stack/events.ts';
import { queryOf } from '../../support/query.ts';

const RUNS = { seed: 50, numRuns: 1_500 };

const itemOf = (text: string): Searchable => ({
  content: { kind: /^[[{]/.test(text) ? 'json' : 'string', text },
  details: {},
});
const find = async (typed: string, item: Searchable | string, match: Match = 'whole') =>
  atOnce(queryOf(typed, match).findIn(typeof item === 'string' ? itemOf(item) : item));

function passesFilter({ terms }: Query, item: Searchable): boolean {
  const has = new Set<number>();
  for (const { text } of atOnce(searchedTexts(item))) findTerms(text, (term) => has.add(term));
  return terms.some((list) => list.every((term) => has.has(term)));
}

describe('an exact match', () => {
  test.each([
    ['5012', '{"total":150120,"name":"#5012"}'],
    ['#5012', '{"order":5012}'],
    ['ann@shop.test', 'joann@shop.test, not <Ann@Shop.test>.'],
    ['ann@shop.test', 'a=b+c&mail=ann%40shop.test'],
    ['ann@shop.test', 'メールはann@shop.testです'],
    ['mailto:jo+ann@shop.test', 'no account for jo+ann@shop.test'],
    ['Jürgen Größer', 'name=J%C3%9CRGEN+GR%C3%96SSER'],
    ['"Ann Lee"', "Ann  Lee's order"],
    ['0151 55501234', '{"phone":"0151-555-01234"}'],
    ['{"customer": 17}', '{"order":1,"customer":17}'],
    ['a'.repeat(450), `${'a'.repeat(450)}.`],
  ])('of %s is in %s', async (typed, text) => {
    expect(await find(typed, text, 'exact')).not.toBeNull();
    expect(passesFilter(queryOf(typed, 'exact'), itemOf(text))).toBe(true);
  });

  test.each([
    ...['50121', '15012', '5012.50', 'a5012', '5012@shop.test', 'ab-5012-cd'].map((text) => ['5012', text]),
    ...['jo', 'jo.', 'jo+', 'jo_', "o'", 'j&#246;'].map((start) => ['ann@shop.test', `${start}ann@shop.test`]),
    ['ann@shop.test', 'ann@shop.test.uk'],
    ['Ann', String.raw`{"name":"Ann\u00e9"}`],
    ['Ann Lee', '{"from":"Ann Falk","to":"Max Lee"}'],
    ['Lee Lee', 'Max Lee'],
    ['Ann Lee', 'Mary-Ann Lee'],
    ['王伟', '王伟明'],
    ['5012345', '{"total":50123.45}'],
  ])('of %s is not in %s, which the search for an erasure lists', async (typed = '', text = '') => {
    expect(await find(typed, text, 'exact')).toBeNull();
    expect(await find(typed, text, 'anywhere')).not.toBeNull();
  });
});

describe('what a support desk types', () => {
  test.each([
    ['4711', '{"order":4711}'],
    [' 4711 ', '{"name":"#4711"}'],
    ['4711', '{"ref":"SO4711X"}'],
    ['4711', '{"ref":"INV-0004711"}'],
    ['4711', '{"email":"customer4711@example.com"}'],
    ['4711', 'note=order%204711'],
    ['4711', String.raw`{"note":"100%4711"}`],
    ['ord-4711', '{"ref":"ORD-4711"}'],
    ['k7q2xz9', String.raw`{"text":"Code:\nK7Q2XZ9"}`],
    ['3AbCdEfGhIjKlM', '{"id":"evt_13AbCdEfGhIjKlMnOp"}'],
    ['Jo.Miller@Example.com', '{"email":"jo.miller@example.COM"}'],
    ['jo+shop@example.com', 'email=jo%2Bshop%40example.com&x=1'],
    ['jo%40example.com', '{"email":"jo@example.com"}'],
    ['jürgen MÜLLER', String.raw`{"name":"J\u00fcrgen M\u00FCller"}`],
    ['Jürgen Müller', 'name=J%C3%BCrgen+M%C3%BCller'],
    ['Jürgen Müller', 'name=J%FCrgen+M%FCller'],
    ['Müller & Söhne', '<name>M&#252;ller &amp; S&#xF6;hne</name>'],
    ['Müller', '{"file":"Mu\u0308ller.pdf"}'],
    ['Mu\u0308ller', '{"name":"Müller"}'],
    ['Müller', String.raw`{"Message":"{\"name\":\"M\\u00fcller\"}"}`],
    ['Jürgen Größer', 'JÜRGEN GRÖSSER'],
    ['GRÖSSER  sohn', 'Größer Sohn'],
    ['😀', String.raw`{"text":"\ud83d\ude00"}`],
    ['https://a.example/b', String.raw`{"url":"https:\/\/a.example\/b"}`],
    ['+49 170 1234', '{"phone":"+49 170 1234"}'],
    ['C++ (new)', '{"title":"Learn C++ (new)"}'],
    ['"order_id":"4711"', '{\n  "order_id": "4711"\n}'],
    ['{"order_id": "4711"}', '{"id":1,"metadata":{"x":2,"order_id":"4711"}}'],
    ['{"b":10.5,"a":"ü","c":10}', String.raw`{"a":"\u00fc","b":10.50,"c":10.0}`],
    [String.raw`{"a":"\u00fc","b":10.50,"c":10.0}`, '{"b":10.5,"a":"ü","c":10}'],
    ['<a>\r\n  <b>1</b>\r\n</a>', '<a><b>1</b></a>'],
    ['"<b>" isn\'t', '<a>&quot;&lt;b&gt;&quot; isn&apos;t</a>'],
    ['total:', 'total : 5'],
    ['order 4711', String.raw`{"note":"order\t4711"}`],
    ['jo@example.com', 'payload=%7B%22url%22%3A%22%3Fto%3Djo%5Cu002540example.com%22%7D'],
    ['[{"b":2,"a":1}]', '{"a":1,"b":2}'],
    ['Hanna Vogel', '{"last_name":"Vogel","first_name":"Hanna"}'],
    ['Vogel, Hanna', 'first_name=Hanna&last_name=Vogel'],
    ['“Hanna Vogel” 4711', '{"order":4711,"note":"for Hanna Vogel, please"}'],
    ['#4711', '{"order":4711}'],
    ['# 4711', '{"order":4711}'],
    ['#SO-4711', '{"order":"SO-4711"}'],
    ['4711.', '{"name":"#4711"}'],
    ['4711,', '{"name":"#4711"}'],
    ['Hanna <jo@example.com>', '{"name":"Hanna","mail":"jo@example.com"}'],
    ['mailto:jo@example.com', '{"mail":"jo@example.com"}'],
    ['1219,90 €', '{"total":1219.9}'],
    ['4711 4712', '{"orders":[4712,4711]}'],
    ['Hauptstraße 12 10115', '{"zip":"10115","street":"HAUPTSTRASSE 12"}'],
    ['47 11', '4711'],
    ['+49 151 55501234', 'From=%2B4915155501234'],
    ['+4915155501234', '{"phone":"0049 (0) 151 / 555 012-34"}'],
    ['0151 55501234', '{"phone":"+49 151 5550 1234"}'],
    ['Vogel +49 (0)151 55501234', '{"name":"Vogel","phone":"+4915155501234"}'],
    ['617-555-0142', '{"phone":"(617) 555-0142"}'],
    ['(617) 555 0142', '{"phone":"+1 617.555.0142"}'],
    ['6175550142', '{"phone":"617\u2011555\u20110142"}'],
    ['DE02 1203 0000 0000 2020 51', '{"iban":"DE02120300000000202051"}'],
    ['de02120300000000202051', '{"iban":"DE02 1203 0000 0000 2020 51"}'],
    ['GB29 NWBK 6016 1331 9268 19 Hill', '{"iban":"GB29NWBK60161331926819","name":"Hill"}'],
    ['FR1420041010050500013M02606', '{"iban":"FR14 2004 1010 0505 0001 3M02 606"}'],
    ['1219.90', '{"total":1219.9}'],
    ['1219.90', '{"total":"1.219,90 €"}'],
    ['1219.90', '{"amount":121990}'],
    ['1219.9', '{"total":"1219.90"}'],
    ['$1,219.90', '{"total":"1219.90"}'],
    ['1 219,90 €', '{"total":"€1,219.90"}'],
    ['20,00', '{"total":20}'],
    ['\u202a+4915155501234\u202c', '{"phone":"+4915155501234"}'],
    ['\u200bORD-88\u00ad231\u2060', '{"order":"ORD-88231"}'],
    ['\u200e{"b":2,"a":1}', '{"a":1,"b":2}'],
    ['Hildebrandtsen', 'H\u200bilde\u00adbrandtsen'],
    ['ORD–４７１１', 'ORD-4711'],
    ['Grifﬁn', 'Griffin'],
    ['O’Brien', "O'BRIEN"],
    ["'t Hart", '’t Hart'],
    ['ışık ilker', 'İLKER IŞIK'],
    ['İbrahimoglular'.toLowerCase(), 'İBRAHİMOGLULAR'],
    ['ΠΑΠΑΔΟΠΟΥΛΟΣ ΑΝΝΑ', 'Άννα Παπαδόπουλος'],
    ['SCHLOSSSTRASSE 4711', 'Schloßstraße 4711'],
    ['{"order":4711,"pai', '{"order":4711,"paid":true}'],
  ])('%s finds %s, also through a filter', async (typed, content) => {
    expect(await find(typed, content)).not.toBeNull();
    expect(passesFilter(queryOf(typed, 'whole'), itemOf(content))).toBe(true);
  });

  test.each([
    ['4711', '{"created":1798247110}'],
    ['4711', '{"order":14711}'],
    ['ORD-471', '{"ref":"ORD-4711"}'],
    ['k7q2xz', '{"code":"AK7Q2XZ9"}'],
    ['k7q2xz', '{"code":"AK7Q2XZ"}'],
    ['k7q2xz', '{"code":"K7Q2XZA"}'],
    ['471', '{"order":1471}'],
    ['4711', '{"order":"4,711"}'],
    ['0151 55501234', '{"phone":"+4915155501234"}'],
    ['617 555 0142', `${'1 '.repeat(20)}617 555 01 42`],
  ])('%s is found in %s only anywhere, and the query says so', async (typed, content) => {
    expect(await find(typed, content)).toBeNull();
    expect(queryOf(typed, 'whole').match).toBe('whole');
    expect(await find(typed, content, 'anywhere')).not.toBeNull();
  });

  test.each([
    ['a.c', 'abc'],
    ['4711', '{"price":47.11}'],
    ['"Hanna Vogel"', '{"first":"Hanna","last":"Vogel"}'],
    ['„Vogel Hanna“', 'Hanna Vogel'],
    ['Hanna Vogel', '{"first":"Hanna","last":"Falk"}'],
    ['06 12 34 56 78', '{"a":"06:12","b":[78,56,34]}'],
    ['617-555-0142', '{"phone":"617-555-0143"}'],
    ['1219.90', '{"a":12199.0,"b":121.99,"c":1219.09,"d":1219.95,"e":11219.9}'],
    ['20.00', '{"at":"12:20","n":200}'],
    ['10.1.11.1', '10.11.1.1'],
    ['Muller', 'Müller'],
    ['"4711."', '{"name":"#4711"}'],
    ['<order>', '{"order":1}'],
    ['{"order":4711}', '{"order":47110}'],
    ['{"order":4711,"paid":true}', '{"order":4711,"paid":false}'],
    ['a-b', 'a - b'],
    ['"a b"', '{"sum":"a+b"}'],
    ['{"a":1,"b":2', '{"b":2,"a":1}'],
    ['[1,2]', '[2,1]'],
    ['["a",4711]', '["a",14711]'],
    ['{"total":100}', '{"total":1}'],
  ])('%s never finds %s', async (typed, content) => {
    expect(await find(typed, content, 'anywhere')).toBeNull();
  });

  test('the key, headers, query and envelope are searched, and the snippet says where', async () => {
    const item: Searchable = {
      content: { kind: 'json', text: '{\n    "to":   "Jo",\n    "n": 1\n}' },
      details: { dedupKey: 'key-1' },
      original: { query: 'shop=north+end', headers: { 'x-topic': 'paid' }, around: ['{"batch":"b7","list":[', ']}'] },
    };
    expect(await find('jo', item)).toEqual({ place: 'content', before: '{ "to": "', text: 'Jo', after: '", "n": 1 }' });
    const places = await Promise.all(['KEY-1', 'north end', 'x-topic: paid', 'b7'].map((text) => find(text, item)));
    expect(places.map((snippet) => snippet?.place)).toEqual(['key', 'request', 'request', 'request']);
  });

  test('a snippet has 60 characters on each side of the first field, and no half of one', async () => {
    const side = '😀'.repeat(100);
    expect(await find('{"n":1,"m":2}', `{"m":2,"a":"${side}x","n":1,"bc":"${side}"}`)).toEqual({
      place: 'content',
      before: `\uFFFD${'😀'.repeat(28)}x",`,
      text: '"n":1',
      after: `,"bc":"${'😀'.repeat(26)}\uFFFD`,
    });
  });

  test('pasted JSON is not searched again anywhere, because its fields are always whole', () => {
    expect(queryOf('{"order":4711}', 'whole').match).toBe('anywhere');
  });

  test('a word is not searched again anywhere, because it is found inside others at once', async () => {
    expect(queryOf('miller', 'whole').match).toBe('anywhere');
    expect(await find('miller', '{"name":"Windmillers"}')).not.toBeNull();
  });

  test('a code inside a text leaves the ends of the text open', async () => {
    expect(await find('der k7q2xz pai', 'order K7Q2XZ paid')).not.toBeNull();
  });

  test('a table of numbers has few terms, and a number at its end still passes the filter', async () => {
    const rows = Array.from({ length: 1_000 }, (_, n) => `${n},12,34,56,78,90,${n}`);
    const table = `${rows.join('\n')}\n617 555 0142`;
    let terms = 0;
    findTerms(table, (_term, kind) => (terms += +(kind === 'grouped')));
    expect(terms).toBeLessThan(table.length / 8);
    expect(await find('6175550142', table)).not.toBeNull();
    expect(passesFilter(queryOf('6175550142', 'whole'), itemOf(table))).toBe(true);
  });

  test('escapes are undone three times, and no more', async () => {
    expect(await find('a@b', 'a%252540b')).not.toBeNull();
    expect(await find('a@b', 'a%25252540b')).toBeNull();
  });

  test('the headers of an item without an original request are searched too', async () => {
    const item = { ...itemOf('order'), details: { headers: { 'x-topic': 'paid' } } };
    expect(await find('x-topic: paid', item)).toMatchObject({ place: 'request' });
  });

  test('a pasted event is found however it is formatted, and no other', async () => {
    const bodies = Array.from({ length: 12 }, (_, n) => event(n).body);
    for (const body of bodies) {
      const reversed = Object.fromEntries(Object.entries(JSON.parse(body) as object).toReversed());
      const query = queryOf(JSON.stringify(reversed, null, '\t').replaceAll('\n', '\r\n'), 'whole');
      const found = bodies.map((other) => atOnce(query.findIn(itemOf(other))));
      expect(bodies.filter((_, i) => found[i] !== null)).toEqual([body]);
      expect(bodies.filter((other) => passesFilter(query, itemOf(other)))).toEqual([body]);
    }
  });

  test('a long text is found wherever its parts divide a number, and only its own ends must be whole', async () => {
    for (let length = 190; length <= 200; length++) {
      const typed = `12 ${'-'.repeat(length - 3)}47114711 34`;
      const query = queryOf(typed, 'whole');
      expect(await find(typed, typed)).not.toBeNull();
      expect(passesFilter(query, itemOf(typed))).toBe(true);
      expect([await find(typed, `9${typed}`), await find(typed, `${typed}9`)]).toEqual([null, null]);
    }
  });

  test.each([
    ['Jürgen Größer', 'JÜRGEN  GRÖSSER'],
    ['Müller & Söhne 😀', String.raw`M%C3%BCller &#x00026; S\u00f6hne %F0%9F%98%80`],
    ['4711', '0004711'],
    ['+4915155501234', 'x+49 (0) 151 555 012 34'],
    ['Işık', 'I\u00adŞIK'],
    ['a: b', `a${' '.repeat(3 * STEP_LENGTH)}:b`],
    ['üü!', `${'%C3%BC'.repeat(STEP_LENGTH)}!`],
    ['Ã¼Ã¼', `${'%C3%BC'.repeat(STEP_LENGTH)}%FF`],
  ])('%s is found wherever a step ends', async (typed, content) => {
    for (let before = STEP_LENGTH - 50; before <= STEP_LENGTH; before++)
      expect(await find(typed, `${'.'.repeat(before)}${content}.`)).not.toBeNull();
  });

  test.each(['ệ', '각', 'e\u0301\u0316'.padEnd(100, '\u0301\u0316')])(
    'a long text of %s is found in both forms of Unicode',
    async (char) => {
      for (const [typed, stored] of [
        ['NFC', 'NFD'],
        ['NFD', 'NFC'],
      ]) {
        const text = `x${char.repeat(300)}`;
        expect(await find(text.normalize(typed), text.normalize(stored))).not.toBeNull();
      }
    },
  );

  test('a pasted content of 1 MiB is found', async () => {
    const rows = Array.from({ length: 40_000 }, (_, n) => ({ n, sku: `s${n}` }));
    for (const text of [JSON.stringify(rows), JSON.stringify(['x1'.repeat(500_000)]), 'ab 12 '.repeat(170_000)]) {
      expect(await find(text, text)).not.toBeNull();
    }
  });
});

describe('for any text', () => {
  const BITS = String.raw`0 00 1 47 4711 a B k ſ K ü ABCDEF x9 % %41 %20 \ \n \u0037 &#55; + - " : , { } . (`.split(
    ' ',
  );
  const bits = fc.array(fc.constantFrom(...BITS, ' ', '\n', 'u\u0308'), { minLength: 1, maxLength: 40, size: 'max' });
  const withPart = fc
    .tuple(bits, fc.nat(), fc.nat(25))
    .map(([list, start, length]) => ({ text: list.join(''), start, length }))
    .map(({ text, start, length }) => ({ text, part: text.slice(start % text.length).slice(0, length + 1) }))
    .filter(({ part }) => part.trim() !== '');

  test('`anywhere` finds each part of it, and `whole` too if it does not say otherwise', () =>
    fc.assert(
      fc.asyncProperty(withPart, async ({ text, part }) => {
        expect(await find(part, text, 'anywhere')).not.toBeNull();
        expect(queryOf(part, 'whole').match === 'whole' || (await find(part, text)) !== null).toBe(true);
      }),
      RUNS,
    ));

  test('a number that is found in other groups passes the filter', () => {
    const gap = fc.constantFrom('', '', '', ' ', '-', '.', ',', ') ', ' (0) ', '(', ')', ', ', 'x', '\u200b');
    const grouped = (digits: readonly number[]) =>
      fc
        .array(gap, { minLength: digits.length, maxLength: digits.length })
        .map((gaps) => digits.map((digit, i) => `${i === 0 ? '' : gaps[i]}${digit}`).join(''));
    const around = fc.constantFrom('', '0', '1', '00 ', ' 1', '1 '.repeat(12), `${'1'.repeat(75)} `, 'DE', '(', ')');
    const pairs = fc
      .array(fc.constantFrom(0, 0, 1, 7), { minLength: 4, maxLength: 9 })
      .chain((digits) => fc.tuple(grouped(digits), around, grouped(digits), around));
    let found = 0;
    fc.assert(
      fc.property(pairs, ([typed, ...stored]) => {
        const [query, item] = [queryOf(typed, 'whole'), itemOf(stored.join(''))];
        if (atOnce(query.findIn(item)) === null) return;
        found++;
        expect(passesFilter(query, item)).toBe(true);
      }),
      RUNS,
    );
    expect(found).toBeGreaterThan(100);
  });

  test('what is found passes the filter', () =>
    fc.assert(
      fc.asyncProperty(withPart, fc.constantFrom<Match>('whole', 'anywhere'), async ({ text, part }, match) => {
        const query = queryOf(part, match);
        const isFound = atOnce(query.findIn(itemOf(text))) !== null;
        expect(!isFound || passesFilter(query, itemOf(text))).toBe(true);
      }),
      RUNS,
    ));
});
