// Which object and version an item has, the field `outdated` that says where, and warnings about it.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Item, itemAt } from '../../../src/model/item.ts';
import { warningsOf } from '../../../src/features/delivery/filter-warnings.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { versionedOf } from '../../../src/features/delivery/versions.ts';

const SAVED = { ms: Date.parse('2027-01-31T12:00:00Z'), seq: 0, partition: 0 };

const read = (entry: object) => readSubscriptions(JSON.stringify({ subscriptions: { copy: entry } })).get('copy')!;
const json = (text: string, source = 'shop', headers?: Record<string, string>): Item =>
  itemAt(SAVED, { content: { kind: 'json', text }, details: headers ? { headers } : {} }, source);
const item = (content: object, source?: string): Item => json(JSON.stringify(content), source);
const versioned = (outdated: object, one: Item) =>
  versionedOf('/id', read({ orderKey: '/id', outdated }).outdated!, one);
const BY_V = { version: '/v' };
/** Of a value as it is written in JSON. */
const versionOf = (written: string) => versioned(BY_V, json(`{"id":1,"v":${written}}`))?.version ?? null;

const versions = (outdated: object) =>
  ['new', 'odd', 'lost', 404, undefined].map((s) => versioned(outdated, item({ id: 1, v: 3, s }))?.version);

describe('createdAt as the version', () => {
  const { outdated } = read({ orderKey: 'source', outdated: { version: 'createdAt' } });
  const saved = (ms: number, seq: number, source = 'cms') =>
    versionedOf('source', outdated!, itemAt({ ms: SAVED.ms + ms, seq, partition: 0 }, item({ seq }), source))!;

  test('sorts by the order of saving, also within a millisecond', () => {
    const all = [saved(0, 0), saved(0, 9), saved(0, 10), saved(0, 5_000), saved(1, 0)].map(({ version }) => version);
    expect([...new Set(all)].toSorted()).toEqual(all);
  });

  test('with the order key "source", each source is one object', () => {
    expect([saved(1, 1).object, saved(0, 0, 'shop').object].map((one) => one === saved(0, 0).object)).toEqual([
      true,
      false,
    ]);
  });

  test('is not mixed with the versions of a sender', () => {
    expect(() => read({ orderKey: '/id', outdated: { version: ['/at', 'createdAt'] } })).toThrow('must stand alone');
  });
});

describe('a version', () => {
  test('sorts like its whole number, with all digits, also as a text', () => {
    const round = fc.tuple(fc.bigInt(0n, 999n), fc.bigInt(0n, 28n)).map(([digits, zeros]) => digits * 10n ** zeros);
    const number = fc.oneof(fc.bigInt(0n, 10n ** 31n), fc.bigInt(0n, 2n ** 64n), round);
    fc.assert(
      fc.property(number, fc.oneof(fc.constant(1n), number), (low, distance) => {
        expect(versionOf(`"${low}"`)).toBe(versionOf(`${low}`));
        expect(versionOf(`${low}`)! < versionOf(`${low + distance}`)!).toBe(distance > 0n);
      }),
      { numRuns: 200 },
    );
  });

  test.each([
    ['"2027-01-31T10:00:00.000001Z"', '"2027-01-31T10:00:00.000002Z"'],
    ['"2027-01-31T10:00:00.09Z"', '"2027-01-31T10:00:00.1Z"'],
    ['"2027-01-31T11:30:00+02:00"', '"2027-01-31T05:00:00-05:00"'],
    ['"1999-01-01T00:00:00Z"', '"2027-01-31T13:00:00Z"'],
    ['9007199254740992', '9007199254740993'],
    ['"9"', '"10"'],
    ['"1801389600.000009"', '"1801389600.000010"'],
    ['1801389600', '1801389600.000001'],
    ['1801389600.999999', '1801389601'],
    ['1801389600.09', '1.8013896001E9'],
    ['999999999.5', '1000000000.1'],
  ])('%s is lower than %s', (low, high) => {
    expect(versionOf(low)! < versionOf(high)!).toBe(true);
  });

  test.each([
    '2027-01-31T15:30:00+05:30',
    '2027-01-31T05:00:00-0500',
    '2027-01-31 11:00:00+01',
    '2027-01-31T10:00:00',
    '2027-01-31 10:00:00 UTC',
    '2027-01-31t10:00z',
    '2027-01-31T10:00:00.000000999Z',
    'Sun, 31 Jan 2027 10:00:00 +0000',
    'Sun, 31 Jan 2027 10:00:00 GMT',
    '31 Jan 2027 02:00 -0800 (PST)',
    'Sun Jan 31 11:00:00 +0100 2027',
    '/Date(1801389600000+1300)/',
  ])('%s is 10:00 in UTC', (time) => {
    expect(versionOf(`"${time}"`)).toBe(`t16${Date.UTC(2027, 0, 31, 10)}000-`);
  });

  test.each([
    'null',
    'true',
    '""',
    '"1.10"',
    '1.5',
    '-1',
    `1${'0'.repeat(32)}`,
    '{"n":1}',
    '[1,2]',
    '"yesterday"',
    '"2026-02-30T10:00:00Z"',
    '"2026-01-31T24:30:00Z"',
    '"2026-01-31T10:00:00+25:00"',
    '"0001-01-01T00:00:00Z"',
    '"2027-01-31T13:00:01Z"',
    '"Sun, 31 Jan 2027 13:00:01 +0000"',
    '"Sun, 31 Jan 2027 10:00:00 IST"',
    '"Mon, 30 Feb 2026 10:00:00 GMT"',
    '"Mon, 3 Foo 2026 10:00:00 GMT"',
  ])('%s is none', (written) => {
    expect(versionOf(written)).toBeNull();
  });

  test('is the same with and without zeros after the point', () => {
    expect(versionOf('"1801389600.000000"')).toBe(versionOf('1801389600'));
    expect(versionOf('"1801389600.500000"')).toBe(versionOf('1801389600.5'));
  });

  test('comes from the first field path that has a value, also a header', () => {
    const rule = { version: ['/v', 'header:X-Version'] };
    const withHeader = (text: string) => versioned(rule, json(text, 'shop', { 'x-version': '7' }))?.version;
    expect(withHeader('{"id":1,"v":5}')).toBe(versionOf('5'));
    expect(withHeader('{"id":1,"v":null}')).toBe(versionOf('7'));
    expect(withHeader('{"id":1,"v":"soon"}')).toBeUndefined();
  });

  test('has the number of its step', () => {
    const steps = { '/s': ['new', ['lost', 404]] };
    expect(versions({ steps })).toEqual(['s-00', undefined, 's-01', 's-01', undefined]);
    expect(versions({ ...BY_V, steps })).toEqual(['n013-00', 'n013-', 'n013-01', 'n013-01', 'n013-']);
    expect(versions({ steps: { '/s': ['new', '*', 'lost'] } })).toEqual(['s-00', 's-01', 's-02', 's-01', undefined]);
  });
});

