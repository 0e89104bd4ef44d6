// The items of a Sentinel deployment move to a Redis Cluster under load: none is lost or saved twice, whichever process dies
// meanwhile.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Instance } from '../../stack/instance.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { Ports } from '../../stack/ports.ts';
import { startRedisCluster } from '../../stack/redis-cluster.ts';
import { CheckedLoad, type OnMove, replaceMaster, shardsCommand } from '../support/checked-load.ts';
import { opened } from '../support/ending.ts';
import { listAll, statusOfPost } from '../support/http-load.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('from-sentinel');
const launcher = new LocalLauncher(join(dir, 'logs'));
const secrets = join(dir, 'redis', 'secrets');
// Enough partitions to interrupt the import several times.
const partitions = 48;
const size = { shards: 3, replicas: 1, partitions };
const cluster = await opened(startRedisCluster({ launcher, dir: join(dir, 'cluster'), secrets, ...size }));
const PARTITIONS = `${partitions}`;
/** Its instances and its archiver know both. */
const stack = await openStack({
  dir,
  archivers: 1,
  env: { REDIS_CLUSTER: cluster.settings['REDIS_CLUSTER']!, PARTITIONS },
});

const importAll = (onMove?: OnMove): Promise<void> =>
  shardsCommand(cluster, ['import'], onMove, { ...stack.redis.settings });

test('everything moves to the cluster, although the command and masters on both sides are killed', async () => {
  const load = new CheckedLoad(stack.url);
  const deaths: Promise<void>[] = [];
  await load.during(async () => {
    for (let kills = 0; kills < 4; kills++) {
      await importAll((moved, kill) => moved === 2 && setTimeout(kill, Math.random() * 1_500));
    }
    await importAll((moved) => {
      if (moved === 1) deaths.push(replaceMaster(stack.redis, 0));
      if (moved === 3) deaths.push(replaceMaster(cluster, 1));
    });
    await Promise.all(deaths);
  });
  expect(deaths).toHaveLength(2);
  // Nothing is left to do.
  await importAll();
  await load.expectEverythingOnce();
});

test('instances that know only the cluster go on with the same items', async () => {
  const before = await listAll(stack.url);
  await stack.redis.stop();
  const ports = await opened(Ports.reserve());
  const [port, streamPort] = [await ports.get('instance'), await ports.get('streams')];
  const env = { ...cluster.settings, PARTITIONS };
  const instance = await opened(
    new Instance({ launcher, name: 'of-cluster', port, streamPort, secrets: cluster.secrets, env }),
  );
  await instance.start();
  await instance.ready();
  expect(await listAll(instance.url)).toEqual(before);
  expect(await statusOfPost(instance.url, before[0]!.content)).toBe(409);
  expect(await statusOfPost(instance.url, 'new')).toBe(201);
  // The others need the Sentinel deployment no longer.
  expect(await statusOfPost(stack.url, 'new')).toBe(409);
});
