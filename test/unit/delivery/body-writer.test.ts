// The body of a push with the values of an item: types, escapes, missing values, and the mistakes of an entry.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { doubtsAbout } from '../../../src/lib/json-file/file-findings.ts';
import { MAX_LISTED_VALUES } from '../../../src/features/delivery/templates/placeholder-values.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { bodyOf, itemWith, writtenFor } from '../../support/own-body.ts';

const FORM = 'application/x-www-form-urlencoded';
const anyText = fc.oneof(
  fc.string({ unit: anyCharacter }),
  fc.string({ unit: fc.constantFrom(...Array.from('"\\&=+%2,}\n')) }),
);

test('a placeholder that stands alone keeps its type and its digits, and one in a text is text', () => {
  const event = '{"id":820982911946154501,"total":19.90,"paid":true,"note":null,"to":{"a": [1e400]},"zip":"01234"}';
  const names = ['id', 'total', 'paid', 'note', 'to', 'zip'];
  const body = {
    all: names.map((name) => `{body:/${name}}`),
    text: '#{body:/id} {body:/total} {body:/to}',
    own: [1, null],
  };
  expect(bodyOf({ body }, event)).toBe(
    String.raw`{"all":[820982911946154501,19.90,true,null,{"a": [1e400]},"01234"],"text":"#820982911946154501 19.90 {\"a\": [1e400]}","own":[1,null]}`,
  );
});

test('finds the values of the item and of its request', () => {
  const original = { method: 'POST', query: 'shop=a%20b&tag=1&tag=2', headers: { 'x-topic': 'paid' } };
  const body = [
    '{id}',
    '{source}',
    '{createdAt}',
    '{link}',
    '{nowMs}',
    '{header:X-Topic}',
    '{query:shop}',
    '{query:tag}',
    '{body}',
  ];
  expect(JSON.parse(bodyOf({ body }, { ...itemWith({ a: 1 }), original }))).toEqual([
    '5-0-0',
    'shop',
    '1970-01-01T00:00:00.005Z',
    'https://items.example/console/events/5-0-0?space=acme',
    7,
    'paid',
    'a b',
    ['1', '2'],
    { a: 1 },
  ]);
});

test('* makes a list, also of one value', () => {
  const body = ['{body:/items/*/sku}', 'Of {body:/items/*/sku}'];
  expect(bodyOf({ body }, { items: [{ sku: 'a' }, { sku: 2 }] })).toBe('[["a",2],"Of a, 2"]');
  expect(bodyOf({ body }, { items: [{ sku: 'a' }] })).toBe('[["a"],"Of a"]');
});

test('a value that looks like a placeholder is not filled', () => {
  expect(bodyOf({ body: '{body:/a} {body:/b}' }, { a: '{body:/b} $& {id}', b: 1 })).toBe('{body:/b} $& {id} 1');
});

describe('any text stays a value', () => {
  test('in JSON', () =>
    fc.assert(
      fc.property(anyText, (a) => {
        expect(JSON.parse(bodyOf({ body: { a: '{body:/a}', b: '"{body:/a}\\' } }, { a }))).toEqual({ a, b: `"${a}\\` });
      }),
    ));

  test.each([[{ 'a b': '<{body:/a}', n: 1 }], ['a+b=%3C{body:/a}&n=1']])('in the form %j', (body) =>
    fc.assert(
      fc.property(anyText, (a) => {
        expect([...new URLSearchParams(bodyOf({ body, type: FORM }, { a }))]).toEqual([
          ['a b', `<${a}`],
          ['n', '1'],
        ]);
      }),
    ),
  );

  test('in XML, which is recognised without a type', () => {
    expect(writtenFor({ body: '<a b="{body:/a}"/>' }, { a: '"/><x y=\'&\n\0\ud800😀' })).toMatchObject({
      type: 'text/xml; charset=utf-8',
      body: '<a b="&#34;/&#62;&#60;x y=&#39;&#38;&#10;\ufffd\ufffd😀"/>',
    });
  });
});

describe('a missing value', () => {
  const body = { text: '{body:/a} {body:/b} {header:x-c}', d: '{body:/d}' };

  test('is named, also if it is null within a text, and an empty text is none', () => {
    expect(writtenFor({ body }, { a: '', b: null })).toMatchObject({
      body: null,
      error: expect.stringContaining('no value for {body:/b}, {header:x-c}, {body:/d}.'),
    });
  });

  test('is named if the same null also stands alone', () => {
    expect(writtenFor({ body: ['{body:/a}', 'x{body:/a}'] }, { a: null }).error).toContain('{body:/a}');
  });

  test('gets its default', () => {
    const defaults = { 'body:/a': 'unused', 'body:/b': 'none', 'header:x-c': null, 'body:/d': 0 };
    expect(bodyOf({ body, defaults }, { a: false, b: null })).toBe('{"text":"false none ","d":0}');
  });

  test('has an error that a worker can report', () => {
    const many = Array.from({ length: 200 }, (_, n) => `{body:/${'a'.repeat(80)}${n}}`).join('');
    expect(writtenFor({ body: many }, {}).error).toMatch(/^.{1,400} and 195 more\. .{1,80}$/);
  });
});

