// The standalone image by the manual, word for word. Only names, ports and folders differ. A ledger notes every webhook.
import { execFile, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { familyMegabytes } from '../../bench/footprint.ts';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { dockerAnswers, needDocker } from '../support/compose.ts';
import { atEnd, opened, whenWeHaveEnded } from '../support/ending.ts';
import { ledgerSender } from '../support/ledger-sender.ts';
import { commandsOf, operatorsClone } from '../support/operator.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();
const LONG = { timeout: 1_800_000 };
const SLOWLY = { interval: 1_000 };
const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
const LATER = '99.0.0';
const repository = `items-test-${randomBytes(4).toString('hex')}`;
const [image, laterImage] = [`${repository}:standalone`, `${repository}:later`];
const API_KEY = /items_[a-z0-9]{12}_[\w-]{43}/g;
const OWN_KEY = `items_${'a'.repeat(12)}_${'b'.repeat(43)}`;
const CONTENT = 'saved-by-the-first';
const HANDLER = `require("node:http").createServer(async (request, response) => {
  response.end(void console.log(await require("node:stream/consumers").text(request)));
}).listen(3000)`;

const attempt = (commands: string, cwd = ROOT): Promise<{ code: number; output: string }> =>
  new Promise((resolve) => {
    const child = execFile('sh', ['-ec', `exec 2>&1\n${commands}`], { cwd, maxBuffer: 2 ** 26 }, (error, output) =>
      resolve({ code: error === null ? 0 : Number(error.code), output }),
    );
    child.stdin?.end();
  });

async function run(commands: string, cwd?: string): Promise<string> {
  const { code, output } = await attempt(commands, cwd);
  expect(code, `${commands}\n${output}`).toBe(0);
  return output.trim();
}

async function expectRefusal(commands: string, reason: string): Promise<void> {
  expect(await attempt(commands)).toEqual({ code: 1, output: expect.stringContaining(reason) as string });
}

async function expectLittleMemory(pid: number): Promise<void> {
  // Only root can read the memory of another user's processes, and only on the machine of the engine.
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return;
  await expect.poll(() => familyMegabytes(pid), SLOWLY).toBeLessThan(250);
  // Less would mean that the processes were not found.
  expect(familyMegabytes(pid)).toBeGreaterThan(50);
  console.log(`Idle memory: ${Math.round(familyMegabytes(pid))} MB`);
}

const removeOurs = `docker ps -aq --filter name=${repository} | xargs docker rm --force
docker volume ls -q --filter name=${repository} | xargs docker volume rm
docker network ls -q --filter name=${repository} | xargs docker network rm`;
whenWeHaveEnded(`${removeOurs}\ndocker rmi --no-prune ${laterImage} ${image}`);

beforeAll(async () => {
  if (!dockerAnswers()) return;
  // STANDALONE_IMAGE names one that is built already.
  const built = process.env['STANDALONE_IMAGE'];
  const build = commandsOf('install.md', 'Run one container').replace('item-integration:standalone', image);
  await run(built === undefined ? build : `docker tag ${built} ${image}`);
  await run(`docker build --quiet --tag ${laterImage} - <<'END'
FROM ${image}
USER root
RUN sed -i 's/"version": "${version}"/"version": "${LATER}"/' package.json
USER node
END`);
}, LONG.timeout);

async function openServer() {
  const folder = temporaryFolder('standalone');
  chmodSync(folder, 0o755);
  // What a container has written can belong to another user than the one who runs the test.
  const giveTo = (owner: string, path = ''): string =>
    `docker run --rm --user 0 --entrypoint chown -v ${folder}:/mnt ${image} -R ${owner} /mnt/${path}`;
  const takeBack = giveTo(`${process.getuid?.()}:${process.getgid?.()}`);
  atEnd(() => spawnSync('sh', ['-c', `${removeOurs}\n${takeBack}`]));
  const name = `${repository}-items`;
  const port = await (await opened(Ports.reserve())).get('nginx');
  const url = `http://127.0.0.1:${port}`;
  const logs = (of = name): Promise<string> => run(`docker logs ${of}`);
  const inspect = (field: string, of = name): Promise<string> => run(`docker inspect --format '{{${field}}}' ${of}`);
  async function untilHealthy(of = name): Promise<void> {
    await expect.poll(() => inspect('.State.Health.Status', of), SLOWLY).toBe('healthy');
  }
  /** `count`: the starts of this container so far. */
  async function untilStarted(of = name, count = 1): Promise<void> {
    await expect.poll(async () => (await logs(of)).split('The console is at').length - 1, SLOWLY).toBe(count);
  }
  return { folder, giveTo, takeBack, name, port, url, logs, inspect, untilHealthy, untilStarted };
}

test('it is killed, updated, restored and moved to Compose, and keeps every webhook', LONG, async () => {
  const { folder, giveTo, takeBack, name, port, url, logs, inspect, untilHealthy, untilStarted } = await openServer();
  const backups = join(folder, 'backup');
  const options = `--memory 512m --memory-swap 512m --network ${name} -e PUSH_TARGETS=private:handler`;
  const commands = (page: string, heading: string, block = 0, tag = image): string =>
    commandsOf(page, heading, block)
      .replace(/^install -d .*/m, `mkdir -p ${backups} && ${giveTo('1000:1000', 'backup')}`)
      .replace('docker run -d', `docker run -d ${options}`)
      .replace(/docker run --rm(?= -v items)/, `docker run --rm ${options}`)
      .replace('127.0.0.1:8080:', `127.0.0.1:${port}:`)
      .replaceAll(/(?<=(?:--name|-v|exec|stop|rm) )items\b/g, name)
      .replace('/mnt/backup:', `${backups}:`)
      .replace('item-integration:standalone', tag);
  const start = async (tag: string): Promise<void> => {
    await run(commands('install.md', 'Run one container', 1, tag));
    await untilStarted();
  };
  const items = (words: string): Promise<string> => run(`docker exec ${name} items ${words}`);

  await run(`docker network create ${name}
docker run -d --name ${name}-handler --network ${name} --network-alias handler --no-healthcheck --entrypoint node ${image} -e '${HANDLER}'`);
  await start(image);
  await untilHealthy();
  const [apiKey = '', ...others] = (await logs()).match(API_KEY) ?? [];
  expect(others).toEqual([]);
  expect((await fetch(`${url}/v1/items`)).status).toBe(401);
  expect(await (await fetch(`${url}/console`)).text()).toContain('<script');
  // Sockets that listen (0A) on another address than 127.0.0.1 or Docker's DNS at 127.0.0.11: only port 8080.
  const open = (await run(`docker exec ${name} cat /proc/net/tcp`)).match(/\w{8}:\w{4}(?= 0+:0+ 0A)/g);
  expect(open?.filter((address) => !address.includes('00007F:'))).toEqual(['00000000:1F90']);

  const sender = ledgerSender(url, apiKey);
  await sender.connect('http://handler:3000/hooks');
  const acknowledgedMore = async (): Promise<void> => {
    const { size } = sender.acknowledged;
    await expect.poll(() => sender.acknowledged.size).toBeGreaterThan(size + 3);
  };
  const undelivered = async (): Promise<number[]> => {
    const delivered = await logs(`${name}-handler`);
    return [...sender.acknowledged.keys()].filter((n) => !delivered.includes(`{"n":${n}}`));
  };
  await sender.during(async () => {
    await acknowledgedMore();
    await run(`docker kill ${name} && docker start ${name}`);
    await untilStarted(name, 2);
    await acknowledgedMore();
    expect((await logs()).match(API_KEY)).toEqual([apiKey]);
    expect(await logs()).toMatch(/^\{"time".*"request":"POST \/v1\/sources\/shop/m);

    await run(commands('operations.md', 'Update the container'));
    await start(laterImage);
    await acknowledgedMore();
  });
  await sender.expectAllKept();
  await expect.poll(undelivered, SLOWLY).toEqual([]);
  expect(await items('status')).toContain(LATER);
  await expectLittleMemory(Number(await inspect('.State.Pid')));

  const backedUp = await run(commands('backup.md', 'Back up the container'));
  expect(backedUp).toContain('The drill passed');
  expect(backedUp).toContain('docker exec NAME items backup /backup --keep 14');
  const restore = commands('backup.md', 'Restore the container', 0, laterImage);
  await expectRefusal(restore, 'A container runs on this volume');
  await run(`docker stop ${name}`);
  // Docker would have killed it after ten seconds.
  expect([await inspect('.State.ExitCode'), await inspect('.State.OOMKilled')]).toEqual(['0', 'false']);
  await expectRefusal(restore, '/data is not empty');
  await expectRefusal(`docker run --rm -v ${name}:/data ${image}`, `Version ${LATER} has used this volume`);

  await run(`docker rm ${name} && docker volume rm ${name}`);
  expect(await run(restore)).toContain('Restored');
  await expectRefusal(`docker run --rm -v ${name}:/data ${image}`, `Version ${LATER} has used this volume`);
  await start(laterImage);
  expect(await logs()).not.toMatch(API_KEY);
  await sender.during(acknowledgedMore);
  await sender.expectAllKept();
  await expect.poll(undelivered, SLOWLY).toEqual([]);

  await run(commands('backup.md', 'Back up the container').replace(' --drill', ''));
  await run(`docker stop ${name} && ${takeBack}`);
  const compose = await operatorsClone({ PORT: `${port}`, MONITORING: '0' });
  // The version of the backup, and its port for the ledger. The settings of the clone stand in for defaults.
  const settings = Object.entries({ ...compose.env, PORT: port }).map((pair) => pair.join('='));
  await compose.run(`sed -i.old 's/"version": "${version}"/"version": "${LATER}"/' package.json && rm .env
export ${settings.join(' ')}
${commandsOf('install.md', 'Move to Compose').replace('/mnt/backup', backups)}`);
  await sender.expectAllKept();
});

test('a second container waits for the volume, and takes over', LONG, async () => {
  const { folder, name, port, url, logs, inspect, untilHealthy, untilStarted } = await openServer();
  const file =
    /^### On a platform$[^]*?^```yaml\n([^]*?)^```$/m.exec(readFileSync(join(ROOT, 'docs/install.md'), 'utf8'))?.[1] ??
    '';
  const edited = file.replace('item-integration:standalone', image).replace("'8080:", `'127.0.0.1:${port}:`);
  writeFileSync(join(folder, 'compose.yaml'), edited);
  await run(`docker compose --project-name ${name} up --detach`, folder);
  const [first, second, third] = [`${name}-items-1`, `${name}-second`, `${name}-third`];
  await untilStarted(first);
  const [printedKey] = (await logs(first)).match(API_KEY) ?? [];
  const headers = { authorization: `Bearer ${printedKey}`, 'content-type': 'application/json' };
  const saved = await fetch(`${url}/v1/items`, { method: 'POST', headers, body: JSON.stringify({ content: CONTENT }) });
  const { id } = (await saved.json()) as { id: string };

  for (const other of [second, third]) {
    await run(`docker run -d --name ${other} -v ${name}_items:/data -e PORT=9000 -e ADMIN_API_KEY=${OWN_KEY} ${image}`);
    await untilHealthy(other);
    expect(await logs(other)).toMatch(/^Waiting: another container uses the volume[^\n]*$/);
  }
  await run(`docker stop ${third}`);
  expect(await inspect('.State.ExitCode', third)).toBe('0');
  await run(`docker kill ${first}`);
  await untilStarted(second);
  expect(await logs(second)).not.toMatch(API_KEY);
  await run(`docker exec ${second} bash /app/ops/container/healthy.sh`);
  expect(await run(`docker exec ${second} items get ${id}`)).toContain(CONTENT);
  const withFormerKey = await attempt(`docker exec -e ITEMS_API_KEY=${printedKey} ${second} items get ${id}`);
  expect(withFormerKey.output).toContain('401 unauthorized');
  const findContent = `docker exec ${second} grep -rl ${CONTENT} /data/redis/redis-1/appendonlydir`;
  await run(findContent);
  await run(`docker exec ${second} items erase ${CONTENT} --only ${id} --yes`);
  expect(await run(`docker exec ${second} ls /data`)).toMatch(/^erasure-.*\.json$/m);
  await run(`docker exec ${second} items erase --now`);
  expect(await attempt(findContent)).toEqual({ code: 1, output: '' });
});

test('it names the fix for a folder of another user, and for a missing volume', LONG, async () => {
  const { folder, giveTo, name, logs, untilStarted } = await openServer();
  mkdirSync(join(folder, 'data'));
  await run(giveTo('0:0', 'data'));
  const mount = `-v ${folder}/data:/data`;
  await expectRefusal(`docker run --rm ${mount} ${image}`, 'sudo chown -R 1000:1000 FOLDER');
  await expectRefusal(`docker run --rm --read-only ${image}`, 'no volume is mounted there');
  for (const memory of ['', '--tmpfs /data:uid=1000'])
    await expectRefusal(`docker run --rm ${memory} ${image}`, 'is not a volume on a disk');
  await expectRefusal(`docker run --rm -v /data -e AUTH=off ${image}`, 'never runs without API keys');
  await expectRefusal(`docker run --rm -v /data -e PUBLIC_URL=nonsense ${image}`, 'PUBLIC_URL');

  await run(`docker run -d --name ${name}-root --user 0 ${mount} ${image}`);
  await untilStarted(`${name}-root`);
  const users = (await run(`docker top ${name}-root -o pid,uid,comm`)).match(/\d+(?= +(node|Main|nginx|redis|tini))/g);
  expect(new Set(users)).toEqual(new Set(['1000']));
  expect(await logs(`${name}-root`)).not.toMatch(/cannot open/);
  expect(await run(`docker exec ${name}-root items key list`)).toContain('admin');
  await run(`docker rm --force ${name}-root`);
});
