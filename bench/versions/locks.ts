// The CPU time that the Redlock lock of a row takes by itself, with the library and nothing else of the service.
import { hash } from 'node:crypto';
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { clientOptions } from '../../stack/ask-redis.ts';
import { loginAs } from '../../stack/secrets.ts';
import { instanceOf, NO_REWRITES, startOurs } from '../candidate.ts';
import { cpuOf } from '../compare.ts';
import { meterOf, ownSeconds, type Seconds, sumOf } from '../meter.ts';
import { type Figure, spreadOf } from '../report.ts';
import type { ScenarioContext } from '../scenario.ts';

/** As many as a commit has. */
const GROUP_KEYS = 500;
const TTL_MS = 12_000;
const ROUNDS = 3;

export async function lockFigures({ workshop }: ScenarioContext, rows: number): Promise<Figure[]> {
  const stack = await startOurs(workshop, { redisArgs: NO_REWRITES }, 'locks');
  const { database = [], replicas = [] } = instanceOf(stack).pids;
  const redis = new Redis({
    ...clientOptions(await stack.redis.masterNode()),
    ...loginAs(stack.redis.secrets, 'service'),
  });
  const samples: Seconds[] = [];
  try {
    const redlock = new Redlock([redis], { retryCount: 0 });
    const keys = Array.from({ length: rows }, (_, n) => `lock:{${n % 12}}:${hash('sha1', `${n}`)}`);
    const lockAll = async (): Promise<void> => {
      for (let at = 0; at < rows; at += GROUP_KEYS)
        await (await redlock.acquire(keys.slice(at, at + GROUP_KEYS), TTL_MS)).release();
    };
    await lockAll();
    const meter = await meterOf(() => ({ process: ownSeconds(), ...cpuOf({ master: database, replicas }) }));
    for (let round = 0; round < ROUNDS; round++) samples.push(await meter(lockAll));
  } finally {
    redis.disconnect();
  }
  await stack.stop();
  const median = (seconds: (sample: Seconds) => number): number => (spreadOf(samples.map(seconds)).median * 1e6) / rows;
  return [
    { what: 'CPU µs to acquire and release the lock of a row', value: median(sumOf) },
    ...['process', 'master', 'replicas'].map((role) => ({
      what: `… only the ${role}`,
      value: median((sample) => sample[role] ?? 0),
    })),
  ];
}
