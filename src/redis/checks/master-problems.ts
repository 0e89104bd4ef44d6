// Finds setup problems of a Sentinel deployment or a Redis Cluster in the reports of its electors: Sentinels or masters. No I/O.
import { isIP } from 'node:net';
import { addressOf } from '../connection/connection-options.ts';
import type { NodeInfo } from '../connection/node-info.ts';
import { isDownForMost, type Poll } from '../masters/watched-shard.ts';
import { modeOf, tooFewReplicas } from './node-problems.ts';
import {
  certain,
  nodeQueryProblem,
  queryProblem,
  type SetupProblem,
  uncertain,
  type TlsSetting,
} from './setup-problem.ts';

/** With a keeper, Sentinels query nodes every second, otherwise every 10 s. An even older reply means that somebody stood still. */
const isAgeWithoutKeeper = (ageMs: number): boolean => ageMs > 5_000 && ageMs < 12_000;
/** With fewer masters, no majority is left when one fails. */
const MIN_ELECTORS = 3;
/** Keeps the text short. */
const MAX_LISTED = 10;

/** The same problems have other cures in a Sentinel deployment than in a cluster. */
type Cures = {
  readonly electors: string;
  readonly name: string;
  readonly noReplica: string;
  readonly unreachable: string;
  readonly unheard: string;
  readonly barred: string;
};
const WITH_SENTINEL: Cures = {
  electors: 'the Sentinels',
  name: 'set "sentinel announce-hostnames yes" if replica-announce-ip is a name, else announce addresses everywhere',
  noReplica: 'start a replica, or use REDIS_URL for a single node',
  unreachable: 'The Sentinels know the node by this address: correct its replica-announce-ip',
  unheard: 'correct replica-announce-ip there',
  barred: 'replica-priority 0: start a keeper',
};
const IN_CLUSTER: Cures = {
  electors: 'the other masters',
  name: 'set replica-announce-ip and cluster-announce-ip of the replica to the same address',
  noReplica: 'add one with CLUSTER REPLICATE',
  unreachable: 'CLUSTER NODES lists the node with this address: correct its cluster-announce-ip',
  unheard: 'open the port of the cluster bus there (cluster-port)',
  barred: 'cluster-replica-no-failover yes: start a keeper (src/keeper/main.ts)',
};
/** The check sees only that their work is not done, and not why. */
const NO_KEEPER =
  'no keeper is running, or the keepers are too slow or cut off from Redis, so saves can stop at the next fault: start one (src/keeper/main.ts). If one runs, check its log and the CPU load of its machine';

/** The reply of each node by the address that the electors use, or the reason for no reply. */
type Infos = ReadonlyMap<string, NodeInfo | Error>;

type SentinelOptions = { readonly masterName: string; readonly acks: 'all' | number; readonly hasTls: TlsSetting };

export function masterProblems(poll: Poll, infos: Infos, options: SentinelOptions): SetupProblem[] {
  const { known, answers, confirmed, inSync } = poll;
  const problems = [
    ...sentinelProblems(poll, options),
    ...(options.acks === 'all' || known.size < 2 ? [] : tooFewReplicas(known.size - 1, options.acks)),
    ...shardProblems(poll, infos, options.hasTls, WITH_SENTINEL),
  ];
  const isOld = answers
    .flatMap(({ nodes }) => [...nodes])
    .some(([node, { infoAgeMs }]) => inSync.sinceMs(node) !== null && isAgeWithoutKeeper(infoAgeMs ?? 0));
  if (isOld) problems.push(uncertain('keeper', 'warns', NO_KEEPER));
  if (confirmed === null && problems.every(({ effect }) => effect === 'warns')) {
    const named = [...new Set(answers.map(({ master }) => master))];
    const text =
      named.length > 1
        ? `the Sentinels name different masters (${named.join(', ')}): list those of one deployment in REDIS_SENTINELS`
        : 'no majority of the Sentinels names a master that can be reached from here: see their logs and those of the Redis nodes';
    problems.push(uncertain('sentinels', 'prevents', text));
  }
  return problems;
}

function sentinelProblems({ asked, answers, electors }: Poll, { masterName, hasTls }: SentinelOptions): SetupProblem[] {
  const problems = asked.flatMap(({ address, isListed, reply, storeError }) => {
    if (reply instanceof Error) return [sentinelProblem(address, isListed, reply, masterName, hasTls)];
    return storeError ? [storeProblem(address, storeError)] : [];
  });
  const found = asked.filter(({ isListed }) => !isListed).map(({ address }) => address);
  if (found.length > 0 && new Set(answers.map(({ master }) => master)).size === 1) {
    const text = `REDIS_SENTINELS lists ${electors - found.length} of ${electors} Sentinels: add ${found.join(' and ')}, or no instance starts while the listed ones are down`;
    problems.push(certain('sentinels', 'warns', text));
  }
  if (answers.length > 0 && answers.every(({ isInTilt }) => isInTilt)) {
    const text =
      'all Sentinels are paused (TILT mode) and replace no master: their machines stood still, or a name of a node does not resolve there. Announce addresses instead of names';
    problems.push(uncertain('sentinels', 'warns', text));
  }
  // A single silent Sentinel is a temporary fault, not a setup problem.
  return answers.length * 2 > electors ? asWarnings(problems) : problems;
}

