// A wrong secret from outside: two instances keep real events, and accept them when it is corrected.
import { createHmac, hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { event } from '../../stack/events.ts';
import { historyService } from '../support/history-service.ts';
import { items } from '../support/items-command.ts';
import { ServiceProcess } from '../support/service-process.ts';

const [RIGHT, WRONG] = ['the secret of the sender', 'the secret of another account'];
const NAMES = ['day', 'repeated', 'command', 'guarded', 'foreign'];

const sources = Object.fromEntries(NAMES.map((name) => [name, { verify: { scheme: 'github', secretFile: name } }]));
const KEYS = {
  operator: { scopes: ['items:read', 'subscriptions:manage'] },
  support: { scopes: ['items:read', 'items:write', 'items:deliver'] },
  narrow: { scopes: ['subscriptions:manage'], subscriptions: ['all'] },
  eraser: { scopes: ['items:delete'] },
  stranger: { scopes: ['items:read', 'items:delete', 'subscriptions:manage'], space: 'acme' },
};
const keyOf = (name: string): string => `items_${name.padEnd(12, '0')}_${'k'.repeat(43)}`;
const keys = Object.entries(KEYS).map(([name, rights]) => ({
  id: name.padEnd(12, '0'),
  client: name,
  sha256: hash('sha256', keyOf(name)),
  createdAt: '2026-01-01T00:00:00Z',
  expiresAt: null,
  ...rights,
}));

const { url, client, folder, env, audited } = await historyService({
  sources,
  subscriptions: { all: { from: 'beginning' } },
  files: { ...Object.fromEntries(NAMES.map((name) => [name, WRONG])), keys: JSON.stringify({ version: 1, keys }) },
  settings: () => ({ CORS_ORIGINS: '*' }),
});
const second = new ServiceProcess(env);
const secondUrl = await second.ready();
const other = new ItemsClient({ baseUrl: secondUrl });

const bodyOf = (n: number): string => event(n, 'code').body;

async function send(source: string, n: number, secret = RIGHT, to = url): Promise<Response> {
  const body = bodyOf(n);
  const signature = `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;
  const headers = { 'x-github-delivery': `guid-${n}`, 'x-hub-signature-256': signature };
  return fetch(`${to}/v1/sources/${source}`, { method: 'POST', headers, body });
}

const keptBy = async (source: string, reader = client) =>
  (await reader.sources()).find(({ name }) => name === source)?.kept;

async function correctSecret(source: string, count: number, valid: number): Promise<void> {
  await expect.poll(() => keptBy(source)).toMatchObject({ count, valid: 0 });
  writeFileSync(join(folder, source), RIGHT);
  for (const reader of [client, other]) await expect.poll(() => keptBy(source, reader)).toMatchObject({ count, valid });
}

async function itemsOf(source: string) {
  const found = [];
  for await (const page of client.list()) found.push(...page.items);
  return found.filter((item) => item.source === source);
}

test('all real events come back once and in order, also past the limit on wrong secrets, and no forged one', async () => {
  const numbers = Array.from({ length: 120 }, (_, n) => n);
  const statuses = new Set<number>();
  for (const n of numbers) {
    statuses.add((await send('day', n)).status);
    if (n % 40 === 0) await send('day', 1_000 + n, 'a guess', secondUrl);
  }
  // At once, so that the limit is reached on a slow machine, too.
  for (const { status } of await Promise.all(numbers.map((n) => send('day', 2_000 + n, 'a guess'))))
    statuses.add(status);
  expect(statuses).toEqual(new Set([401, 429]));
  await correctSecret('day', 243, 120);
  expect(await client.source('day').acceptKept({ dryRun: true })).toMatchObject({ valid: 120, invalid: 123, saved: 0 });
  expect(await itemsOf('day')).toEqual([]);

  const [one, two] = await Promise.all([client.source('day').acceptKept(), other.source('day').acceptKept()]);
  expect(one.saved + two.saved).toBe(120);
  const saved = await itemsOf('day');
  expect(saved.map(({ dedupKey }) => dedupKey)).toEqual(numbers.map((n) => `guid-${n}`));
  for (const n of [0, 119])
    expect(await (await fetch(`${url}/v1/items/${saved[n]?.id}/original`)).text()).toBe(bodyOf(n));
  expect(await client.source('day').acceptKept()).toMatchObject({ valid: 0, invalid: 123 });
  for (const reader of [client, other])
    await expect.poll(() => keptBy('day', reader)).toMatchObject({ count: 123, valid: 0, notKept: [] });
});

test('what its sender has repeated is a duplicate, and what was erased does not return', async () => {
  for (const n of [1, 2, 3, 3]) await send('repeated', n);
  await correctSecret('repeated', 4, 4);
  await send('repeated', 1);
  await client.delete(((await (await send('repeated', 2)).json()) as { id: string }).id);
  expect(await client.source('repeated').acceptKept()).toMatchObject({ valid: 4, saved: 1, duplicate: 2, erased: 1 });
  expect((await itemsOf('repeated')).map(({ dedupKey }) => dedupKey)).toEqual(['guid-1', 'guid-3']);
  expect(await keptBy('repeated')).toMatchObject({ count: 0, expiresAt: null });
});

test('items accept counts, accepts and discards, and says what was not kept', async () => {
  for (const [n, secret] of [RIGHT, 'a guess', RIGHT].entries()) await send('command', n, secret);
  await fetch(`${url}/v1/sources/command`, { method: 'POST', body: '{}' });
  await expect.poll(() => keptBy('command')).toMatchObject({ count: 3, notKept: [{ count: 1 }] });
  const exported = await items(url, 'export', '--requests', '--source', 'command');
  expect(exported.stderr).toContain('Rejected webhooks of command that are not exported: 3.');
  expect(await items(url, 'accept', 'command')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^0 of 3 rejected webhooks are valid now[^]*Not kept since .*: 1 had no signature/),
  });
  await correctSecret('command', 3, 2);
  expect((await items(url, 'accept', 'command', '--dry-run')).stdout).toMatch(/^2 of 3 rejected[^]*Nothing was saved/);
  expect(await itemsOf('command')).toEqual([]);
  expect(await items(url, 'accept', 'command')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('  2 saved\n'),
  });
  expect((await items(url, 'accept', 'command', '--discard', '--json')).stdout).toBe('{"discarded":1}\n');
  expect(await keptBy('command')).toEqual({ count: 0, valid: 0, expiresAt: null, notKept: [] });
  await expect
    .poll(() => audited().flatMap(({ source, outcome }) => (source === 'command' ? outcome : [])))
    .toEqual(['accept', 'accept', 'discard']);
});

test('only an operator of the space accepts or discards, and nobody can force it', async () => {
  await send('guarded', 1);
  await correctSecret('guarded', 1, 1);
  const withKeys = new ServiceProcess({ ...env, API_KEYS_FILE: join(folder, 'keys') });
  const baseUrl = await withKeys.ready();
  const as = (name: keyof typeof KEYS) => new ItemsClient({ baseUrl, apiKey: keyOf(name) }).source('guarded');
  for (const [name, status] of [
    ['support', 403],
    ['narrow', 403],
    ['stranger', 404],
  ] as const) {
    await expect(as(name).acceptKept(), name).rejects.toMatchObject({ status });
    await expect(as(name).discardKept(), name).rejects.toMatchObject({ status });
  }
  await expect(as('eraser').acceptKept()).rejects.toMatchObject({ status: 403 });
  const forcing = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"force":true}' };
  expect((await fetch(`${url}/v1/sources/guarded/kept/accept`, forcing)).status).toBe(422);
  expect(await as('operator').acceptKept()).toMatchObject({ saved: 1 });
  expect(await as('eraser').discardKept()).toBe(0);
});

test('other websites can neither accept nor discard', async () => {
  await send('foreign', 1);
  await correctSecret('foreign', 1, 1);
  const path = `${url}/v1/sources/foreign/kept`;
  const headers = { origin: 'https://other.example', 'content-type': 'application/json' };
  expect((await fetch(`${path}/accept`, { method: 'POST', headers, body: '{}' })).status).toBe(400);
  expect((await fetch(path, { method: 'DELETE', headers: { origin: headers.origin } })).status).toBe(400);
  // What a browser sends without asking first.
  expect((await fetch(`${path}/accept`, { method: 'POST', body: '{}' })).status).toBe(415);
  expect((await fetch(`${path}/accept`, { method: 'POST' })).status).toBe(400);
  expect(await keptBy('foreign')).toMatchObject({ count: 1, valid: 1 });
});
