// A Redis that works, but too slowly for what a source sends.
import { expect, test, vi } from 'vitest';
import type { Hold } from '../../../../src/features/holding/ports.ts';
import { FairScheduler } from '../../../../src/http/admission/overload/fair-scheduler.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

const entry = { verify: 'none', items: 'body:/*', hold: true, timeout: '10m' };
const sources = sourcesIn(JSON.stringify({ sources: { shop: entry } }), {});

test.each([1, 250])('a webhook with %i events is held, although Redis never catches up', async (count) => {
  const clock = { nowMs: 0 };
  const nowMs = () => clock.nowMs;
  const scheduler = new FairScheduler({ nowMs, isStoreBehind: () => true });
  const hold = vi.fn<Hold>(async () => true);
  const service = await createTestApp({ sources, scheduler, nowMs, hold });
  service.items.hold();
  const response = Promise.resolve(service.post(JSON.stringify([...Array(count).keys()]), {}, '/v1/sources/shop'));
  await expect.poll(() => scheduler.waiting).toBe(1);
  clock.nowMs += 1_000;
  expect([(await response).json(), hold.mock.calls[0]?.[0].items.length]).toEqual([{ isHeld: true }, count]);
  clock.nowMs += 1_000;
  await expect.poll(() => scheduler.waiting).toBe(0);
});
