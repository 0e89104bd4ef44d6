// The series of clients stay few, and follow the key file.
import type { FastifyRequest } from 'fastify';
import { expect, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE, type KeyRecord } from '../../../../src/features/auth/key-file.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore } from '../../../../src/features/history/store.ts';
import { unauthorized } from '../../../../src/http/admission/access/authentication.ts';
import { ClientWatch } from '../../../../src/http/routes/clients/client-watch.ts';
import { MetricSet } from '../../../../src/lib/observability/metric-set.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';

const WANTED = { client: 'job', scopes: ['items:write'], expiresAt: null };
const first = createKey(EMPTY_KEY_FILE, { ...WANTED, expectEvery: '26h' }, new Date());

function watching(keys: readonly KeyRecord[], store = NO_HISTORY) {
  useFakeTime();
  const clientSaves = new MetricSet().counter('saves', 'Saves.', { client: [], outcome: [] });
  const clientDiffering = new MetricSet().counter('differing', 'Differing.', { client: [] });
  const clientPlaceholders = new MetricSet().counter('placeholders', 'Placeholders.', { client: [] });
  const clientWarned = new MetricSet().counter('warned', 'Warned.', { client: [] });
  const metrics = { clientSaves, clientDiffering, clientPlaceholders, clientWarned };
  const watch = new ClientWatch(metrics, new Recorder(store, Date.now));
  watch.useKeys(keys);
  return { watch, clientDiffering, series: async () => (await clientSaves.get()).values };
}

test('a thousand clients have about 800 series, and the last one is named when it is rejected', async () => {
  const keys = Array.from({ length: 1_000 }, (_, n) => ({ ...first.record, id: `${n}`, client: `c${n}` }));
  const { watch, series } = watching(keys);
  const requests = keys.map(({ client }) => ({ caller: { client }, headers: {}, id: 'a' }) as FastifyRequest);
  for (const request of requests) watch.accepted(request, 1, 0);
  for (const request of requests.toReversed()) watch.answered(request, [{ status: 422, code: 'validation-failed' }]);
  const all = await series();
  expect(all).toHaveLength(802);
  expect(all).toContainEqual({ labels: { client: 'c999', outcome: 'invalid' }, value: 1 });
  expect(all.reduce((sum, { value }) => sum + value, 0)).toBe(2_000);
  watch.useKeys([]);
  expect(new Set((await series()).map(({ labels }) => labels.client))).toEqual(new Set(['_unknown', '_other']));
});

test('only duplicates with another content count as lost, from a series that begins at 0', async () => {
  const { watch, clientDiffering } = watching(first.file.keys);
  const lost = async () => (await clientDiffering.get()).values.find(({ labels }) => labels.client === 'job')?.value;
  expect(await lost()).toBe(0);
  const results = [true, false, undefined].map((contentDiffers) => ({ status: 200, contentDiffers }));
  watch.answered({ caller: { client: 'job' } } as FastifyRequest, results);
  expect(await lost()).toBe(1);
});

test('after a rotation, a client is still expected, and is named if it sends its revoked API key', async () => {
  const { watch, series } = watching(first.file.keys);
  watch.useKeys([createKey(first.file, WANTED, new Date()).record]);
  watch.rejected(
    { caller: null, id: 'a', headers: { authorization: `Bearer ${first.key}` } } as FastifyRequest,
    unauthorized(),
  );
  expect(await series()).toContainEqual({ labels: { client: 'job', outcome: 'invalid' }, value: 1 });
  expect(watch.known.get('job')?.expectEveryMs).toBe(26 * 3_600_000);
});

test('all posts of a second share one write to Redis, and a quiet second has none', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const { watch } = watching(first.file.keys, { ...NO_HISTORY, addCounters });
  for (let n = 0; n < 20; n++) {
    watch.accepted({ caller: { client: 'job' } } as FastifyRequest, 1, 0);
    await vi.advanceTimersByTimeAsync(100);
  }
  await vi.advanceTimersByTimeAsync(10_000);
  const second = [{ counts: [{ counts: [10, 0] }] }];
  expect(addCounters.mock.calls).toMatchObject([second, second]);
});
