// The JSON Schema, the rate limit and the rotated API key of a partner, from the command to a running instance.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { expect, test } from 'vitest';
import { type ClientState, ItemsClient } from '../../../client/index.ts';
import { ALL_SCOPES, readKeyFile } from '../../../src/features/auth/key-file.ts';
import { checkFiles } from '../../../src/operator/check/check-files.ts';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { ROOT } from '../../../stack/root.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { assertContract } from '../../support/contract.ts';
import { historyService } from '../../support/history-service.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const OFFER = {
  type: 'object',
  required: ['price'],
  properties: { price: { type: 'number', multipleOf: 0.01 } },
};
const MISSING = { pointer: '/content/price', detail: 'is missing' };
const NDJSON = { 'content-type': 'application/x-ndjson' };
const linesOf = (contents: readonly unknown[]) =>
  contents.map((content) => `${JSON.stringify({ content })}\n`).join('');

function keysFolder() {
  const cwd = temporaryFolder('rules');
  const env = { API_KEYS_FILE: join(cwd, 'api-keys.json') };
  const key = (command: string, client: string, ...options: string[]) =>
    runKeyCommand([command, '--client', client, ...options], new Date(), { cwd, env }).text;
  const made = (...args: Parameters<typeof key>) => key(...args).split('\n')[0] ?? '';
  return { cwd, env, key, made, clientsPath: join(cwd, 'clients.json') };
}

async function marketplace(before: (folder: ReturnType<typeof keysFolder>) => unknown = () => {}) {
  const folder = keysFolder();
  const [acme, bolt] = [folder.made('create', 'acme'), folder.made('create', 'bolt')];
  const adminKey = folder.made('create', 'admin', '--scopes', ALL_SCOPES.join());
  before(folder);
  const { url, service } = await historyService({ sources: {}, settings: () => folder.env });
  async function ask(apiKey: string, path: string, sent?: object | string, more: object = {}) {
    const method = sent === undefined ? 'GET' : 'POST';
    const headers = { authorization: `Bearer ${apiKey}`, 'content-type': 'application/json', ...more };
    const response = await fetch(url + path, {
      method,
      headers,
      body: typeof sent === 'object' ? JSON.stringify(sent) : (sent ?? null),
    });
    const [status, text] = [response.status, await response.text()];
    assertContract({
      method,
      url: path,
      sent: undefined,
      status,
      headers: Object.fromEntries(response.headers),
      body: text,
    });
    const all = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    return { status, all, body: all[0], headers: response.headers };
  }
  const clientOf = (apiKey: string) => new ItemsClient({ baseUrl: url, apiKey });
  const stateWhen = (fields: Partial<ClientState>) =>
    service.until(async () => {
      const state = (await clientOf(adminKey).clients()).clients.find(({ name }) => name === 'acme');
      return isDeepStrictEqual(state, { ...state, ...fields }) && state;
    }, 'the client did not get that state');
  return { ...folder, url, service, acme, bolt, adminKey, ask, clientOf, stateWhen };
}

test('a schema rejects each invalid item of its client, whichever way it comes, until it is removed', async () => {
  const { cwd, key, made, acme, bolt, ask, stateWhen, service, clientsPath } = await marketplace();
  const early = [{ content: { prize: 'early' } }, { 'idempotency-key': 'early' }] as const;
  expect((await ask(acme, '/v1/items', ...early)).status).toBe(201);
  writeFileSync(join(cwd, 'offer.json'), Buffer.from(`\uFEFF${JSON.stringify(OFFER)}`, 'utf16le'));
  key('rules', 'acme', '--schema', 'offer.json');
  await stateWhen({ schemaMode: 'reject' });

  const wrong = { content: { prize: 'abc' } };
  expect(await ask(acme, '/v1/items', wrong)).toMatchObject({ status: 422, body: { errors: [MISSING] } });
  expect((await ask(acme, '/v1/items', ...early)).status).toBe(201);
  expect((await ask(acme, '/v1/items', early[0])).status).toBe(409);
  expect((await ask(bolt, '/v1/items', { content: { prize: 'of bolt' } })).status).toBe(201);
  const batch = await ask(acme, '/v1/items/batch?first=7', { items: [{ content: { price: 19.99 } }, wrong] });
  expect(batch.body).toMatchObject({
    results: [{ status: 201 }, { status: 422, errors: [{ pointer: '/items/1/content/price' }] }],
  });
  for (const [price, path] of ['', '/import', '/import?dryRun=true'].entries()) {
    const { all } = await ask(acme, `/v1/items/batch${path}`, linesOf([wrong.content, { price }]), NDJSON);
    expect(all).toMatchObject([{ status: 422, errors: [MISSING] }, { status: 201 }]);
  }

  expect((await ask(acme, '/v1/items', { ...wrong, versionOf: 'SKU-1' })).status).toBe(422);

  const next = made('rotate', 'acme', '--overlap', '0');
  await service.until(async () => (await ask(acme, '/v1/items', wrong)).status === 401, 'the old key still works');
  expect((await ask(next, '/v1/items', wrong)).status).toBe(422);

  const valid = readFileSync(clientsPath, 'utf8');
  writeFileSync(clientsPath, valid.replace('multipleOf', 'multipleof'));
  await service.until(() => service.lines.some(({ msg }) => msg.includes('file is invalid')), 'the file was not read');
  expect((await ask(next, '/v1/items', wrong)).status).toBe(422);

  key('rules', 'acme', '--schema', 'none');
  await stateWhen({ schemaMode: null });
  expect((await ask(next, '/v1/items', wrong)).status).toBe(201);
});

