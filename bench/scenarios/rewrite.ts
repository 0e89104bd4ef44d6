// What an append-only file without the RDB preamble costs at a restart, and what a rewrite costs in latency.
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { compressed } from '../../src/redis/data/compression.ts';
import { clientOptions } from '../../stack/ask-redis.ts';
import { event } from '../../stack/events.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { startSingleRedis } from '../../stack/single-redis.ts';
import { waitFor } from '../../stack/wait.ts';
import { DEFAULT_KEYSPACE } from '../bench-store.ts';
import { cpuSeconds } from '../cpu.ts';
import { FILLED_BYTES } from '../fill.ts';
import { compared, type Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';
import { pidsOf } from '../workshop.ts';

const BYTES = 2 ** 30;
const BATCH = 5_000;
const WAIT = { timeoutMs: 1_800_000, everyMs: 200 };

/** Writes items as save-items.lua does, in a fraction of the time. Without contents, only their entries in the index. */
const FILL = `
  local from, count, partitions, buckets = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
  for n = from + 1, from + count do
    local partition, digest = n % partitions, redis.sha1hex(n)
    local id = string.format('%d-0', 1800000000000 + n)
    if #ARGV > 4 then
      redis.call('XADD', 'items:{' .. partition .. '}', id, 'c', ARGV[5 + n % (#ARGV - 4)], 'm', 'j shop ' .. digest:sub(-22))
    end
    redis.call('HSET', 'index:{' .. partition .. '}:' .. tonumber(digest:sub(1, 7), 16) % buckets, digest:sub(-20), id)
  end`;

const KINDS: Readonly<Record<string, () => (string | Buffer)[]>> = {
  'real events': () => Array.from({ length: 199 }, (_, n) => compressed({ kind: 'json', text: event(n).body })),
  [`items of ${FILLED_BYTES} bytes`]: () => Array.from({ length: 199 }, (_, n) => event(n).body.slice(0, FILLED_BYTES)),
  'only the index': () => [],
};

export const rewrite: Scenario = {
  name: 'rewrite',
  title: 'One Redis with 1 GB: a restart with and without the RDB preamble, and writes during a rewrite',
  async run({ workshop, say }) {
    const figures: Figure[] = [];
    for (const [i, [kind, contents]] of Object.entries(KINDS).entries()) {
      const { launcher, ports } = workshop;
      const dir = join(workshop.dir, `rewrite-${i}`);
      await using single = await startSingleRedis({ launcher, ports, dir, maxMemory: '4gb' });
      const { node } = single;
      const name = `${kind} (${(await fillUp(node, contents())).toLocaleString('en')})`;
      say(`${name}: filled`);
      const preamble = await measure(node, 'yes');
      const plain = await measure(node, 'no');
      const row = (what: string, field: keyof Measured, other = preamble[field], beside = 'with the preamble') =>
        compared(`${name}: ${what}`, [plain[field]], beside, [other]);
      figures.push(
        row('CPU seconds of a restart', 'loadCpuSeconds'),
        row('CPU seconds of a rewrite', 'rewriteCpuSeconds'),
        row('MB of the file', 'megabytes'),
        row('ms of the fork', 'forkMs'),
        row('p99 of a write during a rewrite in ms', 'p99Ms', plain.usualP99Ms, 'before it'),
        row('slowest write during a rewrite in ms', 'maxMs', plain.usualMaxMs, 'before it'),
      );
      say(
        `${name}: a restart takes ${plain.loadCpuSeconds.toFixed(1)} s instead of ${preamble.loadCpuSeconds.toFixed(1)} s`,
      );
    }
    return figures;
  },
};

const connect = (node: RedisNode): Redis => new Redis({ ...clientOptions(node), maxRetriesPerRequest: 0 });

const numberIn = async (redis: Redis, field: string): Promise<number> =>
  Number(new RegExp(`^${field}:(.*)`, 'm').exec(await redis.info())?.[1]);

/** Returns the number of items. */
async function fillUp(node: RedisNode, contents: readonly (string | Buffer)[]): Promise<number> {
  const redis = connect(node);
  const { partitions, buckets } = DEFAULT_KEYSPACE;
  try {
    await redis.config('SET', 'appendonly', 'no');
    let items = 0;
    for (; (await numberIn(redis, 'used_memory')) < BYTES; items += BATCH)
      await redis.eval(FILL, 0, items, BATCH, partitions, buckets, ...contents);
    await redis.config('SET', 'appendonly', 'yes');
    await waitFor(() => isRewritten(redis), { ...WAIT, what: 'the file was not written' });
    return items;
  } finally {
    redis.disconnect();
  }
}

const isRewritten = async (redis: Redis): Promise<boolean> =>
  /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await redis.info('persistence'));

type Measured = Awaited<ReturnType<typeof measure>>;

/** Rewrites the file while one client writes, and restarts the node with it. */
async function measure(node: RedisNode, preamble: 'yes' | 'no') {
  const redis = connect(node);
  try {
    await redis.config('SET', 'aof-use-rdb-preamble', preamble);
    const usual = await writeUntil(redis, async (count) => count >= 2_000);
    const childSeconds = async () =>
      (await numberIn(redis, 'used_cpu_sys_children')) + (await numberIn(redis, 'used_cpu_user_children'));
    const before = await childSeconds();
    // The first write waits for the fork.
    const [, during] = await Promise.all([redis.bgrewriteaof(), writeUntil(redis, () => isRewritten(redis))]);
    const ofRewrite = {
      rewriteCpuSeconds: (await childSeconds()) - before,
      megabytes: (await numberIn(redis, 'aof_base_size')) / 1e6,
      forkMs: (await numberIn(redis, 'latest_fork_usec')) / 1e3,
    };
    redis.disconnect();
    await node.stop();
    await node.start();
    await node.ready(WAIT.timeoutMs);
    const loadCpuSeconds = cpuSeconds(pidsOf([node])[0] as number);
    return { ...ofRewrite, ...during, usualP99Ms: usual.p99Ms, usualMaxMs: usual.maxMs, loadCpuSeconds };
  } finally {
    redis.disconnect();
  }
}

/** One write after the other, each on the disk before its reply. */
async function writeUntil(redis: Redis, isEnough: (count: number) => Promise<boolean>) {
  const times: number[] = [];
  do {
    for (let i = 0; i < 100; i++) {
      const sentMs = performance.now();
      await redis.incr('writes');
      times.push(performance.now() - sentMs);
    }
  } while (!(await isEnough(times.length)));
  times.sort((a, b) => a - b);
  return { p99Ms: times[Math.floor(times.length * 0.99)] as number, maxMs: times.at(-1) as number };
}
