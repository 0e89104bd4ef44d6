// The configuration of a source in words.
import { expect, test } from 'vitest';
import type { EntryDefinition } from '../../../client/index.ts';
import { sourceRows } from '../../../console/src/sources/source-rows.ts';

test.each<[EntryDefinition, string, string]>([
  [{ verify: { scheme: 'github' } }, 'GitHub.', 'Recognised by the preset for this sender.'],
  [
    { verify: { scheme: 'hmac', header: 'x-sig' }, dedupKey: ['body:/id', 'path'] },
    'Signs with an HMAC, in the header x-sig.',
    'Recognised by the field /id and the path of the URL.',
  ],
  [
    { verify: { scheme: 'token', in: 'query:token' } },
    'Sends a token, in the query parameter token.',
    'Recognised by their content.',
  ],
  [
    { verify: 'none', dedupKey: 'delivery' },
    'Anybody who knows the URL.',
    'Not recognised: every webhook is a new event.',
  ],
  [{}, 'Any client with an API key that has the scope items:write.', 'Recognised by their content.'],
])('%j names its sender and its duplicates', (entry, sender, duplicates) => {
  expect(sourceRows(entry)).toEqual([
    ['Sender', sender],
    ['Duplicates', duplicates],
  ]);
});

test('every other field has a row, also one of a later version', () => {
  expect(sourceRows({ hold: false, expectEvery: '1h', later: ['a', 1] }).slice(2)).toEqual([
    ['Outages', 'While Redis is down, its webhooks are rejected.'],
    ['Silence', 'You are warned after 1 hour without a webhook.'],
    ['later', 'a, 1'],
  ]);
});
