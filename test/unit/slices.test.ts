import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { atOnce, inSlices, type Steps } from '../../src/lib/slices.ts';

function* until(isDone: () => boolean, eachStep = (): void => {}): Steps<string> {
  while (!isDone()) yield eachStep();
  return 'done';
}

test('work in slices lets the event loop go on', async () => {
  let hasRun = false;
  void setImmediate().then(() => (hasRun = true));
  expect(await inSlices(until(() => hasRun))).toBe('done');
});

test('work that does not end by itself starves no other work', async () => {
  const hasStepped = [false, false, false];
  let rounds = 0;
  const works = hasStepped.map((_, n) =>
    until(
      () => rounds >= 3,
      () => {
        hasStepped[n] = true;
        if (hasStepped.includes(false)) return;
        hasStepped.fill(false);
        rounds++;
      },
    ),
  );
  expect(await Promise.all(works.map(inSlices))).toEqual(['done', 'done', 'done']);
});

test('the same work can be done at once', () => {
  let steps = 0;
  expect(atOnce(until(() => ++steps > 3))).toBe('done');
});
