// The small deployment with Compose: killed under load, backed up, and grown by the commands of docs/scaling.md.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOURCES } from '../../stack/events.ts';
import { ROOT } from '../../stack/root.ts';
import { defineStack, needDocker } from '../support/compose.ts';
import { expectKept, leaveTraces, savedMore } from '../support/growing.ts';
import { postJson, steadySender } from '../support/steady-senders.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();
const keysDir = temporaryFolder('small-keys');
chmodSync(keysDir, 0o755);
const sources = Object.entries(SOURCES).map(([name, source]) => [name, { ...source, hold: true, timeout: '100s' }]);
writeFileSync(join(keysDir, 'sources.json'), JSON.stringify({ sources: Object.fromEntries(sources) as object }));
writeFileSync(
  join(keysDir, 'subscriptions.json'),
  JSON.stringify({ subscriptions: { pulled: { from: 'beginning' } } }),
);
const stack = await defineStack({ keysDir, env: { MONITORING: '0' } });
const { url } = stack;

const [, growing = ''] = readFileSync(join(ROOT, 'docs/scaling.md'), 'utf8').split('## Grow by hand');
const [commands = ''] = [...growing.matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, block]) => block);
const small = (line: string): Promise<string> => stack.shell(`set -e; export SMALL=1; ${line}`);
const grown = (line: string): Promise<string> => stack.shell(`set -e; ${line}`);
const RUNNING = 'docker compose ps --services --status running';

test(
  'it keeps everything when it is killed, and grows without turning a webhook away',
  { timeout: 1_800_000 },
  async () => {
    await small('docker compose up --build --wait');
    expect((await small(RUNNING)).trim().split('\n').toSorted()).toEqual(['api', 'nginx', 'redis-1']);
    const metrics = await (await fetch(`${stack.statusUrl}/metrics`)).text();
    expect(metrics.match(/(?<=^build_info\{job=")\w+/gm)).toEqual(['items', 'archiver', 'push']);
    const traces = await leaveTraces(url);
    const sender = steadySender(url);
    await savedMore(sender);
    await small('docker compose kill redis-1');
    expect((await postJson(`${url}/v1/sources/payments`, '{"id":"held"}')).body).toEqual({ isHeld: true });
    await small('docker compose kill api && docker compose up --wait');
    await savedMore(sender);
    expect(await small('docker compose exec -T redis-1 sh /ops/redis/backup.sh >/dev/null')).toContain(
      'contains all items',
    );
    await small('sh ops/compose/restart-redis.sh --changed');
    await expect(stack.shell('docker compose run --rm --no-deps -T secrets')).rejects.toThrow('SMALL=1 is missing');

    sender.failures.length = 0;
    await grown(commands);
    await savedMore(sender);
    await sender.stop();
    // 200 without an id: it was held.
    expect(sender.failures.filter((status) => status !== 200)).toEqual([]);
    expect(await grown(RUNNING)).toMatch(/archiver[^]*keeper[^]*push[^]*redis-3[^]*sentinel-3/);
    // What follows comes from a copy.
    await grown('docker compose run --rm -T operator sh /ops/redis/settled.sh 2 && docker compose kill redis-1');
    await expectKept(url, traces, sender);
    const heldAgain = async () => (await postJson(`${url}/v1/sources/payments`, '{"id":"held"}')).body;
    await expect.poll(heldAgain).toMatchObject({ isDuplicate: true });
    await grown('docker compose run --rm --no-deps -T archiver node src/archiver/command.ts verify');
    await expect(small('docker compose run --rm --no-deps -T secrets')).rejects.toThrow('not in the small deployment');
  },
);
