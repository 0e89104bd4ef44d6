// The commands of docs/operations.md on a real compose stack: no client notices them, no alert fires, and no item is lost.
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { composeStack, defineStack, valuesOf } from '../support/compose.ts';
import { contentsAt, expectStoredOnce, statusOfPost, expectUnnoticed } from '../support/http-load.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('compose-operations');
// Not in `dir`, because the folder of the keys is part of each backup.
const backups = temporaryFolder('compose-operations-backups');
// The instances run as their own user.
chmodSync(dir, 0o755);
const stack = await composeStack({ keysDir: dir });

const SET = [1, 2, 3].flatMap((n) => [`redis-${n}`, `sentinel-${n}`]);
const OPERATOR = 'docker compose run --rm -T --no-deps operator sh /ops/redis';

const idsOf = async (...services: string[]) => (await stack.containers(...services)).map(({ id }) => id).toSorted();
const load = (work: () => Promise<unknown>) => expectUnnoticed(stack.url, work, { clients: 4 });

async function masterName(): Promise<string> {
  const [, name = ''] = /(\S+):6379 is master/.exec(await stack.shell(`${OPERATOR}/settled.sh`)) ?? [];
  return name;
}
const replicaName = async () => ((await masterName()) === 'redis-1' ? 'redis-2' : 'redis-1');

/** The digest of a node, without the messages of Compose about its containers. */
async function digest(node: string, of = stack, rest = ''): Promise<string> {
  const output = await of.shell(`${OPERATOR}/digest.sh ${node}:6379 ${rest}`);
  return output.match(/^(partitions|total|\d+) .*$/gm)?.join('\n') ?? '';
}

/** Alerts that fired in the last hour; Prometheus keeps them while everything is stopped. */
async function fired(): Promise<(string | undefined)[]> {
  // The last four report a busy or full machine, which is no failure here.
  const others = 'Watchdog|OutageKnown|EventLoopLags|LatencyBurnsFast|LatencyBurnsSlowly|DiskFills';
  const alerts = `ALERTS{alertstate="firing", alertname!~"${others}"}`;
  const found = await valuesOf(stack.prometheusUrl, `count by (alertname) (count_over_time(${alerts}[1h]))`);
  return found.map(({ metric }) => metric['alertname']);
}

// On a busy machine, each container can take 40 s.
const timeout = 1_200_000;

test('new instances get requests, and no client notices them', { timeout }, async () => {
  // Without one, BackupOld fires after five minutes.
  await stack.shell(`docker compose exec -T ${await replicaName()} sh /ops/redis/backup.sh >/dev/null`);
  await load(() => stack.shell('INSTANCES=4 docker compose up --wait'));
  const saving = 'sum by (instance) (item_saves_total{outcome="saved"}) > 0';
  await load(() =>
    waitFor(async () => (await valuesOf(stack.prometheusUrl, saving)).length === 4, { what: 'not all save' }),
  );
  await load(() => stack.shell('INSTANCES=2 docker compose up --wait'));
  expect(await fired()).toEqual([]);
});

test.each([
  ['the instances', 'docker compose build --quiet && sh ops/compose/restart-instances.sh', ['api']],
  ['Redis and the Sentinels', 'sh ops/compose/restart-redis.sh', SET],
])('no client notices that %s are replaced, and no alert fires', { timeout }, async (_what, command, services) => {
  const before = await idsOf(...services);
  await load(() => stack.shell(command));
  const after = await idsOf(...services);
  expect(after).toHaveLength(before.length);
  expect(after.filter((id) => before.includes(id))).toEqual([]);
  expect(await fired()).toEqual([]);
});

test(
  'no client notices an update, which backs up all items and leaves unchanged Redis nodes alone',
  { timeout },
  async () => {
    const [redis, instances] = [await idsOf(...SET), await idsOf('api')];
    await load(() => stack.shell(`BACKUP_DIR=${backups} sh ops/compose/update.sh`));
    expect(await idsOf(...SET)).toEqual(redis);
    expect((await idsOf('api')).filter((id) => instances.includes(id))).toEqual([]);
    expect(readdirSync(backups)).toEqual([expect.stringMatching(/^items-\d{8}T\d{6}Z$/)]);
    expect(await fired()).toEqual([]);
  },
);

test('stop, start and restart: no alert fires, at once or later', { timeout }, async () => {
  await stack.shell('docker compose down && docker compose up --wait');
  await stack.shell('docker compose restart && docker compose up --wait');
  const evaluations = async () =>
    Number((await valuesOf(stack.prometheusUrl, 'count_over_time(ALERTS{alertname="Watchdog"}[1h])'))[0]?.value[1]);
  // Every 5 s; the longest time that an alert waits before it fires is 2 min.
  const enough = (await evaluations()) + 150 / 5;
  await expect.poll(evaluations, { timeout: 240_000, interval: 1_000 }).toBeGreaterThan(enough);
  expect(await fired()).toEqual([]);
});

test('an instance that crashes is restarted by the engine, and no client notices', async () => {
  const [victim] = await stack.containers('api');
  await load(async () => {
    // A kill from inside counts as a crash. It also ends the shell, so the exit code means nothing.
    await stack.exec(victim!, 'sh', '-c', 'kill -KILL -1').catch(() => undefined);
    await expect
      .poll(async () => (await stack.containers('api')).find(({ id }) => id === victim!.id)?.restarts)
      .toBe(1);
  });
});

