// The compose file, started once for all read-only tests: service, monitoring and isolation.
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { composeStack, type Container, type Inspected, valuesOf } from '../support/compose.ts';
import { EventStream } from '../support/event-stream.ts';
import { statusOfPost } from '../support/http-load.ts';

const stack = await composeStack({ env: { SAVE_DEADLINE_MS: '19000' } });
let containers: Inspected[];
// Not `beforeAll`, which also runs if all tests are skipped.
beforeEach(async () => {
  containers = await stack.inspect();
});

test('an item is saved once', async () => {
  expect([await statusOfPost(stack.url, 'once'), await statusOfPost(stack.url, 'once')]).toEqual([201, 409]);
});

test('the status names the commit that the image was built from', async () => {
  // The build of the image does not see the files of a linked worktree, which are elsewhere.
  const isClone = statSync('.git', { throwIfNoEntry: false })?.isDirectory() === true;
  const commit = isClone ? String(execFileSync('git', ['rev-parse', 'HEAD'])).slice(0, 7) : null;
  expect(await (await fetch(`${stack.url}/v1/status`)).json()).toMatchObject({ commit });
});

test('the archiver writes items to its volume, which instances can only read', async () => {
  await statusOfPost(stack.url, 'archived');
  const [api] = await stack.containers('api');
  const verify = () => stack.exec(api!, 'node', 'src/archiver/command.ts', 'verify');
  await expect.poll(verify, { interval: 2_000 }).toMatch(/The archive is whole.* the journal has [1-9]/);
  await expect(stack.exec(api!, 'touch', '/archive/other')).rejects.toThrow(/Read-only/);
});

test('a source can be set up at localhost, and the archiver has it, but not its key', async () => {
  const { setup } = new ItemsClient({ baseUrl: stack.url });
  await setup.put('sources', 'stripe', { verify: { scheme: 'stripe' } });
  expect(await setup.setSecrets('sources', 'stripe', { secrets: ['whsec_1'] })).toMatchObject({ problem: null });
  const [archiver] = await stack.containers('archiver');
  await expect.poll(() => stack.exec(archiver!, 'ls', '/archive/setup'), { interval: 2_000 }).toContain('.zst');
  expect(await stack.exec(archiver!, 'ls', '/run/secrets')).toBe('password');
});

test('instances can hold webhooks on a volume that they share, and a new start keeps its label', async () => {
  const [one, other] = await stack.containers('api');
  await expect.poll(() => stack.exec(one!, 'cat', '/holding/holding.json')).toContain('"owner"');
  await stack.compose('run', '--rm', '--no-deps', '-T', 'secrets');
  expect(await stack.exec(other!, 'stat', '--format=%U', '/holding/holding.json')).toBe('node');
  await expect.poll(() => up('holding_in_use == 1 and holding_problems == 0')).toHaveLength(2);
});

test('a start repairs a label that is private to root', async () => {
  const [api] = await stack.containers('api');
  const secrets = (...command: string[]) => stack.compose('run', '--rm', '--no-deps', '-T', 'secrets', ...command);
  await secrets('sh', '-ec', 'cd /holding; umask 077; cat holding.json >private; mv -f private holding.json');
  await expect(stack.exec(api!, 'cat', '/holding/holding.json')).rejects.toThrow('Permission denied');
  await secrets();
  expect(await stack.exec(api!, 'cat', '/holding/holding.json')).toContain('"owner"');
  await expect.poll(() => up('holding_in_use == 1 and holding_problems == 0')).toHaveLength(2);
});

test('each role can read all files that root has made for it', async () => {
  const unreadable = ['find', '/secrets', '!', '-perm', '-004', '!', '-name', 'shards'];
  expect(await stack.compose('run', '--rm', '--no-deps', '-T', 'secrets', ...unreadable)).toBe('');
});

