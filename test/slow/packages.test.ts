// The packages of the client and of the service: built, installed into empty projects, and used there.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { zstdCompressSync } from 'node:zlib';
import { expect, onTestFailed, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { hasBrowser, openPage } from '../support/browser.ts';
import { opened, spawnForTest } from '../support/ending.ts';
import { ScriptedService } from '../support/scripted-service.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const TSC = join(ROOT, 'node_modules/.bin/tsc');
/** Without ours: with the Node of the machine, if there is one. */
const PATH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter((folder) => !folder.includes('node_modules'))
  .join(delimiter);
const service = await ScriptedService.start();

/** An empty project with a package that `npm pack` makes. */
async function projectWith(...options: string[]) {
  const dir = temporaryFolder('package');
  const run = async (program: string, ...args: string[]): Promise<string> => {
    const env = { ...process.env, PATH, HOME: dir, ITEMS_URL: service.url, npm_config_cache: undefined };
    return (await promisify(execFile)(program, args, { cwd: dir, env })).stdout;
  };
  const pack = ['pack', ...options, '--pack-destination', dir];
  const { stdout } = await promisify(execFile)('npm', pack, { cwd: ROOT });
  const archive = `./${stdout.trim().split('\n').at(-1)}`;
  await run('npm', 'init', '--yes');
  await run('npm', 'install', '--no-audit', '--prefer-offline', archive);
  return { dir, run, archive, write: (name: string, text: string | Buffer) => writeFileSync(join(dir, name), text) };
}

const { dir, run, archive, write } = await projectWith('--workspace', 'client');

test('the client has built code, types and a README, and needs no other package', async () => {
  expect((await run('npm', 'ls', '--all', '--parseable')).trim().split('\n')).toHaveLength(2);
  const files = await run('tar', '-tzf', archive);
  const wanted = ['README.md', 'LICENSE', 'dist/index.js', 'dist/index.d.ts'].map((file) => `package/${file}`);
  expect(files.trim().split('\n')).toEqual(expect.arrayContaining(wanted));
  expect(files).not.toMatch(/[^d]\.ts$/m);
});

test('the program in its README saves an item and takes it from a subscription', async () => {
  const [, program = ''] = /^```js\n([^]+?)^```$/m.exec(readFileSync(join(ROOT, 'client/README.md'), 'utf8')) ?? [];
  expect(program.trim().split('\n').length).toBeLessThanOrEqual(12);
  write('app.mjs', program.replace('http://localhost:8080', service.url).replace(/^}$/m, '  process.exit();\n}'));
  expect(await run('node', 'app.mjs')).toMatch(/^saved \S+\n\{ order: 42, total: '9.99' \}\n$/);
});

test('CommonJS can load it', async () => {
  const program = `const { ItemsClient } = require('item-integration-client');
    new ItemsClient({ baseUrl: '${service.url}' }).save('from CommonJS').then(({ kind }) => console.log(kind));`;
  expect(await run('node', '--eval', program)).toBe('saved\n');
});

/** A program in TypeScript that saves `content`. */
const typed = (content: string): string => `
  import { ItemsClient, ProblemError, type BatchResult, type ExpiredItem, type Item } from 'item-integration-client';
  interface Order { id: number; lines?: string[] }
  const order: Order = { id: 1 };
  const client = new ItemsClient({ baseUrl: 'http://localhost:8080', retry: { deadlineMs: 1_000 } });
  const saved: { item: Item | ExpiredItem } = await client.save(${content});
  const { id }: Order = saved.item.content as Order;
  const failed: BatchResult[] = [];
  for await (const result of client.saveStream([order, 'text', 1])) {
    if (result.kind === 'failed') failed.push(result);
  }
  try { await client.get(String(id)); } catch (error) { if (!(error instanceof ProblemError)) throw error; }
  export { failed };`;

function compile(content: string): Promise<string> {
  write('app.mts', typed(content));
  return run(TSC, '--strict', '--noEmit', '--target', 'es2022', '--module', 'nodenext', 'app.mts');
}

test('tsc --strict accepts its types, and finds mistakes with them', async () => {
  await compile('order');
  await expect(compile('undefined')).rejects.toMatchObject({
    stdout: expect.stringContaining("'undefined' is not assignable"),
  });
});

test('its `items` command imports a compressed CSV file', async () => {
  // Both read with libraries that are in the package.
  write('items.csv.zst', zstdCompressSync('id;name\n1;"a;b"\n2;c\n'));
  const output = await run('npx', 'items', 'import', 'items.csv.zst', '--json');
  expect(JSON.parse(output)).toMatchObject({ finished: true, saved: 2 });
});

/** Shows the outcomes of three saves in its title. */
const PAGE = `<!doctype html><script type="module">
  import { ItemsClient } from '/client.js';
  const client = new ItemsClient({ baseUrl: location.origin });
  const kinds = [(await client.save('from a page')).kind];
  for await (const { kind } of client.saveStream(['from a page', 'another'])) kinds.push(kind);
  document.title = kinds;
</script>`;

