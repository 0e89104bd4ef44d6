// Different webhooks are never one item: not by their query, not after a change of their source, and not beside data of 1.3.1.
import { createHmac } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { identityOfEvent, type NewItem } from '../../src/model/content.ts';
import { parseItemId } from '../../src/model/log-id.ts';
import { saveConfirmed } from '../../src/model/save.ts';
import { SaveQueue } from '../../src/features/items/save-queue.ts';
import { comparedQueryOf } from '../../src/features/sources/compared-query.ts';
import type { Source } from '../../src/features/sources/source.ts';
import { itemsOf } from '../../src/features/sources/webhook-items.ts';
import { systemClock } from '../../src/model/ports.ts';
import type { AppDeps } from '../../src/http/app.ts';
import { NO_RETENTION } from '../support/no-setup.ts';
import { openTestStore, redisAtMaster, useOldDigests } from '../support/open-store.ts';
import { sourceWith, webhook } from '../support/sources.ts';
import { createTestApp, type Headers, keysFor } from '../support/test-app.ts';

const redis = await redisAtMaster();
const SECRETS = ['the-first-secret-of-all', 'the-second-secret-of-all'] as const;
const OPEN = { verify: 'none' };
const TOKEN = { verify: { scheme: 'token', in: 'query:t', secretFile: 'secret' } };
const PAID = { status: 'paid' };
const PATIENCE_MS = 120_000;

async function open(age: 'new' | 'old', entry: object, overrides: Partial<AppDeps> = {}) {
  const opened = await openTestStore();
  const store = age === 'old' ? await useOldDigests(redis, opened) : opened;
  const queue = new SaveQueue(
    { store, clock: systemClock, random: Math.random, observer: { joined() {}, committed() {} } },
    { maxPendingSaves: 100, maxBusyMs: PATIENCE_MS },
  );
  const submit = queue.submit.bind(queue);
  const sources = new Map<string, Source>();
  const change = (next: object) => sources.set('one', sourceWith({ timeout: '2m', ...next }, SECRETS.join('\n')));
  change(entry);
  const service = await createTestApp({
    sources,
    submit,
    store: store.items,
    saveDeadlineMs: PATIENCE_MS,
    ...overrides,
  });
  onTestFinished(async () => {
    await service[Symbol.asyncDispose]();
    await queue.close();
    await store[Symbol.asyncDispose]();
  });

  const ids: string[] = [];
  const numberOf = (id: string): number => (ids.includes(id) ? ids.indexOf(id) : ids.push(id) - 1);
  return {
    change,
    store,
    erase: (number: number) => store.erasure.erase(parseItemId(ids[number]!)!),
    /** Returns the number of its item, in the order of their first appearance. */
    send: async (query: string, body: object = PAID, headers: Headers = {}) => {
      const response = await service.post(JSON.stringify(body), headers, `/v1/sources/one?${query}`);
      expect(response.statusCode).toBeLessThan(300);
      const { id, items } = response.json<{ id: string; items?: { id: string }[] }>();
      return numberOf(items?.[0]?.id ?? id);
    },
    importLine: (line: object, query = 'noDelivery=true') =>
      service.post(
        JSON.stringify(line),
        { 'content-type': 'application/x-ndjson' },
        `/v1/items/batch/import?source=one&${query}`,
      ),
    /** The same for 1.3.1, which gave such a webhook the identity of its body. */
    sendToLastRelease: async (query: string) => {
      const sent = webhook({ query, body: JSON.stringify(PAID), headers: { 'content-type': 'application/json' } });
      const item: NewItem = { ...itemsOf(sources.get('one')!, sent)[0]!.item, details: {} };
      const request = { identity: identityOfEvent(item, 'one'), item, source: 'one', deadlineMs: Infinity };
      return numberOf(
        (await saveConfirmed(submit, { ...request, token: `r${Math.random()}`, tokenKind: 'random' })).item.id,
      );
    },
  };
}

async function inTurn<T>(inputs: readonly T[], send: (input: T) => Promise<number>): Promise<number[]> {
  const numbers = [];
  for (const input of inputs) numbers.push(await send(input));
  return numbers;
}

