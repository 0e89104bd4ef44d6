// What a move within a Redis Cluster removes, and where: never at the master that has the slot.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { countsKey, indexKey, itemsKey, metaKey, partitionLockKey } from '../../../src/redis/data/keys.ts';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import * as slots from '../../../src/operator/reshard/hand-over.ts';
import { movePartition, removeCopies } from '../../../src/operator/reshard/move-partition.ts';
import { connectToOne } from '../../../src/operator/reshard/node-connection.ts';
import { clearPartition, MOVING, PartitionCopy } from '../../../src/operator/reshard/partition-copy.ts';
import { replyError } from '../../support/answering-redis.ts';
import { KEYSPACE, outcomeOf, scriptedMasters, SOURCE, TARGET, THIRD } from '../../support/scripted-masters.ts';

const SLOT = slotOf(0);
const IS_OWNER = replyError(`ERR I'm already the owner of hash slot ${SLOT}`);

/** `owner` has the slot of partition 0 as far as the target knows. The nodes in `refusing` do not import it. */
function cluster(copies: number[] = []) {
  const state = { owner: SOURCE, refusing: [] as string[] };
  const masters = scriptedMasters((command, node) => {
    if (command.includes('GETKEYSINSLOT')) return [];
    if (command.includes('COUNTKEYSINSLOT')) return copies.filter((one) => command.endsWith(` ${slotOf(one)}`)).length;
    if (command.includes('IMPORTING') && state.refusing.includes(node)) return IS_OWNER;
    if (command !== 'CLUSTER NODES') return undefined;
    const lineOf = (one: string): string =>
      `${one} ${one}@1 ${one === node ? 'myself,' : ''}master - 0 0 1 connected ${one === state.owner ? SLOT : 0}`;
    return [SOURCE, TARGET, THIRD].map(lineOf).join('\n');
  });
  const { resharding, to, sent } = masters;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(PartitionCopy.prototype, 'copyMost').mockImplementation(async () => void sent.push('copy'));
  vi.spyOn(PartitionCopy.prototype, 'copyRest').mockResolvedValue();
  const handOver = vi.spyOn(slots, 'handOver').mockImplementation(async (_move, id) => sent.push(`hand over to ${id}`));
  return {
    ...masters,
    state,
    handOver,
    move: () => movePartition(resharding, 0, to),
    steps: () => sent.filter((line) => /^[a-z]|SETSLOT|DEL own:items/.test(line)),
  };
}

const stable = (node: string, partition = 0): string => `${node} CLUSTER SETSLOT ${slotOf(partition)} STABLE`;
/** The steps that remove the partition from a node. */
const clearing = (node: string, owner: string, partition = 0): string[] => [
  `${node} CLUSTER SETSLOT ${slotOf(partition)} IMPORTING ${owner}`,
  `${node} DEL ${itemsKey(KEYSPACE, partition)}`,
];
const UNTIL_COPY = [stable(THIRD), stable(TARGET), ...clearing(TARGET, SOURCE), 'copy'];

test('the target is emptied before the copy, and the source after the hand-over', async () => {
  const { move, steps, openNodes } = cluster();
  expect(await outcomeOf(move())).toContain(`items moved to ${TARGET}`);
  expect(steps()).toEqual([...UNTIL_COPY, `hand over to ${TARGET}`, ...clearing(SOURCE, TARGET), stable(SOURCE)]);
  expect(openNodes()).toEqual([]);
});

test('the partition has moved, even if the source cannot be emptied', async () => {
  const { state, move, steps } = cluster();
  state.refusing = [SOURCE];
  expect(await outcomeOf(move())).toContain(`items moved to ${TARGET}`);
  expect(steps().slice(UNTIL_COPY.length + 1)).toEqual(clearing(SOURCE, TARGET).slice(0, 1));
});

test('the copy begins when the target knows who has the slot', async () => {
  const { state, move, steps } = cluster();
  state.owner = THIRD;
  const moving = move();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(steps()).toEqual([stable(THIRD), stable(TARGET)]);
  state.owner = SOURCE;
  expect(await outcomeOf(moving)).toContain('items moved');
});

test('nothing is removed from a target that has the slot already', async () => {
  const { state, move, steps } = cluster();
  state.refusing = [TARGET];
  expect(await outcomeOf(move())).toContain('already the owner');
  expect(steps().filter((line) => !line.includes('SETSLOT'))).toEqual([]);
});

describe('after a failed hand-over', () => {
  const SILENT = new Error('the target fell silent');

  test('the source is as before, and the copy is removed', async () => {
    const { handOver, move, steps, stored } = cluster();
    handOver.mockRejectedValue(SILENT);
    expect(await outcomeOf(move())).toContain(SILENT.message);
    expect(steps()).toEqual([...UNTIL_COPY, ...clearing(TARGET, SOURCE), stable(TARGET)]);
    expect([...stored.keys()]).toEqual([]);
  });

  test('the copy stays if the target has the slot nevertheless', async () => {
    const { state, handOver, move, steps } = cluster();
    handOver.mockImplementation(() => (state.refusing.push(TARGET), Promise.reject(SILENT)));
    expect(await outcomeOf(move())).toContain(SILENT.message);
    expect(steps()).toEqual([...UNTIL_COPY, clearing(TARGET, SOURCE)[0]]);
  });

  test('the copy stays if it belongs to another mover by now', async () => {
    const { handOver, move, steps, stored } = cluster();
    handOver.mockImplementation(async () => {
      stored.set(`${SOURCE} ${countsKey(KEYSPACE, 0)} ${MOVING}`, 'another mover');
      throw SILENT;
    });
    expect(await outcomeOf(move())).toContain(SILENT.message);
    expect(steps()).toEqual(UNTIL_COPY);
  });
});

test('partial copies are removed from a master, but not its own partitions or those without an owner', async () => {
  const { resharding, watch, from, to, third, steps, sent } = cluster([0, 2, 3]);
  watch.shardOf = (partition) => [to, from, third][partition] ?? null;
  await removeCopies({ ...resharding, keyspace: { ...KEYSPACE, partitions: 4 } }, TARGET);
  expect(steps()).toEqual([...clearing(TARGET, THIRD, 2), ...[2, 1, 2].map((one) => stable(TARGET, one))]);
  // So that the next mover can close this connection.
  expect(sent).toContain(`${TARGET} CLIENT SETNAME items-shards-2`);
});

test('a failed move ends only when its copy is removed, because its connections close then', async () => {
  const { handOver, move, steps } = cluster();
  handOver.mockRejectedValue(new Error('the target fell silent'));
  expect(await outcomeOf(move().catch(() => steps().slice(-2)))).toEqual([clearing(TARGET, SOURCE)[1], stable(TARGET)]);
});

test('keys that only the replicas may have are written before they are deleted', async () => {
  const { resharding, sent } = cluster();
  using master = await connectToOne(TARGET, resharding.access);
  await clearPartition(master, KEYSPACE, 0);
  const keys = [itemsKey, countsKey, partitionLockKey, metaKey].map((key) => key(KEYSPACE, 0));
  const commands = sent.filter((line) => !line.endsWith('ASKING')).join();
  for (const key of [...keys, indexKey(KEYSPACE, 0, 0), indexKey(KEYSPACE, 0, 1)]) {
    expect(commands).toContain(`${TARGET} SET ${key} ,${TARGET} DEL ${key}`);
  }
});
