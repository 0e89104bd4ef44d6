// The counts of duplicates and replays equal the responses, also for joined requests.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Repeat } from '../../../src/model/ports.ts';
import { holdCommits, saveIn, setUp } from '../../support/save-queue.ts';
import { settle } from '../../support/virtual-clock.ts';

// Tokens of repeated requests. Other requests get a new one.
const identity = fc.constantFrom(
  { key: 'key-1' },
  { key: 'key-2' },
  { token: 'batch-1', kind: 'batch' } as const,
  { token: 'batch-2', kind: 'batch' } as const,
  {},
  {},
);
const requests = fc.array(fc.record({ text: fc.constantFrom('a', 'b'), identity }), { maxLength: 8 });
// Requests before a commit is sent, and those during it.
const waves = fc.array(fc.record({ early: requests, late: requests }), { minLength: 1, maxLength: 4 });

test('every response is counted once', async () => {
  await fc.assert(
    fc.asyncProperty(waves, async (steps) => {
      const { save, redis, store, counted } = setUp();
      const answered = { saved: 0, duplicates: 0, replayed: 0 };
      for (const step of steps) {
        const open = holdCommits(store);
        const before = step.early.map((one) => save(one.text, one.identity));
        await settle();
        const behind = step.late.map((one) => save(one.text, one.identity));
        open();
        for (const kind of await Promise.all([...before, ...behind])) {
          if (kind === 'saved' || kind === 'replayed') answered[kind]++;
          if (kind === 'duplicate') answered.duplicates++;
        }
      }
      expect({ saved: redis.saved.size, ...counted }).toEqual(answered);
    }),
    { numRuns: 100, seed: 1 },
  );
});

test('a repeat is noted with its item, and with whether its content differs', async () => {
  const noted: (Repeat | undefined)[] = [];
  const answerCounter = { add: (_identity: unknown, _answer: unknown, repeat?: Repeat) => void noted.push(repeat) };
  const { queue, request } = setUp({ parts: { answerCounter } });
  for (const text of ['first', 'first', 'other']) await saveIn(queue, request(text, { dedupKey: 'k' }));
  for (const text of ['no key', 'no key']) await saveIn(queue, request(text));
  expect(noted).toEqual([
    { id: '1000-0-0', contentDiffers: false },
    { id: '1000-0-0', contentDiffers: true },
    { id: '1000-1-0', contentDiffers: false },
  ]);
});
