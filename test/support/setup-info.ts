// What tests of the setup check have in common.
import type { NodeInfo } from '../../src/redis/connection/node-info.ts';
import type { SetupProblem } from '../../src/redis/checks/setup-problem.ts';

const GOOD = {
  redis_mode: 'standalone',
  redis_version: '8.2.9',
  role: 'master',
  connected_slaves: '2',
  maxmemory: '1000000000',
  used_memory: '1000000',
  maxmemory_policy: 'noeviction',
  aof_enabled: '1',
};
/** INFO of a master without problems, with other values for these fields. An empty value removes a field. */
export const info = (fields: Record<string, string> = {}, clockAheadMs = 0): NodeInfo => ({
  fields: new Map(Object.entries({ ...GOOD, ...fields }).filter(([, value]) => value !== '')),
  clockAheadMs,
});
export const brief = (problems: readonly SetupProblem[]) => problems.map(({ kind, effect }) => `${kind} ${effect}`);
