// `items erase --source` at a real service: all of a client goes, nothing of others, and the receipt says what is left.
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import type { Receipt } from '../../client/erase-person.ts';
import { ItemsClient } from '../../client/index.ts';
import { ALL_SCOPES } from '../../src/features/auth/key-file.ts';
import { historyKeysIn, historyService, historyTextIn } from '../support/history-service.ts';
import { startInProcess } from '../support/items-in-process.ts';

const WRITER = { scopes: ['items:write'] };
const KEYS = {
  admin: { scopes: ALL_SCOPES },
  eraser: { scopes: ['items:read-own', 'items:delete'] },
  acme: WRITER,
  bolt: WRITER,
  cleo: WRITER,
  dora: WRITER,
  emil: WRITER,
  namesake: { scopes: ['items:write', 'items:read'], client: 'acme', space: 'north' },
};
type Name = keyof typeof KEYS;
const keyOf = (name: string): string => `items_${name.padEnd(12, '0')}_${'k'.repeat(43)}`;
const keys = Object.entries(KEYS).map(([client, rights]) => ({
  id: client.padEnd(12, '0'),
  client,
  sha256: hash('sha256', keyOf(client)),
  createdAt: '2026-01-01T00:00:00Z',
  expiresAt: null,
  ...rights,
}));
const { url, redis, folder, send } = await historyService({
  sources: { shop: { verify: { scheme: 'github', secretFile: 'secret' } } },
  subscriptions: { crm: { sources: ['acme', 'bolt'], from: 'beginning' } },
  files: {
    keys: JSON.stringify({ version: 1, keys }),
    secret: 'not the secret of the sender',
    'clients.json': JSON.stringify({
      clients: { emil: { schema: { additionalProperties: false }, schemaMode: 'report' } },
    }),
  },
  settings: (at) => ({ API_KEYS_FILE: join(at, 'keys'), LOG_LEVEL: 'info' }),
});

const former = process.cwd();
process.chdir(folder);
afterAll(() => process.chdir(former));

const as = (name: Name) => new ItemsClient({ baseUrl: url, apiKey: keyOf(name) });
const admin = as('admin');
async function items(name: Name, ...args: string[]) {
  const { written, ended } = startInProcess(url, ['erase', ...args], undefined, { ITEMS_API_KEY: keyOf(name) });
  return { code: await ended, ...written };
}
const receiptIn = (path: string) => JSON.parse(readFileSync(path, 'utf8')) as Receipt;

async function saveMany(name: Name, count: number): Promise<void> {
  for (let from = 0; from < count; from += 1_000)
    await as(name).saveBatch(Array.from({ length: Math.min(1_000, count - from) }, (_, n) => ({ name, n: from + n })));
}

async function countOf(source: string, reader = admin): Promise<number> {
  return (await Array.fromAsync(reader.list({ source }))).flatMap((page) => page.items).length;
}

async function post(name: Name, path: string, body: object) {
  const headers = {
    authorization: `Bearer ${keyOf(name)}`,
    'content-type': 'application/json',
    'user-agent': `${name}-erp`,
  };
  return (await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body) })).json();
}

test('all items of a client go, with their errors and its rejections, and nothing of others', async () => {
  await saveMany('acme', 5_100);
  await saveMany('bolt', 3);
  await saveMany('namesake', 2);
  const pulled = await post('admin', '/v1/subscriptions/crm/pull', { max: 100, waitSeconds: 20 });
  const { deliveries } = pulled as { deliveries: { receipt: string }[] };
  const park = deliveries.map(({ receipt }) => ({ receipt, error: 'quotes a price' }));
  await post('admin', '/v1/subscriptions/crm/settle', { park });
  for (const name of ['acme', 'bolt'] as const) await post(name, '/v1/items', { no: 'content' });
  for (const text of ['quotes a price', 'acme-erp', 'bolt-erp'])
    await expect.poll(() => historyTextIn(redis)).toContain(text);

  const asked = await items('admin', '--source', 'acme');
  expect(asked).toMatchObject({ code: 2, stderr: expect.stringContaining('erases 5100 items of acme') });
  expect((await items('eraser', '--source', 'acme', '--yes')).stderr).toContain('needs the scope items:read');
  expect((await items('admin', '--source', 'acme', '--yes', 'a text')).code).toBe(2);
  expect(await admin.stats()).toMatchObject({ deleted: 0 });

  expect((await items('admin', '--source', 'acme', '--yes', '--receipt', 'acme.json')).code).toBe(0);
  expect(receiptIn('acme.json')).toMatchObject({ source: { name: 'acme', erased: 5_100, left: 0 }, isComplete: true });
  expect([await countOf('acme'), await countOf('bolt'), await countOf('acme', as('namesake'))]).toEqual([0, 3, 2]);
  const history = await historyTextIn(redis);
  expect(['quotes a price', 'acme-erp', 'bolt-erp'].map((text) => history.includes(text))).toEqual([
    false,
    false,
    true,
  ]);
  expect((await historyKeysIn(redis)).filter((key) => key.endsWith('.acme:client'))).toEqual([]);
  expect(await admin.subscription('crm').state()).toMatchObject({
    parked: 0,
    unread: expect.toSatisfy((count) => count <= 5),
  });

  expect((await items('admin', '--source', 'acme', '--space', 'north', '--yes', '--receipt', 'north.json')).code).toBe(
    0,
  );
  expect(receiptIn('north.json')).toMatchObject({ space: 'north', source: { erased: 2 }, isComplete: true });
  expect(await countOf('acme', as('namesake'))).toBe(0);
  expect((await historyKeysIn(redis)).filter((key) => key.includes('acme:client'))).toEqual([]);
  expect((await items('admin', '--status', 'north.json', '--space', 'north')).code).toBe(0);
});

