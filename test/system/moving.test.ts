// A complete export goes from one deployment into an empty one, through nginx and real Redis.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { verify } from '@octokit/webhooks-methods';
import pLimit from 'p-limit';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { event } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import { archiveStack, trimmedItems } from '../support/archive-stack.ts';
import { items } from '../support/items-command.ts';
import { openStack } from '../support/open-stack.ts';
import { startEndpoint } from '../support/push.ts';
import { sign } from '../support/source-app.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type Webhook = { path: string; body?: string | Buffer; headers?: Record<string, string>; method?: string };

const SECRET = 'user:pass';
const dir = temporaryFolder('moving');
function fileOf(name: string, text = ''): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

const SOURCES = {
  github: { verify: { scheme: 'github', secretFile: fileOf('secret', SECRET) } },
  plain: { verify: 'none' },
  north: { verify: 'none', space: 'north' },
  lists: { verify: 'none', items: 'body:/events' },
};
const PULL_REQUEST = '{\r\n\t"number": 1.0, "id": 9007199254740993, "10": "\\u00e9", "2": 0\r\n}\n';
const ODD: readonly Webhook[] = [
  {
    path: 'github',
    body: PULL_REQUEST,
    headers: { 'X-GitHub-Event': 'pull_request', 'X-GitHub-Delivery': 'g1', 'X-Hub-Signature-256': sign(PULL_REQUEST) },
  },
  { path: 'plain/orders/paid%20now?tenant=a+b&x=%FF', method: 'PUT', body: '{"a":1,"a":2}', headers: { X_Odd: 'Zoë' } },
  { path: 'plain', body: gzipSync('{"zipped":true}'), headers: { 'content-encoding': 'gzip' } },
  { path: 'plain', body: Buffer.from([0x89, 0, 0xff, 10]), headers: { 'content-type': 'image/png' } },
  { path: 'plain', body: Buffer.from('é', 'latin1'), headers: { 'content-type': 'text/plain; charset=latin1' } },
  { path: 'plain', body: 'a=1&b=%C3%BC', headers: { 'content-type': 'application/x-www-form-urlencoded' } },
  { path: 'plain', body: `${'['.repeat(200)}${']'.repeat(200)}` },
  { path: 'plain', body: 'null' },
  { path: 'lists', body: '{ "events": [ {"n":1},\n{"n":2} ], "more": false }' },
  { path: 'north', body: '{"of":"another space"}' },
];
/** More than a Redis of 9 MB holds, so that the oldest come from the archive. */
const REAL = Array.from({ length: 2_000 }, (_, n): Webhook => {
  const { source, headers, body } = event(n);
  return { path: source, headers, body };
});

/** Repeats like a sender, because the archiver can lag. */
function send(url: string, { path, method = 'POST', body = '', headers }: Webhook): Promise<number> {
  const post = async (): Promise<number | false> => {
    const request = { method, body, headers: { 'content-type': 'application/json', ...headers } };
    const response = await fetch(`${url}/v1/sources/${path}`, request);
    await response.arrayBuffer();
    return response.status < 500 && response.status;
  };
  return waitFor(post, { what: `${path} was not accepted` });
}

async function exportOf(url: string, name: string, ...options: string[]): Promise<string[]> {
  expect(await items(url, 'export', '--all', '--out', join(dir, name), ...options)).toMatchObject({ code: 0 });
  return readFileSync(join(dir, name), 'utf8').split('\n').slice(0, -1);
}

const timeOf = (line = ''): string => (JSON.parse(line) as { createdAt: string }).createdAt;
const withoutIdAndTime = (line: string): string => line.replace(/^\{"id":"[^"]+"(.*?),"createdAt":"[^"]+"/, '$1');

/** By another way than the export. */
async function originalsIn(url: string): Promise<string[]> {
  const client = new ItemsClient({ baseUrl: url });
  const all = (await Array.fromAsync(client.list())).flatMap((page) => page.items);
  const odd = all.filter(({ source }) => source in SOURCES);
  const originals = await pLimit(4).map(odd, ({ id }) => client.original(id));
  return originals.map((original) => JSON.stringify(original)).toSorted();
}

test('an empty deployment gets the same events and requests, recognises them, and delivers only what it should', async () => {
  const from = await openStack(archiveStack('9mb', {}, SOURCES));
  for (const one of ODD) expect(await send(from.url, one)).toBe(201);
  await new ItemsClient({ baseUrl: from.url }).save({ of: 'a client' }, { dedupKey: 'c1' });
  await pLimit(8).map(REAL, (one) => send(from.url, one));
  await expect.poll(() => trimmedItems(from)).toBeGreaterThan(100);
  const [lines, originals] = [await exportOf(from.url, 'all.ndjson'), await originalsIn(from.url)];
  expect(lines).toHaveLength(ODD.length + 2 + REAL.length);
  const [since, until] = [timeOf(lines[5]), timeOf(lines[1_500])];
  expect(await exportOf(from.url, 'span.ndjson', '--since', since, '--until', until)).toEqual(
    lines.filter((line) => timeOf(line) >= since && timeOf(line) < until),
  );
  await from.stop();

  using handler = await startEndpoint();
  const push = { url: handler.url, as: 'original', allow: ['127.0.0.1'] };
  const reviews = { sources: ['github'], from: 'beginning', where: { 'header:x-github-event': 'pull_request' }, push };
  const { url } = await openStack({ ...archiveStack('1gb', { reviews }, SOURCES), archivers: 0, push: true });
  expect(await items(url, 'import', join(dir, 'all.ndjson'), '--deliver')).toMatchObject({ code: 0 });
  // A line that is retried is saved later than its neighbours.
  const [sent, copied] = [lines, await exportOf(url, 'copy.ndjson')].map((all) => all.map(withoutIdAndTime).toSorted());
  expect(copied).toHaveLength(lines.length);
  for (const [at, line] of copied!.entries()) expect(line).toBe(sent![at]);
  expect(await originalsIn(url)).toEqual(originals);
  for (const one of [...ODD, ...REAL.slice(0, 20)]) expect(await send(url, one), one.path).toBe(200);

  const options = ['--source', 'github', '--dedup-key', '/guid', '--type', 'pull_request'];
  await items(url, 'import', fileOf('history.json', '{"guid":"g2"}'), ...options, '--no-delivery');
  await items(url, 'import', fileOf('gap.json', '{"guid":"g3"}'), ...options);
  const state = () => new ItemsClient({ baseUrl: url }).subscription('reviews').state();
  await expect.poll(state).toMatchObject({ unread: 0, done: 2 });
  expect(handler.received.map(({ body }) => body.toString()).toSorted()).toEqual([PULL_REQUEST, '{"guid":"g3"}']);
  for (const { headers, body } of handler.received) {
    expect(headers['x-github-event']).toBe('pull_request');
    expect(await verify(SECRET, body.toString(), String(headers['x-hub-signature-256']))).toBe(true);
  }
});
