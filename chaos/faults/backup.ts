// A backup as docs/backup.md#back-up-by-hand describes it: the files of a replica, and then a copy of the archive.
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { OPS } from '../../stack/redis-node.ts';
import { ROOT } from '../../stack/root.ts';
import { secretsOf } from '../../stack/secrets.ts';
import { ArchiveReader } from '../check/read-archive.ts';
import type { Chaos } from './chaos.ts';

const run = (program: string, args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
  promisify(execFile)(program, args, { env: { PATH: process.env['PATH'], ...env } });

/** Returns the ids in the copy of the archive. Throws if a command fails. */
export async function backUp(chaos: Chaos): Promise<Set<string>> {
  const [snapshot, copy] = [join(chaos.dir, 'backup/redis.tar'), join(chaos.dir, 'backup/archive')];
  const [replica] = (await chaos.roles()).replicas;
  chaos.fault(`back up ${replica.name} and the archive`);
  mkdirSync(copy, { recursive: true });
  const SECRETS = secretsOf(chaos.set.secrets, 'replication');
  await run('sh', [join(OPS, 'backup.sh'), snapshot], { REDIS_DIR: replica.dir, SECRETS });
  const command = join(ROOT, 'src/archiver/command.ts');
  await run(process.execPath, [command, 'copy', copy], chaos.stack.archivers[0]?.settings);
  return new Set(new ArchiveReader(copy).read().flatMap(({ entries }) => entries.map(({ id }) => id)));
}
