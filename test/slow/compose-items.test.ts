// The life of a server by the manual, word for word, from an empty folder and the image. A ledger notes every webhook.
import { execFile, spawnSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { NODE_IMAGE } from '../../stack/node-image.ts';
import { Ports } from '../../stack/ports.ts';
import { Relay } from '../../stack/relay.ts';
import { ROOT } from '../../stack/root.ts';
import { dockerAnswers, needDocker } from '../support/compose.ts';
import { atEnd, opened, whenWeHaveEnded } from '../support/ending.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { ledgerSender } from '../support/ledger-sender.ts';
import { commandsOf, commitOf, VERSIONS } from '../support/operator.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();
const LONG = { timeout: 3_600_000 };
const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
const LATER = '99.0.0';
const repository = `items-test-${randomBytes(4).toString('hex')}`;
const handlerImage = `${repository}:handler`;
const BRIDGE = `docker network inspect bridge --format '{{(index .IPAM.Config 0).Subnet}}'`;

type Result = { readonly code: number; readonly output: string };

const shell = (commands: string, cwd: string, env = {}): Promise<Result> =>
  new Promise((resolve) => {
    const options = { cwd, env: { ...process.env, ...env }, maxBuffer: 2 ** 26 };
    const child = execFile('sh', ['-ec', `exec 2>&1\n${commands}`], options, (error, output) =>
      resolve({ code: error === null ? 0 : Number(error.code), output }),
    );
    child.stdin?.end();
  });

async function succeeded(running: Promise<Result>): Promise<string> {
  const { code, output } = await running;
  expect(code, output).toBe(0);
  return output;
}

const HANDLER = `require('node:http').createServer((request, response) => {
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk)).on('end', () => response.end(void console.log(Buffer.concat(chunks) + '')));
}).listen(3000)`;

const removeImages = `docker image ls --format '{{.Repository}}:{{.Tag}}' ${repository} | xargs docker rmi --no-prune`;
whenWeHaveEnded(removeImages);
beforeAll(async () => {
  if (!dockerAnswers()) return;
  const later = `FROM ${repository}:${version}
USER root
RUN sed -i 's/"version": "${version}"/"version": "${LATER}"/' /app/package.json /deployment/package.json && rm /deployment/ops/unpacked \\
  && echo later >/deployment/ops/later && mv /deployment /from && node /app/src/operator/image/pack.ts /from /deployment
USER node`;
  const handler = `FROM ${NODE_IMAGE}\nCMD ${JSON.stringify(['node', '-e', HANDLER])}\nSTOPSIGNAL SIGKILL`;
  const builds = `docker build --quiet --tag ${repository}:${version} .
echo "$LATER" | docker build --quiet --tag ${repository}:${LATER} -
printf '%s\\n' "$HANDLER" | docker build --quiet --tag ${handlerImage} -`;
  await succeeded(shell(builds, ROOT, { LATER: later, HANDLER: handler }));
}, 1_800_000);

const unpacked = (commands: string): string => `docker run --rm IMAGE unpack | tar -x\n${commands}`;

/** A machine, on which the folder and all containers can be lost. Only its ports and names differ from the manual. */
async function openServer() {
  const root = temporaryFolder('server');
  chmodSync(root, 0o755);
  const [dir, backups] = [join(root, 'items'), join(root, 'backups')];
  mkdirSync(dir);
  const project = `items-test-${randomBytes(4).toString('hex')}`;
  const ports = await opened(Ports.reserve());
  const env: Record<string, string> = {
    COMPOSE_PROJECT_NAME: project,
    DATA_NETWORK: `10.${randomInt(90, 250)}.${randomInt(1, 250)}`,
    MONITORING: '0',
  };
  for (const name of ['PORT', 'TLS_PORT', 'STATUS_PORT']) env[name] = `${await ports.get(name)}`;
  const remove = `cd / && docker compose --project-name ${project} down --volumes --remove-orphans --timeout 0`;
  whenWeHaveEnded(remove);
  atEnd(() => spawnSync('sh', ['-c', remove]));
  const attempt = (commands: string, more = {}): Promise<Result> => shell(commands, dir, { ...env, ...more });
  const run = (commands: string, more = {}): Promise<string> => succeeded(attempt(commands, more));
  const delivered = new Set<number>();
  async function readHandlerLog(): Promise<Set<number>> {
    const log = await run('docker compose logs --no-log-prefix handler');
    for (const [, n] of log.matchAll(/^\{"n":(-?\d+)\}$/gm)) delivered.add(Number(n));
    return delivered;
  }
  /** Runs the commands below a heading of the manual. */
  const follow = (page: string, heading: string, edit = (commands: string) => commands): Promise<string> =>
    run(
      edit(commandsOf(`${page}.md`, heading))
        .replace('IMAGE', `${repository}:${version}`)
        .replace('/mnt/backup', backups)
        .replace('VERSION', LATER),
    );

  return {
    dir,
    backups,
    attempt,
    run,
    follow,
    /** Installs, and connects a source and a handler in a container. */
    async install(edit?: (commands: string) => string) {
      const url = `http://127.0.0.1:${env['PORT']}`;
      const said = await follow('install', 'Install from an image', edit);
      expect(said.trimEnd().split('\n').at(-1)).toBe(`The service runs at ${url}`);
      const apiKey = /items_\w{12}_\S+/.exec(said)?.[0] ?? '';
      const own = /^```yaml\n([^]*?)^```$/m.exec(readFileSync(join(ROOT, 'docs/install.md'), 'utf8'))?.[1] ?? '';
      writeFileSync(join(dir, 'docker-compose.own.yml'), own.replace('my-handler', handlerImage));
      writeFileSync(join(dir, 'ops/nginx/server.own.conf'), 'location = /own { return 204; }\n');
      await follow('install', 'Files of your own');
      const sender = ledgerSender(url, apiKey);
      await sender.connect('http://handler:3000/hooks');
      const expectWhole = async (): Promise<void> => {
        await sender.expectAllKept();
        expect((await fetch(`${url}/own`)).status).toBe(204);
        const undelivered = async () => new Set(sender.acknowledged.keys()).difference(await readHandlerLog());
        await expect.poll(undelivered, { interval: 2_000 }).toEqual(new Set());
      };
      const expectRestored = async (held = 0): Promise<void> => {
        const restored = await follow('backup', 'Restore a lost server', unpacked);
        // A double save makes the count too high, and so does a webhook that was saved after its 503.
        await sender.expectAllKept();
        const turnedAway = `turned away: ${JSON.stringify(sender.turnedAway)}`;
        expect(restored, turnedAway).toContain(
          `Restored ${(sender.acknowledged.size - held).toLocaleString('en')} items`,
        );
        expect(Number(/has also saved (\d+) held or new/.exec(restored)?.[1] ?? 0)).toBe(held);
      };
      return { sender, apiKey, expectWhole, expectRestored };
    },
    async lose(): Promise<void> {
      await readHandlerLog();
      // Nothing may finish its work.
      await attempt(`docker compose kill; ${remove}`);
      expect(await run(`docker volume ls --quiet --filter label=com.docker.compose.project=${project}`)).toBe('');
      rmSync(dir, { recursive: true });
      mkdirSync(dir);
    },
  };
}

async function bucketSettings(): Promise<string> {
  const { ARCHIVE_URL, ...keys } = (await openGarage()).settingsFor('archive');
  const bucket = new URL(ARCHIVE_URL);
  // Containers reach the host at the first address of the bridge.
  const gateway = (await succeeded(shell(BRIDGE, ROOT))).trim().replace(/0\/\d+$/, '1');
  const relay = await Relay.start(Number(bucket.port), gateway);
  atEnd(() => relay[Symbol.dispose]());
  const settings = { ...keys, ARCHIVE_URL: `http://${gateway}:${relay.port}${bucket.pathname}` };
  return Object.entries(settings)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}

test('with a volume: install, back up, lose the server, restore', LONG, async () => {
  const server = await openServer();
  const { sender, apiKey, expectWhole, expectRestored } = await server.install();
  expect(await server.run('./items install')).not.toContain('items_');
  expect((await server.attempt('./items doctor')).output).toContain('Problem: No backup has been made');
  await sender.during(() => server.follow('backup', 'Back up'));
  const closed = 'chmod 0 keys/api-keys.json; ./items doctor || ./items status || chmod 644 keys/api-keys.json';
  const found = await server.run(closed);
  expect(found).toContain('Problem: No drill has proved a backup yet.');
  expect(found.match(/cannot read keys\/api-keys.json.* Run: chmod 644 keys\/api-keys.json$/gm), found).toHaveLength(2);
  expect(await server.follow('backup', 'Test a backup')).toMatch(/The drill passed: a restore brings back \d+ items/);
  const refused = await server.attempt(`./items restore ${server.backups}`);
  expect(refused).toMatchObject({ code: 1, output: expect.stringContaining('never overwrites data') as string });
  await expectWhole();

  await server.run('docker compose stop redis-1');
  await sender.send();
  const [first = ''] = readdirSync(server.backups);
  expect((await server.attempt(`./items backup ${server.backups} --keep 1`)).code).toBe(1);
  expect(readdirSync(server.backups)).toEqual([first]);
  expect(statSync(join(server.backups, first)).mode & 0o077).toBe(0);
  expect((await server.attempt('./items doctor')).output).toContain('Problem: redis-1 does not run');
  // The webhook is still held during the backup.
  await server.run('docker compose pause api && docker compose up --wait --no-deps redis-1');
  expect(await server.follow('backup', 'Back up')).toContain('1 held webhook');
  await server.lose();

  // Its port is taken, so the first attempt stops after Redis has started.
  using taken = await Relay.start(null);
  const stopped = await server.attempt(
    `docker run --rm ${repository}:${version} unpack | tar -x && ./items restore ${server.backups}`,
    { PORT: taken.port },
  );
  expect(stopped).toMatchObject({ code: 1, output: expect.stringContaining('To go on, run it again') as string });
  await expectRestored(1);
  await sender.send();
  await expectWhole();
  const stats = await server.run('./items stats --json', { ITEMS_API_KEY: apiKey });
  expect(JSON.parse(stats)).toMatchObject({ stored: sender.acknowledged.size });
  expect(await server.run('./items erase --now')).toMatch(/^Complete: /m);
  expect(await server.run('./items archive verify')).toContain('The archive is whole');
  expect(sender.turnedAway).toEqual([]);
});

test.skipIf(!HAS_GARAGE)(
  'with a bucket: the restore has what came after the backup; then update, roll back, grow and scale',
  LONG,
  async () => {
    const server = await openServer();
    const settings = await bucketSettings();
    const { sender, expectWhole, expectRestored } = await server.install(
      (commands) => `${commands.trimEnd()} ${settings}`,
    );
    await sender.during(() => server.follow('backup', 'Back up'));
    await sender.during(() => server.follow('backup', 'Test a backup'));
    await expectWhole();
    // At a stop, the archiver finishes the journal. Otherwise the test would depend on its lag.
    await server.run('docker compose stop api');
    await server.lose();

    await expectRestored();
    // As on Kubernetes.
    const check = `docker run --rm ${repository}:${LATER} update-check | docker compose exec -T api sh`;
    expect(await server.run(check)).toMatch(/^(No change since \S+ affects|\d+ changes? affects?) /m);
    await sender.during(async () => {
      expect(await server.follow('operations', 'Update')).toContain(`The service runs version ${LATER}.`);
      expect((await server.attempt('./items status')).output).toMatch(new RegExp(`^Version +${LATER}`, 'm'));
      await server.run(
        `./items update ${version} && test ! -e ops/later && grep -x IMAGE=${repository}:${version} .env`,
      );
      await server.follow('scaling', 'From the small deployment');
    });
    expect(
      (await server.run('docker compose up --wait >/dev/null 2>&1; docker compose ps --quiet api')).trim().split('\n'),
    ).toHaveLength(3);
    await expectWhole();
    expect(sender.turnedAway).toEqual([]);
  },
);

test('a Sentinel deployment is backed up, proved and restored', LONG, async () => {
  const server = await openServer();
  const { sender, expectWhole, expectRestored } = await server.install((commands) => commands.replace(' --small', ''));
  await sender.during(() => server.follow('backup', 'Back up'));
  await server.follow('backup', 'Back up');
  expect(await server.follow('backup', 'Test a backup')).toContain(`brings back ${sender.acknowledged.size} items`);
  await server.lose();

  await expectRestored();
  expect(await server.run('./items erase --now')).toMatch(/^Complete: /m);
  await server.run('docker compose run --rm -T operator sh /ops/redis/settled.sh 2 && docker compose kill redis-1');
  await sender.send();
  await expectWhole();
});

test(
  'the ./items of the last release updates to this image, and the backup of an update restores',
  LONG,
  async ({ skip }) => {
    const commit = commitOf(VERSIONS[0] ?? '') ?? skip('the git history does not have the last release');
    const released = `${repository}:released`;
    const build = `git -C "$ROOT" archive ${commit} | tar -x && docker build --quiet --tag ${released} .`;
    await succeeded(shell(build, temporaryFolder('released'), { ROOT }));
    const server = await openServer();
    const { sender, expectWhole } = await server.install((commands) => commands.replace('IMAGE', released));
    const nginxDefinition = () => server.run('docker compose config --hash nginx');
    async function update(args: string): Promise<string> {
      const former = await nginxDefinition();
      const output = await sender.during(() => server.run(`./items update ${args}`));
      const isSameNginx = (await nginxDefinition()) === former;
      // A changed nginx needs a new container, and its port is closed once while that starts (docs/operations.md).
      const created = await server.run(`docker inspect --format '{{.Created}}' $(docker compose ps --quiet nginx)`);
      const gap = sender.turnedAway.splice(0);
      expect(gap).toMatchObject(isSameNginx ? [] : gap.map((_, i) => ({ n: gap[0]!.n + i, status: 0 })));
      expect(gap[0]?.atMs ?? Infinity).toBeGreaterThan(Date.parse(created.trim()));
      return output;
    }
    expect(await update(version)).toContain('Not checked: ');
    expect(await update(`${released} --back`)).toContain('Rolling back');
    await update(version);
    const check = await server.run(`./items update v${LATER} --check`, { REDIS_IMAGE: 'redis:99.0.0' });
    expect(check).toMatch(/^Cannot be undone: Redis changes from redis:\S+ to redis:99\.0\.0/m);
    expect(check).not.toContain('No change');
    expect(await server.run(`./items update v${LATER}`)).toContain('Deleted the older backup');
    await expectWhole();
    await server.run(`cp -pR backups ${server.backups}`);
    const backups = readdirSync(server.backups).toSorted();
    expect(backups).toHaveLength(3);
    await server.lose();

    const text = readFileSync(join(server.backups, backups.at(-1) ?? '', 'RESTORE.txt'), 'utf8');
    const commands = text.match(/^ {2}.*\n/gm)?.join('') ?? '';
    const restored = await server.run(commands.replace(join(server.dir, 'backups'), server.backups));
    expect(restored).toContain(`Restored ${sender.acknowledged.size.toLocaleString('en')} items`);
    await expectWhole();
  },
);
