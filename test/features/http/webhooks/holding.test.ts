// What a sender gets while its save is not confirmed.
import { describe, expect, test, vi } from 'vitest';
import { lineOf, newHeldFile, webhooksIn } from '../../../../src/features/holding/held-file.ts';
import type { Hold } from '../../../../src/features/holding/ports.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { Readiness } from '../../../../src/lib/observability/readiness.ts';
import { sourceTotals } from '../../../../src/app/status-totals.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { sign } from '../../../support/source-app.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp, PROXY_ADDRESS } from '../../../support/test-app.ts';

const github = { scheme: 'github', secretFile: 'secret' };
const sources = sourcesIn(
  JSON.stringify({
    sources: {
      known: { verify: github },
      unwilling: { verify: github, hold: false },
      answering: { verify: 'none', response: 'OK' },
      echoing: { verify: 'none', hold: true, echo: { from: 'header:x-hook-secret', to: 'header:x-hook-secret' } },
      willing: { verify: 'none', hold: true },
      hasty: { verify: 'none', hold: true, timeout: '1s' },
      plain: { verify: 'none' },
      keyed: {},
      lists: { verify: 'none', items: 'body:/*' },
      strict: { verify: 'none', hold: false },
    },
  }),
  { '/etc/secret': 'user:pass' },
);
const BODY = '{"id":1}';
const full = () => Promise.reject(new ServiceFailure('storage-full', 'the store is full'));

async function open(write: Hold, overrides = {}) {
  const hold = vi.fn<Hold>(write);
  const service = await createTestApp({ sources, hold, ...overrides });
  const send = (source: string, headers = {}) =>
    service.post(BODY, { 'x-hub-signature-256': sign(BODY), ...headers }, `/v1/sources/${source}`);
  const counted = async () => (await sourceTotals(service.metrics)).map(({ saved, failed }) => ({ saved, failed }));
  return { ...service, hold, send, counted };
}

test.each([
  ['known', 200, '{"isHeld":true}'],
  ['willing', 200, '{"isHeld":true}'],
  ['answering', 200, 'OK'],
  ['unwilling', 507, expect.stringContaining('storage-full')],
  ['plain', 200, '{"isHeld":true}'],
  ['keyed', 200, '{"isHeld":true}'],
  ['lists', 200, '{"isHeld":true}'],
  ['strict', 507, expect.stringContaining('storage-full')],
])('while Redis is full, the source "%s" answers %i', async (source, status, body) => {
  await using service = await open(async () => true);
  service.items.onSave = full;
  const answer = await service.send(source);
  expect([answer.statusCode, answer.body, answer.headers.location]).toEqual([status, body, undefined]);
  expect(service.hold).toHaveBeenCalledTimes(status === 200 ? 1 : 0);
});

test('the file of a held event has the client that posted it', async () => {
  const caller = { client: 'acme', keyId: 'a'.repeat(12), scopes: new Set(['items:write']) };
  const keys = { areRequired: () => true, isStillValid: () => true, callerOf: () => caller };
  await using service = await open(async () => true, { keys });
  service.items.onSave = full;
  await service.send('keyed');
  const { file, bytes } = newHeldFile(
    service.hold.mock.calls.map(([webhook]) => lineOf(webhook)),
    'owner',
  );
  expect(await webhooksIn(file, bytes)).toMatchObject([{ items: [{ item: { original: { postedBy: 'acme' } } }] }]);
});

test('a held webhook gets the echo that its sender expects', async () => {
  await using service = await open(async () => true);
  service.items.onSave = full;
  const answer = await service.send('echoing', { 'x-hook-secret': 'abc' });
  expect([answer.statusCode, answer.headers['x-hook-secret']]).toEqual([200, 'abc']);
  expect(service.hold).toHaveBeenCalledOnce();
});

