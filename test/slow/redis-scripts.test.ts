// settled.sh and switchover.sh: they do their work under load, or refuse and name the problem, like backup.sh.
import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { loginAs } from '../../stack/secrets.ts';
import { expectStoredOnce, expectUnnoticed } from '../support/http-load.ts';
import { openStack } from '../support/open-stack.ts';
import { asOperator, atNode, runScript, type ScriptResult } from '../support/ops-script.ts';

const stack = await openStack({ instances: 2, downAfterMs: 1_000 });
const { redis } = stack;
const keeper = redis.keepers[0]!;

type Nodes = { readonly master: RedisNode; readonly replica: RedisNode };

/** The nodes of the healthy deployment. */
async function healthy(): Promise<Nodes> {
  await redis.settled();
  const master = await redis.masterNode();
  return { master, replica: redis.nodes.find((node) => node !== master)! };
}

const run = (name: string, ...args: string[]): Promise<ScriptResult> =>
  runScript(`${name}.sh`, args, { env: { ...asOperator(redis), WAIT_SECONDS: '0' }, timeoutMs: 240_000 });

const settled = async () => (await run('settled')).stdout;

test('settled.sh names the master and all its replicas', async () => {
  const { master } = await healthy();
  await expect.poll(settled).toMatch(`settled: ${master.address} is master, and in sync with it: `);
  const named = (await settled()).match(/127\.0\.0\.1:\d+/g) ?? [];
  expect(named.toSorted()).toEqual(redis.nodes.map(({ address }) => address).toSorted());
});

test('switchover.sh moves the master to the given node, without client errors or losses', async () => {
  const { master } = await healthy();
  const target = redis.nodes.findLast((node) => node !== master)!;
  await expectUnnoticed(stack.url, async () => {
    expect(await run('switchover', target.address)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`${target.address} is master`),
    });
  });
  expect((await run('switchover', target.address)).stdout).toContain('is already the master');
  expect(await redis.masterNode()).toBe(target);
  // The script removes its own settings; the keeper does the rest.
  const priorities = () =>
    Promise.all(redis.nodes.map((node) => askRedis(node, ['CONFIG', 'GET', 'replica-priority'])));
  const wanted = redis.nodes.map((node) => ['replica-priority', node === target ? '0' : '100']);
  await expect.poll(priorities).toEqual(wanted);
  await expectStoredOnce(stack.url);
});

/** Pauses them for 2.5 s: a Sentinel enters TILT when its own timer is over 2 s late. */
async function standStill(...sentinels: readonly RedisNode[]): Promise<void> {
  for (const sentinel of sentinels) sentinel.pause();
  await setTimeout(2_500);
  for (const sentinel of sentinels) sentinel.resume();
  for (const sentinel of sentinels) await expect.poll(() => tiltOf(sentinel)).toBe('1');
}

const tiltOf = async (sentinel: RedisNode) =>
  /^sentinel_tilt:(.)/m.exec(String(await askRedis(sentinel, ['INFO', 'sentinel'])))?.[1];

const firstSentinel = redis.sentinelNodes[0]!;
const { username, password } = loginAs(redis.secrets, 'sentinel');
const loginWith = (word: string) =>
  askRedis(firstSentinel, ['SENTINEL', 'SET', redis.masterName, 'auth-user', username, 'auth-pass', word]);

/** Slows the rewrite down for each key. Without a file there is no rewrite; with a new one it starts again. */
async function rewriteSlowly(node: RedisNode): Promise<() => Promise<void>> {
  const set = (name: string, value: string) => askRedis(node, ['CONFIG', 'SET', name, value]);
  await set('rdb-key-save-delay', '60000000');
  await askRedis(node, ['BGREWRITEAOF']);
  return async () => {
    await set('rdb-key-save-delay', '0');
    for (const value of ['no', 'yes']) await set('appendonly', value);
  };
}

type Fault = (nodes: Nodes) => Promise<() => unknown>;

test.each<[string, Fault, Readonly<Record<string, RegExp>>]>([
  [
    'a replica is down',
    async ({ replica }) => {
      await replica.kill();
      return () => replica.start();
    },
    { settled: /:\d+ does not answer, or is not in sync with/, switchover: /reports the replica \S+ as s_down/ },
  ],
  [
    'a replica is not promotable',
    async ({ replica }) => {
      keeper.pause();
      await askRedis(replica, ['CONFIG', 'SET', 'replica-priority', '0']);
      return () => keeper.resume();
    },
    { settled: /not in sync/, switchover: /refused: .*priority 0/, backup: /refused: \S+ it is at replica-priority 0/ },
  ],
  [
    'a Sentinel is silent',
    async () => {
      firstSentinel.pause();
      return () => firstSentinel.resume();
    },
    { settled: /not every Sentinel answers and names/ },
  ],
  [
    'a Sentinel reports the nodes as down',
    async () => {
      await loginWith('not the password');
      return () => loginWith(password);
    },
    { settled: /:\d+ does not see all of them well yet/ },
  ],
  ['the master rewrites its file', ({ master }) => rewriteSlowly(master), { settled: /rewrites its file/ }],
  ['a replica rewrites its file', ({ replica }) => rewriteSlowly(replica), { settled: /:\d+ rewrites its file/ }],
  [
    'every Sentinel was just paused',
    async () => {
      await standStill(...redis.sentinelNodes);
      return async () => {
        await expect.poll(() => Promise.all(redis.sentinelNodes.map(tiltOf))).toEqual(['0', '0', '0']);
      };
    },
    { switchover: /refused: .*TILT/ },
  ],
])('refused while %s', async (_what, begin, reasons) => {
  const nodes = await healthy();
  const end = await begin(nodes);
  try {
    for (const [name, reason] of Object.entries(reasons)) {
      const notRefused: ScriptResult[] = [];
      // Repeated until every node and Sentinel has noticed the fault.
      const why = async (): Promise<string> => {
        const result = await (name === 'backup'
          ? runScript('backup.sh', [], { env: atNode(redis, nodes.replica) })
          : run(name));
        if (result.code !== 1 || result.stdout !== '') notRefused.push(result);
        return result.stderr;
      };
      await expect.poll(why).toMatch(reason);
      expect(notRefused).toEqual([]);
    }
    expect(await redis.masterNode()).toBe(nodes.master);
  } finally {
    await end();
  }
});

test('switchover.sh uses a working Sentinel, not the first one, which is in TILT mode for 30 s', async () => {
  const { master } = await healthy();
  await standStill(firstSentinel);
  const { code, stdout } = await run('switchover');
  expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringMatching(/ is master; /) });
  expect(stdout).not.toContain(firstSentinel.address);
  expect(await redis.masterNode()).not.toBe(master);
});

test.each([
  ['settled', '3', /there are not 3 replicas/],
  ['settled', 'many', /^settled: "many" is not a number of replicas\n$/],
  ['switchover', '127.0.0.1:1', /refused: 127\.0\.0\.1:1 is not a replica of/],
])('%s.sh rejects the argument %s', async (name, argument, reason) => {
  await healthy();
  await expect.poll(() => run(name, argument)).toMatchObject({ code: 1, stderr: expect.stringMatching(reason) });
});
