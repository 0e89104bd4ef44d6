// Thousands of clients with `expectEvery` are watched with a few scripts, and the list of their problems has a limit.
import { expect, test, vi } from 'vitest';
import type { KeyRecord } from '../../src/features/auth/key-file.ts';
import { Recorder } from '../../src/features/history/recorder.ts';
import { ClientHealth } from '../../src/features/sender-health/client-health.ts';
import { KnownClients, seriesOfClient } from '../../src/features/sender-health/known-clients.ts';
import { PartitionScript } from '../../src/redis/data/script.ts';
import { atEnd } from '../support/ending.ts';
import { openTestStore } from '../support/open-store.ts';

const HOUR_MS = 3_600_000;

test('of 2,500 clients, those that became quiet first are named, and the other quiet ones are counted', async () => {
  const { history: store } = await openTestStore();
  const recorder = new Recorder(store, Date.now);
  const known = new KnownClients();
  const names = Array.from({ length: 2_500 }, (_, n) => `device-${n}`);
  known.use(names.map((client) => ({ id: client, client, scopes: ['items:write'], expectEvery: '1h' }) as KeyRecord));
  const health = new ClientHealth({ history: { store, recorder }, clients: { known } });
  // Every tenth is quiet, and the last one the longest. Half of those have never posted.
  const nowMs = Date.now();
  for (const [n, name] of names.entries()) {
    const series = seriesOfClient(name);
    if (n % 20 === 9) recorder.count({ ...series, name: `${series.name}:seen` }, [], true, nowMs - 2 * HOUR_MS - n);
    else if (n > 0) recorder.count(series, [1], true, n % 20 === 19 ? nowMs - 2 * HOUR_MS - n : nowMs);
  }
  await recorder.flush();

  const run = vi.spyOn(PartitionScript.prototype, 'run');
  atEnd(() => run.mockRestore());
  const problems = await health.problems();
  expect(run.mock.contexts.filter((script) => script === run.mock.contexts[0]).length).toBeLessThan(10);
  const quiet = names.filter((_, n) => n % 10 === 9).toReversed();
  expect(problems.map(({ kind, name }) => `${kind} ${name}`)).toEqual(
    quiet.slice(0, 200).map((name) => `client-quiet ${name}`),
  );
  expect(problems[0]?.summary).toMatch(/^Client device-2499: .* The list omits 50 further quiet clients\.$/);

  await recorder.flush();
  const [seenMs] = await store.lastEvents([{ kind: 'source', name: 'device-0:client:seen' }]);
  expect(seenMs).toBeGreaterThanOrEqual(nowMs);
});
