// Digests and tokens are stored, so no release may change them. Cursors are kept by clients.
import { expect, test } from 'vitest';
import {
  contentDiffers,
  identityOf,
  identityOfEvent,
  MAX_CONTENT_LEVELS,
  type NewItem,
  spareDigestOf,
} from '../../../src/model/content.ts';
import { decodeCursor, encodeCursor } from '../../../src/model/list-cursor.ts';
import { itemTokens, requestToken } from '../../../src/model/request-token.ts';

// All from the code of 0.3.0.
const DIGESTS = [
  {
    string: '5a075c9b7599e27ba29471ee5a5885fc791d103e',
    json: '238f15e5327fe4ec12e5c242a2c0449a6c5a860e',
    withoutCanonicalForm: '3f8aaaf22ab516fc7bef2a1dbc85c225c4136ea6',
    keyed: '0721b0c02aae152735af35b56aa29fffadce8706',
    event: '238f15e5327fc1baf85da94a709b7903fab0d197',
  },
  {
    string: 'a548246a12d6ee181067d81cafba5ef10a12c56d',
    json: '5cc0558f8abf8872fd7c39743e651665508f8d8f',
    withoutCanonicalForm: '166933678e2fb707ced0bb5db71b8ddbdca981da',
    keyed: 'cef2d0a1cc009cc572ff6dafe2a40972b7aa53f0',
    event: '5cc0558f8abf6b2c0fc3b97506a9123bb15f94d3',
  },
];
const TOKENS = ['0lqTLGtD9wzUW_gq', 'ipqa_mv-l7-ccan8', 'j5WdTVgaUkpVtXhv'];
const CURSOR = 'ZG15d3Bpd3cwfjAuMTR-fnJzLjA';

const itemOf = (kind: 'string' | 'json', text: string, dedupKey?: string): NewItem => ({
  content: { kind, text },
  details: { dedupKey },
});

test('each kind of item has the digest that earlier releases stored', () => {
  const [json, keyed] = [itemOf('json', '{"b":1.0,"a":"é"}'), itemOf('string', 'any', 'evt_1')];
  const digestsIn = (source: string) => ({
    string: identityOf(itemOf('string', 'é'), source).hex,
    json: identityOf(json, source).hex,
    withoutCanonicalForm: identityOf(itemOf('json', '{"a":1,"a":2}'), source).hex,
    keyed: identityOf(keyed, source).hex,
    event: identityOfEvent(json, source).hex,
  });
  expect([digestsIn('shop'), digestsIn('acme/shop')]).toEqual(DIGESTS);
  expect(identityOfEvent(json, 'shop').ofContent).toBe(identityOf(json, 'shop').hex);
  expect(spareDigestOf(identityOf(json, 'acme/shop').hex, 'acme/shop')).toBe(
    '5cc0558f8abfb2cff6ff689c863cf3c399230ed8',
  );
  expect(identityOfEvent(keyed, 'shop')).toEqual(identityOf(keyed, 'shop'));
});

// From the code of 1.2.1.
test.each([
  ['[1,{"a":1.0,"b":"\\u0041"}]', 'ccf1b330b07e0883a748544f26cec5601c46836a'],
  ['[1,[-0,1E2,0.10,1e21,1e-7]]', '455f64bf75a0ebbc5d354f55341ddbc9e53c526a'],
  ['[1,{"\\ud83d\\ude00":1,"\\ufb33":2,"é":3,"10":4,"2":5,"":6}]', 'dd1c54ef9e4e49035e10ee0bfe7c68c3d50bc328'],
  ['[1,"a\\/b\\u000a\\u007f\\u2028"]', '98f4080113ac80b1ee9da2f3fb1e4357041e8ae0'],
  ['[1,{"id":12345678901234567890123,"x":0.12345678901234567890123}]', 'f8f3aef8908f8f7691a98f6fb3e540b766777079'],
  ['[1,{"__proto__":{"a":[]},"ab":{},"a":null}]', '44a469676d6ef656a1bd2c05c976a235e414e4e6'],
])('%s has the digest that earlier releases stored', (text, hex) => {
  expect(identityOf(itemOf('json', text), 'shop').hex).toBe(hex);
});

test('a repeated request has the token that earlier releases stored', () => {
  const ids = { source: 'shop', idempotencyKey: 'order-1' };
  const tokens = [requestToken(ids), requestToken({ source: 'shop', attemptId: 'a1' }), itemTokens(ids)(7)];
  expect(tokens.map(({ token }) => token)).toEqual(TOKENS);
});

test.each([
  ['without a key', itemOf('string', 'a'), itemOf('string', 'b'), undefined],
  ['equal strings', itemOf('string', 'a', 'k'), itemOf('string', 'a', 'k'), false],
  ['other strings', itemOf('string', 'a', 'k'), itemOf('string', 'b', 'k'), true],
  ['a string and JSON', itemOf('string', '1', 'k'), itemOf('json', '1', 'k'), true],
  ['two spellings of JSON', itemOf('json', '[1.0]', 'k'), itemOf('json', '[ 1 ]', 'k'), false],
  ['other JSON', itemOf('json', '[1]', 'k'), itemOf('json', '[2]', 'k'), true],
])('whether contents differ: %s', (_name, sent, saved, differs) => {
  expect(contentDiffers(sent, saved)).toBe(differs);
});

test('the limit of levels stays, because it decides whether a webhook is stored as JSON or as text', () => {
  expect(MAX_CONTENT_LEVELS).toBe(96);
});

test('a cursor has the text that earlier releases gave out', () => {
  const cursor = {
    order: 'desc',
    positions: [{ ms: 1_800_000_000_000, seq: 40 }, null, { ms: 1_799_999_999_000, seq: 0 }],
  } as const;
  expect(encodeCursor(cursor)).toBe(CURSOR);
  expect(decodeCursor(CURSOR, 3)).toEqual(cursor);
});

test.each(['x1~0.0', 'a1~0.-1', 'a1~0.0~2.0', 'a1~0.NaN', `a1~0.${(2 ** 53).toString(36)}`])(
  '%s is no cursor',
  (plain) => {
    expect(decodeCursor(Buffer.from(plain).toString('base64url'), plain.split('~').length - 1)).toBeNull();
  },
);
