// A burst with a wrong secret is kept for recovery. A flood that cannot be kept is refused cheaply.
import { request } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RejectedQueue } from '../../../../src/features/rejected/rejected-queue.ts';
import type { RejectedStore } from '../../../../src/features/rejected/rejected-store.ts';
import { Floods } from '../../../../src/http/admission/overload/floods.ts';
import { FairScheduler } from '../../../../src/http/admission/overload/fair-scheduler.ts';
import { NO_REJECTED } from '../../../support/no-rejected.ts';
import { sign } from '../../../support/source-app.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

/** Sends enough to count as a flood, and then 150 that all wait for two seconds. */
async function burstWith(signature: string) {
  const state = { nowMs: 0, isStopped: true };
  const nowMs = () => state.nowMs;
  const scheduler = new FairScheduler({ nowMs, isStoreBehind: () => state.isStopped });
  const add = vi.fn<RejectedStore['add']>(async () => new Map());
  const queue = new RejectedQueue({ add }, () => 1);
  const sources = new Map([['one', sourceWith({ verify: { scheme: 'github', secretFile: 'secret' } })]]);
  const service = await createTestApp({
    sources,
    scheduler,
    floods: new Floods(nowMs),
    rejected: { queue, store: NO_REJECTED },
  });
  const url = await service.app.listen({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => {
    state.isStopped = false;
    return service.app.close();
  });
  const options = { method: 'POST', agent: false, headers: { 'x-hub-signature-256': signature } };
  const post = () =>
    new Promise((resolve, reject) => {
      request(`${url}/v1/sources/one`, options, (response) => resolve(response.resume()))
        .on('error', reject)
        .end('{}');
    });
  for (let n = 0; n < 101; n++) await post();
  const responses = Array.from({ length: 150 }, post);
  await expect.poll(() => scheduler.waiting).toBe(150);
  Object.assign(state, { nowMs: 2_000, isStopped: false });
  await Promise.all(responses);
  await queue.close();
  const writes = add.mock.calls.flat();
  return {
    kept: writes.flatMap(({ webhooks }) => webhooks).length,
    reasons: new Set(writes.flatMap(({ notKept }) => notKept.map(({ reason }) => reason))),
  };
}

test('a burst with a wrong secret is kept whole, although its own requests wait', async () => {
  expect(await burstWith(sign('{}'))).toEqual({ kept: 251, reasons: new Set() });
});

test('the excess of a flood that is never kept does not reach the route', async () => {
  expect(await burstWith('malformed')).toEqual({ kept: 0, reasons: new Set(['no-signature', 'overloaded']) });
});
