// The small deployment of one version, with a relay in front of its Redis, and a handler for its pushes.
import { globSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { unpackRelease } from '../../../chaos/system/earlier-release.ts';
import { ItemsClient } from '../../../client/index.ts';
import { askRedis } from '../../../stack/ask-redis.ts';
import { holdingLocation } from '../../../stack/holding-location.ts';
import { Ports } from '../../../stack/ports.ts';
import { Relay } from '../../../stack/relay.ts';
import { ROOT } from '../../../stack/root.ts';
import { SINGLE_NODE } from '../../../stack/single-redis.ts';
import type * as small from '../../../stack/small-stack.ts';
import { LONGEST_MS } from '../../../stack/wait.ts';
import { type Edit, edited } from '../../simulation/controls.ts';
import { atEnd } from '../ending.ts';
import { secretOf, startEndpoint } from '../push.ts';
import { SECRET } from '../senders.ts';
import { temporaryFolder } from '../temporary-folder.ts';

const github = (secretFile: string) => ({ verify: { scheme: 'github', secretFile } });
const LISTS = { verify: 'none', items: 'body:/*', dedupKey: 'body:/name', hold: false };
const SOURCES = {
  code: github('right.secret'),
  rotated: github('rotated.secret'),
  orders: { ...LISTS, hold: true },
  stock: LISTS,
  returns: { ...LISTS, timeout: '10s' },
};

export type SourceName = keyof typeof SOURCES;
export type Deployment = Awaited<ReturnType<typeof deploy>>;

/** Without a commit, it runs this checkout. `faults` change the copy of a commit. */
export async function deploy(commit?: string, faults: readonly Edit[] = []) {
  const dir = temporaryFolder('same-traffic');
  const write = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const cleanup = new AsyncDisposableStack();
  const stop = atEnd(() => cleanup.disposeAsync());
  const toRedis = cleanup.use(await Relay.start(await redisPortIn(dir)));
  const handler = cleanup.use(await startEndpoint());
  write('right.secret', SECRET);
  write('rotated.secret', 'the secret of last year');
  write('pushed.secret', secretOf(1));
  write('ordered.secret', secretOf(2));
  const push = (secretFile: string) => ({ url: handler.url, secretFile, allow: ['127.0.0.1'] });
  const subscriptions = {
    pulled: { from: 'beginning' },
    pushed: { from: 'beginning', sources: ['code', 'rotated'], push: push('pushed.secret') },
    ordered: { from: 'beginning', sources: ['orders', 'returns'], orderKey: '/order', push: push('ordered.secret') },
  };
  const env = {
    REDIS_URL: `redis://127.0.0.1:${toRedis.port}`,
    HOLD_URL: holdingLocation(dir, undefined),
    SOURCES_FILE: write('sources.json', JSON.stringify({ sources: SOURCES })),
    SUBSCRIPTIONS_FILE: write('subscriptions.json', JSON.stringify({ subscriptions })),
  };
  // Each version starts itself, because its nginx.conf, its Redis configuration and its flags for Node can lose events, too.
  const code = commit === undefined ? ROOT : unpackRelease(commit, dir);
  if (code !== ROOT) for (const fault of faults) writeFileSync(join(code, fault.file), edited(code, fault));
  const { startSmallStack } = createRequire(import.meta.url)(join(code, 'stack/small-stack.ts')) as typeof small;
  let stack = await startSmallStack({ dir, env });
  cleanup.defer(() => stack[Symbol.asyncDispose]());
  const { url, nginx, redis } = stack;
  return {
    url,
    port: nginx.port,
    client: new ItemsClient({ baseUrl: url }),
    toRedis,
    askRedis: (...command: [string, ...string[]]) => askRedis(redis.node, command, LONGEST_MS),
    pushes: handler.received,
    correctSecret: (): void => void write('rotated.secret', SECRET),
    isHolding: (): boolean => globSync('held/*.zst', { cwd: env.HOLD_URL }).length > 0,
    /** Stops, deletes the data of Redis, and starts again on the same ports. */
    async rebuild(): Promise<void> {
      await stack[Symbol.asyncDispose]();
      rmSync(join(dir, 'redis'), { recursive: true });
      stack = await startSmallStack({ dir, env });
    },
    [Symbol.asyncDispose]: stop,
  };
}

async function redisPortIn(dir: string): Promise<number> {
  await using ports = await Ports.reserve(join(dir, 'ports.json'));
  return await ports.get(SINGLE_NODE);
}
