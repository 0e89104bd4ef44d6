// A sender can repeat the secret of its source in an event. No reader gets it, and a push of the original request does.
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { historyService, historyTextIn } from '../support/history-service.ts';
import { endpointOf, startEndpoint, startWorker } from '../support/push.ts';
import { newKeyFile } from '../support/setup-app.ts';

/** Every secret has this word, however it is escaped. */
const WORD = 'topsecret';
const SECRET = `a+${WORD}/of=2027`;
const SECOND = `another-${WORD}-of-2027`;
const PUSH_KEY = 'the-key-of-the-push-workers-0123456789';

const verify = (scheme: string, more = {}) => ({ scheme, secretFile: 'secret', ...more });
const byHeader = verify('token', { in: 'header:x-token' });
const sources = {
  graph: { verify: verify('microsoft-graph') },
  'graph-keyed': { verify: verify('microsoft-graph'), items: 'body:/value', dedupKey: 'body:/id' },
  sign: { verify: verify('acrobat-sign') },
  mail: { verify: verify('mailgun') },
  custom: { verify: byHeader },
  lists: { verify: byHeader, items: 'body:/events' },
  rotated: { verify: { ...byHeader, secretFile: 'rotated' } },
  pages: { verify: verify('notion') },
  open: { verify: 'none' },
};
const push = { url: 'https://handler.example/hooks', as: 'original' };
const files = { secret: `${SECRET}\n${SECOND}`, rotated: SECRET };
const { url, client, redis, service, folder, timelineWhen } = await historyService({
  sources,
  subscriptions: {
    pulled: { from: 'beginning' },
    pushed: { from: 'beginning', sources: ['graph'], push },
    listened: { from: 'beginning', sources: ['graph', 'custom'] },
  },
  files,
  settings: () => ({ PUSH_KEY, SETUP_KEY_FILE: newKeyFile() }),
});

async function ask(path: string, body?: object | string | Buffer, headers = {}): Promise<string> {
  const isJson = body !== undefined && typeof body !== 'string' && !Buffer.isBuffer(body);
  const response = await fetch(`${url}/v1/${path}`, {
    headers: { 'content-type': 'application/json', ...headers },
    ...(body !== undefined && { method: 'POST', body: isJson ? JSON.stringify(body) : body }),
  });
  const text = await response.text();
  expect(response.ok, `${path}: ${text}`).toBe(true);
  return text;
}
const idIn = (text: string) => /"id":"([^"]+)"/.exec(text)?.[1];

/** Returns the id. Some senders get a response without one. */
async function post(path: string, body: object | string | Buffer, headers = {}): Promise<string> {
  const answer = await ask(`sources/${path}`, body, { 'x-token': SECRET, ...headers });
  return idIn(answer) ?? idIn(await ask(`items?source=${path.replace(/\?.*/, '')}`)) ?? '';
}

const notices = (id: string, ...states: string[]) => ({ value: states.map((clientState) => ({ id, clientState })) });
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const query = `token=${encodeURIComponent(SECRET)}`;
const graphId = await post('graph', notices('n1', SECRET, SECOND));
const timestamp = String(Math.floor(Date.now() / 1_000));
const signature = createHmac('sha256', SECRET).update(`${timestamp}t1`).digest('hex');
const RESET_LINK = 'https://shop.example/reset?token=plain-data';
const ids = {
  graphId,
  keyed: await post('graph-keyed', notices('n1', SECRET)),
  sign: await post(`sign?${query}`, { webhookUrlInfo: { url: `https://in.example/x?${query}` }, link: RESET_LINK }),
  mail: await post('mail', { signature: { timestamp, token: 't1', signature }, 'event-data': { id: 'm1' } }),
  form: await post('custom', `order=1&${query}`, FORM),
  escaped: await post('custom', String.raw`{"type":"a\u002B${WORD}\/of=2027"}`),
  head: await post(`custom/${SECOND}?via=${SECOND}`, { order: 2 }, { 'x-via': SECOND }),
  key: await post('custom', { order: 3 }, { 'webhook-id': `${SECOND}-3` }),
  packed: await post('custom', gzipSync(`{"key":"${SECRET}"}`), { 'content-encoding': 'gzip' }),
  wide: await post('custom', Buffer.from(`key ${SECRET}`, 'utf16le'), {
    'content-type': 'text/plain; charset=utf-16le',
  }),
  envelope: await post('lists', { key: SECRET, events: [{ order: 4 }] }),
  packedEnvelope: await post('lists', gzipSync(`{"key":"${SECRET}","events":[5]}`), { 'content-encoding': 'gzip' }),
  rotated: await post('rotated', { key: SECRET }),
};

