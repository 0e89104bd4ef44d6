// A Redis that is too old for the data says which image to use, and changes nothing.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../../stack/root.ts';
import { runWith } from '../../support/fake-programs.ts';
import { NEWEST_8_6, redisFiles } from '../../support/redis-versions.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const server = (version: string) => ({ 'redis-server': `echo Redis server v=${version} sha=00000000:0` });
const FIX = `set REDIS_IMAGE=${NEWEST_8_6} in .env`;

test.each([
  ['8.6.3', '8.2.11', false],
  ['8.6.3', '7.0.15', false],
  ['8.6.3', '8.6.0', true],
  ['8.6.3', '8.10.2', true],
  ['8.2.9', '8.0.6', true],
] as const)('a backup of %s is restored with %s: %s', (writer, reader, isRestored) => {
  const [dir, REDIS_DIR] = [temporaryFolder('backup'), temporaryFolder('node')];
  const args = [join(ROOT, 'ops/redis/restore.sh'), redisFiles(dir, writer).tar];
  const { status, stderr } = runWith(server(reader), dir, ['sh', '-c', 'sh "$0" <"$1"', ...args], { REDIS_DIR });
  expect([status, stderr.includes(FIX), readdirSync(REDIS_DIR)]).toEqual(
    isRestored ? [0, false, ['appendonlydir', 'start-as-master']] : [1, true, []],
  );
});

test.each(['7.0.15', '7.2.4'])('a backup of 8.2 is refused with %s', (reader) => {
  const [dir, REDIS_DIR] = [temporaryFolder('backup'), temporaryFolder('node')];
  const args = [join(ROOT, 'ops/redis/restore.sh'), redisFiles(dir, '8.2.9').tar];
  const { status, stderr } = runWith(server(reader), dir, ['sh', '-c', 'sh "$0" <"$1"', ...args], { REDIS_DIR });
  expect([status, stderr, readdirSync(REDIS_DIR)]).toEqual([1, expect.stringContaining('needs Redis 7.4'), []]);
});

test.each(['start-redis', 'start-small', 'start-cluster-node'])('%s refuses the data of 8.6 with 8.2', (script) => {
  const [dir, REDIS_DIR] = [temporaryFolder('programs'), temporaryFolder('node')];
  redisFiles(REDIS_DIR, '8.6.3');
  writeFileSync(join(REDIS_DIR, 'start-as-master'), '');
  writeFileSync(join(dir, 'password'), 'secret');
  const before = readdirSync(REDIS_DIR);
  const env = { REDIS_DIR, SECRETS: dir, ANNOUNCE: '127.0.0.1' };
  const { status, stderr } = runWith(server('8.2.11'), dir, ['sh', join(ROOT, `ops/redis/${script}.sh`)], env);
  expect([status, stderr, readdirSync(REDIS_DIR)]).toEqual([1, expect.stringContaining(FIX), before]);
});