const objectOf = (outdated: object, content: object, source?: string) =>
  versioned(outdated, item({ v: 1, w: 1, ...content }, source))?.object;

describe('an object', () => {
  test('differs by source, space, order key, `per` and rule', () => {
    const per = { ...BY_V, per: ['/a', '/b'] };
    const all = [
      objectOf(BY_V, { id: 1 }),
      objectOf(BY_V, { id: 2 }),
      objectOf(BY_V, { id: 1 }, 'other'),
      objectOf(BY_V, { id: 1 }, 'acme/shop'),
      objectOf({ version: '/w' }, { id: 1 }),
      ...[{}, { a: 'x' }, { b: 'x' }, { a: 'x', b: 'y' }, { a: 'x,y' }].map((more) =>
        objectOf(per, { id: 1, ...more }),
      ),
    ];
    expect(all).not.toContain(undefined);
    expect(new Set(all).size).toBe(all.length);
  });

  test('stays when marking becomes skipping', () => {
    const skipping = JSON.parse('{"version":"/v","then":"skip"}') as object;
    expect(objectOf(skipping, { id: 1, v: 2 })).toBe(objectOf(BY_V, { id: '1' }));
  });

  test.each([{}, { id: '' }, { id: [1, 2] }, { id: 1, a: { b: 1 } }, { id: 1, a: [1, 2] }])(
    'is not known of %j',
    (content) => expect(objectOf({ ...BY_V, per: '/a' }, content)).toBeUndefined(),
  );
});

test.each([
  [{ outdated: BY_V }, 'outdated: needs orderKey'],
  [{ orderKey: '/id', outdated: {} }, 'outdated: needs version or steps'],
  [{ orderKey: '/id', outdated: { version: 'created' } }, 'outdated.version.0: must be a JSON pointer'],
  [{ orderKey: '/id', outdated: { steps: {} } }, 'outdated.steps: must have one field path'],
  [{ orderKey: '/id', outdated: { steps: { '/s': ['a', ['b', 'a']] } } }, 'names a value twice'],
])('the entry %j is rejected', (entry, message) => {
  expect(() => read(entry)).toThrow(message);
});

test.each([
  [{ version: ['/nothing', '/v'], steps: { '/s': ['new', 'old'] }, per: '/s' }, []],
  [{ version: '/creatd' }, ['outdated.version "/creatd": the newest item has no value there']],
  [{ version: '/s' }, [expect.stringMatching(/^outdated.version "\/s": recent items have no version there/)]],
  [{ steps: { '/s': ['a', 'b'] } }, ['outdated.steps "/s": recent items have none of these values']],
  [{ ...BY_V, per: '/shop' }, ['outdated.per "/shop": the newest item has no value there']],
])('the rule %j has the warnings %j', (outdated, warnings) => {
  const subscription = read({ orderKey: '/id', where: { '/id': 1 }, outdated });
  const recent = [item({ id: 1, v: 3, s: 'new' }), item({ id: 2, creatd: 4 })];
  expect(warningsOf(subscription, ['shop'], recent)).toEqual(warnings);
  expect(warningsOf(subscription, ['shop'], [])).toEqual([]);
});
