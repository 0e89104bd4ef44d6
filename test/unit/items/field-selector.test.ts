// The selectors that signatures, deduplication keys and filters accept.
import { expect, test } from 'vitest';
import { keyPart } from '../../../src/features/sources/dedup-key.ts';
import { selectorIn as signedSelector } from '../../../src/features/sources/signing/template.ts';
import { selectorIn as filterSelector } from '../../../src/features/delivery/item-values.ts';

const LONG = 'a'.repeat(200);

test.each([
  ['header:X-Topic', { place: 'header', name: 'x-topic' }, 'signature key filter'],
  ['query:hub.mode', { place: 'query', name: 'hub.mode' }, 'signature key filter'],
  ['body:/a~1b/0', { place: 'body', path: ['a/b', '0'] }, 'signature key filter'],
  [`body:/${LONG}`, { place: 'body', path: [LONG] }, 'key filter'],
  ['/query:a', { place: 'body', path: ['query:a'] }, 'filter'],
  ['query:$größe', { place: 'query', name: '$größe' }, 'filter'],
  ...['', 'id', 'body:', 'body:id', 'body:/~2', 'header:', 'header:a b', 'query:a b', 'cookie:a'].map(
    (text): [string, null, string] => [text, null, ''],
  ),
])('%s is %j for: %s', (text, selector, users) => {
  const expected = ['signature', 'key', 'filter'].map((user) => (users.includes(user) ? selector : null));
  expect([signedSelector(text), keyPart(text), filterSelector(text)]).toEqual(expected);
});