const withQuery = (query: string) => ({ ...itemWith({}), original: { method: 'POST', query, headers: {} } });

test('a key in a parameter with a harmless name counts as missing', () => {
  expect(bodyOf({ body: '{query:code}' }, withQuery('code=DE'))).toBe('DE');
  expect(writtenFor({ body: '{query:code}' }, withQuery('code=key-of-a-function')).body).toBeNull();
});

test('an object does not bring the secret of Microsoft Graph along', () => {
  const event = { value: [{ clientState: 'the "secret"', id: 1 }] };
  const value = [{ clientState: '(withheld)', id: 1 }];
  expect(JSON.parse(bodyOf({ body: ['{body}', '{body:/value/*}'] }, event))).toEqual([{ value }, value]);
});

test('an event cannot make a body of any size', () => {
  expect(writtenFor({ body: '{body}'.repeat(9) }, { a: 'a'.repeat(1_000_000) }).error).toContain('more than 8388608');
});

const fileWith = (push: object, more = {}): string =>
  JSON.stringify({ subscriptions: { a: { ...more, push: { url: 'https://a.example', ...push } } } });
const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);

test.each<readonly [object, string]>([
  [{ body: { a: ['{order}'] } }, 'push.body.a.0: {order} is no placeholder; there are {body:/POINTER}'],
  [{ body: '{url}' }, '{url} is no placeholder'],
  [{ body: '{body:order}' }, '{body:order} is no placeholder'],
  [{ body: '{/order}' }, '{/order} is no placeholder'],
  [{ body: '{{ body.order }}' }, '{ body.order } is no placeholder'],
  ...[
    'header:Authorization',
    'header:cookie',
    'header:x-api-key',
    'header:stripe-signature',
    'header:referer',
    'query:token',
    'body:/value/0/clientState',
  ].map((name) => [{ body: `{${name}}` }, `{${name}} can be a credential`] as const),
  [{ body: { '{id}': 1 } }, 'the name of a field cannot have a placeholder'],
  [{ body: '{"a": {body:/a}}' }, 'is JSON in a text'],
  [{ body: '[{body:/a}]', type: 'application/json' }, 'is JSON in a text'],
  [{ body: { a: 1 }, type: 'text/xml' }, 'must be a text for this type'],
  [{ body: { a: [] }, type: FORM }, 'a form can only have'],
  [{ body: 'a', type: 'text/csv' }, 'push.type: must be a type of JSON'],
  [{ body: 'a', type: 'text/plain; charset=latin1' }, 'push.type: must be a type of JSON'],
  [{ body: 'a', as: 'slack' }, 'must be the JSON object that slack expects'],
  [{ body: 'a', as: 'original' }, 'cannot be used with "as": "original"'],
  [{ body: 7 }, 'must be a text, an object or a list'],
  [{ body: '{body:/a}', defaults: { '/a': 1 } }, 'push.defaults./a: is no placeholder of body'],
  [{ as: 'original', defaults: {} }, 'push.defaults: needs body'],
  [{ as: 'slack' }, 'push.as: this format needs "body"'],
  [{ body: 'a'.repeat(20_000) }, 'at most 20000 characters'],
  [{ body: '{id}'.repeat(201) }, 'at most 200 placeholders'],
  [{ body: nested(33) }, 'at most 32 levels'],
])('names mistake %#', (push, message) => {
  expect(() => readSubscriptions(fileWith(push))).toThrow(message);
});

const read = (push: object) => () => readSubscriptions(fileWith(push, { space: '_service' }));

test('a body for notices can only use what every notice has, so that none is parked', () => {
  expect(read({ body: '{body:/text} {body:/name} {header:x-a}' })).toThrow('{body:/name}, {header:x-a}');
  expect(read({ body: '{body:/text} {body} {link} {body:/name}', defaults: { 'body:/name': '' } })).not.toThrow();
});

test('line breaks, spaces and other braces in a body are meant', () => {
  const text = fileWith({ body: { text: 'a\n{body:/a} ', query: '{ id }' }, defaults: { 'body:/a': ' ' } });
  expect(readSubscriptions(text).size).toBe(1);
  expect(doubtsAbout({ path: '', texts: new Map([['', text]]) })).toEqual([]);
});

test('the placeholders with * share a limit, which also counts the elements without their field', () => {
  const push = { body: '{body:/a/*/x} {body:/a/*/y}', defaults: { 'body:/a/*/x': 1, 'body:/a/*/y': 2 } };
  const errors = [0, 1].map((more) => writtenFor(push, { a: Array(MAX_LISTED_VALUES / 2 + more).fill(0) }).error);
  expect(errors).toEqual([null, expect.stringContaining(`more than ${MAX_LISTED_VALUES} values`)]);
});
