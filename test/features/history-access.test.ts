// Rejected webhooks, and who may see the history.
import { createHmac, hash } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { historyService, historyTextIn } from '../support/history-service.ts';

const SECRET = 'whsec_0123456789abcdef0123456789abcdef';
const KEYS = {
  operator: { scopes: ['items:read', 'items:deliver', 'subscriptions:manage'] },
  support: { scopes: ['items:read'] },
  narrow: { scopes: ['items:read', 'subscriptions:manage'], subscriptions: ['reports'] },
  sender: { scopes: ['items:write'] },
  eraser: { scopes: ['items:delete'] },
  worker: { scopes: ['items:deliver'] },
  stranger: { scopes: ['items:read', 'subscriptions:manage'], space: 'acme' },
};
const idOf = (name: string): string => name.padEnd(12, '0');
const keyOf = (name: string): string => `items_${idOf(name)}_${'k'.repeat(43)}`;
const keys = Object.entries(KEYS).map(([client, rights]) => ({
  id: idOf(client),
  client,
  sha256: hash('sha256', keyOf(client)),
  createdAt: '2026-01-01T00:00:00Z',
  expiresAt: null,
  ...rights,
}));

const signed = { verify: { scheme: 'stripe', secretFile: 'secret' } };
const { url, redis, send, timelineWhen } = await historyService({
  sources: { payments: signed, flooded: signed, open: { verify: 'none' }, theirs: { verify: 'none', space: 'acme' } },
  subscriptions: {
    billing: { from: 'beginning', sources: ['open'] },
    reports: { from: 'beginning' },
    ours: { from: 'beginning', space: 'acme' },
  },
  files: { secret: SECRET, keys: JSON.stringify({ version: 1, keys }) },
  settings: (folder) => ({ API_KEYS_FILE: join(folder, 'keys') }),
});
const as = (name: keyof typeof KEYS) => new ItemsClient({ baseUrl: url, apiKey: keyOf(name) });

async function postSigned(source: string, secret: string | null, ageSeconds = 0) {
  const [body, t] = ['{"id":"evt_1","email":"erika@example.com"}', Math.floor(Date.now() / 1_000) - ageSeconds];
  const signature = secret && `t=${t},v1=${createHmac('sha256', secret).update(`${t}.${body}`).digest('hex')}`;
  const headers = { authorization: 'Bearer a-password', ...(signature && { 'stripe-signature': signature }) };
  const response = await fetch(`${url}/v1/sources/${source}?token=a-token`, { method: 'POST', headers, body });
  return { status: response.status, detail: ((await response.json()) as { detail?: string }).detail };
}

const reasons = async () =>
  Object.fromEntries((await as('support').source('payments').rejections()).map((one) => [one.reason, one]));

test('readers see why webhooks were rejected; the sender cannot tell a missing signature from a wrong one', async () => {
  expect(await postSigned('payments', null)).toEqual(await postSigned('payments', 'another secret'));
  await postSigned('payments', SECRET, 6_000);
  await postSigned('payments', SECRET);
  await postSigned('payments', SECRET);
  await expect.poll(reasons).toMatchObject({
    'signature-missing': { status: 401, detail: 'the request has no signature in the header stripe-signature' },
    'signature-wrong': { count: 1, bodyBytes: 42, headerNames: expect.arrayContaining(['stripe-signature']) },
    'signature-stale': { detail: expect.stringMatching(/is right, but 6\d{3} s old, and \d+ s are allowed/) },
  });
  await expect
    .poll(async () => (await as('support').sources()).find(({ name }) => name === 'payments'))
    .toMatchObject({
      path: '/v1/sources/payments',
      lastEventAt: expect.any(String),
      lastHour: { saved: 1, duplicate: 1, rejected: 3 },
    });
  expect(await historyTextIn(redis)).not.toMatch(/a-password|a-token|erika|v1=|whsec/);
});

test('readers see the checks of an address apart from rejections, and other spaces do not', async () => {
  expect((await fetch(`${url}/v1/sources/open?challenge=a-challenge`)).status).toBe(200);
  expect((await fetch(`${url}/v1/sources/open`, { method: 'HEAD' })).status).toBe(200);
  const open = as('support').source('open');
  const checks = async () => Object.fromEntries((await open.checks()).map((one) => [one.reason, one]));
  await expect.poll(checks).toMatchObject({
    challenge: { method: 'GET', status: 200, count: 1 },
    'no-event': { method: 'HEAD', status: 200, count: 1 },
  });
  expect(await open.rejections()).toEqual([]);
  expect(await historyTextIn(redis)).not.toContain('a-challenge');
  await expect(as('stranger').source('open').checks()).rejects.toMatchObject({ status: 404 });
  await expect(as('sender').source('open').checks()).rejects.toMatchObject({ status: 403 });
});

test('a flood is counted in few entries, keeps its true reason after 429, and leaves other reasons', async () => {
  await postSigned('flooded', SECRET, 6_000);
  const statuses = new Set<number>();
  let count = 0;
  for (; count < 200 || !statuses.has(429); count += 50) {
    const some = await Promise.all(Array.from({ length: 50 }, () => postSigned('flooded', 'another secret')));
    for (const { status } of some) statuses.add(status);
  }
  const flooded = as('support').source('flooded');
  const counted = async () => (await flooded.traffic()).points.reduce((sum, { rejected }) => sum + rejected, 0);
  await expect.poll(counted).toBe(count + 1);
  const rejections = await flooded.rejections();
  expect(rejections.length).toBeLessThanOrEqual(20);
  expect(new Set(rejections.map(({ reason }) => reason))).toEqual(new Set(['signature-stale', 'signature-wrong']));
});