/** Also within base64, and in UTF-16. */
function expectNoSecret(text: string): void {
  const decoded = [...text.matchAll(/Base64":"([^"]*)"/g)].map(([, part = '']) => Buffer.from(part, 'base64'));
  expect([text, ...decoded].join().replaceAll(/\0|\\u0000/g, '')).not.toMatch(new RegExp(`${WORD}|${signature}|\x1f`));
}

test.each(Object.entries(ids))('no route of the item "%s" has the secret', async (_name, id) => {
  for (const path of [`items/${id}`, `items/${id}/original`, `items/${id}/request`, `events/${id}`])
    expectNoSecret(await ask(path));
});

test('nor do lists, exports, pulls, previews and the feed', async () => {
  for (const path of ['items', 'events', 'items/export', 'items/export?requests=true', 'items/export?all=true'])
    expectNoSecret(await ask(path));
  expectNoSecret(await ask('events/matches', { push: { body: '{body}' } }));
  const pulled = await ask('subscriptions/pulled/pull', { max: 100, waitSeconds: 15, original: true });
  expectNoSecret(pulled);
  const { deliveries } = JSON.parse(pulled) as { deliveries: { receipt: string }[] };
  await ask('subscriptions/pulled/settle', { park: deliveries.map(({ receipt }) => ({ receipt, error: 'no' })) });
  const parked = await ask('subscriptions/pulled/parked');
  expect(parked).toContain('(withheld');
  expectNoSecret(parked);

  let fed = '';
  for await (const chunk of (await fetch(`${url}/v1/items/feed?after=beginning`)).body!) {
    fed += Buffer.from(chunk).toString();
    if (Object.values(ids).every((id) => fed.includes(id))) break;
  }
  expectNoSecret(fed);
});

test('the rest of an event stays as it came', async () => {
  expect(await ask(`items/${graphId}/original`)).toBe(JSON.stringify(notices('n1', '(withheld)', '(withheld 2)')));
  expect(await ask(`items/${ids.sign}`)).toContain(RESET_LINK);
  expect(await ask(`items/${ids.form}/original`)).toBe('order=1&token=(withheld)');
});

test('no search or filter confirms a part of the secret', async () => {
  const found = async (body: object) => (JSON.parse(await ask('events/search', body)) as { events: [] }).events;
  expect(await found({ text: 'plain-data', match: 'anywhere' })).toHaveLength(1);
  expect(await found({ text: WORD, match: 'anywhere' })).toEqual([]);
  expect(JSON.parse(await ask('events?type=a%2Bt*'))).toMatchObject({ events: [] });
  const where = { '/value/0/clientState': { prefix: 'a+' } };
  expect(JSON.parse(await ask('events/matches', { where }))).toMatchObject({ matching: 0 });
});

test('a duplicate shows neither secret, in its differences or in the response to an import', async () => {
  expect(await post('graph-keyed', notices('n1', SECOND))).toBe(ids.keyed);
  const timeline = await timelineWhen(ids.keyed, (one) => JSON.stringify(one).includes('/clientState'));
  expectNoSecret(JSON.stringify(timeline));
  expectNoSecret(await ask('events/search', { text: WORD, match: 'anywhere', in: 'history' }));
  const lines = { 'content-type': 'application/x-ndjson' };
  for (const path of ['batch?', 'batch/import?', 'batch/import?dryRun=true&']) {
    const result = await ask(`items/${path}source=graph-keyed`, '{"content":{"id":"n1"}}\n', lines);
    expect(result).toContain(ids.keyed);
    expectNoSecret(result);
  }
});

test('only the push workers get the request as it came', async () => {
  type Pulled = { deliveries: [{ receipt: string; item: object; original: { bodyBase64: string } }] };
  const asWorker = { authorization: `Bearer ${PUSH_KEY}` };
  const pulled = await ask('subscriptions/pushed/pull', { max: 1, waitSeconds: 15, original: true }, asWorker);
  const [{ receipt, item, original }] = (JSON.parse(pulled) as Pulled).deliveries;
  const fetched = (part: string, headers = {}) => ask('subscriptions/pushed/content', { receipt, part }, headers);
  const sent = JSON.stringify(notices('n1', SECRET, SECOND));
  expect([atob(original.bodyBase64), await fetched('body', asWorker)]).toEqual([sent, sent]);
  expectNoSecret(JSON.stringify(item) + (await fetched('item', asWorker)) + (await fetched('body')));
});

test('a worker that has the secrets itself puts them back', async () => {
  using handler = await startEndpoint();
  const own = { ...files, 'sources.json': JSON.stringify({ sources }) };
  startWorker(url, 'listened', endpointOf({ ...push, url: handler.url }, own));
  const sent = [JSON.stringify(notices('n1', SECRET, SECOND)), `order=1&${query}`];
  await expect.poll(() => handler.received.map(({ body }) => String(body))).toEqual(expect.arrayContaining(sent));
});

test('an exported item gets its secrets back in an import, so that it is the same event', async () => {
  const { items } = JSON.parse(await ask('items/export?requests=true&source=graph')) as { items: [object] };
  const line = `${JSON.stringify(items[0])}\n`;
  expect(await ask('items/batch/import?exported=true', line, { 'content-type': 'application/x-ndjson' })).toContain(
    graphId,
  );
  expect(await post('graph', notices('n1', SECRET, SECOND))).toBe(graphId);
});

const handshake = (source: string, token: string) => ask(`sources/${source}`, { verification_token: token });
const tokensOf = async (source: string) =>
  (await client.setup.get('sources', source)).verificationTokens?.map(({ token }) => token);

const statusWith = async (secret: string): Promise<number> => {
  const headers = { 'x-notion-signature': `sha256=${createHmac('sha256', secret).update('{}').digest('hex')}` };
  return (await fetch(`${url}/v1/sources/wiki`, { method: 'POST', headers, body: '{}' })).status;
};

test('the token of Notion becomes the secret of a new source, and no later one replaces it', async () => {
  const [token, strange] = [`secret_${WORD}1`, `secret_${WORD}2`];
  await client.setup.put('sources', 'wiki', { verify: { scheme: 'notion' } });
  await handshake('wiki', token);
  await expect.poll(() => tokensOf('wiki')).toEqual([token]);
  await handshake('wiki', strange);
  await expect.poll(() => tokensOf('wiki')).toEqual([strange, token]);
  expect([await statusWith(token), await statusWith(strange)]).toEqual([200, 401]);
});

test.each(['pages', 'open'])('for the source "%s" of a file, it is only in the configuration', async (source) => {
  await handshake(source, `secret_${WORD}3`);
  await expect.poll(() => tokensOf(source)).toEqual([`secret_${WORD}3`]);
  expect(JSON.parse(await ask(`items?source=${source}`))).toMatchObject({ items: [] });
  expectNoSecret(await ask(`sources/${source}/checks`));
  expect(await historyTextIn(redis)).not.toContain(`secret_${WORD}`);
});

test('a secret stays withheld after its rotation, and after its source is deleted', async () => {
  writeFileSync(join(folder, 'rotated'), 'a-new-one-of-the-source');
  writeFileSync(join(folder, 'sources'), JSON.stringify({ sources: { rotated: sources.rotated } }));
  await expect.poll(async () => (await client.sources()).map(({ name }) => name)).not.toContain('graph');
  for (const id of [ids.rotated, graphId, ids.sign, ids.packed, ids.envelope])
    expectNoSecret((await ask(`items/${id}`)) + (await ask(`items/${id}/original`)));
  expect(JSON.stringify(service.lines)).not.toContain(WORD);
});
