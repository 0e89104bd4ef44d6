// A setup file for Vitest in the copy with the switches. Vitest repeats a test while it fails, so a test is made to fail until
// it has run without each of its guards. A test that has no trial left is skipped.
import { afterEach, beforeEach } from 'vitest';
import { ROOT } from '../../../stack/root.ts';
import { Trials } from './job.ts';
import { beginRun } from './switch.ts';

const trials = new Trials(ROOT);
/** Of the present test, once it has passed with all guards. The first is removed now. */
let queue: number[] = [];
let fired = beginRun();
let formerErrors = 0;
let isSkipped = false;

beforeEach(({ task, skip }) => {
  const isFirst = !task.result?.retryCount;
  isSkipped = (isFirst ? trials.openIn(task.fullName) : queue).length === 0;
  if (isSkipped) skip();
  fired = beginRun(queue[0]);
  formerErrors = task.result?.errors?.length ?? 0;
});

afterEach(({ task: { fullName, result } }) => {
  if (isSkipped) return;
  const failure = result?.errors?.[formerErrors]?.message;
  const removed = queue.shift();
  // On a busy machine, a test can also run out of time with its guard.
  if (removed !== undefined) trials.tried(removed, fullName, failure?.includes('timed out in') ? undefined : failure);
  else if (failure === undefined) queue = trials.openIn(fullName).filter((index) => fired.has(index));
  else process.stdout.write(`With all guards, ${fullName} fails: ${failure}\n`);
  beginRun();
  if (queue.length > 0) throw new Error('the next trial follows');
});