test.each([
  ['SAVE_DEADLINE_MS=abc', 'sh ops/compose/restart-instances.sh', 'the others serve on'],
  ['LOG_LEVEL=loud', 'sh ops/compose/update.sh', 'LOG_LEVEL Invalid option'],
])('with %s, the old instances continue after %s', async (mistake, command, reason) => {
  const before = await idsOf('api');
  await expect(stack.shell(`${mistake} BACKUP_DIR=${backups} ${command}`)).rejects.toThrow(reason);
  expect(await idsOf('api')).toEqual(before);
});

test('nginx, Alertmanager and Prometheus check their files and load them again', async () => {
  const output = await stack.shell(`docker compose run --rm -T --no-deps nginx sh /ops/nginx/start.sh -t &&
    docker compose exec -T alertmanager amtool check-config /etc/alertmanager/alertmanager.yml &&
    docker compose exec -T alertmanager sh -c 'kill -HUP 1' &&
    docker compose exec -T prometheus sh -c 'kill -HUP 1'`);
  expect(output).toContain('test is successful');
  for (const service of ['alertmanager', 'prometheus']) {
    const lines = () => stack.compose('logs', '--since', '1m', service);
    await expect.poll(lines).toMatch(/Completed loading of configuration file/);
  }
});

const workers = async () =>
  (await stack.shell(`docker compose exec -T nginx sh -c 'cat /proc/$(cat /tmp/nginx/nginx.pid)/task/*/children'`))
    .trim()
    .split(' ');
const reload = (source: string) => stack.shell(`${source} | docker compose exec -T nginx sh /ops/nginx/reload.sh`);

test('nginx keeps its workers, and with them its connections, unless its configuration changed', async () => {
  const before = await workers();
  await reload('cat nginx.conf');
  expect(await workers()).toEqual(before);
  await reload(`sed 's/^worker_processes 2;/worker_processes 3;/' nginx.conf`);
  await expect.poll(workers).toHaveLength(3);
  await reload('cat nginx.conf');
  await expect.poll(workers).toHaveLength(2);
});

const add = (name: string) => `docker compose up --detach --wait --no-deps ${name}`;

test('a replica that lost its volume copies everything again; another one can be added and removed', async () => {
  const replica = await replicaName();
  const remove = (name: string) => `docker compose rm --stop --force ${name}
    docker volume rm ${stack.project}_${name}`;
  await load(() => stack.shell(`${remove(replica)}\n${add(replica)}\n${add('redis-4')}\n${OPERATOR}/settled.sh 3`));
  const ofMaster = await digest(await masterName());
  expect([await digest(replica), await digest('redis-4')]).toEqual([ofMaster, ofMaster]);
  await stack.shell(`${remove('redis-4')}\n${OPERATOR}/forget.sh`);
  expect(await stack.shell(`${OPERATOR}/settled.sh 2`)).not.toContain('redis-4');
});

test('a new deployment from a backup under load has everything that was acknowledged before', { timeout }, async () => {
  const before = await contentsAt(stack.url);
  const [tar, file, replica] = [join(dir, 'items.tar'), join(dir, 'restored.txt'), await replicaName()];
  await load(() => stack.shell(`docker compose exec -T ${replica} sh /ops/redis/backup.sh >${tar}`));
  const other = await defineStack();
  await other.shell(`docker compose build --quiet && docker compose run --rm secrets
    docker compose run --rm -T --no-deps redis-1 sh /ops/redis/restore.sh <${tar}
    INSTANCES=1 docker compose up --wait`);
  await other.shell(`${OPERATOR}/digest.sh redis-1:6379 >${file}`);
  expect(await digest(await masterName(), stack, `- <${file}`)).toBe(await digest('redis-1', other));
  expect(new Set(before).difference(new Set(await contentsAt(other.url)))).toEqual(new Set());
});

test('afterwards, every acknowledged item is stored once', () => expectStoredOnce(stack.url));

test('the first API key makes keys required everywhere, later ones apply without a restart, revoked ones never again', async () => {
  const path = join(dir, 'api-keys.json');
  const key = (args: string) => stack.shell(`npm run --silent key -- ${args} --file ${path}`);
  const create = async (client: string) => /^items_\S+/m.exec(await key(`create --client ${client}`))?.[0] ?? '';
  /** The different responses to enough saves to reach each instance. */
  const statuses = async (apiKey?: string): Promise<number[]> => {
    const headers = apiKey === undefined ? {} : { authorization: `Bearer ${apiKey}` };
    const seen = new Set<number>();
    for (let i = 0; i < 8; i++) seen.add(await statusOfPost(stack.url, 'once', headers));
    return [...seen];
  };
  expect(await statuses()).toEqual([201, 409]);
  const first = await create('acme');
  await expect.poll(() => statuses()).toEqual([401]);
  expect(await statuses(first)).toEqual([409]);
  const second = await create('globex');
  await expect.poll(() => statuses(second)).toEqual([409]);
  await key(`revoke ${first.split('_')[1]}`);
  await expect.poll(() => statuses(first)).not.toContain(409);
  await stack.shell('INSTANCES=3 docker compose up --wait');
  expect(await statuses()).not.toContain(409);
  expect(await statuses(second)).toEqual([409]);
  const printed = `${await stack.compose('logs', '--no-color')}${readFileSync(path, 'utf8')}`;
  expect(printed).toContain('"id": "');
  for (const secret of [first, second]) expect(printed).not.toContain(secret.slice(-20));
});
