// When the import of a Sentinel deployment opens a partition in the cluster, and how it continues after an interruption.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { IMPORTING, IN_CLUSTER, partitionLockKey, sentinelLockKey } from '../../../src/redis/data/keys.ts';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { LOCKS_MAX_AGE_MS } from '../../../src/app/topology/open-migration.ts';
import { importFromSentinel, spreadRecords } from '../../../src/operator/reshard/import-sentinel.ts';
import { connectToOne } from '../../../src/operator/reshard/node-connection.ts';
import { PartitionCopy } from '../../../src/operator/reshard/partition-copy.ts';
import { replyError } from '../../support/answering-redis.ts';
import { KEYSPACE, outcomeOf, scriptedMasters, SOURCE, TARGET, THIRD } from '../../support/scripted-masters.ts';

const LOCK = partitionLockKey(KEYSPACE, 0);
const [IN_ORIGIN, AT_TARGET] = [`${SOURCE} ${LOCK}`, `${TARGET} ${LOCK}`];
const DONE = 'The cluster has all items';
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
/** A reply that takes long, so that few attempts are made until the command gives up. */
const slowly = (reply: unknown): unknown => (vi.advanceTimersByTime(20_000), reply);

/**
 * The source is the master of the Sentinel deployment. The target gets partition 0, and the third master the others. `steps` has what was
 * cleared and copied, and the time after which the cluster opens a partition.
 */
function importing(answer: (command: string, node: string) => unknown = () => undefined) {
  const steps: string[] = [];
  const masters = scriptedMasters((command, node) => {
    const own = answer(command, node);
    if (own !== undefined) return own;
    if (command.includes('GETKEYSINSLOT')) return (steps.push('clear'), []);
    if (command.endsWith(`COUNTKEYSINSLOT ${slotOf(0)}`))
      return [...stored.keys()].filter((key) => key.startsWith(node)).length;
    if (!command.startsWith('EVAL')) return undefined;
    if (node === SOURCE) return stored.set(`${node} ${command.split(' ').at(-3)}`, IN_CLUSTER) && 1;
    return steps.push(`open in ${command.split(' ').at(-1)} ms`);
  });
  const { resharding, watch, from, to, third, stored } = masters;
  watch.shardOf = (partition) => (partition === 0 ? to : third);
  onTestFinished(() => void vi.restoreAllMocks());
  const copyMost = vi
    .spyOn(PartitionCopy.prototype, 'copyMost')
    .mockImplementation(async () => void steps.push('copy'));
  const copyRest = vi.spyOn(PartitionCopy.prototype, 'copyRest').mockResolvedValue();
  const start = (partitions = 1) => importFromSentinel(from, { ...resharding, keyspace: { ...KEYSPACE, partitions } });
  return { ...masters, steps, copyMost, copyRest, start };
}

const OPEN = `open in ${LOCKS_MAX_AGE_MS} ms`;

test.each([
  [0, LOCKS_MAX_AGE_MS],
  [100, LOCKS_MAX_AGE_MS - 100],
  [1_000, 1],
])(
  'after %i ms under the lock, the cluster saves in %i ms, when no instance uses the Sentinel deployment',
  async (lockedMs, restMs) => {
    const { steps, stored, said, copyRest, start } = importing();
    copyRest.mockImplementation(async () => void vi.advanceTimersByTime(lockedMs));
    const startedAtMs = performance.now();
    await outcomeOf(start());
    expect(steps).toEqual(['clear', 'copy', `open in ${restMs} ms`]);
    expect([stored.get(IN_ORIGIN), stored.get(AT_TARGET)]).toEqual([IN_CLUSTER, IMPORTING]);
    expect([performance.now() - startedAtMs, said.at(-1)]).toEqual([lockedMs + restMs, expect.stringContaining(DONE)]);
  },
);

test('the cluster does not save before the replicas of the Sentinel deployment know that the partition has moved', async () => {
  const { steps, lagging, copyRest, start } = importing();
  copyRest.mockImplementation(async () => void lagging.add(SOURCE));
  const running = start();
  await pass(10_000);
  expect(steps).toEqual(['clear', 'copy']);
  lagging.clear();
  await outcomeOf(running);
  expect(steps.at(-1)).toBe('open in 1 ms');
});

test.each([
  ['cluster', TARGET],
  ['set', SOURCE],
])('nothing is moved before the replicas of the %s have its lock', async (_name, master) => {
  const { steps, lagging, start } = importing();
  lagging.add(master);
  expect([await outcomeOf(start()), steps]).toEqual([expect.stringContaining(`replicas of ${master}`), []]);
});

