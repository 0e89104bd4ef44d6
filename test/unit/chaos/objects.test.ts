// The checker finds each way in which the versions of an object can be wrong.
import { expect, test } from 'vitest';
import { checkObjects } from '../../../chaos/check/check-objects.ts';
import type { Copy } from '../../../chaos/check/copy.ts';
import { FindingList } from '../../../chaos/check/findings.ts';
import type { Attempt } from '../../../chaos/journal/attempt.ts';
import { asVersion } from '../../../chaos/journal/content-form.ts';
import { objectDigest } from '../../../src/model/object-digest.ts';

const IDS = ['9-9-0', '9-10-0', '10-0-0'];

function findingsIn({ numbers = [1, 2, 3], previous = [-1, 0, 1], sentMs = [0, 10, 20], head = '3' }): number {
  const entries = IDS.map((id, i) => {
    const version = { number: numbers[i]!, previousId: IDS[previous[i]!] };
    return { id, content: asVersion('price', id), rest: '', version };
  });
  const attempts = entries.map(({ id, content }, n): Attempt => {
    const times = { sentAtMs: sentMs[n]!, answeredAtMs: sentMs[n]! + 5 };
    return { n, client: 0, content, idempotencyKey: id, outcome: { kind: 'saved', id, replayed: false }, ...times };
  });
  const heads = new Map([[objectDigest('anonymous', 'price').slice(0, 24), head]]);
  const found = new FindingList();
  checkObjects([{ node: 'a:1', entries: entries.toReversed(), heads } as unknown as Copy], attempts, found);
  return found.counts.brokenChain;
}

test.each([
  ['a right chain', {}, 0],
  ['concurrent requests in either order', { sentMs: [0, 12, 10] }, 0],
  ['a gap', { numbers: [1, 2, 4] }, 1],
  ['a fork', { previous: [-1, 0, 0] }, 1],
  ['an acknowledged version behind a later one', { sentMs: [0, 20, 10] }, 1],
  ['a head that has stayed behind', { head: '2/3' }, 1],
])('%s', (_, history, count) => expect(findingsIn(history)).toBe(count));
