// Versions of objects as a rule of a source: webhooks that are saved at once, held, recovered or imported.
import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { FolderStore } from '../../../src/lib/object-store/folder-store.ts';
import { listHeld } from '../../../src/features/holding/holding-location.ts';
import { historyService } from '../../support/history-service.ts';
import { expectChain, type Version, versionsAt } from '../../support/versions.ts';

const rule = { verify: 'none', versionOf: 'body:/sku', timeout: '100s' };
const { url, client, redis, folder } = await historyService({
  sources: {
    plain: rule,
    dated: { ...rule, version: 'body:/at', ignore: ['/at', '/try'] },
    events: { ...rule, dedupKey: 'header:x-id' },
    lists: { ...rule, items: 'body:/*' },
  },
  files: { 'setup.key': randomBytes(32).toString('base64url') },
  settings: (at) => ({ HOLD_URL: join(at, 'held'), SETUP_KEY_FILE: join(at, 'setup.key') }),
});
const api = versionsAt(url);

type Answer = { id: string; isDuplicate: boolean; isHeld?: true; items: Answer[] };
async function send(source: string, sent: unknown, headers: object = {}): Promise<Answer> {
  const init = {
    method: 'POST',
    body: JSON.stringify(sent),
    headers: { 'content-type': 'application/json', ...headers },
  };
  return (await fetch(`${url}/v1/sources/${source}`, init)).json() as Promise<Answer>;
}

/** Oldest first. */
async function versionsOf(sku: string): Promise<Version[]> {
  const { items } = (await api.ask('GET', '/v1/items?order=desc&limit=1000')).json();
  return items.filter(({ versionOf }) => versionOf === sku).toReversed();
}
const pricesOf = async (sku: string) =>
  (await versionsOf(sku)).map(({ content }) => (content as { price: number }).price);
const metric = async (name: string): Promise<number> =>
  Number(
    (await (await fetch(`${url}/metrics`)).text())
      .split('\n')
      .find((line) => line.includes(name))
      ?.split(' ')[1],
  );

const sendAgain = (id: string, price: number) => send('events', { sku: 'again', price }, { 'x-id': id });

describe('a webhook', () => {
  test('is a duplicate only of the newest version', async () => {
    const answers: Answer[] = [];
    for (const price of [10, 12, 10, 10]) answers.push(await send('plain', { sku: 7, price }));
    expect(answers.map(({ isDuplicate }) => isDuplicate)).toEqual([false, false, false, true]);
    expect(await pricesOf('7')).toEqual([10, 12, 10]);
    expectChain((await versionsOf('7')).toReversed());
    expect(
      (await api.ask('GET', `/v1/items/${answers[0]!.id}/original`, undefined, { accept: 'application/json' })).text,
    ).not.toContain('arrived');
  });

  test('is compared without the ignored fields, and is not saved if its version is lower', async () => {
    for (const [price, at] of [
      [10, 1],
      [10, 3],
      [11, 2],
      [12, 4],
      [10, 5],
    ])
      await send('dated', { sku: 'dated', price, at });
    expect(await pricesOf('dated')).toEqual([10, 12, 10]);
  });

  test('without its key or with an unreadable version is saved, and counted', async () => {
    const answers = [await send('dated', { price: 1, at: 1 }), await send('dated', { sku: 'odd', at: 'soon' })];
    const [keyless, odd] = await Promise.all(answers.map(({ id }) => client.get(id)));
    expect(keyless).not.toHaveProperty('versionOf');
    expect(odd).toMatchObject({ versionOf: 'odd', versionNumber: 1 });
    expect(odd).not.toHaveProperty('version');
    expect(await metric('source_keys_missing_total{source="dated"')).toBe(2);
  });

  test('that is delivered again undoes nothing, also if it was no change at first', async () => {
    const answers: Answer[] = [];
    for (const [id, price] of [
      ['a', 10],
      ['a', 10],
      ['b', 10],
      ['c', 12],
      ['a', 10],
      ['b', 10],
      ['d', 10],
    ] as const)
      answers.push(await sendAgain(id, price));
    expect(answers.map(({ isDuplicate }) => isDuplicate)).toEqual([false, true, true, false, true, true, false]);
    expect(await pricesOf('again')).toEqual([10, 12, 10]);
    expect(await metric('source_deliveries_total{source="events",outcome="duplicate"')).toBe(4);
    const outdated = async () =>
      (await client.timeline(answers.at(3)!.id))?.entries.filter((one) => 'isOutdated' in one);
    await expect.poll(outdated).toHaveLength(2);
  });

  test('with one object several times is taken in order', async () => {
    await send(
      'lists',
      [10, 12, 12, 10].map((price) => ({ sku: 'list', price })),
    );
    expect(await pricesOf('list')).toEqual([10, 12, 10]);
  });
});

