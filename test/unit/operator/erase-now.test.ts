// When `./items erase --now` stops waiting, and what it says then.
import { expect, test, vi } from 'vitest';
import type { ErasureLocation } from '../../../src/features/erasure/status.ts';
import { followErasure, STALL_MS } from '../../../src/operator/erase-now.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const AT = '2027-01-31T12:00:00.000Z';
const pending = (kind: ErasureLocation['kind'], more: Partial<ErasureLocation> = {}): ErasureLocation => ({
  kind,
  name: null,
  state: 'pending',
  detail: 'Why.',
  dueAt: null,
  ...more,
});
const node = (name: string) => pending('redis-node', { name });
const oneAfterTheOther = (ms: number) => [node('a:1'), node('b:1')].slice(Math.floor(ms / (0.9 * STALL_MS)));

/** `pendingAt` says what is pending after so many milliseconds. */
async function follow(pendingAt: (ms: number) => ErasureLocation[], unstarted: string[] = []) {
  useFakeTime();
  const [lines, startMs] = [[] as string[], performance.now()];
  const read = async () => {
    const open = pendingAt(performance.now() - startMs);
    const locations = [...open, pending('notes', { state: 'retained' }), pending('backups', { state: 'out-of-reach' })];
    return { at: AT, checkedAt: AT, space: null, isComplete: open.length === 0, locations };
  };
  const ending = followErasure(read, unstarted, (line) => lines.push(line));
  await vi.advanceTimersByTimeAsync(3 * STALL_MS);
  return { code: await ending, lines };
}

test('it waits as long as locations keep reporting, and then names what it cannot reach', async () => {
  expect(await follow(oneAfterTheOther)).toEqual({
    code: 0,
    lines: [
      'Waiting for Redis node a:1, Redis node b:1.',
      'Waiting for Redis node b:1.',
      'Retained: digests. Why.',
      'Out of reach: backups. Why.',
      expect.stringMatching(/^Complete: what was erased before 2027-01-31T12:00:00Z /),
    ],
  });
});

test('it gives up on a node that does not report', async () => {
  const { code, lines } = await follow(() => [node('a:1')]);
  expect([code, lines[1]]).toEqual([1, expect.stringMatching(/^Pending: Redis node a:1\. .*its log says why/)]);
});

test.each([
  ['rejected webhooks that are kept', pending('rejected-webhooks', { sources: [{ name: 'shop', count: 1 }] }), []],
  ['nodes that were not asked', node('a:1'), ['redis-node']],
  ['the last bytes of rejected webhooks on these', pending('rejected-webhooks', { sources: [] }), ['redis-node']],
])('it does not wait for %s', async (_, location, unstarted) => {
  expect(await follow(() => [location], unstarted)).toEqual({
    code: 1,
    lines: [expect.stringMatching(/^Pending: /), expect.stringMatching(/^The erasure is not complete/)],
  });
});
