// Items that an earlier release has stored note no secrets, and their source can have another one by now.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { NewItem } from '../../../src/model/content.ts';
import { changesWithoutSecrets, withoutSecrets } from '../../../src/features/sources/item-secrets.ts';
import { probedIn } from '../../../src/features/sources/probes.ts';
import { sourceWith } from '../../support/sources.ts';

const stored = (text: string, way?: string): NewItem => ({
  content: { kind: 'json', text },
  details: {},
  original: { method: 'POST', query: '', headers: {}, ...(way !== undefined && { proof: { way } }) },
});
const GRAPH = 'client-state body:/value/*/clientState';

test.each([
  [GRAPH, '{"value":[{"clientState" : "§","id":"a"}]}'],
  ['token query:token', '{"webhookUrlInfo":{"url":"https://in.example/sign?token=§"}}'],
  ['token query:key', String.raw`{"to":"https:\/\/in.example\/v1\/sources\/erp?a=1\u0026key=§\u0026b=2"}`],
])('the secret of %s is found by its place', (way, text) => {
  const shown = withoutSecrets(stored(text.replace('§', 'x1'), way), undefined);
  expect(shown.content.text).toBe(text.replace('§', '(withheld)'));
  expect(withoutSecrets(shown, undefined)).toBe(shown);
});

test('so is the token of Notion', () => {
  const { content } = withoutSecrets(stored('{"verification_token":"secret_abc123"}'), undefined);
  expect(content.text).toBe('{"verification_token":"(withheld)"}');
});

test.each([
  ['token query:token', '{"SubscribeURL":"https://sns.example/?Token=abc","reset":"https://shop.example/?token=abc"}'],
  ['hmac header:x-signature sha256', '{"clientState":"open"}'],
])('other values of a source with %s stay', (way, text) => {
  const item = stored(text, way);
  expect(withoutSecrets(item, undefined)).toBe(item);
});

test('a difference shows no part of a secret', () => {
  const other = { path: '/value/0/id', saved: '"a"', repeated: '"b"' };
  const part = { path: '', offset: 20, saved: 'ecret","id":"a', repeated: 'ecret","id":"b' };
  const item = stored('{"value":[{"clientState":"the-secret","id":"a"}]}', GRAPH);
  expect(changesWithoutSecrets([other, part], item, undefined)).toEqual([
    other,
    { ...part, saved: '(withheld)', repeated: '(withheld)' },
  ]);
});

test('one pass finds the same among many secrets as a search for each', () => {
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', 'aaaaaaa'), maxLength: 6 });
  fc.assert(
    fc.property(fc.array(texts, { minLength: 20 }), fc.array(texts), (probes, pieces) => {
      const [all, text] = [probes.map((probe) => ({ probe })), pieces.join('ä')];
      expect(probedIn(text, all)).toEqual(all.filter(({ probe }) => text.includes(probe)));
    }),
  );
});

test('a signature is withheld from a field that is too long for a regular expression', () => {
  const signature = 'ab'.repeat(32);
  const item = stored(JSON.stringify({ signature: { signature: `${signature} ${'-'.repeat(200_000)}` } }));
  const source = sourceWith({ verify: { scheme: 'mailgun', secretFile: 'secret' } });
  expect(withoutSecrets(item, source).content.text.includes(signature)).toBe(false);
});
