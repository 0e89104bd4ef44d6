// A backlog of the largest events reaches failing and slow handlers beside hanging ones, in containers of 512 MiB without swap.
import { hash, randomBytes } from 'node:crypto';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { defineStack, needDocker } from '../support/compose.ts';
import { secretOf } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const EVENTS = 16;
const pushTo = (path: string, more: object = {}) => ({
  from: 'beginning',
  retryAfter: ['1s'],
  push: {
    url: `http://receiver.test:8080/${path}`,
    as: 'original',
    secretFile: `${path}.secret`,
    timeoutSeconds: 300,
    allow: ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'],
    ...more,
  },
});
const working = { a: pushTo('a'), b: pushTo('b'), json: pushTo('json', { as: undefined }) };
const pushes = { 'hangs-1': pushTo('hangs-1'), 'hangs-2': pushTo('hangs-2'), ...working };

needDocker();
const keysDir = temporaryFolder('large-keys');
chmodSync(keysDir, 0o755);
for (const [name, text] of Object.entries({
  ...Object.fromEntries(Object.keys(pushes).map((path, n) => [`${path}.secret`, secretOf(n + 1)])),
  'sources.json': JSON.stringify({
    sources: { code: { verify: 'none', maxBytes: 8_388_608, timeout: '100s', hold: false } },
  }),
  'subscriptions.json': JSON.stringify({ subscriptions: { ...pushes, pulled: { from: 'beginning' } } }),
}))
  writeFileSync(join(keysDir, name), text);

const fileName = (): string => `vendor/library/source/generated/module/${randomBytes(7).toString('hex')}.js`;
const added = Array.from({ length: 135_000 }, fileName);
const COMPOSE_FILE =
  'docker-compose.yml:docker-compose.override.yml:test/support/slow-start.yml:test/support/large-deliveries.yml';

test.for([
  ['the small deployment', { SMALL: '1' }, ['api']],
  ['an instance and a push worker', { INSTANCES: '1' }, ['api', 'push']],
] as const)('%s', { timeout: 1_800_000 }, async ([, env, services]) => {
  const stack = await defineStack({ keysDir, env: { ...env, MONITORING: '0', COMPOSE_FILE } });
  await stack.compose('up', '--build', '--wait');
  const post = async (path: string, body: object = {}): Promise<unknown> => {
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${stack.url}/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    expect(response.status, path).toBeLessThan(300);
    return response.status === 204 ? null : response.json();
  };
  const events = Array.from({ length: EVENTS }, (_, number) => ({ number, added }));
  // The last ones arrive while the backlog is delivered.
  for (const name of Object.keys(pushes)) await post(`subscriptions/${name}/pause`);
  for (const event of events.slice(0, -4)) await post('sources/code', event);
  for (const name of Object.keys(pushes)) await post(`subscriptions/${name}/resume`);
  for (const event of events.slice(-4)) await post('sources/code', event);
  for (let count = 0; count < EVENTS;) {
    const pull = { max: 100, original: true, waitSeconds: 5, leaseSeconds: 3_600 };
    count += ((await post('subscriptions/pulled/pull', pull)) as { deliveries: unknown[] }).deliveries.length;
  }
  for (const name of Object.keys(working)) {
    const state = async (): Promise<unknown> => (await fetch(`${stack.url}/v1/subscriptions/${name}`)).json();
    await expect.poll(state, { interval: 1_000, timeout: 600_000 }).toMatchObject({ done: EVENTS });
  }

  const digests = events.map((event) => hash('sha256', JSON.stringify(event)));
  const received = (await stack.compose('logs', 'receiver')).match(/(?<=\/a )\w+/g);
  expect(received?.toSorted()).toEqual(digests.toSorted());
  expect(await stack.inspect(...services)).toMatchObject(
    services.map(() => ({ RestartCount: 0, State: { Running: true }, HostConfig: { Memory: 512 * 2 ** 20 } })),
  );
  for (const container of await stack.containers(...services)) {
    const peaks = await stack.exec(container, 'sh', '-c', 'grep -hs VmHWM /proc/[0-9]*/status || true');
    console.log(`${container.name}: at most ${Math.round(Math.max(...peaks.match(/\d+/g)!.map(Number)) / 1_024)} MiB`);
  }
});