const asWarnings = (problems: readonly SetupProblem[]): SetupProblem[] =>
  problems.map((problem) => ({ ...problem, effect: 'warns' }));

function storeProblem(address: string, { message }: Error): SetupProblem {
  const text = message.startsWith('NOPERM')
    ? `the Sentinel ${address} does not allow SENTINEL FLUSHCONFIG: restart it with the current sentinel-users.acl`
    : `the Sentinel ${address} cannot store who is master, and would name a former one after a restart: check its disk (${message})`;
  return uncertain('persistence', 'warns', text);
}

function sentinelProblem(
  address: string,
  isListed: boolean,
  error: Error,
  masterName: string,
  hasTls: TlsSetting,
): SetupProblem {
  if (/unknown command/i.test(error.message)) {
    const text = `REDIS_SENTINELS names ${address}, which is a Redis node: name the Sentinel, usually on port 26379`;
    return certain('sentinels', 'prevents', text);
  }
  if (/No such master/i.test(error.message)) {
    const text = `the Sentinel ${address} watches no set named ${masterName}: correct REDIS_MASTER_NAME (${error.message})`;
    return certain('master_name', 'prevents', text);
  }
  const who = `the Sentinel ${address}${isListed ? ' of REDIS_SENTINELS' : ', which is not in REDIS_SENTINELS,'}`;
  return queryProblem(who, error, 'SENTINEL_USERNAME and SENTINEL_PASSWORD', hasTls);
}

export type ClusterFacts = {
  /** The last poll of each master with partitions. */
  readonly polls: readonly Poll[];
  /** Partitions without an agreed owner: the slot is unassigned, or the masters are slow or disagree. */
  readonly unowned: readonly number[];
  /** While no master is known, these are the replies of the nodes in REDIS_CLUSTER. */
  readonly infos: Infos;
  readonly hasTls: TlsSetting;
};

/** Problems of single shards only warn while another shard can save. */
export function clusterProblems({ polls, unowned, infos, hasTls }: ClusterFacts): SetupProblem[] {
  const [first] = polls;
  if (first === undefined) return withoutMasters(infos, hasTls);
  const { answers, electors } = first;
  if (answers.length * 2 <= electors) {
    const text = `only ${answers.length} of ${electors} masters answer, and nothing is saved without a majority: start the others, or correct cluster-announce-ip if CLUSTER NODES shows addresses that cannot be reached from here`;
    return [
      uncertain('cluster', 'prevents', text),
      ...polls.flatMap((poll) => unreachable(poll, infos, hasTls, IN_CLUSTER)),
    ];
  }
  const byShard = polls.map((poll) => {
    const { confirmed, known, inSync } = poll;
    const problems = shardProblems(poll, infos, hasTls, IN_CLUSTER);
    if (confirmed === null) {
      const text = `the shard of ${[...known].toSorted().join(', ')} has no master: see the logs of these nodes`;
      return [uncertain('replicas', 'prevents', text), ...problems];
    }
    const isBarred = (node: string): boolean => poll.answers.some(({ nodes }) => nodes.get(node)?.priority === 0);
    const isBehind = [...confirmed.role.replicas.keys()].some(
      (node) => inSync.sinceMs(node) === null && !isBarred(node),
    );
    return isBehind ? [...problems, uncertain('keeper', 'warns', NO_KEEPER)] : problems;
  });
  const problems = byShard.flat();
  if (unowned.length > 0) {
    const some = unowned.slice(0, MAX_LISTED).join(', ');
    const text = `the masters do not agree on an owner for ${unowned.length} partitions (${some}), whose items can get 503: check that all masters respond. Only if CLUSTER NODES lists their slots on no node, assign them with CLUSTER ADDSLOTS`;
    problems.push(uncertain('cluster', 'warns', text));
  }
  if (electors < MIN_ELECTORS) {
    const text = `only ${electors} masters have slots, so a failed one cannot be replaced: add masters until there are ${MIN_ELECTORS}`;
    problems.push(uncertain('cluster', 'warns', text));
  }
  const canSave = byShard.some((found) => found.every(({ effect }) => effect === 'warns'));
  return canSave ? asWarnings(problems) : problems;
}

