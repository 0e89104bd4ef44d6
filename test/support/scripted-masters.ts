// Masters between which a partition moves, without Redis and with fake time.
import { vi } from 'vitest';
import type { Keyspace } from '../../src/redis/data/keys.ts';
import type { MasterWatch } from '../../src/redis/masters/master-watch.ts';
import type { WatchedShard } from '../../src/redis/masters/watched-shard.ts';
import type { Resharding } from '../../src/operator/reshard/transfer.ts';
import { answerForRedis } from './answering-redis.ts';
import { useFakeTime } from './fake-time.ts';
import { settle } from './virtual-clock.ts';

export const [SOURCE, TARGET, THIRD] = ['192.0.2.1:1', '192.0.2.2:1', '192.0.2.3:1'];
export const KEYSPACE: Keyspace = { prefix: 'own:', partitions: 1, buckets: 2 };

/** Each master has one. */
export const replicaOf = (master: string): string => master.replace(/1$/, '2');

/** A reply to CLUSTER INFO. */
export const epochs = (own: number, latest: number): string =>
  `cluster_current_epoch:${latest}\r\ncluster_my_epoch:${own}`;

/** Lets the fake time pass until the work has ended. Returns its result, or its error as a text. */
export async function outcomeOf<T>(work: Promise<T>): Promise<T | string> {
  const state = { hasEnded: false };
  const outcome = work.catch(String).finally(() => (state.hasEnded = true));
  await settle();
  while (!state.hasEnded) await vi.advanceTimersToNextTimerAsync().then(settle);
  return outcome;
}

function shardAt(master: string) {
  const shard = {
    name: master,
    master,
    lastPoll: { askedAtMs: 0, confirmed: {}, known: new Set([master, replicaOf(master)]) },
    fresh: () => ({ master, masterPeers: new Set([master]), required: new Set([replicaOf(master)]) }),
  };
  return shard as typeof shard & WatchedShard & { master: string };
}

/**
 * The masters keep strings and hashes, which never expire. `answer` comes first, unless it returns undefined. `sent` has each
 * command after the address of its node, and `stored` each value by node, key and field. The replicas of the masters in
 * `lagging` confirm nothing.
 */
export function scriptedMasters(answer: (command: string, node: string) => unknown = () => undefined) {
  useFakeTime();
  const sent: string[] = [];
  const stored = new Map<string, string>();
  const lagging = new Set<string>();

  function usualAnswer(command: string, node: string): unknown {
    const [name = '', key = '', ...rest] = command.split(' ');
    const place = `${node} ${key}`;
    const fields = [...stored.keys()].filter((one) => one.startsWith(`${place} `));
    const replies: Record<string, () => unknown> = {
      GET: () => stored.get(place) ?? null,
      MGET: () => [key, ...rest].map((one) => stored.get(`${node} ${one}`) ?? null),
      SET: () => {
        if (rest.includes(stored.has(place) ? 'NX' : 'XX')) return null;
        return stored.set(place, rest.join(' ').replace(/ (PX|PXAT|NX|XX)\b.*/, '')) && 'OK';
      },
      RPUSH: () => stored.set(place, rest.join()) && 1,
      DEL: () => Number(stored.delete(place)),
      EXISTS: () => Number(stored.has(place)),
      PEXPIRE: () => Number(stored.has(place)),
      HSET: () => stored.set(`${place} ${rest[0]}`, rest[1]!) && 1,
      HGET: () => stored.get(`${place} ${rest[0]}`) ?? null,
      HKEYS: () => fields.map((one) => one.slice(place.length + 1)),
      HDEL: () => rest.filter((field) => stored.delete(`${place} ${field}`)).length,
      SMEMBERS: () => [],
      SCAN: () => ['0', []],
      INFO: () => 'role:master\r\nmaster_replid:first',
      ROLE: () => ['master', 1, [[...replicaOf(node).split(':'), lagging.has(node) ? '0' : '1']]],
      WAIT: () => (lagging.has(node) ? new Promise((resolve) => setTimeout(resolve, Number(rest[0]), 0)) : 1),
      // The id of a node is its address.
      CLUSTER: () => ({ MYID: node, COUNTKEYSINSLOT: 0, INFO: epochs(1, 1) })[key] ?? 'OK',
      EXEC: () => [1],
    };
    return name in replies ? replies[name]!() : 'OK';
  }

  const { open, openNodes } = answerForRedis((command, node) => {
    for (const client of open) if (client.status === 'wait') client.status = 'ready';
    sent.push(`${node} ${command}`);
    const own = answer(command, node);
    return own === undefined ? usualAnswer(command, node) : own;
  });
  const [from, to, third] = [shardAt(SOURCE), shardAt(TARGET), shardAt(THIRD)];
  const shardOf = (_partition: number): WatchedShard | null => from;
  const watch = { shards: [from, to, third], shardOf, unowned: [] as number[] };
  const said: string[] = [];
  const resharding: Resharding = {
    watch: watch as unknown as MasterWatch,
    access: { target: { kind: 'cluster', nodes: [] } },
    keyspace: KEYSPACE,
    say: (line) => said.push(line),
  };
  return { resharding, watch, from, to, third, sent, stored, lagging, said, openNodes };
}
