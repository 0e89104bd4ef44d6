// Two clients cannot use, or find out about, each other's idempotency keys.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const COMMAND = fileURLToPath(new URL('../../src/operator/keys/main.ts', import.meta.url));
const dir = temporaryFolder('clients');
const path = join(dir, 'api-keys.json');

async function create(client: string, scopes = 'items:write,items:read'): Promise<string> {
  const args = ['create', '--client', client, '--scopes', scopes, '--file', path];
  const { stdout } = await promisify(execFile)(process.execPath, [COMMAND, ...args]);
  return stdout.split('\n', 1)[0] ?? '';
}

const redis = await RedisServer.started();
const keys = {
  acme: await create('acme'),
  mallory: await create('mallory'),
  reader: await create('reader', 'items:read'),
};
// With the default, a slow commit would be sent again, and its response would say that it is a replay.
const service = new ServiceProcess({ REDIS_URL: redis.url, API_KEYS_FILE: path, ACK_TIMEOUT_MS: '20000' });
const url = await service.ready();

type Answer = { status: number; replayed: string | null; body: { id?: string; source?: string; code?: string } };

async function ask(who: keyof typeof keys, method: string, target: string, body?: object, more = {}): Promise<Answer> {
  const headers = { authorization: `Bearer ${keys[who]}`, 'content-type': 'application/json', ...more };
  const answer = await fetch(url + target, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await answer.text();
  const replayed = answer.headers.get('idempotent-replayed');
  return { status: answer.status, replayed, body: (text === '' ? {} : JSON.parse(text)) as Answer['body'] };
}
const save = (who: keyof typeof keys, content: string, key: string) =>
  ask(who, 'POST', '/v1/items', { content }, { 'idempotency-key': key });

test('a stolen idempotency key gets a duplicate, and its owner still gets the replay', async () => {
  expect(await save('acme', 'an order', 'stolen')).toMatchObject({
    status: 201,
    replayed: null,
    body: { source: 'acme' },
  });
  expect(await save('mallory', 'an order', 'stolen')).toMatchObject({ status: 409, replayed: null });
  expect(await save('acme', 'an order', 'stolen')).toMatchObject({ status: 201, replayed: 'true' });
});

test('it reveals nothing: with other content it is a new key for the thief, and its owner gets a 422', async () => {
  await save('acme', 'another order', 'probed');
  expect(await save('acme', 'something else', 'probed')).toMatchObject({
    status: 422,
    body: { code: 'idempotency-key-reused' },
  });
  expect(await save('mallory', 'something of mine', 'probed')).toMatchObject({
    status: 201,
    body: { source: 'mallory' },
  });
  // Nor does the theft affect the owner.
  await save('mallory', 'first come', 'spoilt');
  expect(await save('acme', 'an order of acme', 'spoilt')).toMatchObject({ status: 201, replayed: null });
});

type Line = { status: number; code?: string; replayed?: boolean; item?: { source: string; id: string } };

/** The same contents with one idempotency key, as a JSON batch and as lines, with comparable results. */
async function saveMany(
  who: keyof typeof keys,
  kind: 'batch' | 'lines',
  contents: string[],
  key: string,
): Promise<Line[]> {
  const lines = contents.map((content) => JSON.stringify({ content }));
  const answer = await fetch(`${url}/v1/items/batch`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${keys[who]}`,
      'content-type': kind === 'batch' ? 'application/json' : 'application/x-ndjson',
      'idempotency-key': key,
    },
    body: kind === 'batch' ? `{"items":[${lines.join(',')}]}` : lines.join('\n'),
  });
  const text = await answer.text();
  if (kind === 'batch') return (JSON.parse(text) as { results: Line[] }).results;
  const parsed = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  return parsed.filter(({ status }) => status !== undefined);
}

describe.each(['batch', 'lines'] as const)('a stolen key of many items, sent as %s', (kind) => {
  test('replays nothing to the thief, and everything to its owner', async () => {
    const contents = Array.from({ length: 3 }, (_, n) => `${kind} ${n}`);
    const first = await saveMany('acme', kind, contents, kind);
    expect(first.map(({ status }) => status)).toEqual([201, 201, 201]);
    const stolen = await saveMany('mallory', kind, contents, kind);
    expect(stolen.map(({ status, code }) => [status, code])).toEqual(contents.map(() => [409, 'duplicate-item']));
    const again = await saveMany('acme', kind, contents, kind);
    expect(again.map(({ status }) => status)).toEqual([201, 201, 201]);
    expect(again.map(({ item }) => item)).toEqual(first.map(({ item }) => item));
  });
});

test('after an item was erased, its key does not return it: it is saved as a new item', async () => {
  const first = await save('acme', 'erased later', 'erased');
  const eraser = { authorization: `Bearer ${await create('eraser', 'items:delete')}` };
  // Polls slowly, because too many 401s would be limited and disturb the tests below.
  const erased = () => statusOf(`/v1/items/${first.body.id}`, eraser);
  await expect.poll(erased, { interval: 250 }).toBe(204);
  const stolen = await save('mallory', 'erased later', 'erased');
  expect(stolen).toMatchObject({ status: 201, replayed: null, body: { source: 'mallory' } });
  expect(stolen.body.id).not.toBe(first.body.id);
  expect(await save('acme', 'erased later', 'erased')).toMatchObject({ status: 409, replayed: null });
  expect(await save('acme', 'something else', 'erased')).toMatchObject({ status: 422 });
});

const statusOf = async (target: string, headers: Record<string, string>): Promise<number> =>
  (await fetch(url + target, { method: 'DELETE', headers })).status;
