// The status advises to start Redis only if a connection has failed.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openOutageCause } from '../../../src/app/open-outage-cause.ts';
import { watchOutageCause } from '../../../src/features/status/outage-cause.ts';
import { problemsOfRedis } from '../../../src/features/status/redis-problems.ts';
import type { DataNode, ShardReport } from '../../../src/redis/masters/shard-report.ts';
import type { InstanceReport } from '../../../src/features/status/report.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const WHOLE: ShardReport = {
  name: 'items',
  master: 'a:1',
  isFailingOver: false,
  voters: { kind: 'Sentinels', answering: 3, all: 3 },
  nodes: [],
  failover: null,
};
const withNode = (state: DataNode['state']): ShardReport => ({
  ...WHOLE,
  nodes: [{ address: 'b:1', state, lagBytes: null, isRequired: false }],
});
const SILENT: ShardReport = { ...withNode('down'), master: null, voters: { ...WHOLE.voters, answering: 0 } };

function world(load: number, answer: boolean | null) {
  useFakeTime();
  const accepts = vi.fn<(address: string) => Promise<boolean | null>>(async () => answer);
  const machine = () => ({ load, cpus: 2 });
  const cause = watchOutageCause({ addresses: () => ['b:1', 's:1'], sentinels: ['s:1'], accepts, machine });
  async function textsFor(sets: ShardReport[], states: InstanceReport['state'][] = ['ready']): Promise<string[]> {
    problemsOfRedis(states, sets, cause);
    await vi.advanceTimersByTimeAsync(1_000);
    return problemsOfRedis(states, sets, cause).map(({ kind, name, text }) => `${kind} ${name}: ${text}`);
  }
  return { accepts, cause, textsFor };
}

test('a healthy Redis has no problem and gets no connection, also on a busy machine', async () => {
  const { accepts, textsFor } = world(40, true);
  expect(await textsFor([withNode('in-sync')], ['ready', 'store-unreachable'])).toEqual([]);
  expect(accepts).not.toHaveBeenCalled();
});

test.each([0, 40])('at a load of %i, a Redis that refuses connections is down', async (load) => {
  expect(await world(load, false).textsFor([SILENT])).toEqual([
    expect.stringMatching(/^redis-away null: Redis is down.*Start Redis/),
    expect.stringMatching(/^redis-node b:1: The Redis node b:1 is down. Start it/),
    expect.stringMatching(/^redis-node sentinels: Only 0 of 3 Sentinels answer. Start the others/),
  ]);
});

test.each([true, null])(
  'on a busy machine, a connection that ends with %j is no reason to start Redis',
  async (end) => {
    const texts = await world(40, end).textsFor([SILENT]);
    expect(texts).toEqual(Array(3).fill(expect.stringContaining('lacks CPU time (the load is 40 on 2 CPUs)')));
    expect(texts.join(' ')).not.toMatch(/down|Start/);
  },
);

test('on an idle machine, a Redis that accepts connections is neither down nor short of CPU time', async () => {
  const { textsFor } = world(4, true);
  expect(await textsFor([], ['store-unreachable'])).toEqual([
    expect.stringContaining('Redis does not respond in time'),
  ]);
  expect(await textsFor([withNode('down')])).toEqual([expect.stringContaining('b:1 does not respond.')]);
  expect(await textsFor([withNode('absent')])).toEqual([expect.stringContaining('b:1 is not connected')]);
});

test.each([
  [true, 6],
  [null, 31],
])('a failure is forgotten when connections end with %j for %i s', async (end, seconds) => {
  const { accepts, cause, textsFor } = world(0, false);
  await textsFor([SILENT]);
  expect([cause.isDown(), accepts.mock.calls.length]).toEqual([true, 2]);
  accepts.mockResolvedValue(end);
  for (let n = 0; n < seconds; n++) await textsFor([SILENT]);
  expect(cause.isDown()).toBe(false);
});

test('a real port is down only when it is closed', async () => {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const target = { kind: 'standalone', url: `redis://127.0.0.1:${(server.address() as AddressInfo).port}` } as const;
  const before = openOutageCause(target, () => []);
  before.isDown();
  const [socket] = await once(server, 'connection');
  await once(socket.resume(), 'close');
  expect(before.isDown()).toBe(false);
  await once(server.close(), 'close');
  const after = openOutageCause(target, () => []);
  await expect.poll(() => after.isDown()).toBe(true);
});