test('a schema that only reports tells the client and the operator of each new item that violates it', async () => {
  const { acme, adminKey, ask, clientOf, stateWhen, url } = await marketplace(({ key }) =>
    key('rules', 'acme', '--schema', JSON.stringify(OFFER), '--schema-mode', 'report'),
  );
  const { item, ...outcome } = await clientOf(acme).save({ prize: 1 });
  expect(outcome).toEqual({ kind: 'saved', warnings: [MISSING] });
  expect(await clientOf(acme).get(item.id)).toEqual(item);
  expect(await ask(acme, '/v1/items', { content: { prize: 2 } })).toMatchObject({ body: { warnings: [MISSING] } });
  const batch = await clientOf(acme).saveBatch([{ prize: 1 }, { price: 3 }, { prize: 3 }]);
  expect(batch).toMatchObject({ saved: 2, duplicates: 1, warned: 1 });
  expect(batch.results.map((one) => 'warnings' in one)).toEqual([false, false, true]);
  const stream = await ask(acme, '/v1/items/batch', linesOf([{ price: 4 }, { prize: 4 }]), {
    ...NDJSON,
    prefer: 'return=minimal',
  });
  expect(stream.all).toMatchObject([
    { status: 201, warnings: [MISSING] },
    { saved: 2, warned: 1, failed: 0 },
  ]);

  const state = await stateWhen({ warnedLastDay: 4 });
  expect(state).toMatchObject({
    lastWarning: expect.stringContaining('price is missing') as unknown,
    lastRejection: null,
    problems: [],
  });
  expect((await ask(adminKey, '/v1/clients')).status).toBe(200);
  const metrics = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${adminKey}` } });
  expect(await metrics.text()).toContain('client_warned_items_total{client="acme"} 4\n');
});

test('the command line shows warnings, and an import names their rows', async () => {
  const { cwd, acme, url } = await marketplace(({ key }) =>
    key('rules', 'acme', '--schema', JSON.stringify(OFFER), '--schema-mode', 'report'),
  );
  const env = { ...COMPILE_CACHE, ITEMS_URL: url, ITEMS_API_KEY: acme };
  const items = (...args: string[]) =>
    promisify(execFile)(process.execPath, [join(ROOT, 'client/cli/main.ts'), ...args], { cwd, env });
  writeFileSync(join(cwd, 'offers.ndjson'), '{"price":1}\n{"prize":2}\n');

  expect((await items('import', 'offers.ndjson')).stderr).toContain('saved 2  duplicates 0  warned 1  failed 0');
  const listed: unknown = JSON.parse(readFileSync(join(cwd, 'offers.ndjson.failed.ndjson'), 'utf8'));
  expect(listed).toMatchObject({ line: 2, code: 'saved-with-warnings', errors: [MISSING] });
  expect((await items('post', '--json-content', '{}')).stderr).toContain('Warning: /content/price is missing');
});

test('a rate limit counts the items of one client, and of no other', async () => {
  const { key, acme, bolt, ask, stateWhen } = await marketplace((folder) =>
    folder.key('rules', 'acme', '--rate-limit', '0.001', '--burst', '4'),
  );
  const batch = { items: [1, 2, 3].map((content) => ({ content })) };
  for (const apiKey of [acme, bolt, bolt]) expect((await ask(apiKey, '/v1/items/batch', batch)).status).toBe(200);
  const over = await ask(acme, '/v1/items', { content: 4 });
  expect([over.status, over.headers.has('retry-after')]).toEqual([429, true]);

  key('rules', 'acme', '--rate-limit', '100');
  await stateWhen({ rateLimit: { perSecond: 100, burst: 1_000 } });
  expect((await ask(acme, '/v1/items', { content: 4 })).status).toBe(201);
});

test('an upload in which 98 % are duplicates is no problem', async () => {
  const { acme, ask, stateWhen } = await marketplace();
  for (const night of [1, 2, 3]) {
    const rows = Array.from({ length: 500 }, (_, sku) => ({ sku, price: sku < 10 ? night : 0 }));
    await ask(acme, '/v1/items/batch', linesOf(rows), { ...NDJSON, prefer: 'return=minimal' });
  }
  const state = await stateWhen({ lastHour: { saved: 520, duplicate: 980, rejected: 0, failed: 0 } });
  expect(state).toMatchObject({ problems: [], differingLastDay: 0, placeholdersLastDay: 0 });
});

test('the command changes only the rules that it names, and nothing after a mistake', () => {
  const { cwd, env, key, clientsPath } = keysFolder();
  key('create', 'acme', '--space', 'north');
  const keysBefore = readFileSync(env.API_KEYS_FILE, 'utf8');
  writeFileSync(clientsPath, '// Ask purchasing.\n{ "clients": {} }');
  key('rules', 'acme', '--schema', '{"maximum":9223372036854775807,"title":" a\\n"}', '--schema-mode', 'report');
  key('rules', 'acme', '--rate-limit', '5');
  const before = readFileSync(clientsPath, 'utf8');
  expect(before).toContain('// Ask purchasing.');
  expect(key('rules', 'acme')).toMatch(/^Client north\/acme has a schema.* reported.* 5 .* 50 at once.*"maximum": 9/s);

  writeFileSync(join(cwd, 'cut.json'), '{\n"type":');
  expect(() => key('rules', 'acme', '--schema', 'cut.json')).toThrow(/cut.json:2: it is not valid JSON/);
  expect(() => key('rules', 'acme', '--schema', '{"typ":"object"}')).toThrow(
    /did you mean "type".*Nothing was changed/,
  );
  expect(() => key('rules', 'acme', '--rate-limit', '0')).toThrow('--rate-limit takes');
  expect(() => key('rules', 'acme', '--schema', 'none', '--schema-mode', 'report')).toThrow('needs a schema');
  expect(() => key('rules', 'acne', '--rate-limit', '1')).toThrow('there is no client acne');
  expect(() => key('create', 'acme', '--schema', '{}')).toThrow('--schema is an option of "rules"');
  expect(readFileSync(clientsPath, 'utf8')).toBe(before);
  // 1.3.1 rejects a key file with any new field.
  expect(readFileSync(env.API_KEYS_FILE, 'utf8')).toBe(keysBefore);

  const check = () =>
    checkFiles({ keys: env.API_KEYS_FILE, sources: join(cwd, 'a'), subscriptions: join(cwd, 'b') }, Date.now());
  expect(check()).toMatchObject({ mistakes: [], warnings: [] });
  writeFileSync(clientsPath, before.replace('maximum', 'maximun'));
  expect(check().mistakes).toMatchObject([{ message: expect.stringContaining('north/acme.schema: # has') as unknown }]);

  key('create', 'acme', '--no-inherit');
  expect(() => key('rules', 'acme')).toThrow('are different clients');
  expect(key('rules', 'acme', '--space', '')).toContain('Client acme has no schema');
});

test.each(['', '// A comment.\n'])(
  'a rotated key has all limits of the old one, which ends after the overlap, %j',
  (comment) => {
    const { env, key } = keysFolder();
    key(
      'create',
      'acme',
      ...'--space north --scopes items:deliver --subscriptions orders --expect-every 26h --expires-days 90'.split(' '),
    );
    writeFileSync(env.API_KEYS_FILE, comment + readFileSync(env.API_KEYS_FILE, 'utf8'));

    const said = key('rotate', 'acme', '--overlap', '2h');

    const [old, next] = readKeyFile(env.API_KEYS_FILE).keys;
    const hoursTo = (time: unknown) => (Date.parse(String(time)) - Date.parse(String(next?.createdAt))) / 3_600_000;
    expect(next).toMatchObject({
      space: 'north',
      scopes: ['items:deliver'],
      subscriptions: ['orders'],
      expectEvery: '26h',
    });
    expect([hoursTo(old?.expiresAt), hoursTo(next?.expiresAt)]).toEqual([2, 90 * 24]);
    expect(said).toContain(`The old key ${old?.id} works until ${old?.expiresAt}`);
    expect(readFileSync(env.API_KEYS_FILE, 'utf8')).toContain(comment);
    expect(() => key('rotate', 'acme')).toThrow('first revoke one');
    expect(() => key('rotate', 'bolt')).toThrow('bolt has no API key');
  },
);

test('an overlap does not prolong a key', () => {
  const { env, key } = keysFolder();
  key('create', 'acme', '--expires-days', '1');
  const [before] = readKeyFile(env.API_KEYS_FILE).keys;
  key('rotate', 'acme', '--overlap', '7d');
  expect(readKeyFile(env.API_KEYS_FILE).keys[0]).toEqual(before);
});
