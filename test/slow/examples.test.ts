// The programs in examples/, with the worker's steps of docs/tutorial.md. console-setup.test.ts has those in the browser.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { expect, test } from 'vitest';
import { NotInstalled } from '../../bench/not-installed.ts';
import { startPostgres } from '../../bench/postgres-server.ts';
import { Workshop } from '../../bench/workshop.ts';
import { ItemsClient } from '../../client/index.ts';
import { optionalProgram } from '../../stack/optional-program.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd, opened } from '../support/ending.ts';
import { openStack } from '../support/open-stack.ts';

const run = promisify(execFile);
const workshop = await opened(Workshop.open());
const handlerPort = await workshop.ports.get('handler');
const keys = join(workshop.dir, 'keys');
cpSync(join(ROOT, 'examples/keys'), keys, { recursive: true });
const SUBSCRIPTIONS_FILE = join(keys, 'subscriptions.json');
writeFileSync(SUBSCRIPTIONS_FILE, readFileSync(SUBSCRIPTIONS_FILE, 'utf8').replace(':3000', `:${handlerPort}`));
const stack = await openStack({
  instances: 1,
  push: true,
  env: { SOURCES_FILE: join(keys, 'sources.json'), SUBSCRIPTIONS_FILE },
});
const options = (env = {}) => ({ cwd: ROOT, env: { ...process.env, ITEMS_URL: stack.url, ...env } });

const stateOfReports = async () => (await fetch(`${stack.url}/v1/subscriptions/reports`)).json();
const items = (...args: string[]) => run(process.execPath, ['client/cli/main.ts', ...args], options());

/** Starts an example, and returns what it has printed so far. */
function start(program: string, args: string[], env = {}): () => string {
  const child = spawn(program, args, options(env));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
  const ended = once(child, 'close');
  atEnd(async () => void (child.kill('SIGKILL'), await ended));
  return () => output;
}

/** Sends an event until it is acknowledged, as Stripe does. */
const send = (...args: string[]) =>
  waitFor(
    async () => {
      const { stdout } = await run(process.execPath, ['examples/send-stripe-event.mjs', ...args], options());
      return stdout.startsWith('20') && (JSON.parse(stdout.slice(4)) as { id: string; isDuplicate: boolean });
    },
    { what: 'the event was not acknowledged' },
  );

test('an unchanged Stripe handler accepts what is pushed to it', async () => {
  const output = start(process.execPath, ['examples/stripe-handler.mjs'], { PORT: `${handlerPort}` });
  await waitFor(() => fetch(`http://127.0.0.1:${handlerPort}`).then(Boolean, () => false), { what: 'no handler' });
  await send('evt_pushed', '1');
  await expect.poll(output).toContain('evt_pushed: charge.succeeded for order 1');
});

test('the consumer in Python takes and confirms items', async ({ skip }) => {
  await run('python3', ['--version']).catch(() => skip('there is no python3'));
  const output = start('python3', ['examples/consumer.py', 'reports']);
  const { id } = await send('evt_python', '2');
  await expect.poll(output).toContain(`${id} payments charge.succeeded`);
  await expect.poll(stateOfReports).toMatchObject({ unread: 0, leased: 0, waiting: 0 });
});

test('the example for PowerShell in docs/api.md saves whole orders, and fails if they are rejected', async ({
  skip,
}) => {
  const pwsh = optionalProgram('pwsh') ?? skip('there is no PowerShell; sh stack/bootstrap.sh --shipper installs it');
  const [, example = ''] = /```powershell\n([^]*?)```/.exec(readFileSync(join(ROOT, 'docs/api.md'), 'utf8')) ?? [];
  const runExample = (script: string) => {
    const path = join(workshop.dir, 'example.ps1');
    writeFileSync(path, script.replace('http://127.0.0.1:8080', stack.url));
    const env = { POWERSHELL_TELEMETRY_OPTOUT: '1', POWERSHELL_UPDATECHECK: 'Off', HOME: workshop.dir };
    return run(pwsh, ['-NoProfile', '-NonInteractive', '-File', path], options(env));
  };
  expect((await runExample(example)).stdout).toContain('saved 50, duplicates 0');
  expect((await runExample(example)).stdout).toContain('saved 0, duplicates 50');
  const { item } = await new ItemsClient({ baseUrl: stack.url }).lookup(undefined, { dedupKey: 'order 7' });
  expect(item).toMatchObject({ content: { id: 7, lines: [{ name: 'Käse', count: 2 }] } });
  await expect(runExample(example.replace('"order $($_.id)"', '$_.id'))).rejects.toThrow('validation-failed');
});

test('the worker books each order once, and a failed one after its cause is mended', async ({ skip }) => {
  const { url } = await startPostgres(workshop).catch((error: Error) => {
    if (error instanceof NotInstalled) return skip(error.message);
    throw error;
  });
  const database = new pg.Client(url);
  await database.connect();
  atEnd(() => database.end());
  const output = start(process.execPath, ['examples/postgres-worker.mjs'], { DATABASE_URL: url });
  const first = await send('evt_1', '4711');
  await expect.poll(output).toContain('order 4711: booked');
  expect(await send('evt_1', '4711')).toEqual({ id: first.id, isDuplicate: true });
  await send('evt_2', '4711');
  await expect.poll(output).toContain('order 4711: was booked before');

  const { id } = await send('evt_3', '4712', 'chf');
  await expect.poll(output).toMatch(/order 4712: .*known_currency/);
  await expect.poll(async () => (await items('deliveries', 'evt_3')).stdout).toContain('known_currency');
  await database.query('ALTER TABLE payments DROP CONSTRAINT known_currency');
  // The exit code is not 0 if a worker has the item at this moment.
  await waitFor(() => items('resend', 'billing', id).then(Boolean, () => false), { what: 'it was not sent again' });
  await expect.poll(output).toContain('order 4712: booked');
  const { rows } = await database.query("SELECT * FROM payments WHERE order_number LIKE '47%' ORDER BY 1");
  expect(rows).toEqual([
    { order_number: '4711', cents: 4990, currency: 'eur' },
    { order_number: '4712', cents: 4990, currency: 'chf' },
  ]);
});