test('nothing is held that is confirmed in time, has a wrong signature, or is posted as an item', async () => {
  await using service = await open(async () => true);
  expect((await service.send('known')).statusCode).toBe(201);
  service.items.onSave = full;
  expect((await service.send('known', { 'x-hub-signature-256': sign('other') })).statusCode).toBe(401);
  expect((await service.save('an item')).statusCode).toBe(507);
  expect(service.hold).not.toHaveBeenCalled();
});

test('a save that hangs is held with its token, and withdrawn only once the file is written', async () => {
  const written = Promise.withResolvers<boolean>();
  await using service = await open(() => written.promise);
  service.items.hold();
  const answer = service.send('willing');
  await expect.poll(() => service.hold.mock.calls).toHaveLength(1);
  const [save] = service.items.saves;
  expect(service.hold.mock.calls[0]?.[0]).toMatchObject({ source: 'willing', items: [{ token: save?.token }] });
  expect(save?.isWithdrawn?.()).toBe(false);
  written.resolve(true);
  expect((await answer).json()).toEqual({ isHeld: true });
  expect(save?.isWithdrawn?.()).toBe(true);
  expect(service.lines().at(-1)).toMatchObject({ outcome: 'held', source: 'willing' });
});

test.each([
  [1_500, 1_000],
  [2_500, 0],
])('if Redis has been silent for %i ms, a webhook is held after %i ms', async (silentMs, waitMs) => {
  let nowMs = 0;
  const readiness = new Readiness(15_000, () => nowMs);
  readiness.storeResponded(true);
  readiness.started();
  nowMs = silentMs;
  readiness.storeResponded(false);
  let heldAtMs = 0;
  await using service = await open(async () => (heldAtMs = Date.now()) > 0, { readiness });
  const saving = Promise.withResolvers<void>();
  service.items.onSave = () => new Promise(() => saving.resolve());
  useFakeTime();
  const answer = service.send('willing');
  await saving.promise;
  await vi.advanceTimersByTimeAsync(1_000);
  expect((await answer).json()).toEqual({ isHeld: true });
  expect(heldAtMs - service.hold.mock.calls[0]![0].receivedMs).toBe(waitMs);
});

describe('a holding location that fails', () => {
  test.each([true, false])('does not delay a save, which is counted once (file written: %s)', async (isWritten) => {
    const written = Promise.withResolvers<boolean>();
    await using service = await open(() => written.promise);
    const confirm = service.items.hold();
    const answer = service.send('known');
    await expect.poll(() => service.hold.mock.calls).toHaveLength(1);
    confirm();
    expect((await answer).statusCode).toBe(201);
    expect(service.hold.mock.calls[0]?.[1]()).toBe(false);
    written.resolve(isWritten);
    await new Promise(setImmediate);
    // What is in a file is counted when it is saved.
    expect(await service.counted()).toEqual(isWritten ? [] : [{ saved: 1, failed: 0 }]);
  });

  test('leaves the answer of the save', async () => {
    await using service = await open(async () => false);
    service.items.onSave = full;
    expect((await service.send('known')).statusCode).toBe(507);
    expect(await service.counted()).toEqual([{ saved: 0, failed: 1 }]);
  });

  test('and a Redis that hang give 503 before the sender gives up', async () => {
    await using service = await open(() => new Promise(() => {}));
    service.items.hold();
    expect((await service.send('hasty')).statusCode).toBe(503);
  });
});

test.each([
  ['willing', 200],
  ['strict', 503],
])('an instance that cannot start answers nginx\'s last attempt for "%s" with %i', async (source, status) => {
  const readiness = new Readiness(15_000);
  readiness.obstructedBy([{ effect: 'prevents', text: 'Redis is older than the archive' }]);
  await using service = await open(async () => true, { readiness });
  service.items.hold();
  const headers = { 'x-attempt-id': 'a'.repeat(32), 'x-last-attempt': '1' };
  const request = { method: 'POST', url: `/v1/sources/${source}`, payload: BODY, headers } as const;
  expect((await service.app.inject({ ...request, remoteAddress: PROXY_ADDRESS })).statusCode).toBe(status);
});