test('a key learns what it is and may do', async () => {
  expect(await as('stranger').access()).toEqual({
    now: expect.any(String),
    needsKey: true,
    publicUrl: null,
    client: 'stranger',
    keyId: idOf('stranger'),
    space: 'acme',
    spaces: null,
    scopes: ['items:read', 'subscriptions:manage'],
    subscriptions: null,
    may: { save: false, read: true, erase: false, deliver: false, manage: true, watch: false, setup: false },
  });
  expect(await as('narrow').access()).toMatchObject({ subscriptions: ['reports'], may: { watch: false } });
  await expect(new ItemsClient({ baseUrl: url }).access()).rejects.toMatchObject({
    status: expect.toBeOneOf([401, 429]),
  });
  expect(await as('operator').status()).toMatchObject({ openProblems: expect.any(Array) });
  for (const name of ['support', 'narrow', 'stranger'] as const)
    await expect(as(name).status()).rejects.toMatchObject({ code: 'forbidden' });
});

test.each([
  ['sender', 'save'],
  ['support', 'read'],
  ['eraser', 'erase'],
  ['worker', 'deliver'],
] as const)('the key %s may only %s', async (name, right) => {
  const { may } = await as(name).access();
  expect(Object.entries(may).filter(([, isAllowed]) => isAllowed)).toEqual([[right, true]]);
});

const ask = async (name: string, path: string, body?: object): Promise<string> => {
  const headers = { authorization: `Bearer ${keyOf(name)}`, 'content-type': 'application/json' };
  const init = body === undefined ? { headers } : { headers, method: 'POST', body: JSON.stringify(body) };
  return (await fetch(`${url}/v1/${path}`, init)).text();
};

const pulled = async () =>
  /"receipt":"([^"]+)"/.exec(await ask('worker', 'subscriptions/billing/pull', { waitSeconds: 5 }))?.[1];

test('only who may read an item and use its subscription sees the answer', async () => {
  const id = await send({ source: 'open', headers: {}, body: '{"order":4711}' });
  let receipt: string | undefined;
  while (receipt === undefined) receipt = await pulled();
  await ask('worker', 'subscriptions/billing/settle', {
    park: [{ receipt, error: 'status 500', status: 500, answer: 'confidential' }],
  });
  const timeline = await timelineWhen(id, (one) => JSON.stringify(one).includes('confidential'), as('support'));
  expect(timeline.deliveries.flatMap(({ actions }) => actions)).toEqual([]);

  const paths = [
    `items/${id}/timeline`,
    `items/${id}/deliveries`,
    'subscriptions/billing/errors',
    'subscriptions/billing/parked',
  ];
  for (const path of paths) {
    expect(await ask('support', path)).toContain('confidential');
    for (const name of ['worker', 'narrow', 'stranger']) expect(await ask(name, path)).not.toContain('confidential');
  }
  expect((await as('stranger').sources()).map(({ name }) => name)).toEqual(['theirs']);
  await expect(as('stranger').source('payments').rejections()).rejects.toMatchObject({ status: 404 });
  await expect(as('support').source('theirs').traffic()).rejects.toMatchObject({ status: 404 });
  await expect(as('worker').sources()).rejects.toMatchObject({ status: 403 });
  await expect(as('support').subscription('billing').drop(id)).rejects.toMatchObject({ status: 403 });
  await expect(as('stranger').subscription('billing').drop(id)).rejects.toMatchObject({ status: 404 });

  await as('operator').subscription('billing').drop(id);
  await timelineWhen(
    id,
    ({ entries }) => entries.some((one) => one.kind === 'action' && one.by === 'operator'),
    as('support'),
  );
});

test.each(['park', 'drop'] as const)('%s does not reveal that an item of another space exists', async (action) => {
  const id = await send({ source: 'open', headers: {}, body: JSON.stringify({ action }) });
  expect(await as('stranger').subscription('ours')[action](id)).toEqual([{ id, outcome: 'not-found' }]);
});

const foundBy = async (name: keyof typeof KEYS, more = {}) => {
  const pages = await Array.fromAsync(as(name).searchEvents('ida falk', { in: 'history', limit: 7, ...more }));
  return [pages.flatMap(({ events }) => events.map(({ id }) => id)), pages.flatMap(({ unreadable }) => unreadable)];
};

test('a search of the history pages through the errors that a key may read, and says if it may not read all', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 30; n++) ids.push(await send({ source: 'open', headers: {}, body: `{"searched":${n}}` }));
  const [end, left] = [new AbortController(), new Set(ids)];
  for await (const delivery of as('worker').subscription('billing').deliveries({ signal: end.signal })) {
    if (left.delete(delivery.item.id)) delivery.park('no account for Ida Falk');
    if (left.size === 0) end.abort();
  }
  expect(await foundBy('support')).toEqual([ids.toReversed(), []]);
  expect(await foundBy('stranger')).toEqual([[], []]);
  expect(await foundBy('narrow')).toMatchObject([[], [{ detail: expect.stringContaining('this API key') }]]);
  await expect(foundBy('support', { state: 'parked' })).rejects.toMatchObject({ status: 422 });
});