describe.each(['new', 'old'] as const)('in %s data', (age) => {
  test.each([
    ['no rule', OPEN, PAID],
    ['ignore', { ...OPEN, ignore: ['/attempt'] }, PAID],
    ['a list', { ...OPEN, items: 'body:/*' }, [PAID]],
  ])('with %s, the query counts in any order and spelling', async (_, entry, body) => {
    const { send } = await open(age, entry);
    const queries = ['a=1&b=x+y', 'a=2&b=x+y', '', 'b=x%20y&&a=1', 'b=x+y&a=%32', '', 'n=%E4', 'n=%F6'];
    expect(await inTurn(queries, (query) => send(query, body))).toEqual([0, 1, 2, 0, 1, 2, 3, 4]);
  });

  test('orders that arrive at once are saved once each', async () => {
    const { send, store } = await open(age, OPEN);
    const numbers = await Promise.all([1, 2, 3, 1, 2, 3].map((order) => send(`order=${order}`)));
    expect([numbers.slice(3), (await store.items.counts()).saved]).toEqual([numbers.slice(0, 3), 3]);
  });

  test('our token does not count, but a parameter that only looks like a credential does', async () => {
    const { send } = await open(age, TOKEN);
    const [first, second] = SECRETS;
    const queries = [`t=${first}&code=ORDER-1`, `t=${first}&code=ORDER-2`, `code=ORDER-1&t=${second}`];
    expect(await inTurn(queries, (query) => send(query))).toEqual([0, 1, 0]);
  });

  test('a signature in the query does not count, nor its time and nonce', async () => {
    const verify = { scheme: 'hmac', in: 'query:mac', signs: '{query:ts}{query:nonce}{query:order}', encoding: 'hex' };
    const { send } = await open(age, { verify: { ...verify, secretFile: 'secret' } });
    const sendSigned = ([attempt, order]: number[]) => {
      const ts = Math.floor(Date.now() / 1_000) + attempt!;
      const mac = createHmac('sha256', SECRETS[0]).update(`${ts}${attempt}${order}`).digest('hex');
      return send(`ts=${ts}&nonce=${attempt}&order=${order}&mac=${mac}`);
    };
    expect(
      await inTurn(
        [
          [1, 17],
          [2, 17],
          [3, 18],
        ],
        sendSigned,
      ),
    ).toEqual([0, 0, 1]);
  });

  test('with a key, the query does not count', async () => {
    const { send } = await open(age, { ...OPEN, dedupKey: 'body:/status' });
    expect([await send('attempt=1'), await send('attempt=2', { ...PAID, attempt: 2 })]).toEqual([0, 0]);
  });

  test('an order stays a duplicate after the erasure of the first one with its body', async () => {
    const { send, erase } = await open(age, OPEN);
    await inTurn(['order=1', 'order=2'], (query) => send(query));
    await erase(0);
    expect(await send('order=2')).toBe(1);
  });
});

describe('beside 1.3.1', () => {
  test('its raw message of SNS stays a duplicate, and does not stand for an equal one', async () => {
    const { send, change } = await open('old', { verify: { ...TOKEN.verify, in: 'query:token' } });
    const publish = (id: string) => send(`token=${SECRETS[0]}`, PAID, { 'x-amz-sns-message-id': id });
    // Without the preset, it is saved by its content, as in 1.3.1.
    await publish('m1');
    change({ verify: { scheme: 'sns', secretFile: 'secret' } });
    expect(await inTurn(['m1', 'm2', 'm2', 'm1'], publish)).toEqual([0, 1, 1, 0]);
  });

  test('its event stays a duplicate, and does not stand for another order', async () => {
    const { send, sendToLastRelease } = await open('old', OPEN);
    await sendToLastRelease('order=17&shop=a');
    expect(
      await inTurn(['shop=a&order=17', 'order=18&shop=a', '', 'order=18&shop=a', ''], (query) => send(query)),
    ).toEqual([0, 1, 2, 1, 2]);
  });

  test('a retry with another query is a duplicate once the source compares only the body, as the update advises', async () => {
    const { send, sendToLastRelease, change } = await open('old', OPEN);
    const SENT = { status: 'sent' };
    expect([await sendToLastRelease('attempt=1'), await send('attempt=1', SENT)]).toEqual([0, 1]);
    change({ ...OPEN, dedupKey: 'body' });
    expect([await send('attempt=2'), await send(''), await send('attempt=2', SENT)]).toEqual([0, 0, 1]);
    expect(await inTurn(['attempt=1', 'attempt=2'], (query) => send(query, { status: 'new' }))).toEqual([2, 2]);
  });

  test('it finds the retry of an event that we have saved', async () => {
    const { send, sendToLastRelease } = await open('old', OPEN);
    expect([await send('shop=a'), await sendToLastRelease('shop=a')]).toEqual([0, 0]);
  });

  test('if contents expire, an event gets an identity that needs no comparison', async () => {
    const { send, sendToLastRelease } = await open('old', OPEN, {
      retention: { ...NO_RETENTION, contentRetentionMs: 1 },
    });
    expect([await send('shop=a'), await sendToLastRelease('shop=a')]).toEqual([0, 1]);
  });
});

test('in old data, each order records who has posted it', async () => {
  const { send, store } = await open('old', {}, { keys: keysFor({ 'Bearer acme': ['items:write'] }) });
  await Promise.all(['order=1', 'order=2'].map((query) => send(query, PAID, { authorization: 'Bearer acme' })));
  const { items } = await store.items.list('asc', 10);
  expect(items.map(({ original }) => original?.postedBy)).toEqual(['acme', 'acme']);
});

