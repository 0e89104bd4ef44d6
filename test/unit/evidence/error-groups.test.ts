// Groups of errors show the last failure of each item, and say if they lack items.
import { expect, test } from 'vitest';
import { errorGroups, failuresOf } from '../../../src/evidence/error-groups.ts';
import type { AttemptNote } from '../../../src/evidence/store.ts';
import type { Deliveries, Trouble } from '../../../src/subscriptions/deliveries.ts';
import { NO_EVIDENCE } from '../../support/no-evidence.ts';

const troubleAt = (ms: number): Trouble => ({
  position: { ms, seq: 0, partition: 0 },
  state: 'parked',
  failure: { atMs: 5_000, reason: 'no such order' },
});

test.each([
  [100, true],
  [101, false],
])(
  'with %i parked items in one of 100 partitions, it is %s that the groups are complete',
  async (count, isComplete) => {
    const parked = Array.from({ length: count }, (_, n) => troubleAt(count - n));
    const newestIn: Deliveries['newestIn'] = async (_name, state, partition, _before, limit) =>
      state === 'parked' && partition === 0 ? parked.slice(0, limit) : [];
    const found = await errorGroups({ deliveries: { newestIn }, store: NO_EVIDENCE, partitions: 100 }, 'billing');
    expect(found).toMatchObject({ groups: [{ members: { length: 100 } }], isComplete });
  },
);

test.each([
  ['is of an earlier failure', async () => [{ atMs: 1_000, error: 'status 503', answer: 'busy' } as AttemptNote]],
  ['cannot be read', () => Promise.reject(new Error('Redis does not respond'))],
])('the counted failure is shown if the last note %s', async (_, lastFailures) => {
  expect(await failuresOf({ lastFailures }, 'billing', [troubleAt(1)])).toEqual([
    { error: 'no such order', status: null, answer: null, atMs: 5_000 },
  ]);
});