function withoutMasters(infos: Infos, hasTls: TlsSetting): SetupProblem[] {
  const problems = [...infos].flatMap(([node, info]) =>
    info instanceof Error ? [nodeQueryProblem(`the node ${node} of REDIS_CLUSTER`, info, hasTls)] : [],
  );
  const answering = [...infos.values()].flatMap((info) => (info instanceof Error ? [] : [info.fields]));
  const members = answering.filter((fields) => modeOf(fields) === 'cluster');
  const replica = members.find((fields) => fields.get('role') === 'slave');
  if (members.length === 0) return problems;
  const text =
    replica === undefined
      ? 'the nodes of REDIS_CLUSTER have no slots: make a cluster of them with ops/redis/join-cluster.sh'
      : `REDIS_CLUSTER leads to replicas, and their master ${replica.get('master_host')}:${replica.get('master_port')} cannot be reached from here: start it, or correct cluster-announce-ip`;
  return [...problems, uncertain('cluster', 'prevents', text)];
}

/** Problems of a master and its replicas. */
function shardProblems(poll: Poll, infos: Infos, hasTls: TlsSetting, cures: Cures): SetupProblem[] {
  const { confirmed, answers, inSync } = poll;
  const problems = [
    ...replicaProblems(poll, cures),
    ...fenceProblems(poll),
    ...unreachable(poll, infos, hasTls, cures),
  ];
  const ready = answers
    .flatMap(({ nodes }) => [...nodes])
    .filter(([node, seen]) => node !== confirmed?.master && inSync.sinceMs(node) !== null && seen.infoAgeMs !== null);
  if (ready.length > 0 && ready.every(([, { priority }]) => priority === 0)) {
    const text = `no replica can replace the master ${confirmed?.master ?? ''}, because all have ${cures.barred}`;
    problems.push(uncertain('promotion', 'warns', text));
  }
  return problems;
}

function fenceProblems({ confirmed, known }: Poll): SetupProblem[] {
  // A node of somebody else, or one that was started without the fence by name.
  if (!confirmed?.marks || confirmed.marks === 'hidden' || known.size < 2) return [];
  const { master, marks } = confirmed;
  if (marks.open !== null) return [];
  if (marks.isFenced) {
    const text = `the master ${master} saves nothing until a keeper has found that it has all items: start the keepers and the other Redis nodes (docs/runbook.md#no-master-is-promoted)`;
    return [uncertain('fence', 'prevents', text)];
  }
  const text = `the fence of ${master} is not on yet, so several faults at once can lose items: start the keepers and all Redis nodes with the current release`;
  return [uncertain('fence', 'warns', text)];
}

/** The master and the electors must know a replica, and by the same address. */
function replicaProblems({ confirmed, known, required }: Poll, cures: Cures): SetupProblem[] {
  if (confirmed === null) return [];
  const { master, role } = confirmed;
  const unlisted = [...role.replicas.keys()].find((node) => !known.has(node));
  if (unlisted !== undefined) {
    const missing = [...required].filter((node) => !role.replicas.has(node));
    const listedAs = missing.find((node) => addressOf(node).port === addressOf(unlisted).port) ?? missing[0];
    if (listedAs !== undefined) {
      const text = `the master ${master} knows a replica as ${unlisted}, and ${cures.electors} know it as ${listedAs}, so no save can be confirmed: ${cures.name}`;
      return [uncertain('names', 'prevents', text)];
    }
  }
  // New replicas are discovered within seconds, unless the Sentinels cannot resolve their names.
  if (known.size > 1 || (unlisted !== undefined && isIP(addressOf(unlisted).host) !== 0)) return [];
  const text =
    unlisted === undefined
      ? `${cures.electors} know no replica of ${master}, and a save counts only when one has it: ${cures.noReplica}`
      : `${cures.electors} do not know the replica ${unlisted}: set "sentinel resolve-hostnames yes", or announce addresses`;
  return [uncertain('replicas', 'prevents', text)];
}

/** Each node must be reachable at the address that the electors use, because it could become master. */
function unreachable(poll: Poll, infos: Infos, hasTls: TlsSetting, cures: Cures): SetupProblem[] {
  const { confirmed, known, inSync } = poll;
  return [...known].flatMap((node) => {
    const info = infos.get(node);
    const isDown = isDownForMost(poll, node);
    if (isDown && confirmed !== null && inSync.sinceMs(node) !== null) {
      const text = `${cures.electors} cannot reach ${node}, which is in sync with its master: ${cures.unheard}`;
      return [uncertain('replicas', 'warns', text)];
    }
    const isConnected = confirmed === null || confirmed.master === node || confirmed.role.replicas.has(node);
    if (!(info instanceof Error) || isDown || !isConnected) return [];
    return [nodeQueryProblem(`the Redis node ${node}`, info, hasTls, cures.unreachable)];
  });
}
