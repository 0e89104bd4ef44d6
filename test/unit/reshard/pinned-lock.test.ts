// A lock that a hand-over has left is removed only when its target cannot have the slot.
import { expect, test } from 'vitest';
import { partitionLockKey } from '../../../src/redis/data/keys.ts';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { reopenPartition } from '../../../src/operator/reshard/pinned-lock.ts';
import { KEYSPACE, outcomeOf, replicaOf, scriptedMasters, SOURCE, TARGET } from '../../support/scripted-masters.ts';

const LOCK = `${SOURCE} ${partitionLockKey(KEYSPACE, 0)}`;
const SUCCESSOR = replicaOf(TARGET);

/** A reply to CLUSTER NODES. The id of a node is its address. */
const view = (self: string, owner: string, nodes = [SOURCE, TARGET, SUCCESSOR]): string =>
  nodes
    .map(
      (id) => `${id} ${id}@1 ${id === self ? 'myself,' : ''}master - 0 0 1 connected ${id === owner ? slotOf(0) : 0}`,
    )
    .join('\n');

async function reopen(atTarget: unknown, atSource = view(SOURCE, SOURCE), holder = `offered to ${TARGET}`) {
  const { resharding, stored, sent, openNodes } = scriptedMasters((command, node) =>
    command === 'CLUSTER NODES' ? (node === SOURCE ? atSource : atTarget) : undefined,
  );
  stored.set(LOCK, holder);
  const failure = await outcomeOf(reopenPartition(resharding, 0));
  expect(openNodes()).toEqual([]);
  return { failure, isLocked: stored.has(LOCK), sent };
}

test('it is removed if the target names the source', async () => {
  expect(await reopen(view(TARGET, SOURCE))).toMatchObject({ failure: undefined, isLocked: false });
});

test('it is removed if the cluster has forgotten the target', async () => {
  const outcome = await reopen(new Error('no reply'), view(SOURCE, SOURCE, [SOURCE, SUCCESSOR]));
  expect(outcome).toMatchObject({ failure: undefined, isLocked: false });
});

test.each([
  ['the target does not respond', new Error('no reply')],
  ['the target has the slot', view(TARGET, TARGET)],
  ['its successor has the slot', view(TARGET, SUCCESSOR)],
  ['another node responds at its address', view(SUCCESSOR, SOURCE)],
])('it stays if %s', async (_name, reply) => {
  const failure = expect.stringContaining(`it accepts no saves until ${TARGET} says`);
  expect(await reopen(reply)).toMatchObject({ failure, isLocked: true });
});

test('it stays until the successor has responded, too, if that was offered the slot', async () => {
  const outcome = await reopen(view(TARGET, SOURCE), undefined, `offered in turn to ${TARGET} ${SUCCESSOR}`);
  expect(outcome).toMatchObject({ failure: expect.stringContaining(`until ${SUCCESSOR} says`), isLocked: true });
});

test('a mover that has not begun its hand-over is left alone', async () => {
  const outcome = await reopen(view(TARGET, SOURCE), view(SOURCE, SOURCE), 'another mover');
  expect(outcome).toEqual({ failure: undefined, isLocked: true, sent: [LOCK.replace(' ', ' GET ')] });
});