test('an interrupted erasure is finished by the same command, and its receipt counts all items', async () => {
  await saveMany('cleo', 1_200);
  const args = ['--source', 'cleo', '--yes', '--receipt', 'cleo.json'];
  const { fetch } = globalThis;
  let erasures = 0;
  using _ = vi.spyOn(globalThis, 'fetch').mockImplementation(async (input, init) => {
    const isSecond = (input as string).endsWith('/v1/items/erase') && ++erasures === 2;
    return isSecond ? Response.json({ code: 'forbidden' }, { status: 403 }) : fetch(input, init);
  });
  expect(await items('admin', ...args)).toMatchObject({
    code: 5,
    stderr: expect.stringContaining('repeat the command'),
  });
  expect([await countOf('cleo'), existsSync('cleo.json')]).toEqual([200, false]);

  expect((await items('admin', ...args)).code).toBe(0);
  expect(receiptIn('cleo.json').source).toEqual({ name: 'cleo', erased: 1_200, left: 0 });
  expect(readdirSync('.').filter((name) => name.includes('.progress'))).toEqual([]);
});

test('an item that the client saves meanwhile stays, and keeps the receipt incomplete until it is gone', async () => {
  await saveMany('dora', 2);
  const { fetch } = globalThis;
  let late = '';
  using _ = vi.spyOn(globalThis, 'fetch').mockImplementation(async (input, init) => {
    if ((input as string).endsWith('/v1/items/erase')) late = (await as('dora').save('late')).item.id;
    return fetch(input, init);
  });
  expect((await items('admin', '--source', 'dora', '--yes', '--receipt', 'dora.json')).code).toBe(1);
  expect(receiptIn('dora.json')).toMatchObject({ source: { erased: 2, left: 1 }, isComplete: false });
  expect((await items('admin', '--status', 'dora.json')).code).toBe(1);
  expect((await items('eraser', '--status', 'dora.json')).code).toBe(2);
  await admin.delete(late);
  expect((await items('admin', '--status', 'dora.json')).code).toBe(0);
});

test('the warnings of a schema go, too, because they name fields of the contents', async () => {
  await as('emil').save({ jo_vogel: 1 });
  await expect.poll(() => historyTextIn(redis)).toContain('jo_vogel');
  expect((await items('admin', '--source', 'emil', '--yes', '--receipt', 'emil.json')).code).toBe(0);
  expect(await historyTextIn(redis)).not.toContain('jo_vogel');
});

// The last test, because no later receipt would be complete.
test('the rejected webhooks of a source go, also if the source was removed first', async () => {
  const headers = {
    'x-hub-signature-256': `sha256=${'0'.repeat(64)}`,
    'x-github-event': 'push',
    'x-github-delivery': '1',
  };
  await send({ source: 'shop', headers, body: '{"n":1}' });
  const kept = async () => (await admin.erasureStatus()).locations.flatMap(({ sources = [] }) => sources);
  await expect.poll(kept).toEqual([{ name: 'shop', count: 1 }]);
  writeFileSync(join(folder, 'sources'), '{"sources":{}}');
  await expect.poll(() => admin.sources()).toEqual([]);

  const inNorth = new ItemsClient({ baseUrl: url, apiKey: keyOf('admin'), space: 'north' });
  await expect(inNorth.source('shop').discardKept()).rejects.toMatchObject({ status: 404 });
  const { stderr } = await items('admin', '--source', 'shop', '--yes', '--receipt', 'shop.json');
  expect(stderr).toContain('The receipt is shop.json');
  expect(await kept()).toEqual([]);
  await expect(admin.source('shop').discardKept()).rejects.toMatchObject({ status: 404 });
});
