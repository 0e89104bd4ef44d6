// items setup: moves entries between folders and the store, against the real routes.
import { createHmac } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addSetupKey } from '../../../src/features/auth/setup-key.ts';
import { readTextFile } from '../../../src/lib/json-file/json-file.ts';
import { readEndpoints } from '../../../src/features/push-request/read-endpoints.ts';
import { readSources } from '../../../src/features/sources/source-file.ts';
import { waitFor } from '../../../stack/wait.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';
import { newKeyFile, openSetupApp } from '../../support/setup-app.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const SIGNING = Buffer.from('the signing secret of the warehouse').toString('base64');
const STRIPE = { verify: { scheme: 'stripe', secretFile: 'stripe.secret' } };
const PUSH = { urlFile: 'url', secretFile: 'hook.secret', authorizationFile: 'auth', headerFiles: { 'X-Key': 'key' } };
const SECRETS = {
  'stripe.secret': '# live\r\nwhsec_of_stripe\r\n',
  'hook.secret': `${SIGNING}\n`,
  url: 'https://warehouse.example/the-secret-path\n',
  auth: 'Bearer the-token\n',
  key: '# of the warehouse\nthe-header\n',
};
const ENTRIES = {
  'sources.json': `{ // ours\n "sources": ${JSON.stringify({ stripe: STRIPE })}, }`,
  'subscriptions.json': `{ "subscriptions": { "hook": {
    "sources": ["stripe"], "where": { "/account": 12345678901234567891 }, "push": ${JSON.stringify(PUSH)} } } }`,
};

function write(files: Record<string, string | object>, folder = temporaryFolder('folder')): string {
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(folder, name), typeof text === 'string' ? text : JSON.stringify(text));
  return folder;
}

async function open(env: Record<string, string> = {}) {
  const opened = await openSetupApp({ env });
  const url = await opened.service.app.listen({ host: '127.0.0.1', port: 0 });
  const secretsOf = (kind: 'sources' | 'subscriptions', name: string) => opened.setup.known.find(kind, name)?.secrets;
  return { ...opened, secretsOf, items: (...args: string[]) => itemsInProcess(url, 'setup', ...args) };
}

const STORED = {
  secrets: [SIGNING],
  url: 'https://warehouse.example/the-secret-path',
  authorization: 'Bearer the-token',
  headers: { 'X-Key': 'the-header' },
};

test('apply shows the differences, stores the secrets of the files, and shows none of them', async () => {
  const { items, store, secretsOf } = await open();
  const folder = write({ ...ENTRIES, ...SECRETS });
  const dry = await items('apply', folder, '--dry-run');
  expect(dry.stdout).toContain(
    'create sources/stripe\n    + verify.scheme: "stripe"\n    + the secrets in its files\n',
  );
  expect(dry.stdout).toContain('+ where./account: "12345678901234567891"');
  expect([dry.code, dry.stdout.includes('!'), store.snapshot.stamp]).toEqual([0, false, '']);

  const applied = await items('apply', folder);
  expect(applied).toEqual({ code: 0, stdout: dry.stdout, stderr: '2 entries changed.\n' });
  expect(secretsOf('sources', 'stripe')?.secrets).toEqual(['whsec_of_stripe']);
  expect(secretsOf('subscriptions', 'hook')).toEqual(STORED);
  const { stdout: history } = await items('history');
  expect(history).toMatch(/anonymous {2}created {2}sources\/stripe\n {4}\+ verify.scheme/);
  for (const text of ['whsec_of', SIGNING, 'the-secret-path', 'the-token', 'the-header'])
    expect(dry.stdout + history).not.toContain(text);
});

test('the client secret of OAuth 2 moves from its file into the store, and stays without the file', async () => {
  const { items, secretsOf } = await open();
  const oauth2 = { url: 'https://login.example/token', clientId: 'items', secretFile: 'client' };
  const push = { url: 'https://erp.example', as: 'original', oauth2 };
  const entries = { 'subscriptions.json': { subscriptions: { erp: { push } } } };
  expect(await items('apply', write(entries))).toMatchObject({ code: 5 });
  expect(await items('apply', write({ ...entries, client: 'the-client-secret\n' }))).toMatchObject({ code: 0 });
  expect(await items('apply', write(entries))).toMatchObject({ code: 0 });
  expect(secretsOf('subscriptions', 'erp')?.clientSecret).toBe('the-client-secret');
  const folder = write({});
  expect((await items('export', folder)).stderr).toContain('erp.push.client-secret');
  expect(readFileSync(join(folder, 'subscriptions.json'), 'utf8')).toContain('"secretFile": "erp.push.client-secret"');
});

