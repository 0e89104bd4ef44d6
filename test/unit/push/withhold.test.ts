// No spelling of a credential stays in the answer of an endpoint.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { credentialsIn } from '../../../src/features/push-request/outgoing-request.ts';
import { withoutCredentials } from '../../../src/push/withhold.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const eachSign = (escape: (code: number) => string) => (text: string) =>
  text.replaceAll(/[^a-z\d]/gi, (sign) => escape(sign.charCodeAt(0)));
const HTML: Readonly<Record<string, string>> = {
  '&': 'amp',
  '<': 'lt',
  '"': 'quot',
  '+': 'plus',
  '/': 'sol',
  '=': 'equals',
};

const ENCODINGS: readonly ((secret: string) => string)[] = [
  (secret) => secret,
  (secret) => Buffer.from(secret).toString('hex'),
  ...['', 'a:', 'jo:', 'shop:'].flatMap((user) => [
    (secret: string) => base64(user + secret),
    (secret: string) => Buffer.from(`${user}${secret}"}`).toString('base64url'),
  ]),
];
const ESCAPES: readonly ((text: string) => string)[] = [
  (text) => text,
  encodeURIComponent,
  (text) => encodeURIComponent(text).toLowerCase(),
  (text) => new URLSearchParams({ text }).toString().slice('text='.length),
  (text) => JSON.stringify(text).slice(1, -1).replaceAll('/', '\\/'),
  eachSign((code) => `\\u${code.toString(16).padStart(4, '0')}`),
  eachSign((code) => `&#${code};`),
  eachSign((code) => `&#x${code.toString(16).toUpperCase()};`),
  (text) => text.replaceAll(/[&<"+/=]/g, (sign) => `&${HTML[sign]};`),
];
const secrets = fc.string({
  unit: fc.constantFrom(...'abcXYZ0189+/=-_ &<"\\%:ä'.split('')),
  minLength: 16,
  maxLength: 48,
});
const escapes = fc.constantFrom(...ESCAPES);

test('in any encoding and with two escapes, at most the ends of base64 stay, which are mostly of its neighbours', () =>
  fc.assert(
    fc.property(secrets, fc.constantFrom(...ENCODINGS), escapes, escapes, (secret, encode, inner, outer) => {
      const written = encode(secret);
      const shown = withoutCredentials(`No route for »${outer(inner(written))}« here`, [secret]);
      const [, before = '', after = ''] = /^No route for »(.*)\(withheld\)(.*)« here$/.exec(shown) ?? ['', shown];
      // The user name and the padding are no secret.
      const [start, end] = written === secret ? ['', ''] : [written.slice(0, 8), written.slice(-6)];
      expect([outer(inner(start)).startsWith(before), outer(inner(end)).endsWith(after)]).toEqual([true, true]);
    }),
    { numRuns: 1_000 },
  ));

const TOKEN = 'Zk3/9q+Lm0xT/w8Rb2Vn+yc4Hs7=';

test.each(ESCAPES.map((escape) => escape(TOKEN)))(
  'wherever the answer ends in %s, at most three characters stay',
  (written) => {
    for (let length = 1; length <= written.length; length++)
      expect(withoutCredentials(`token: ${written.slice(0, length)}`, [TOKEN])).toMatch(
        /^token: (?:\(withheld\)|zk?3?)(?:[%\\&]#?\w{0,6})?$/i,
      );
  },
);

test.each([
  ['the beginning', `wrong: ${TOKEN.slice(0, 14)}...`, 'wrong: (withheld)...'],
  ['lines of base64', `[${base64(TOKEN).replace(/.{10}/, '$&\r\n')}]`, '[(withheld)]'],
  ['the password of a source', 'wrong password: of-the-source.', 'wrong password: (withheld).'],
  ['the password of the receiver', 'wrong password: of-the-receiver.', 'wrong password: (withheld).'],
  [
    'only words of it',
    'the source shop is 100%25 unknown &amp; needs Basic',
    'the source shop is 100%25 unknown &amp; needs Basic',
  ],
])('an answer that quotes %s', (_name, answer, shown) => {
  const headers = { authorization: `Basic ${base64('jo:of-the-receiver')}` };
  const destination = { url: new URL('https://hooks.example/'), keys: [], headers, signerOf: () => null };
  expect(withoutCredentials(answer, credentialsIn(destination, [TOKEN, 'shop:of-the-source']))).toBe(shown);
});
