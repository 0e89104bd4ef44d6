// The steps that every move of a partition has: who may move it, and what must be confirmed before it is handed over.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { countsKey, newRecordsKey, partitionLockKey } from '../../../src/redis/data/keys.ts';
import { ask, connectToOne } from '../../../src/operator/reshard/node-connection.ts';
import { MOVING, PartitionCopy } from '../../../src/operator/reshard/partition-copy.ts';
import {
  begin,
  confirm,
  connectToMove,
  copyAndHandOver,
  moveWithRetries,
  openMove,
  unlock,
} from '../../../src/operator/reshard/transfer.ts';
import { KEYSPACE, outcomeOf, scriptedMasters, SOURCE, TARGET } from '../../support/scripted-masters.ts';

const CLOSED = new Error('Connection is closed.');
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const failAfter = (ms: number, error: Error) => new Promise<never>((_, reject) => setTimeout(reject, ms, error));

async function opened(answer?: (command: string, node: string) => unknown) {
  const masters = scriptedMasters(answer);
  return { ...masters, move: await openMove(masters.resharding, 0, masters.from, masters.to) };
}

describe('a move that fails', () => {
  test('is repeated, and each reason is said once', async () => {
    const { resharding, said } = scriptedMasters();
    const reasons = ['no master', 'no master', 'no replica'];
    await outcomeOf(
      moveWithRetries(resharding, 7, async () => {
        if (reasons.length > 0) throw new Error(reasons.shift());
        return 'moved';
      }),
    );
    expect(said).toEqual(
      ['not moved yet: no master', 'not moved yet: no replica', 'moved'].map((line) => `partition 7: ${line}`),
    );
  });

  test('is given up after two minutes', async () => {
    const { resharding } = scriptedMasters();
    const startedAtMs = performance.now();
    const outcome = await outcomeOf(moveWithRetries(resharding, 7, () => failAfter(20_000, new Error('no master'))));
    expect(outcome).toContain('partition 7 was not moved: no master. Repeat the command');
    expect(Math.floor((performance.now() - startedAtMs) / 1_000)).toBe(120);
  });
});

describe('connections', () => {
  test('never begin again, because the node could have other data then', async () => {
    const { resharding } = scriptedMasters();
    using node = await connectToOne(SOURCE, resharding.access);
    const { retryStrategy, reconnectOnError } = node.options;
    expect([retryStrategy?.(1), reconnectOnError?.(new Error('READONLY'))]).toEqual([null, false]);
  });

  test('are closed after a question and after a move, also if they fail', async () => {
    const { resharding, from, to, openNodes } = scriptedMasters((command) => (command === 'PING' ? CLOSED : undefined));
    await expect(ask(SOURCE, resharding.access, [['PING']])).rejects.toBe(CLOSED);
    const move = await openMove(resharding, 0, from, to);
    expect(openNodes()).toEqual([SOURCE, TARGET]);
    move[Symbol.dispose]();
    expect(openNodes()).toEqual([]);
  });

  test('of other movers are closed only if they move the same partition', async () => {
    const names = ['items-shards-1', 'items-shards-10', 'items-commit', 'items-shards-1'];
    const clients = names.map((name, id) => `id=${id} addr=192.0.2.9:1 name=${name} age=1`).join('\n');
    const { resharding, sent } = scriptedMasters((command) => (command === 'CLIENT LIST' ? clients : undefined));
    await connectToMove(1, SOURCE, resharding.access);
    expect(sent.filter((line) => line.includes('KILL'))).toEqual([0, 3].map((id) => `${SOURCE} CLIENT KILL ID ${id}`));
  });
});

test('a mover waits until the lock of a dead one has expired, and then begins a new list of idempotency keys', async () => {
  const { move, stored, sent } = await opened();
  const list = newRecordsKey(KEYSPACE, 0);
  const ofList = () => sent.filter((line) => line.includes(list));
  stored.set(`${SOURCE} ${move.lock}`, 'dead');
  const beginning = begin(move);
  await pass(10_000);
  expect(ofList()).toEqual([]);
  stored.delete(`${SOURCE} ${move.lock}`);
  expect(await outcomeOf(beginning)).toBeUndefined();
  expect(ofList()).toEqual([`${SOURCE} DEL ${list}`, `${SOURCE} RPUSH ${list} `]);
});

test.each(['CLIENT KILL', 'HSET', 'RPUSH'])('a move does not begin if %s fails', async (failing) => {
  const { resharding, from, to } = scriptedMasters((command) => {
    if (command === 'CLIENT LIST') return 'id=1 addr=192.0.2.9:1 name=items-shards-0 age=1';
    return command.startsWith(failing) ? CLOSED : undefined;
  });
  await expect(openMove(resharding, 0, from, to).then(begin)).rejects.toBe(CLOSED);
});