test('in CI, without the secret files, they stay; nothing is deleted without --prune', async () => {
  const { items, put, store, secretsOf, setup } = await open();
  const full = write({ ...ENTRIES, ...SECRETS });
  await items('apply', full);
  const [{ stamp }, folder] = [store.snapshot, write(ENTRIES)];
  for (const one of [full, folder])
    expect(await items('apply', one)).toEqual({ code: 0, stdout: '', stderr: 'Nothing differs.\n' });
  expect(store.snapshot.stamp).toBe(stamp);

  await put('/sources/other', { verify: 'none' });
  const { authorizationFile: _, ...push } = PUSH;
  write({ 'subscriptions.json': { subscriptions: { hook: { push } } } }, folder);
  const { stdout } = await items('apply', folder);
  expect(stdout).toMatch(/- sources: \["stripe"\]\n[^]*- the authorization\n.*wider[^]*keep sources\/other/);
  expect(secretsOf('subscriptions', 'hook')).toEqual({ ...STORED, authorization: null });

  rmSync(join(folder, 'subscriptions.json'));
  expect((await items('apply', folder, '--prune')).stdout).toMatch(/^delete sources\/other\n.*\n.*will answer 404/);
  expect(setup.known.entries.map(({ record }) => record.name).toSorted()).toEqual(['hook', 'stripe']);
});

test('--prune leaves a subscription with undelivered events, unless their loss is accepted', async () => {
  const { items, put, deliveries } = await open();
  await put('/subscriptions/shop', { from: 'beginning' });
  deliveries.save('17');
  const prune = ['apply', write({ 'subscriptions.json': { subscriptions: {} } }), '--prune'];
  expect(await items(...prune)).toMatchObject({ code: 5, stderr: expect.stringContaining('--accept-loss') });
  expect(await items(...prune, '--accept-loss')).toMatchObject({ code: 0 });
  expect(await deliveries.state('shop')).toBeNull();
});

test('with a mistake or a missing secret of a push, all of them are named and nothing changes', async () => {
  const { items, store } = await open();
  const sources = { good: { verify: 'none' }, bad: { verfy: 'none' } };
  const folder = write({ ...ENTRIES, 'sources.json': { sources } });
  const { code, stdout } = await items('apply', folder);
  expect(stdout).toMatch(/MISTAKE subscriptions\/hook\n {4}! hook.secret is missing[^]*MISTAKE sources\/bad\n.*verfy/);
  expect([code, store.snapshot.stamp]).toEqual([5, '']);
  const broken = await items('apply', write({ 'sources.json': '{ "sources": {\n "a": {} "b": {} } }' }), '--prune');
  expect(broken).toMatchObject({ code: 2, stderr: expect.stringContaining('sources.json:2: it is not valid JSON') });
  expect((await items('apply', temporaryFolder('empty'), '--prune')).code).toBe(2);
});

test("the service's own folder moves into the store, which takes over without a gap", async () => {
  const folder = write({ ...ENTRIES, ...SECRETS });
  const files = { SOURCES_FILE: join(folder, 'sources.json'), SUBSCRIPTIONS_FILE: join(folder, 'subscriptions.json') };
  const { items, service, setup, deliveries, secretsOf } = await open(files);
  const remove = vi.spyOn(deliveries, 'remove');
  expect((await items('apply', write(ENTRIES))).stdout).toMatch(/MISTAKE sources\/stripe\n.*stripe.secret is missing/);
  const { code, stdout } = await items('apply', folder);
  expect([code, stdout.match(/^ +!.*/gm)]).toEqual([
    0,
    [0, 1].map(() => expect.stringContaining('without a gap') as string),
  ]);

  write({ 'sources.json': { sources: {} }, 'subscriptions.json': { subscriptions: {} } }, folder);
  const statuses = new Set<number>();
  let events = 0;
  const send = async (): Promise<boolean> => {
    const isOver = setup.inFile('sources').size + setup.inFile('subscriptions').size === 0;
    const [body, time] = [JSON.stringify({ id: `evt_${++events}` }), Math.floor(Date.now() / 1_000)];
    const signature = createHmac('sha256', 'whsec_of_stripe').update(`${time}.${body}`).digest('hex');
    statuses.add(
      (await service.post(body, { 'stripe-signature': `t=${time},v1=${signature}` }, '/v1/sources/stripe')).statusCode,
    );
    return isOver;
  };
  await waitFor(send, { what: 'the files were not read again' });
  expect([...statuses]).toEqual([201]);
  expect([secretsOf('subscriptions', 'hook'), remove.mock.calls]).toEqual([STORED, []]);
});

