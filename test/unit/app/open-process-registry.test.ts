// The roll call: whom it asks, and where the wanted numbers come from.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openProcessRegistry } from '../../../src/app/open-process-registry.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { type Env, load, SENTINELS } from '../../support/load-config.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const WRITE = join(import.meta.dirname, '../../../ops/compose/write-wanted.sh');
const COMPOSE = 'items=api:9464,keeper=keeper:3000,push=push:3000,archiver=archiver:3000';
const NO_REDIS = { publish() {}, listen: () => () => {} };
const DOCKER = {
  addressesOf: async (host: string) => (host === 'keeper' ? ['10.0.0.1', '10.0.0.2'] : []),
  containerAt: async (address: string) => `items-keeper-${address.at(-1)}`,
  responds: async (address: string) => address === '10.0.0.1',
};

async function open(env: Env, network?: typeof DOCKER, more = {}) {
  const registry = await openProcessRegistry(
    { ...load({ ...SENTINELS, ...env }), ...more },
    'a',
    NO_REDIS,
    () => undefined,
    network,
  );
  onTestFinished(registry.stop);
  const wanted = () => Object.fromEntries(registry.roles().map((one) => [one.role, one.wanted]));
  return { ...registry, wanted };
}

function wantedFile() {
  const path = join(temporaryFolder('wanted'), 'wanted.json');
  const write = (env: Env) => execFileSync('sh', [WRITE, path], { env: { PATH: process.env['PATH'], ...env } });
  return { path, write };
}

test.each<[Env, string, object]>([
  [{ PUSH_WORKERS: '0' }, COMPOSE, { instance: 2, keeper: 2, archiver: 1 }],
  [{}, COMPOSE, { instance: 2, keeper: 2, push: 1, archiver: 1 }],
  [{ INSTANCES: '4' }, 'items=api:9464,push=push:3000', { instance: 4, push: 4 }],
  [{ INSTANCES: '4', PUSH_WORKERS: '2' }, 'push=push:3000', { instance: 4, push: 2 }],
])('Compose with %j and the targets %s wants %j', async (env, METRICS_TARGETS, expected) => {
  const { path, write } = wantedFile();
  write(env);
  const { wanted } = await open({ METRICS_TARGETS, WANTED_PROCESSES_FILE: path }, DOCKER);
  await expect.poll(wanted).toEqual(expected);
});

test('a changed file applies without a restart, and an unusable one is a problem that keeps the last numbers', async () => {
  useFakeTime();
  const { path, write } = wantedFile();
  write({ HOST_ADDRESS: '10.1.1.1' });
  const registry = await open({ METRICS_TARGETS: COMPOSE, WANTED_PROCESSES_FILE: path }, DOCKER);
  expect(registry.name).toMatch(/@10\.1\.1\.1$/);
  write({ HOST_ADDRESS: '10.1.1.1', INSTANCES: '3' });
  await vi.advanceTimersByTimeAsync(10_000);
  expect([registry.wanted(), registry.fileProblems()]).toMatchObject([{ instance: 3 }, []]);
  expect(registry.roles()[1]).toEqual({ role: 'keeper', running: 1, wanted: 2, missing: ['items-keeper-2@10.1.1.1'] });
  rmSync(path);
  writeFileSync(path, '{ "instance": -1 }');
  await vi.advanceTimersByTimeAsync(10_000);
  expect([registry.wanted(), registry.fileProblems()]).toMatchObject([
    { instance: 3 },
    [expect.stringContaining(path)],
  ]);
});

test('each machine learns since when the others hold webhooks', async () => {
  useFakeTime();
  const listeners: ((text: string) => void)[] = [];
  const channel = {
    publish: (text: string) => listeners.forEach((hear) => hear(text)),
    listen: (hear: (text: string) => void) => (listeners.push(hear), () => {}),
  };
  const held: (number | undefined)[] = [1_000, 2_000, undefined];
  const registries = await Promise.all(
    held.map(async (_, n) => {
      const { path, write } = wantedFile();
      write({ HOST_ADDRESS: `10.1.1.${n}` });
      const config = load({ ...SENTINELS, WANTED_PROCESSES_FILE: path });
      const registry = await openProcessRegistry(config, `instance-${n}`, channel, () => held[n], DOCKER);
      onTestFinished(registry.stop);
      return registry;
    }),
  );
  const known = () => registries.map((registry) => registry.heldElsewhereSinceMs());
  await vi.advanceTimersByTimeAsync(10_000);
  expect(known()).toEqual([2_000, 1_000, 1_000]);
  held.fill(undefined);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(known()).toEqual([Infinity, Infinity, Infinity]);
});

test('without a file, each IP address is a process that must respond at /livez', async () => {
  await using server = createServer(({ url }, response) => response.writeHead(url === '/livez' ? 200 : 404).end());
  await using broken = createServer(({ socket }) => socket.destroy());
  const [up, down] = await Promise.all(
    [server, broken].map(async (one) => {
      await once(one.listen(0, '127.0.0.1'), 'listening');
      return `127.0.0.1:${(one.address() as AddressInfo).port}`;
    }),
  );
  const { roles } = await open({ METRICS_TARGETS: `push=${up},push=${down},other=${down}` });
  await expect.poll(roles).toEqual([{ role: 'push', running: 1, wanted: 2, missing: [down] }]);
});

test('the small deployment has its roles without asking anybody', async () => {
  const { wanted } = await open({ METRICS_TARGETS: COMPOSE }, DOCKER, { isSmall: true, ARCHIVE_URL: '/archive' });
  expect(wanted()).toEqual({ instance: 1, push: 1, archiver: 1 });
});