test('the key that an import gives an event decides, whatever its content has in the place of the rule', async () => {
  const { send, importLine, store } = await open('new', { ...OPEN, dedupKey: 'body:/id' });
  await send('', { id: 'event-1', data: { id: 'order-5' } });
  await importLine({ dedupKey: 'event-1', content: { id: 'order-5' } });
  await importLine({ dedupKey: 'event-2', content: { id: 'order-6' } });
  await send('', { id: 'event-2', data: { id: 'order-6' } });
  expect((await store.items.counts()).saved).toBe(2);
});

describe('after a change of the source', () => {
  test('an event that was imported by the old rule does not stand for a new one, in a dry run either', async () => {
    const { send, change, importLine, store } = await open('new', { ...OPEN, dedupKey: 'body:/id' });
    await importLine({ content: { id: 17, order: 5 } });
    change({ ...OPEN, dedupKey: 'body:/order' });
    const content = { id: 18, order: 17 };
    expect((await importLine({ content }, 'dryRun=true')).body).toContain('"status":201');
    await send('', content);
    expect((await store.items.counts()).saved).toBe(2);
  });

  test.each([
    ['has another value', { id: 17, order: 5 }],
    ['lacks the new field', { id: 17 }],
  ])('an imported event with the key of an old one that %s is saved, as history', async (_, old) => {
    const { send, change, importLine, store } = await open('new', { ...OPEN, dedupKey: 'body:/id' });
    await send('', old);
    change({ ...OPEN, dedupKey: 'body:/order' });
    await importLine({ content: { id: 18, order: 17 } });
    await importLine({ content: { id: 18, order: 17 } });
    const { items } = await store.items.list('asc', 10);
    expect(items.map(({ details }) => details.noDelivery)).toEqual([undefined, true]);
  });

  test.each([
    ['another field', { dedupKey: 'body:/order' }, {}],
    ['a header', { dedupKey: 'header:x-id' }, { 'x-id': '17' }],
    ['no key, so that a header of Standard Webhooks decides', {}, { 'webhook-id': '17' }],
  ])('to %s, a new event with the key of an old one is saved once', async (_, rule, headers) => {
    const { send, change, store } = await open('new', { ...OPEN, dedupKey: 'body:/id' });
    await send('', { id: 17, order: 5 });
    change({ ...OPEN, ...rule });
    const numbers = await inTurn([1, 2], (attempt) => send('', { id: 18, order: 17, attempt }, headers));
    expect(numbers).toEqual([1, 1]);
    change({ ...OPEN, dedupKey: 'body:/id' });
    expect(await send('', { id: 17, order: 5, attempt: 2 })).toBe(0);
    await expect.poll(() => store.items.counts()).toMatchObject({ saved: 2, duplicates: 2 });
  });

  test('to another header, a new event with the key and the body of an old one is saved once', async () => {
    const { send, change } = await open('new', { ...OPEN, dedupKey: 'header:x-id' });
    await send('', PAID, { 'x-id': '17', 'x-order': '5' });
    change({ ...OPEN, dedupKey: 'header:x-order' });
    expect(await inTurn(['18', '19'], (id) => send('', PAID, { 'x-id': id, 'x-order': '17' }))).toEqual([1, 1]);
  });

  test('an old event that has the same key by the new rule stays a duplicate', async () => {
    const { send, change } = await open('new', { ...OPEN, dedupKey: 'body:/id' });
    await send('', { id: 17, order: 17 });
    change({ ...OPEN, dedupKey: 'body:/order' });
    expect(await send('', { id: 18, order: 17 })).toBe(0);
  });

  test('to another sender with its id in the same field, only an equal body is a duplicate', async () => {
    const { send, change } = await open('new', { ...TOKEN, dedupKey: 'body:/id' });
    await send(`t=${SECRETS[0]}`, { id: 17, of: 'shop' });
    change({ verify: { ...TOKEN.verify, in: 'header:x-who' }, dedupKey: 'body:/id' });
    const bodies = [
      { id: 17, of: 'shop' },
      { id: 17, of: 'bank' },
      { id: 17, of: 'bank', attempt: 2 },
    ];
    expect(await inTurn(bodies, (body) => send('', body, { 'x-who': SECRETS[0] }))).toEqual([0, 1, 1]);
  });
});

type Fields = [name: string, value: string][];
const byName = (fields: Fields) =>
  String(new URLSearchParams(fields.toSorted(([a], [b]) => Number(a > b) - Number(a < b))));
const compared = (fields: Fields) => comparedQueryOf(String(new URLSearchParams(fields)), null);

test('queries are equal if they have the same values for each name', () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '=', '&', '+', ' ', '%', 'ü'), minLength: 1, maxLength: 2 });
  const fields = fc.array(fc.tuple(text, text), { maxLength: 3 });
  const pairs = fields.chain((one) => fc.tuple(fc.constant(one), fc.oneof(fields, fc.shuffledSubarray(one))));
  fc.assert(
    fc.property(pairs, ([a, b]) => {
      expect(compared(a) === compared(b)).toBe(byName(a) === byName(b));
    }),
  );
});
