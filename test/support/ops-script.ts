// Runs a script of ops/redis like an operator, on the host of a node or elsewhere.
import { openSync } from 'node:fs';
import { once } from 'node:events';
import { join } from 'node:path';
import { MASTER_NAME, type RedisNode } from '../../stack/redis-node.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { SentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { type Role, secretsOf } from '../../stack/secrets.ts';
import { spawnForTest } from './ending.ts';

const OPS = join(import.meta.dirname, '../../ops/redis');

export type ScriptResult = { readonly code: number | null; readonly stdout: string; readonly stderr: string };

type ScriptOptions = {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  /** Files for binary input and output. */
  readonly from?: string;
  readonly to?: string;
  /** The timeout, after which the script is stopped. */
  readonly timeoutMs?: number;
};

/** Longer than any script waits, except settled.sh, which has its own timeout. */
const TIMEOUT_MS = 120_000;

/** The environment of an operator. */
export const asOperator = (servers: RedisServers, role: Role = 'operator'): Record<string, string> => ({
  REDIS_MASTER_NAME: MASTER_NAME,
  SENTINELS: servers instanceof SentinelDeployment ? servers.sentinels : '',
  SECRETS: secretsOf(servers.secrets, role),
});

/** The environment of a script on the host of a node. */
export const atNode = (servers: RedisServers, node: RedisNode): Record<string, string> => ({
  ...asOperator(servers, 'replication'),
  ANNOUNCE: node.host,
  REDIS_PORT: `${node.port}`,
  REDIS_DIR: node.dir,
});

/** Runs `ops/redis/<name>` and returns its exit code and output. Throws after the timeout. */
export async function runScript(
  name: string,
  args: readonly string[],
  { env = {}, input = '', from, to, timeoutMs = TIMEOUT_MS }: ScriptOptions = {},
): Promise<ScriptResult> {
  const child = spawnForTest('sh', [join(OPS, name), ...args], {
    // SIGTERM lets a script clean up.
    timeout: timeoutMs,
    env: { ...process.env, ...env },
    stdio: [from === undefined ? 'pipe' : openSync(from, 'r'), to === undefined ? 'pipe' : openSync(to, 'w'), 'pipe'],
  });
  const output = { stdout: '', stderr: '' };
  child.stdout?.on('data', (chunk: Buffer) => (output.stdout += chunk.toString()));
  child.stderr?.on('data', (chunk: Buffer) => (output.stderr += chunk.toString()));
  // A script that does not read its input ends before it has got it.
  child.stdin?.on('error', () => {});
  child.stdin?.end(input);
  const [code] = (await once(child, 'close')) as [number | null];
  if (child.killed) {
    throw new Error(`${name} did not end within ${timeoutMs} ms; it said:\n${output.stdout}${output.stderr}`);
  }
  return { code, ...output };
}

/** The output of digest.sh for a node; with `before`, only for items of that time. Throws if log and index disagree. */
export async function digestOf(servers: RedisServers, node: RedisNode, before?: string): Promise<string> {
  const args = [node.address, ...(before === undefined ? [] : ['-'])];
  const options = { env: asOperator(servers), input: before ?? '' };
  const { code, stdout, stderr } = await runScript('digest.sh', args, options);
  if (code !== 0) throw new Error(`digest.sh ended with ${code}: ${stderr}`);
  return stdout;
}