describe('a repeated import', () => {
  test.each([
    ['copies a partition again that was only reserved', { [AT_TARGET]: IMPORTING }, ['clear', 'copy', OPEN]],
    ['opens a partition that the set has given up', { [AT_TARGET]: IMPORTING, [IN_ORIGIN]: IN_CLUSTER }, [OPEN]],
    ['leaves a partition alone that the cluster uses', { [`${TARGET} items`]: 'some', [IN_ORIGIN]: IN_CLUSTER }, []],
  ])('%s', async (_name, left, expected) => {
    const { steps, stored, start } = importing();
    for (const [key, value] of Object.entries(left)) stored.set(key, value);
    const before = stored.get(AT_TARGET);
    expect([await outcomeOf(start()), steps, stored.get(AT_TARGET)]).toEqual([undefined, expected, before]);
  });

  test('removes nothing if another one has finished, and the Sentinel deployment does not say so', async () => {
    const { steps, start } = importing((command, node) =>
      `${node} ${command}` === `${TARGET} GET ${LOCK}` ? slowly(null) : undefined,
    );
    expect([await outcomeOf(start()), steps]).toEqual([expect.stringContaining('has the partition already'), []]);
  });
});

test('after a failed copy, the Sentinel deployment saves again, and the next attempt begins with an empty partition', async () => {
  const { steps, stored, copyRest, start } = importing();
  copyRest.mockRejectedValueOnce(new Error('the copy differs'));
  const running = start();
  await pass(0);
  expect(stored.has(IN_ORIGIN)).toBe(false);
  await outcomeOf(running);
  expect(steps).toEqual(['clear', 'copy', 'clear', 'copy', OPEN]);
});

test('after a failed copy, the next attempt waits until a slow set has undone the last one', async () => {
  const undone = Promise.withResolvers<number>();
  const { steps, copyRest, start } = importing((command) => (command.startsWith('HDEL') ? undone.promise : undefined));
  copyRest.mockRejectedValueOnce(new Error('the copy differs'));
  const running = start();
  await pass(10_000);
  expect(steps).toEqual(['clear', 'copy']);
  undone.resolve(1);
  await outcomeOf(running);
  expect(steps).toEqual(['clear', 'copy', 'clear', 'copy', OPEN]);
});

test('a partition that the Sentinel deployment has given up does not count as imported until the cluster has opened it', async () => {
  const { stored, said, start } = importing((command, node) =>
    node === TARGET && command.startsWith('EVAL') ? slowly(replyError('OOM')) : undefined,
  );
  stored.set(AT_TARGET, IMPORTING).set(IN_ORIGIN, IN_CLUSTER);
  expect(await outcomeOf(start())).toContain('partition 0 was not moved: OOM');
  expect(said.join()).not.toContain(DONE);
});

test('a subscription without order queues does not hold up the import', async () => {
  const replies: Record<string, string[]> = { SMEMBERS: ['billing'], ZRANGE: [] };
  const { said, start } = importing((command) => replies[command.split(' ', 1)[0]!]);
  await outcomeOf(start());
  expect(said.at(-1)).toContain(DONE);
});

test('a master of the cluster that fails holds up no other, and the import does not count as done', async () => {
  const { stored, said, start } = importing((command, node) =>
    node === TARGET && command.includes('GETKEYSINSLOT') ? slowly(replyError('OOM')) : undefined,
  );
  expect(await outcomeOf(start(3))).toContain('partition 0 was not moved: OOM');
  const locks = [0, 1, 2].map((partition) => stored.get(`${SOURCE} ${partitionLockKey(KEYSPACE, partition)}`));
  expect(locks).toEqual([undefined, IN_CLUSTER, IN_CLUSTER]);
  expect(said.join()).not.toContain(DONE);
});

const clientsNamed = (...names: string[]): string => names.map((name) => `id=1 name=${name} age=1`).join('\n');

describe('nothing is moved', () => {
  test('while an instance is not connected to one master of the cluster', async () => {
    const { steps, start } = importing((command, node) =>
      command === 'CLIENT LIST' && node !== THIRD ? slowly(clientsNamed('items-migrating-commit')) : undefined,
    );
    expect([await outcomeOf(start(2)), steps]).toEqual([expect.stringContaining('not all instances'), []]);
  });

  test('while an instance runs that has started with the Sentinel deployment only just before it was closed', async () => {
    const { steps, stored, start } = importing((command): unknown =>
      command === 'CLIENT LIST' && stored.has(`${SOURCE} ${sentinelLockKey(KEYSPACE)}`)
        ? slowly(clientsNamed('items-commit'))
        : undefined,
    );
    expect([await outcomeOf(start()), steps]).toEqual([expect.stringContaining('not all instances'), []]);
  });
});

test('an idempotency key that expires while it is moved is no failure', async () => {
  const { resharding } = scriptedMasters((command) =>
    command.startsWith('SCAN') ? ['0', ['own:key:{k}:AAUAtoken']] : replyError('ERR no such key'),
  );
  using master = await connectToOne(SOURCE, resharding.access);
  await expect(spreadRecords(master, KEYSPACE)).resolves.toBeUndefined();
});
