// `npm run shards` as a process, at a cluster of one node.
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { metaKey } from '../../src/redis/data/keys.ts';
import { slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';

const MAIN = join(import.meta.dirname, '../../src/operator/reshard/main.ts');

test('the command prints its lines, and ends by itself with 0', async () => {
  const [server, bus] = [await RedisServer.reserve(), await RedisServer.reserve()];
  server.start(undefined, {
    'cluster-enabled': 'yes',
    'cluster-port': String(bus.port),
    'cluster-announce-ip': '127.0.0.1',
    'cluster-require-full-coverage': 'no',
  });
  const redis = new Redis(server.url, { maxRetriesPerRequest: null }).on('error', () => {});
  atEnd(() => redis.disconnect());
  await redis.cluster('ADDSLOTS', slotOf(0));
  const hasLayout = () => redis.hset(metaKey({ prefix: '' }, 0), { partitions: 1, buckets: 1 }).then(() => true);
  await waitFor(hasLayout, { what: 'the node did not serve its slot' });

  const node = `127.0.0.1:${server.port}`;
  async function run(): Promise<unknown[]> {
    const program = new ServiceProcess({ REDIS_CLUSTER: node }, undefined, [MAIN]);
    return [(await program.ended()).code, program.stdout, program.stderr];
  }
  // On a busy machine, a connection can take too long.
  await expect.poll(run).toEqual([0, `${node}: 0 replicas, 1 partitions (0)\n`, '']);
});
