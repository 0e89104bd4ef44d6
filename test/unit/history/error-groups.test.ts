// Groups of errors show the last failure of each item, and say if they lack items.
import { expect, test } from 'vitest';
import { errorGroups, failuresOf } from '../../../src/features/history/error-groups.ts';
import type { AttemptNote } from '../../../src/features/history/store.ts';
import type { Deliveries } from '../../../src/features/delivery/deliveries.ts';
import { PARKED_BY_OPERATOR, type Trouble } from '../../../src/features/delivery/item-delivery.ts';
import { NO_HISTORY } from '../../support/no-history.ts';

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
    const found = await errorGroups({ deliveries: { newestIn }, store: NO_HISTORY, partitions: 100 }, 'billing');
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

test.each([
  ['has the same error', { atMs: 1_000, error: 'no such order' }, 'no such order'],
  ['is later', { atMs: 6_000, error: 'status 503' }, 'no such order'],
  ['is of an item that an operator has parked since', { atMs: 1_000, error: 'status 503' }, PARKED_BY_OPERATOR],
])('the note is shown if it %s', async (_, note, reason) => {
  const lastFailures = async () => [{ ...note, answer: 'busy' } as AttemptNote];
  const trouble = { ...troubleAt(1), failure: { atMs: 5_000, reason } };
  expect(await failuresOf({ lastFailures }, 'billing', [trouble])).toMatchObject([{ ...note, answer: 'busy' }]);
});

test('the largest group comes first, with its latest failure and its newest item', async () => {
  const parked = ['rare', 'frequent', 'frequent', 'frequent'].map((reason, n) => ({
    ...troubleAt(n),
    failure: { atMs: n === 2 ? 9_000 : 5_000, reason },
  }));
  const newestIn: Deliveries['newestIn'] = async (_name, state) => (state === 'parked' ? parked : []);
  const { groups } = await errorGroups({ deliveries: { newestIn }, store: NO_HISTORY, partitions: 1 }, 'billing');
  expect(groups).toMatchObject([{ latest: { error: 'frequent', atMs: 9_000 } }, { latest: { error: 'rare' } }]);
  expect(groups[0]?.members.map(({ position }) => position.ms)).toEqual([3, 2, 1]);
});

test('an item without a counted failure has its note, or says that the error is not known', async () => {
  const notes = [{ atMs: 1_000, error: 'status 503' } as AttemptNote, null];
  const troubles = [1, 2].map((ms) => ({ ...troubleAt(ms), failure: null }));
  expect(await failuresOf({ lastFailures: async () => notes }, 'billing', troubles)).toMatchObject([
    { error: 'status 503' },
    { error: expect.stringContaining('no longer kept') as string, atMs: null },
  ]);
});

test('each of many items is in the group of its own error', async () => {
  const parked = Array.from({ length: 250 }, (_, n) => ({
    ...troubleAt(n),
    failure: { atMs: 5_000, reason: n === 249 ? 'rare' : 'frequent' },
  }));
  const newestIn: Deliveries['newestIn'] = async (_name, state) => (state === 'parked' ? parked : []);
  const { groups } = await errorGroups({ deliveries: { newestIn }, store: NO_HISTORY, partitions: 1 }, 'billing');
  expect(groups).toMatchObject([{ members: { length: 249 } }, { members: [{ position: { ms: 249 } }] }]);
});
