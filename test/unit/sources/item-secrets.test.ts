// Items that an earlier release has stored note no secrets, and their source can have another one by now.
import { expect, test } from 'vitest';
import type { NewItem } from '../../../src/items/content.ts';
import { changesWithoutSecrets, withoutSecrets } from '../../../src/sources/item-secrets.ts';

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