test.each([
  ['lock', `DEL ${partitionLockKey(KEYSPACE, 0)}`],
  ['list of idempotency keys', `DEL ${newRecordsKey(KEYSPACE, 0)}`],
  ['mark of the mover', `HDEL ${countsKey(KEYSPACE, 0)}`],
])('a move does not count as undone if the %s cannot be removed', async (_name, failing) => {
  const { move, stored } = await opened((command) => (command.startsWith(failing) ? CLOSED : undefined));
  stored.set(`${SOURCE} ${move.lock}`, move.mover).set(`${SOURCE} ${move.counts} ${MOVING}`, move.mover);
  await expect(unlock(move)).rejects.toBe(CLOSED);
});

describe('a write', () => {
  test('is repeated until a late replica has it', async () => {
    const { move, from, lagging } = await opened();
    lagging.add(SOURCE);
    setTimeout(() => lagging.clear(), 10_000);
    expect(await outcomeOf(confirm(move.source, from, [['SET', 'key', '1']]))).toBeUndefined();
    expect(lagging.size).toBe(0);
  });

  test('is not repeated on a connection that has closed', async () => {
    const { move, from, sent } = await opened((command) => (command.startsWith('SET') ? CLOSED : undefined));
    move.source.status = 'end';
    expect(await outcomeOf(confirm(move.source, from, [['SET', 'key', '1']]))).toContain(CLOSED.message);
    expect(sent.filter((line) => line.includes('SET key'))).toHaveLength(1);
  });
});

/** `sent` also has the two parts of the copy, and the hand-over. */
async function copying(answer?: (command: string, node: string) => unknown) {
  const masters = await opened(answer);
  const { move, sent, stored } = masters;
  onTestFinished(() => void vi.restoreAllMocks());
  const copyMost = vi.spyOn(PartitionCopy.prototype, 'copyMost').mockImplementation(async () => void sent.push('most'));
  vi.spyOn(PartitionCopy.prototype, 'copyRest').mockImplementation(async () => void sent.push('rest'));
  stored.set(`${SOURCE} ${move.counts} ${MOVING}`, move.mover);
  const handOver = async (lockedAtMs: number) => (sent.push('hand-over'), lockedAtMs + 40);
  return { ...masters, copyMost, run: () => outcomeOf(copyAndHandOver(move, handOver)) };
}

describe('the hand-over', () => {
  test('follows a copy whose rest is made under a lock that expires, with the replicas of both sides', async () => {
    const { move, sent, run } = await copying();
    expect(await run()).toBe(`0 items moved to ${TARGET}, 40 ms without saves`);
    expect(sent.filter((line) => /^[a-z]| (SET|PEXPIRE|WAIT|ASKING)\b/.test(line))).toEqual([
      'most',
      `${SOURCE} SET ${move.lock} ${move.mover} PX 10000 NX`,
      `${SOURCE} PEXPIRE ${move.lock} 10000`,
      `${SOURCE} WAIT 1 500`,
      'rest',
      `${TARGET} ASKING`,
      `${TARGET} SET own:feed-mark:{0} ${move.mover}`,
      `${TARGET} WAIT 1 500`,
      'hand-over',
    ]);
  });

  test.each([SOURCE, TARGET])('is left out if a replica of %s lags, long before the lock expires', async (master) => {
    const { sent, lagging, run } = await copying();
    lagging.add(master);
    const startedAtMs = performance.now();
    expect(await run()).toContain(`not on all replicas of ${master}`);
    expect(sent).not.toContain('hand-over');
    expect(performance.now() - startedAtMs).toBeLessThan(10_000);
  });

  test('waits two seconds for a source that cannot confirm yet, and reports only the time after the lock', async () => {
    const { from, run } = await copying();
    await pass(60_000);
    const fresh = vi.spyOn(from, 'fresh').mockReturnValue(null);
    setTimeout(() => fresh.mockRestore(), 2_000);
    expect(await run()).toBe(`0 items moved to ${TARGET}, 40 ms without saves`);
  });

  test('is left out if the source has become a replica', async () => {
    const infos = ['master', 'slave'].map((role) => `role:${role}\r\nmaster_replid:first`);
    const { run } = await copying((command) => (command === 'INFO replication' ? infos.shift() : undefined));
    expect(await run()).toContain('the source is no longer the master');
  });

  test('is left out if the source was replaced during the first part of the copy', async () => {
    let history = 'first';
    const { copyMost, run } = await copying((command) =>
      command === 'INFO replication' ? `role:master\r\nmaster_replid:${history}` : undefined,
    );
    copyMost.mockImplementation(async () => void (history = 'second'));
    expect(await run()).toContain('the source was replaced');
  });

  test('is preceded by reports of a long copy, which end when it fails', async () => {
    const { copyMost, said, run } = await copying();
    copyMost.mockImplementation(() => failAfter(25_000, CLOSED));
    await run();
    await pass(60_000);
    expect(said).toEqual(Array(2).fill('partition 0: 0 items copied so far'));
  });
});
