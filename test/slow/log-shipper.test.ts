// The recipe "Log shippers" of docs/import.md with the real syslog-ng. Only its file, URL and API key are replaced.
// What it reports as written is saved, once.
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { findProgram } from '../../stack/engine.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { Part } from '../../stack/part.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const [daemon, control] = [findProgram('syslog-ng'), findProgram('syslog-ng-ctl')];
const section = readFileSync(join(ROOT, 'docs/import.md'), 'utf8').split('\n## Log shippers\n')[1] ?? '';
const [sources = '', recipe = ''] = Array.from(section.matchAll(/^```\w+\n(.*?)^```$/gms), ([, text]) => text);
const PATIENT = { timeoutMs: 180_000, everyMs: 200 };

async function startService() {
  const dir = temporaryFolder('shipped');
  const env = { SOURCES_FILE: join(dir, 'sources.json'), API_KEYS_FILE: join(dir, 'api-keys.json') };
  writeFileSync(env.SOURCES_FILE, sources);
  const create = ['src/operator/keys/main.ts', 'create', '--client', 'shipper', '--file', env.API_KEYS_FILE];
  const [apiKey = ''] = /items_\S+/.exec(execFileSync(process.execPath, create, { cwd: ROOT, encoding: 'utf8' })) ?? [];
  return { stack: await openStack({ dir: join(dir, 'stack'), instances: 2, downAfterMs: 1_000, env }), apiKey };
}

async function startShipper(url: string, apiKey: string) {
  const dir = temporaryFolder('shipper');
  const [file, socket, config] = [join(dir, 'app.ndjson'), join(dir, 'control'), join(dir, 'syslog-ng.conf')];
  writeFileSync(file, '');
  writeFileSync(
    config,
    recipe.replace('/var/log/app.ndjson', file).replace('https://hooks.example.com', url).replace('API_KEY', apiKey),
  );
  const own = ['-f', config, '-c', socket, '-R', join(dir, 'persist'), '-p', join(dir, 'pid')];
  const shipper = new Part({
    launcher: new LocalLauncher(join(dir, 'logs')),
    command: {
      name: 'syslog-ng',
      argv: [daemon!, '--foreground', '--stderr', '--no-caps', ...own],
      env: {},
      dir,
      reads: [],
    },
    isReady: async () => existsSync(socket),
    stopGraceMs: 5_000,
  });
  await opened(shipper);
  await shipper.start();
  await shipper.ready();

  /** The shipper's own count of lines. */
  const reported = async (counter: 'written' | 'dropped'): Promise<number> => {
    const { stdout } = await promisify(execFile)(control!, ['stats', '-c', socket]);
    return Number(new RegExp(`^dst\\.http;.*;${counter};(\\d+)$`, 'm').exec(stdout)?.[1]);
  };
  const untilDone = (lines: number) =>
    waitFor(async () => (await reported('written')) + (await reported('dropped')) === lines, {
      ...PATIENT,
      what: 'syslog-ng did not send all lines',
    });
  const untilItLogs = (text: string, times: number) => {
    const count = () => readFileSync(shipper.logPath, 'utf8').split(text).length;
    const before = count();
    return waitFor(() => count() >= before + times, { ...PATIENT, what: `syslog-ng did not log ${text}` });
  };
  return { file, reported, untilDone, untilItLogs };
}

beforeEach(({ skip }) =>
  skip(daemon === undefined, 'syslog-ng is not installed; run "sh stack/bootstrap.sh --shipper"'),
);

test('what syslog-ng reports as written is saved once, through every fault', async () => {
  const { stack, apiKey } = await startService();
  const { file, reported, untilDone, untilItLogs } = await startShipper(stack.url, apiKey);
  const client = new ItemsClient({ baseUrl: stack.url, apiKey });

  /** Every line of the file, in its order. */
  const ledger: string[] = [];
  const append = (lines: readonly string[]): void => {
    ledger.push(...lines);
    appendFileSync(file, lines.map((line) => `${line}\n`).join(''));
  };
  const log = (count: number): void =>
    append(
      Array.from({ length: count }, (_, i) =>
        JSON.stringify({ id: ledger.length + i, user: 'Jürgen', event: 'login' }),
      ),
    );
  const saved = async (): Promise<string[]> =>
    (await Array.fromAsync(client.list()))
      .flatMap(({ items }) => items)
      .map(({ content }) => (typeof content === 'string' ? content : JSON.stringify(content)));
  const expectAllSavedOnce = async (): Promise<void> => {
    await untilDone(ledger.length);
    expect(await reported('dropped')).toBe(0);
    expect((await saved()).toSorted()).toEqual([...new Set(ledger)].toSorted());
  };

  // A batch of one line, then repeated and broken lines among new ones.
  log(1);
  await expectAllSavedOnce();
  log(700);
  append([...ledger.slice(0, 300), '{"id":NaN}', 'a line of text', ledger[5]!]);
  log(50);
  await expectAllSavedOnce();

  // The master dies while batches are on their way.
  const master = await stack.redis.masterNode();
  const before = ledger.length;
  log(8_000);
  await waitFor(async () => (await reported('written')) > before, {
    ...PATIENT,
    everyMs: 10,
    what: 'nothing was sent',
  });
  await master.kill();
  log(1_000);
  await expectAllSavedOnce();
  await master.start();
  await master.ready();

  // Redis is full.
  const next = await stack.redis.masterNode();
  const [, limit = ''] = (await askRedis(next, ['CONFIG', 'GET', 'maxmemory'])) as string[];
  await askRedis(next, ['CONFIG', 'SET', 'maxmemory', '1']);
  const written = ledger.length;
  log(1_200);
  await untilItLogs("status_code='507'", 4);
  expect(await reported('written')).toBe(written);
  await askRedis(next, ['CONFIG', 'SET', 'maxmemory', limit]);
  await expectAllSavedOnce();

  // All instances hang. They get to this batch later, beside its retry.
  for (const instance of stack.instances) instance.pause();
  log(600);
  await untilItLogs('trying again', 1);
  for (const instance of stack.instances) instance.resume();
  await expectAllSavedOnce();
});

test('it drops nothing after many 504s of a proxy', async () => {
  let requests = 0;
  await using proxy = createServer((request, response) => {
    request.resume().on('end', () => response.writeHead(++requests > 5 ? 200 : 504, { connection: 'close' }).end());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { file, reported, untilDone } = await startShipper(
    `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    'key',
  );
  appendFileSync(file, '{"id":1}\n');
  await untilDone(1);
  expect([await reported('dropped'), requests]).toEqual([0, 6]);
});
