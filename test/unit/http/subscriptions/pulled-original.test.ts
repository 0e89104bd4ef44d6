// What a worker learns about the source of an item.
import { expect, test } from 'vitest';
import { pulledOriginalOf } from '../../../../src/http/routes/subscriptions/pulled-original.ts';
import { itemAt } from '../../../../src/model/item.ts';
import { sourceWith } from '../../../support/sources.ts';

const CONTENT = { content: { kind: 'json', text: '{}' }, details: {} } as const;

test('an item does not get the ways of a source with the same name in another space', () => {
  const sources = new Map([['one', sourceWith({ space: 'acme', verify: { scheme: 'stripe', secretFile: 'secret' } })]]);
  const hasWays = (source: string): boolean =>
    pulledOriginalOf(itemAt({ ms: 1, seq: 0, partition: 0 }, CONTENT, source), sources).ways.length > 0;
  expect(['acme/one', 'other/one', 'one'].map(hasWays)).toEqual([true, false, false]);
});