test('export writes files that the service reads once they are filled, and that apply finds unchanged', async () => {
  const { items, put } = await open();
  await items('apply', write({ ...ENTRIES, ...SECRETS }));
  await put('/sources/open', { verify: 'none' });
  const folder = join(temporaryFolder('export'), 'new');
  mkdirSync(folder);
  await items('export', folder, '--dry-run');
  expect(readdirSync(folder)).toEqual([]);
  const filled = {
    'stripe.secret': SECRETS['stripe.secret'],
    'hook.push.secret': SIGNING,
    'hook.push.url': SECRETS.url,
    'hook.push.authorization': SECRETS.auth,
    'hook.push.header.X-Key': SECRETS.key,
  };
  expect((await items('export', folder)).stderr).toContain(
    `fill these files in it: ${Object.keys(filled).join(', ')}\n`,
  );
  write(filled, folder);
  const [sources, subscriptions] = [join(folder, 'sources.json'), join(folder, 'subscriptions.json')];
  expect([...readSources(sources, true, readTextFile).keys()]).toEqual(['open', 'stripe']);
  const endpoints = readEndpoints({ sources, subscriptions, signers: new Map(), allowsLoopback: false }, readTextFile);
  expect(endpoints.get('hook')).toMatchObject({ secrets: [SIGNING], headers: { 'x-key': 'the-header' } });
  for (const action of ['apply', 'export']) expect((await items(action, folder)).stderr).toBe('Nothing differs.\n');
});

test('export keeps the other entries of a folder, its names of files, and a copy with its comments', async () => {
  const { items, put } = await open();
  const folder = write({ ...ENTRIES, ...SECRETS });
  await items('apply', folder);
  await put('/sources/stripe', { verify: { scheme: 'stripe' }, hold: false });
  const text = `// ours\n${JSON.stringify({ sources: { stripe: STRIPE, own: {} } })}`;
  await items('export', write({ 'sources.json': text }, folder));
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  expect(JSON.parse(read('sources.json'))).toEqual({ sources: { stripe: { ...STRIPE, hold: false }, own: {} } });
  expect([read('sources.json.before'), read('subscriptions.json')]).toEqual([text, ENTRIES['subscriptions.json']]);
  await items('export', folder, '--prune');
  expect(read('sources.json')).not.toContain('own');
});

test('secret rolls a secret from standard input, and rekey moves it to a new key', async () => {
  const SETUP_KEY_FILE = newKeyFile();
  const { items, put, secretsOf, setup } = await open({ SETUP_KEY_FILE });
  await put('/sources/stripe', { verify: { scheme: 'stripe' } });
  const stdin = vi.spyOn(process, 'stdin', 'get');
  onTestFinished(() => stdin.mockRestore());
  const secret = async (input: string, ...flags: string[]) => {
    stdin.mockReturnValue(Readable.from([input]) as typeof process.stdin);
    const { code } = await items('secret', 'sources/stripe', ...flags);
    return [code, ...(secretsOf('sources', 'stripe')?.secrets ?? [])];
  };
  expect(await secret('whsec_old\n')).toEqual([0, 'whsec_old']);
  expect(await secret('')).toEqual([2, 'whsec_old']);
  expect(await secret('whsec_new\n', '--keep')).toEqual([0, 'whsec_old', 'whsec_new']);
  expect(await secret('', '--keep')).toEqual([0, 'whsec_new']);

  addSetupKey(SETUP_KEY_FILE);
  await waitFor(() => setup.known.keys.length === 2, { what: 'the new key was not read' });
  expect((await items('rekey', '--dry-run')).code).toBe(2);
  expect((await items('rekey')).stdout).toBe('Sources and subscriptions that got the newest encryption key: 1\n');
});