test.skipIf(!hasBrowser)('a page without a bundler uses it, over plain http too', async () => {
  // Plain http from another host, so there is no crypto.randomUUID.
  const origin = 'http://items.test';
  const bundle = readFileSync(join(dir, 'node_modules/item-integration-client/dist/index.js'), 'utf8');
  const { page, seen } = await openPage();
  await page.route(`${origin}/**`, async (route) => {
    const { pathname, search } = new URL(route.request().url());
    if (pathname === '/') await route.fulfill({ contentType: 'text/html', body: PAGE });
    else if (pathname === '/client.js') await route.fulfill({ contentType: 'text/javascript', body: bundle });
    else await route.fulfill({ response: await route.fetch({ url: `${service.url}${pathname}${search}` }) });
  });
  await page.goto(origin);
  await expect.poll(() => page.title()).toBe('saved,duplicate,saved');
  expect(seen.errors).toEqual([]);
});

/** Whether a process of this group is left. */
function isRunning(group: number): boolean {
  try {
    return process.kill(-group, 0);
  } catch {
    return false;
  }
}

const project = await projectWith();

test('the service starts everything, rebuilds Redis from its archive, and brings the client and the items command', async () => {
  expect(await project.run('tar', '-tzf', project.archive)).toContain('package/docs/runbook.md');
  const port = await (await opened(Ports.reserve())).get('nginx');
  const url = `http://127.0.0.1:${port}`;
  const isReady = async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok === true;
  const program = `import { ItemsClient } from 'item-integration-client';
    console.log((await new ItemsClient({ baseUrl: '${url}' }).save({ order: 17 })).kind);`;
  let said = '';
  onTestFailed(() => console.error(said));
  for (const [start, outcome] of Object.entries({ first: 'saved', restart: 'duplicate', rebuild: 'duplicate' })) {
    const options = { cwd: project.dir, env: { ...process.env, PATH } };
    const up = spawnForTest('npx', ['item-integration', 'up', '--port', `${port}`], options);
    for (const output of [up.stdout, up.stderr]) output?.on('data', (piece) => (said += piece));
    await expect.poll(isReady).toBe(true);
    expect(await (await fetch(url)).text()).toContain('<div id="app"');
    expect(await (await fetch(`${url}/manual/runbook`)).text()).toContain('id="datalost"');
    expect((await fetch(`${url}/assets/text.woff2`)).status).toBe(200);
    expect(await project.run('node', '--input-type=module', '--eval', program)).toBe(`${outcome}\n`);
    const exported = await project.run('npx', 'items', 'export', '--content-only', '--url', url);
    expect(exported).toBe('{"content":{"order":17}}\n');
    process.kill(-up.pid!, 'SIGTERM');
    await once(up, 'exit');
    // npx ends first. The next start needs the ports of all programs.
    await expect.poll(() => isRunning(up.pid!)).toBe(false);
    expect(await isReady()).toBe(false);
    if (start === 'restart') rmSync(join(project.dir, 'items-data/redis'), { recursive: true });
  }
  const verify = ['item-integration', 'archive', 'verify', '--data', 'items-data'];
  expect(await project.run('npx', ...verify)).toContain('The archive is whole. Segments have 1 item,');
});

test('under load, its archiver writes segments on threads', async () => {
  const port = await (await opened(Ports.reserve())).get('nginx');
  const options = { cwd: project.dir, env: { ...process.env, PATH, SEAL_THREADS: '2' } };
  const up = spawnForTest('npx', ['item-integration', 'up', '--port', `${port}`, '--keep', 'busy'], options);
  const url = `http://127.0.0.1:${port}`;
  await expect.poll(async () => (await fetch(`${url}/readyz`).catch(() => null))?.ok).toBe(true);
  const log = (): string => readFileSync(join(project.dir, 'busy/logs/archiver-1.log'), 'utf8');
  // Groups of digits are quickly saved, and slowly sealed.
  const numbers = '12 34 56 78 90;'.repeat(1_000);
  const post = async (): Promise<string> => {
    const body = JSON.stringify({ content: `${crypto.randomUUID()} ${numbers}` });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`${url}/v1/items`, { method: 'POST', headers, body })).text();
  };
  const logAfterPosts = () => Promise.all(Array.from({ length: 64 }, post)).then(log);
  await expect.poll(logAfterPosts, { interval: 1 }).toMatch(/started sealing thread 1([^]*?sealed a segment){3}/);
  expect(log()).not.toMatch(/thread has failed|has taken over/);
  process.kill(-up.pid!, 'SIGTERM');
  await expect.poll(() => isRunning(up.pid!)).toBe(false);
  const verify = ['item-integration', 'archive', 'verify', '--data', 'busy'];
  expect(await project.run('npx', ...verify)).toContain('The archive is whole.');
});