/** A full Redis saves nothing, so each of them is held. */
async function hold(...webhooks: Parameters<typeof send>[]): Promise<void> {
  await redis.config('SET', 'maxmemory', '1');
  for (const one of webhooks) expect(await send(...one)).toEqual({ isHeld: true });
  await redis.config('SET', 'maxmemory', '0');
  await expect.poll(() => listHeld(new FolderStore(join(folder, 'held')))).toEqual([]);
}

const event = (id: string, price: number): Parameters<typeof send> => [
  'events',
  { sku: 'held', price },
  { 'x-id': id },
];

describe('held webhooks', () => {
  test('are saved in the order of their arrival, and a redelivery among them undoes nothing', async () => {
    await send(...event('h0', 9));
    const list = [10, 12, 10].map((price) => ({ sku: 'held list', price }));
    await hold(event('h1', 10), event('h2', 12), event('h1', 10), event('h3', 9), event('h2', 12), ['lists', list]);
    expect(await pricesOf('held')).toEqual([9, 10, 12, 9]);
    expect(await pricesOf('held list')).toEqual([10, 12, 10]);
  });
});

const accept = () => api.ask('POST', '/v1/sources/signed/kept/accept', '{}');

describe('a stored source', () => {
  test.each([
    [{ version: 'body:/at' }, 'needs versionOf'],
    [{ versionOf: 'body:/id', dedupKey: 'body:/id' }, 'must name the event'],
    [{ versionOf: 'delivery' }, 'like body:/sku'],
  ])('%j is refused', async (entry, text) => {
    const response = await api.ask('PUT', '/v1/setup/sources/wrong', JSON.stringify(entry));
    expect([response.status, response.text]).toEqual([422, expect.stringContaining(text)]);
  });

  test('recovers a rejected webhook only if no later version has arrived', async () => {
    const [secret, wrong] = [randomUUID(), randomUUID()];
    await client.setup.put('sources', 'signed', { verify: { scheme: 'github' }, versionOf: 'body:/sku' });
    const useSecret = (one: string) => client.setup.setSecrets('sources', 'signed', { secrets: [one] });
    const deliver = (sku: string, price: number) => {
      const signature = createHmac('sha256', secret).update(JSON.stringify({ sku, price })).digest('hex');
      return send(
        'signed',
        { sku, price },
        { 'x-hub-signature-256': `sha256=${signature}`, 'x-github-delivery': randomUUID() },
      );
    };
    await useSecret(wrong);
    for (const [sku, price] of [
      ['overtaken', 10],
      ['recovered', 10],
      ['recovered', 12],
    ] as const)
      await deliver(sku, price);
    await useSecret(secret);
    await deliver('overtaken', 12);
    await expect.poll(() => accept().then(() => pricesOf('recovered'))).toEqual([10, 12]);
    expect(await pricesOf('overtaken')).toEqual([12]);
  });
});

async function importInto(source: string, lines: object[]): Promise<void> {
  const body = lines.map((one) => `${JSON.stringify(one)}\n`).join('');
  const { status, text } = await api.ask('POST', `/v1/items/batch/import?source=${source}`, body, {
    'content-type': 'application/x-ndjson',
  });
  expect(status, text).toBe(200);
}
const line = (dedupKey: string, price: number) => ({ dedupKey, content: { sku: 'imported', price } });
const listOf = (...prices: number[]) => ({ content: prices.map((price) => ({ sku: 'imported list', price })) });

test('an import follows the rule, and an event that has come before undoes nothing', async () => {
  await send('events', { sku: 'imported', price: 10 }, { 'x-id': 'i1' });
  await importInto('events', [line('i2', 12), line('i1', 10), line('i3', 13), line('i4', 12), line('i3', 13)]);
  expect(await pricesOf('imported')).toEqual([10, 12, 13, 12]);
  await importInto('lists', [listOf(10, 12), listOf(10)]);
  expect(await pricesOf('imported list')).toEqual([10, 12, 10]);
});