test('the status page has its own port, open to the host only', async () => {
  const page = await fetch(`${stack.statusUrl}/status`);
  expect([page.status, page.headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8']);
  await using stream = await EventStream.open(`${stack.statusUrl}/status/events`);
  const { length } = (await stack.containers('api')).filter(({ running }) => running);
  for (let seen = 0; seen !== length;) {
    const snapshot = await stream.nextItem<{ instances: unknown[] }>();
    if (snapshot === null) throw new Error(`the stream ended after ${seen} of ${length} instances`);
    seen = snapshot.instances.length;
  }
});

test('every running container has a health check, unless its image has no program for one', () => {
  const unchecked = containers.filter(
    ({ State, Config }) => State.Running && !Config.Healthcheck?.Test[0]?.startsWith('CMD'),
  );
  expect(unchecked.map(({ Name }) => Name).filter((name) => !name.includes('-exporter-'))).toEqual([]);
});

test('every target is up: instances, keepers, Redis nodes, Sentinels, nginx, monitoring', async () => {
  await expect.poll(upByJob).toMatchObject({ items: 2, archiver: 1, keeper: 2, redis: 3, sentinel: 3, nginx: 1 });
  await expect.poll(upByJob).toMatchObject({ push: 1, prometheus: 1, alertmanager: 1 });
  // `up` is about the exporter, not about Redis.
  await expect.poll(() => up('redis_up{job="redis"} == 1')).toEqual(names('redis', 6_379));
  await expect.poll(() => up('redis_up{job="sentinel"} == 1')).toEqual(names('sentinel', 26_379));
  await expect.poll(() => up('nginx_up == 1')).toEqual(['nginx-exporter:9113']);
});

test('each series of the healthy system that tests the alerts exists', async () => {
  const [, healthy = ''] = /^all is well\n([^]*?)\n=>/m.exec(readFileSync('test/slow/alert-faults.txt', 'utf8')) ?? [];
  const queries = healthy.split('\n').flatMap((line) => {
    const [name = '', job, , ...labels] = line.replace(/ = [^ ]*$/, '').split(' ');
    // This system has no certificates and no second site, and any node can be master.
    if (job === undefined || /^(certificate|standby)_/.test(name)) return [];
    const matchers = [`job="${job}"`, ...labels.map((label) => label.replace(/=(.*)/, '="$1"'))];
    return `${name}{${matchers.filter((matcher) => !matcher.startsWith('master_address')).join()}}`;
  });
  expect(queries.length).toBeGreaterThan(40);
  const missing = async () => {
    const found = await Promise.all(queries.map((query) => valuesOf(stack.prometheusUrl, query)));
    return queries.filter((_, i) => found[i]?.length === 0);
  };
  await expect.poll(missing).toEqual([]);
});

test('a Prometheus elsewhere gets the metrics of all instances and keepers from one address', async () => {
  const jobs = ['archiver', 'items', 'items', 'keeper', 'keeper', 'push'];
  await expect.poll(processesAtOneAddress).toEqual(jobs.map((job) => `process_start_time_seconds{job="${job}"`));
});

test.each([
  ['api', 9_464],
  ['keeper', 3_000],
  ['archiver', 3_000],
])('promtool accepts the metrics of %s', async (service, port) => {
  const [container] = await stack.containers(service);
  const [prometheus] = await stack.containers('prometheus');
  const text = await stack.exec(container!, 'node', '-e', READ_METRICS, String(port));
  expect(text).toContain('# TYPE http_request_duration_seconds histogram');
  const check = ['exec', '-i', prometheus!.id, 'promtool', 'check', 'metrics'];
  expect(String(execFileSync('docker', check, { input: `${text}\n`, stdio: 'pipe' }))).toBe('');
});

test('the image runs as an ordinary user, with production dependencies only, on a read-only root filesystem', async () => {
  const [api] = await stack.containers('api');
  expect(api).toBeDefined();
  expect(await stack.exec(api!, 'id', '-un')).toBe('node');
  expect((await stack.exec(api!, 'ls', '-A', '/app')).split('\n')).toEqual([
    'CHANGELOG.md',
    'COMMIT',
    'README.md',
    'SECURITY.md',
    // Of the client, only what the push workers use.
    'client',
    'console',
    'docs',
    // Only its page of the manual.
    'examples',
    'node_modules',
    // Only the health check.
    'ops',
    'package.json',
    'src',
  ]);
  const packages = (await stack.exec(api!, 'ls', 'node_modules')).split('\n');
  expect(packages).toContain('fastify');
  expect(
    packages.filter((name) => ['vitest', 'typescript', 'testcontainers', 'node', 'oxlint'].includes(name)),
  ).toEqual([]);
  await expect(stack.exec(api!, 'touch', '/app/src/changed')).rejects.toThrow('Read-only file system');
});

test('others can reach nginx only', async () => {
  const ports = await Promise.all(containers.map(({ Id }) => stack.docker('port', Id)));
  const lines = ports.flatMap((ofOne) => ofOne.split('\n')).filter((line) => !/^$|-> 127\.0\.0\.1:/.test(line));
  expect(lines.filter((line) => !line.startsWith('8080/tcp'))).toEqual([]);
});

test('containers have read-only files, no extra rights, and resource limits', () => {
  expect(containers.length).toBeGreaterThan(11);
  const open = containers.map(({ Name, HostConfig: host, Mounts }) => [
    Name,
    {
      canWrite: !host.ReadonlyRootfs,
      // It installs the certificates and ends; see below.
      capabilities: host.CapDrop?.includes('ALL') !== true ? 'all' : Name.endsWith('-secrets-1') ? null : host.CapAdd,
      newPrivileges: host.SecurityOpt?.includes('no-new-privileges:true') !== true,
      privileged: host.Privileged,
      // The archiver's CPU is limited by its number of threads, and that of nginx by its workers.
      unlimited: [
        host.PidsLimit ?? 0,
        host.Memory,
        ...(/-(archiver|nginx)-\d+$/.test(Name) ? [] : [host.NanoCpus]),
      ].some((limit) => limit <= 0),
      hostNetwork: host.NetworkMode === 'host',
      // Mounts are read-only, and none is the Docker socket.
      fromHost: Mounts.filter(({ Source, RW }) => (RW && !Source.includes('/volumes/')) || /docker\.sock/.test(Source)),
    },
  ]);
  const shut = { canWrite: false, capabilities: null, newPrivileges: false, privileged: false, unlimited: false };
  expect(open).toEqual(containers.map(({ Name }) => [Name, { ...shut, hostNetwork: false, fromHost: [] }]));
});

test('only the service that creates the passwords runs as root, without a network', () => {
  const roots = containers.filter(({ Config: { User } }) => User === '' || /^(0|root)(:|$)/.test(User));
  expect(roots.map(({ Name }) => Name)).toEqual([expect.stringContaining('-secrets-1')]);
  expect(roots[0]).toMatchObject({
    State: { Running: false, ExitCode: 0 },
    HostConfig: { NetworkMode: 'none', CapAdd: [expect.stringMatching(/DAC_READ_SEARCH$/)] },
  });
});

test('no password is where "docker inspect" or "ps" shows it', async () => {
  const shown = containers.map(({ Config: { Env, Cmd, Healthcheck } }) => JSON.stringify([Env, Cmd, Healthcheck]));
  expect(shown.filter((text) => /[0-9a-f]{64}/.test(text))).toEqual([]);
  expect(shown.filter((text) => /PASSWORD=/.test(text))).toEqual([]);
  const processes = await Promise.all(
    containers.filter(({ State }) => State.Running).map(({ Id }) => stack.docker('top', Id, '-o', 'pid,args')),
  );
  expect(processes.join('\n')).toContain('redis-server');
  expect(processes.filter((text) => /[0-9a-f]{64}/.test(text))).toEqual([]);
});

test('a container has the password of its own role and no other', async () => {
  const seen = new Set<string>();
  for (const service of ['api', 'keeper', 'redis-1', 'sentinel-1']) {
    const [container] = await stack.containers(service);
    const found = await stack.exec(container!, 'sh', '-c', 'ls /run/secrets; cat /run/secrets/password');
    seen.add(found.split('\n').at(-1) ?? '');
    // The key of the push workers is for the instances, which check it.
    const others =
      service === 'api' ? ['push-key', 'setup.key', 'wanted.json'] : /redis|sentinel/.test(service) ? ['users'] : [];
    expect(found.split('\n').slice(0, -1), service).toEqual(['password', ...others]);
  }
  expect([...seen].filter((password) => /^[0-9a-f]{64}$/.test(password))).toHaveLength(4);
  for (const service of ['nginx', 'prometheus']) {
    const [container] = await stack.containers(service);
    await expect(stack.exec(container!, 'ls', '/run/secrets'), service).rejects.toThrow(/No such file/);
  }
});

test('only clients of Redis and Sentinel can reach them, and only with a password', async () => {
  const addresses = [11, 12, 13].map((n) => [n, 6_379]).concat([21, 22, 23].map((n) => [n, 26_379]));
  const [api] = await stack.containers('api');
  const [nginx] = await stack.containers('nginx');
  for (const [last, port] of addresses) {
    const at = `${stack.dataNetwork}.${last}`;
    expect(await canConnect(api!, `node -e "${CONNECT}" ${at} ${port}`), at).toBe(true);
    expect(await canConnect(nginx!, `timeout 3 bash -c '</dev/tcp/${at}/${port}'`), at).toBe(false);
  }
  // The same request to a reachable host, to prove that the check works.
  await expect.poll(() => canConnect(nginx!, `timeout 3 bash -c '</dev/tcp/api/3000'`)).toBe(true);
  const onData = containers.filter(
    ({ NetworkSettings: { Networks } }) => `${stack.project}_data_${stack.dataNetwork}` in Networks,
  );
  const services = new Set(onData.map(({ Name }) => Name.replace(/^\/.*?-[0-9a-f]{8}-([\w-]+?)(-\d+)+$/, '$1')));
  expect([...services].toSorted()).toEqual(['api', 'archiver', 'keeper', 'redis', 'redis-exporter', 'sentinel']);
  expect(await stack.exec(api!, 'node', '-e', ASK_WITHOUT_PASSWORD, `${stack.dataNetwork}.11`)).toMatch(/^-NOAUTH/);
});

test('only nginx, the push workers, Prometheus and Alertmanager can connect to the outside', async () => {
  const networks = JSON.parse(
    await stack.docker(
      'network',
      'inspect',
      ...(
        await stack.docker('network', 'ls', '-q', '--filter', `label=com.docker.compose.project=${stack.project}`)
      ).split('\n'),
    ),
  ) as { Name: string; Internal: boolean }[];
  const ways = networks.filter(({ Internal }) => !Internal).map(({ Name }) => Name.replace(`${stack.project}_`, ''));
  expect(ways.toSorted()).toEqual(['dashboards', 'outside', 'public']);
  const who = (network: string) =>
    containers.filter((one) => `${stack.project}_${network}` in one.NetworkSettings.Networks).map(({ Name }) => Name);
  expect(who('outside')).toEqual([expect.stringContaining('-push-1')]);
  expect(who('public')).toEqual([expect.stringContaining('-nginx-1')]);
  expect(
    who('dashboards')
      .map((name) => name.replace(/^.*?-[0-9a-f]{8}-/, ''))
      .toSorted(),
  ).toEqual(['alertmanager-1', 'prometheus-1']);
  // Nor can it reach the metrics of others, or Prometheus, which needs no password.
  expect(who('nginx-status').toSorted()).toEqual(
    ['-nginx-1', '-nginx-exporter-1'].map((end) => expect.stringContaining(end) as string),
  );
  expect(who('metrics').filter((name) => name.includes('-nginx-1'))).toEqual([]);
});

async function processesAtOneAddress(): Promise<string[] | undefined> {
  const text = await (await fetch(`${stack.statusUrl}/metrics`)).text();
  return text.match(/^process_start_time_seconds\{job="\w+"/gm)?.toSorted();
}

/** The number of responding targets for each job. */
async function upByJob(): Promise<Record<string, number>> {
  const counts = await valuesOf(stack.prometheusUrl, 'count by (job) (up == 1)');
  return Object.fromEntries(counts.map(({ metric, value }) => [metric['job'], Number(value[1])]));
}
const up = async (query: string): Promise<string[]> =>
  (await valuesOf(stack.prometheusUrl, query)).map(({ metric }) => metric['instance'] ?? '').toSorted();
const names = (kind: string, port: number) => [1, 2, 3].map((n) => `${kind}-${n}:${port}`);
const READ_METRICS =
  "fetch('http://127.0.0.1:' + process.argv[1] + '/metrics').then((r) => r.text()).then((t) => process.stdout.write(t))";

const CONNECT =
  "const [host, port] = process.argv.slice(1); require('node:net').connect(port, host, () => process.exit(0)).on('error', () => process.exit(1)).setTimeout(60000, () => process.exit(1))";
const ASK_WITHOUT_PASSWORD =
  "const s = require('node:net').connect(6379, process.argv[1]); s.end('GET meta\\r\\n'); s.on('data', (d) => process.stdout.write(d));";

async function canConnect(from: Container, command: string): Promise<boolean> {
  return stack.exec(from, 'sh', '-c', command).then(
    () => true,
    () => false,
  );
}
