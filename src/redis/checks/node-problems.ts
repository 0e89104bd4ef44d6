// Finds setup problems of a Redis node in its INFO. No I/O.
import type { NodeInfo } from '../connection/node-info.ts';
import { certain, type SetupProblem, uncertain } from './setup-problem.ts';

const MAX_CLOCK_DIFFERENCE_MS = 10_000;
const NEARLY_FULL = 0.9;
export const MEMORY_CURE = 'raise maxmemory';

/** `standalone`, `cluster` or `sentinel`. Valkey has another name for the field, unless it imitates Redis. */
export const modeOf = (fields: NodeInfo['fields']): string | undefined =>
  fields.get('redis_mode') ?? fields.get('server_mode');

/** `who` is `REDIS_URL` or the address of the node. */
export function nodeProblems(who: string, { fields, clockAheadMs }: NodeInfo, isCluster: boolean): SetupProblem[] {
  if (fields.size === 0) {
    return [certain('login', 'warns', `the user of REDIS_USERNAME cannot read the setup of ${who}: grant +info`)];
  }
  const problems: SetupProblem[] = [];
  const add: Add = (kind, effect, text) => void problems.push(certain(kind, effect, `${who} ${text}`));
  const mode = modeOf(fields);
  if (mode === 'sentinel') {
    add('mode', 'forbids', 'is a Sentinel and not a Redis node: name it in REDIS_SENTINELS instead');
    return problems;
  }
  if (mode === 'cluster' && !isCluster) {
    add('mode', 'forbids', 'is a node of a Redis Cluster: name its nodes in REDIS_CLUSTER instead');
  }
  if (mode === 'standalone' && isCluster) {
    const cure = 'name it in REDIS_URL, or its Sentinels in REDIS_SENTINELS, or set cluster-enabled yes there';
    add('mode', 'forbids', `of REDIS_CLUSTER is not a cluster node: ${cure}`);
  }
  checkEviction(fields, add);
  // A replica has no such file while it copies everything.
  const isCopying = fields.get('master_sync_in_progress') === '1' || fields.get('loading') === '1';
  if (fields.get('aof_enabled') === '0' && !isCopying) {
    add('persistence', 'warns', 'has no append-only file and loses items when it restarts: set appendonly yes');
  }
  if (['aof_last_write_status', 'aof_last_bgrewrite_status'].some((name) => fields.get(name) === 'err')) {
    add('persistence', 'warns', 'cannot write its append-only file: check its disk');
  }
  checkVersion(fields, isCluster, add);
  if (Math.abs(clockAheadMs) > MAX_CLOCK_DIFFERENCE_MS) {
    const seconds = Math.round(Math.abs(clockAheadMs) / 1_000);
    const text = `the clocks of ${who} and this instance are ${seconds} s apart: synchronise them`;
    problems.push(certain('clock', 'warns', text));
  }
  const [used, limit] = [Number(fields.get('used_memory')), Number(fields.get('maxmemory'))];
  if (limit > 0 && used > NEARLY_FULL * limit) {
    const limitMiB = Math.round(limit / 2 ** 20);
    add('memory', 'warns', `is nearly full, and then rejects new items: ${MEMORY_CURE} (${limitMiB} MiB)`);
  }
  return problems;
}

/** With fewer replicas than `ACKS`, no save is ever confirmed. */
export function tooFewReplicas(replicas: number, acks: number): SetupProblem[] {
  if (replicas >= acks) return [];
  const text = `ACKS is ${acks}, and the master has ${replicas} replicas: lower ACKS or add replicas`;
  return [uncertain('acks', 'prevents', text)];
}

type Add = (kind: SetupProblem['kind'], effect: SetupProblem['effect'], text: string) => void;

function checkEviction(fields: NodeInfo['fields'], add: Add): void {
  const policy = fields.get('maxmemory_policy') ?? 'noeviction';
  if (policy === 'noeviction') return;
  const cure = 'when it is full: set maxmemory-policy noeviction there';
  // Items do not expire, so a "volatile" policy evicts only idempotency keys.
  if (policy.startsWith('volatile')) {
    add('eviction', 'warns', `has maxmemory-policy ${policy} and may forget idempotency keys ${cure}`);
    return;
  }
  // Replicas do not evict keys.
  const effect = fields.get('maxmemory') === '0' ? 'warns' : fields.get('role') === 'slave' ? 'prevents' : 'forbids';
  add('eviction', effect, `has maxmemory-policy ${policy} and forgets items ${cure}`);
}

/** Which versions of Redis and Valkey lose items. For programs and permissions see ops/redis/ask.sh. */
function checkVersion(fields: NodeInfo['fields'], isCluster: boolean, add: Add): void {
  // Valkey also reports the version of Redis that it is compatible with.
  const valkey = fields.get('valkey_version');
  const redis = fields.get('redis_version') ?? '7';
  // Our scripts write to several slots. At a restart, these versions load all keys of such a write into one slot
  // (valkey-io/valkey#2995).
  if (isCluster && /^9\.0\.[01]$/.test(valkey ?? '')) {
    add(
      'version',
      'forbids',
      `is Valkey ${valkey}, which loses items of a cluster when it restarts: use 9.0.2 or later`,
    );
  }
  if (valkey !== undefined) return;
  if (parseInt(redis, 10) < 7 || redis === '7.0.0') {
    // When Redis 7.0.0 is full, it refuses even read-only scripts.
    add('version', 'warns', `is Redis ${redis}: use 7.0.4 or later`);
  }
}
