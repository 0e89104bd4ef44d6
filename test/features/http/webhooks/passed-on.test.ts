// A webhook that nginx passes on to another instance is counted there. One whose sender hangs up is counted here.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request, type ServerResponse } from 'node:http';
import { expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { PROXY_TIMEOUT_MS } from '../../../../src/http/routes/webhooks/passed-on.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemAt } from '../../../../src/model/item.ts';
import type { SaveOutcome } from '../../../../src/model/save.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

const item = itemAt({ ms: 1, seq: 0, partition: 0 }, { content: { kind: 'json', text: '{}' }, details: {} }, 'one');
const OF_PROXY = { 'x-attempt-id': 'a'.repeat(32) };

test('the timeout is that of nginx', () => {
  const conf = readFileSync(new URL('../../../../nginx.conf', import.meta.url), 'utf8');
  expect(/location \/v1\/sources\/ \{\s+proxy_read_timeout (\d+)ms/.exec(conf)?.[1]).toBe(String(PROXY_TIMEOUT_MS));
});

test.each([
  ['failed', PROXY_TIMEOUT_MS, OF_PROXY, 0],
  ['saved', PROXY_TIMEOUT_MS, OF_PROXY, 0],
  ['failed', 1_000, OF_PROXY, 1],
  ['saved', 1_000, OF_PROXY, 1],
  ['failed', 10_000, OF_PROXY, 1],
  ['failed', PROXY_TIMEOUT_MS, { ...OF_PROXY, 'x-last-attempt': '1' }, 1],
  ['failed', PROXY_TIMEOUT_MS, {}, 1],
])('a save that has %s after a close at %i ms, with %j, counts %i times', async (outcome, closedMs, headers, times) => {
  let nowMs = 0;
  const recorder = new Recorder(NO_HISTORY, Date.now);
  const rejected = vi.spyOn(recorder, 'rejected');
  await using service = await createTestApp({
    sources: new Map([['one', sourceWith({ verify: 'none', timeout: '10m' })]]),
    history: { recorder, store: NO_HISTORY },
    isTrustedProxy: () => true,
    nowMs: () => nowMs,
  });
  const [started, save] = [Promise.withResolvers<void>(), Promise.withResolvers<SaveOutcome>()];
  service.items.onSave = () => {
    started.resolve();
    return save.promise;
  };
  const url = await service.app.listen({ host: '127.0.0.1', port: 0 });
  const received = once(service.app.server, 'request');
  const sent = request(`${url}/v1/sources/one`, { method: 'POST', headers }).on('error', () => {});
  sent.end('{}');
  const [, response] = (await received) as [unknown, ServerResponse];
  await started.promise;
  nowMs = closedMs;
  sent.destroy();
  await once(response, 'close');

  const ended = vi.spyOn(response, 'end');
  if (outcome === 'saved') save.resolve({ kind: 'saved', item });
  else save.reject(new ServiceFailure('store-unavailable', 'no master'));
  await expect.poll(() => ended.mock.calls.length).toBe(1);
  const { values } = await service.metrics.sourceWebhooks.get();
  expect(values.find(({ labels }) => labels.outcome === outcome)?.value ?? 0).toBe(times);
  expect(rejected).toHaveBeenCalledTimes(outcome === 'failed' ? times : 0);
});
