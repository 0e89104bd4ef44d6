// The Redis images that we ship, and files that begin like those of a given version.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const REDIS_IMAGE = 'redis:8.2.13';
/** For data that Redis 8.6 has written. */
export const NEWEST_8_6 = 'redis:8.6.10';

const RDB_FORMATS = { '8.2.9': '0012', '8.6.3': '0013' };

/** Writes `appendonlydir` into `dir`, with only the header of an RDB file, and a backup of it. */
export function redisFiles(dir: string, version: keyof typeof RDB_FORMATS): { base: string; tar: string } {
  const name = 'appendonly.aof.1.base.rdb';
  const [base, tar] = [join(dir, 'appendonlydir', name), join(dir, 'redis-all.tar')];
  mkdirSync(join(dir, 'appendonlydir'));
  writeFileSync(base, `REDIS${RDB_FORMATS[version]}\xFA\tredis-ver\x05${version}\xFA\nredis-bits\xC0@`, 'latin1');
  writeFileSync(join(dir, 'appendonlydir/appendonly.aof.manifest'), `file ${name} seq 1 type b\n`);
  execFileSync('tar', ['-C', dir, '-cf', tar, 'appendonlydir']);
  return { base, tar };
}
