// What a timeline shows of a repeated request.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { differences, MAX_CHANGES } from '../../../src/features/history/differences.ts';
import { contentDiffers, type NewItem } from '../../../src/model/content.ts';
import { atOnce } from '../../../src/lib/slices.ts';
import { event } from '../../../stack/events.ts';

const itemOf = (text: string, kind: 'json' | 'string' = 'json'): NewItem => ({
  content: { kind, text },
  details: { dedupKey: 'a' },
});
const between = (a: string, b: string, kind?: 'string') =>
  atOnce(differences(itemOf(a, kind), itemOf(b, kind))).changes.map(({ path, saved, repeated }) => [
    path,
    saved,
    repeated,
  ]);

test.each([
  ['a value', '{"a":{"b":2},"c":1}', '{"c":1, "a":{"b":1}}', [['/a/b', '2', '1']]],
  [
    'fields that come and go',
    '{"a/b":1}',
    '{"c":null}',
    [
      ['/a~1b', '1', null],
      ['/c', null, 'null'],
    ],
  ],
  ['a name with a tilde', '{"~1":1}', '{"~1":2}', [['/~01', '1', '2']]],
  ['a list that became an object', '{"a":[]}', '{"a":{}}', [['/a', '[]', '{}']]],
  ['an inserted element', '[1,2,3]', '[1,9,2,3]', [['/1', null, '9']]],
  [
    'the last digit of a long id',
    '[9007199254740993]',
    '[9007199254740992]',
    [['/0', '9007199254740993', '9007199254740992']],
  ],
  ['a number that became text', '{"a":1,"b":1.0}', '{"a":"1","b":1}', [['/a', '1', '"1"']]],
])('in JSON: %s', (_what, saved, repeated, expected) => {
  expect(between(saved, repeated)).toEqual(expected);
});

test('forms are compared by field, other texts from their first difference', () => {
  expect(between('name=J%C3%BCrgen&n=1', 'name=J%C3%B6rg&n=1', 'string')).toEqual([['name', 'Jürgen', 'Jörg']]);
  const [before, after] = [`<a>${'x'.repeat(500)}`, `${'y'.repeat(500)}</a>`];
  const { changes } = atOnce(
    differences(itemOf(`${before}paid${after}`, 'string'), itemOf(`${before}open${after}`, 'string')),
  );
  expect(changes).toEqual([
    {
      in: 'body',
      path: '',
      offset: 483,
      saved: expect.stringMatching(/^x{20}paidy{20}$/),
      repeated: expect.stringMatching(/^x{20}openy{20}$/),
    },
  ]);
});

test('the result is bounded for two different events, and for deep nesting', () => {
  const found = atOnce(differences(itemOf(event(1, 'shop').body), itemOf(event(2, 'shop').body)));
  expect(found.changes).toHaveLength(MAX_CHANGES);
  expect(found.hasMoreChanges).toBe(true);
  const [saved = '', repeated = ''] = [1, 2].map((n) => `${'['.repeat(15_000)}${n}${']'.repeat(15_000)}`);
  expect(between(saved, repeated)).toEqual([
    [expect.any(String), expect.stringMatching(/^…\[+1\]+…$/), expect.stringMatching(/^…\[+2\]+…$/)],
  ]);
});

test('a full list of changes claims more only if there are more', () => {
  const hasMore = [MAX_CHANGES, MAX_CHANGES + 1].map((length) => {
    const [saved, repeated] = [1, 2].map((value) =>
      itemOf(JSON.stringify(Object.fromEntries(Array.from({ length }, (_, n) => [`m${n}`, value])))),
    );
    return atOnce(differences(saved!, repeated!)).hasMoreChanges;
  });
  expect(hasMore).toEqual([false, true]);
});

test('changes are found exactly if the contents differ, and each has two different sides', () => {
  const json = fc.json({ maxDepth: 3 });
  fc.assert(
    fc.property(json, json, json, (common, a, b) => {
      const [saved, repeated] = [itemOf(`[${common},${a}]`), itemOf(`[${common},${b}]`)];
      const { changes } = atOnce(differences(saved, repeated));
      expect(changes.length > 0).toBe(contentDiffers(repeated, saved));
      for (const change of changes) expect(change.saved).not.toBe(change.repeated);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test('a difference is shown for the same fields in another order, and for a text that only became longer', () => {
  expect(between('a=1&b=2', 'b=2&a=1', 'string')).toEqual([['', 'a=1&b=2', 'b=2&a=1']]);
  expect(between('x'.repeat(40), 'x'.repeat(80), 'string')).toEqual([['', 'x'.repeat(20), 'x'.repeat(60)]]);
});

const withQuery = (query: string): NewItem => ({
  ...itemOf('the order is paid', 'string'),
  original: { method: 'POST', query, headers: {} },
});

test('a repeat with another query shows its fields, and nothing of the same body', () => {
  expect(atOnce(differences(withQuery('shop=a&try=1'), withQuery('shop=a&late=yes'))).changes).toEqual([
    { in: 'query', path: 'try', saved: '1', repeated: null },
    { in: 'query', path: 'late', saved: null, repeated: 'yes' },
  ]);
});

test('large bodies are compared as text', () => {
  const [saved = '', repeated = ''] = [1, 2].map((n) => JSON.stringify({ file: 'x'.repeat(262_144), n }));
  expect(between(saved, repeated)).toEqual([['', expect.stringMatching(/1}$/), expect.stringMatching(/2}$/)]]);
});

test.each([
  ['JSON that became a form', '{"a":"1"}', 'a=1'],
  ['a form that became JSON', 'a=1', '{"a":"1"}'],
])('%s is compared as text', (_what, saved, repeated) => {
  expect(between(saved, repeated, 'string')).toEqual([['', saved, repeated]]);
});

const pathsFor = (bytes: number) => between('[1]', '[2]'.padEnd(bytes)).map(([path]) => path);

test('bodies are compared by field up to 256 KiB, whichever is the larger one', () => {
  expect([pathsFor(262_144), pathsFor(262_145)]).toEqual([['/0'], ['']]);
});

test('bodies are compared by field up to 20,000 values', () => {
  const paths = [19_998, 19_999].map((zeros) => between('[1]', `[2${',0'.repeat(zeros)}]`)[0]?.[0]);
  expect(paths).toEqual(['/0', '']);
});

const shownAfter = (equal: number) => between(`a=${'x'.repeat(equal)}1`, `a=${'x'.repeat(equal)}2`, 'string')[0]?.[1];

test('a long value is shown from its beginning, unless that would hide its difference', () => {
  expect([shownAfter(100), shownAfter(101)]).toEqual([`${'x'.repeat(100)}1`, `…${'x'.repeat(20)}1`]);
});

test('a text that became shorter shows what it has lost, and an early difference has the offset 0', () => {
  const { changes } = atOnce(differences(itemOf('x'.repeat(50), 'string'), itemOf('x'.repeat(10), 'string')));
  expect(changes).toEqual([{ in: 'body', path: '', offset: 0, saved: 'x'.repeat(50), repeated: 'x'.repeat(10) }]);
});
