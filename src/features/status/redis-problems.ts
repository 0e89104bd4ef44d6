// What the status says while Redis or a part of it does not respond. It says "down" only if a connection has failed.
import type { OutageCause } from './outage-cause.ts';
import { problem, REDIS, redisAway } from './problems.ts';
import type { DataNode, ShardReport } from '../../redis/masters/shard-report.ts';
import type { InstanceReport, Problem } from './report.ts';

const ADD_CPU = 'Stop other work, or add CPUs. If that does not help, read the log of Redis.';

/** `states`: of the instances that report. */
export function problemsOfRedis(
  states: readonly InstanceReport['state'][],
  shards: readonly ShardReport[],
  cause: OutageCause,
): Problem[] {
  const isCutOff = states.length > 0 && states.every((state) => state === 'store-unreachable');
  const failing = shards.flatMap(({ nodes }) => nodes).filter(({ state }) => state === 'down' || state === 'absent');
  return [
    ...(isCutOff || shards.some(({ master }) => master === null) ? [redisUnavailable(cause)] : []),
    ...failing.map((node) => problemOfNode(node, cause)),
    ...problemsOfSentinels(shards, cause),
  ];
}

export function redisUnavailable(cause: OutageCause): Problem {
  if (cause.isDown()) return redisAway();
  const shortage = cause.cpuShortage();
  const [summary, cure] =
    shortage === null
      ? ['Redis does not respond in time, or has no master, so saves and deliveries fail.', 'Read its log.']
      : [`This machine lacks CPU time (${shortage}), and Redis does not respond in time, so saves can fail.`, ADD_CPU];
  return problem('redis-away', null, REDIS, summary, cure);
}

/** Null unless a lack of CPU time can be the cause. Otherwise what hangs needs the same as what is down. */
function cureOfLoad(isDown: boolean, cause: OutageCause): string | null {
  const shortage = isDown ? null : cause.cpuShortage();
  return shortage === null ? null : `This machine lacks CPU time (${shortage}). ${ADD_CPU}`;
}

function problemOfNode({ address, state }: DataNode, cause: OutageCause): Problem {
  const isDown = cause.isDown([address]);
  const what = isDown ? 'is down' : state === 'absent' ? 'is not connected to its master' : 'does not respond';
  const cure = cureOfLoad(isDown, cause) ?? 'Start it again, or read its log: the next failure may stop all saves.';
  return problem('redis-node', address, `${REDIS}?figure=node`, `The Redis node ${address} ${what}.`, cure);
}

function problemsOfSentinels(shards: readonly ShardReport[], cause: OutageCause): Problem[] {
  const { answering = 0, all = 0 } = shards.find(({ voters }) => voters.kind === 'Sentinels')?.voters ?? {};
  if (answering >= all) return [];
  const cure = cureOfLoad(cause.isDown(cause.sentinels), cause) ?? 'Start the others: a failover needs a majority.';
  return [problem('redis-node', 'sentinels', REDIS, `Only ${answering} of ${all} Sentinels answer.`, cure)];
}
