// A push with placeholders, from the webhook through a worker to the endpoint.
import { Webhook } from 'standardwebhooks';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { itemJson } from '../../../src/model/item.ts';
import { itemOf, NOTICES, noticeOf, type Outage } from '../../../src/features/notices/notice.ts';
import { requestWriter } from '../../../src/features/push-request/request-writer.ts';
import { ConsoleOrigin } from '../../../src/push/console-origin.ts';
import { curableStatuses } from '../../../src/push/curable-statuses.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { itemWith } from '../../support/own-body.ts';
import { type Received, endpointOf, SECRET, startEndpoint, startWorker } from '../../support/push.ts';
import { sourcesIn } from '../../support/sources.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const TOKEN = 'the-token-of-the-sender';
const PATHS = ['header:x-shop', 'query:t'];
const entries = PATHS.map((path, n) => [`shop-${n}`, { verify: { scheme: 'token', in: path, secretFile: 'token' } }]);
const sources = sourcesIn(JSON.stringify({ sources: { ...Object.fromEntries(entries), open: { verify: 'none' } } }), {
  '/etc/token': TOKEN,
});
// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 20 }, (_, n) => `chat-${n}`);
const file = { subscriptions: Object.fromEntries(names.map((one) => [one, { from: 'beginning' }])) };
const configs = readSubscriptions(JSON.stringify(file));
const deliveries = new MemoryDeliveries();
const service = await sharedTestApp({
  sources,
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });
let name = '';
beforeEach(() => {
  deliveries.reset();
  name = names.pop() ?? '';
});
const state = () => deliveries.state(name);
const done = async () => (await state())?.done;
const start = (push: object) => startWorker(urlOf(service.app), name, endpointOf({ timeoutSeconds: 300, ...push }));

async function receive(path: string, payload: string, headers: Record<string, string> = {}): Promise<void> {
  const { statusCode } = await service.app.inject({ method: 'POST', url: `/v1/sources/${path}`, payload, headers });
  expect(statusCode).toBeLessThan(300);
  deliveries.add(...(await service.items.store.list('desc', 1)).items);
}

test('the endpoint gets the values of a form and of its request, with the type and a signature', async () => {
  const payload = '--b\r\nContent-Disposition: form-data; name="order"\r\n\r\n47 11\r\n--b--\r\n';
  await receive('open?shop=de', payload, { 'content-type': 'multipart/form-data; boundary=b', 'x-topic': 'paid' });
  using to = await startEndpoint();
  const body = { order: '{body:/order}', of: '{source} {query:shop} {header:x-topic}', at: '{createdAt}' };
  await using _ = start({ url: to.url, type: 'application/vnd.crm+json', body });
  await expect.poll(done).toBe(1);
  const { headers, body: sent } = to.received[0] as Received;
  expect([headers['content-type'], headers['x-topic']]).toEqual(['application/vnd.crm+json', undefined]);
  expect(new Webhook(SECRET).verify(sent, headers as Record<string, string>)).toEqual({
    order: '47 11',
    of: 'open de paid',
    at: deliveries.items[0]?.createdAt,
  });
});

test('an item without a value is parked with the reason, and the others are sent', async () => {
  deliveries.save('{"private":"text"}');
  deliveries.save('{"order":820982911946154501}');
  using to = await startEndpoint();
  await using _ = start({ url: to.url, body: { order: '{body:/order}' } });
  await expect.poll(state).toMatchObject({ done: 1, parked: 1 });
  expect((await state())?.lastFailure?.reason).toMatch(/^Not sent: the item has no value for \{body:\/order\}\./);
  expect(to.received.map(({ body }) => String(body))).toEqual(['{"order":820982911946154501}']);
});

test('the endpoint gets the method, and values in its URL and headers as text', async () => {
  const by = 'Jö/?#&x=1\r\nX-Evil: 東京';
  await receive('open', JSON.stringify({ order: 'a/b', name: by }), { 'x-topic': 'paid' });
  await receive('open', '{"order":"..","name":"a"}', { 'x-topic': 'paid' });
  using to = await startEndpoint();
  const url = `${to.url}/{body:/order}/{id}?by={body:/name}`;
  await using _ = start({ url, method: 'PUT', headers: { Title: '{header:x-topic} by {body:/name}' } });
  await expect.poll(state).toMatchObject({ done: 1, parked: 1 });
  const [{ method, url: sent, headers, body }] = to.received as [Received];
  const id = deliveries.items[0]?.id;
  expect([method, sent]).toEqual(['PUT', `/hooks/a%2Fb/${id}?by=${encodeURIComponent(by)}`]);
  expect(Buffer.from(String(headers['title']), 'latin1').toString()).toBe('paid by Jö/?#&x=1 X-Evil: 東京');
  expect(headers).not.toHaveProperty('x-evil');
  expect(new Webhook(SECRET).verify(body, headers as Record<string, string>)).toMatchObject({
    id,
    content: { name: by },
  });
});

test.each(PATHS)('no placeholder has the token that a sender sends in %s', async (path) => {
  const query = path === 'query:t' ? `?t=${TOKEN}` : '';
  const payload = '{"order":1}';
  const headers = { 'x-copy': `is ${TOKEN}`, ...(path === 'header:x-shop' && { 'x-shop': TOKEN }) };
  await receive(`shop-${PATHS.indexOf(path)}${query}`, payload, headers);
  using to = await startEndpoint();
  const defaults = { [path]: '', 'header:x-copy': '' };
  await using _ = start({ url: to.url, body: `{${path}} {header:x-copy} {body}`, defaults });
  await expect.poll(done).toBe(1);
  expect(String(to.received[0]?.body)).toContain('"order":1');
  expect(String(to.received[0]?.body)).not.toContain(TOKEN);
});

const to = { url: 'https://a.example' };
const writerOf = (body: string, space = '') =>
  requestWriter({ ...endpointOf({ ...to, body }), space }, { mark: null, signerOf: () => null });
function sentBy({ write }: ReturnType<typeof writerOf>, consoleOrigin: string | null, item = itemWith({})): string {
  const pulled = { id: item.id, source: 'notices', json: Buffer.from(itemJson(item)) };
  const request = write(pulled, { nowMs: 0, consoleOrigin });
  return 'error' in request ? request.error : String(request.body);
}

test('a link waits for the URL of the console, which is asked for once a minute and outlasts an outage', async () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const outage = vi.fn<() => Promise<Outage | null>>().mockResolvedValue(null);
  outage.mockResolvedValueOnce(null).mockResolvedValueOnce({ problems: [], consoleOrigin: 'https://items.example/a' });
  const own = new ConsoleOrigin(outage);
  expect([await own.isReady(), await own.isReady(), await own.isReady()]).toEqual([false, true, true]);
  expect(outage).toHaveBeenCalledTimes(2);
  clock.mockReturnValue(61_000);
  expect([await own.isReady(), outage.mock.calls.length]).toEqual([true, 3]);
  expect(writerOf('{link}').needsConsoleOrigin).toBe(true);
  expect(sentBy(writerOf('{link}'), own.value)).toBe('https://items.example/a/console/events/5-0-0');
});

test('a notice needs no instance for its link', () => {
  const writer = writerOf('{body:/text} {link}', '_service');
  const subject = { kind: 'test', name: null, sinceMs: 0, text: 'Down.', path: '/console/overview' } as const;
  const item = { ...itemWith({}), ...itemOf(noticeOf(subject, 'open', 'https://ops.example'), 'a'), source: NOTICES };
  expect([writer.needsConsoleOrigin, sentBy(writer, null, item)]).toEqual([
    false,
    'Down. https://ops.example/console/overview',
  ]);
});

test('a missing object is asked for again after a change of the URL, and not after a restart', () => {
  const [fixed, wrong, right] = ['a', 'a/{id}', 'b/{id}'].map((path) =>
    endpointOf({ url: `https://a.example/${path}` }),
  );
  const starts = [[fixed], [wrong], [wrong, wrong], [right, wrong]];
  expect(starts.map(([now, before]) => curableStatuses(now!, before).includes(404))).toEqual([
    true,
    false,
    false,
    true,
  ]);
});

test('after a change of the body, the items that got 400 are sent at once', () => {
  const [before, after] = ['a', 'b'].map((body) => endpointOf({ url: to.url, body }));
  expect([curableStatuses(after!, before).includes(400), curableStatuses(after!, after).includes(400)]).toEqual([
    true,
    false,
  ]);
});

test.each([
  ['slack', '{"ok":false,"error":"not_in_channel"}', ': not_in_channel'],
  ['slack', `{"ok":false,"error":"erika_muster","more":"${'a'.repeat(5_000)}"}`, ''],
  ['slack', '{"error":"erika_muster","success":false}', ''],
  [
    'teams',
    'Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 413',
    ': error 413',
  ],
])('a refusal of %s with 200 is a failure, also if it comes after the headers (%#)', async (as, refusal, detail) => {
  deliveries.save('{"order":1}');
  deliveries.save('{"order":2}');
  using chat = await startEndpoint((response, { body }) => {
    response.flushHeaders();
    setTimeout(() => response.end(body.includes('1') ? refusal : '{"ok":true,"message":{"ok":false}}'), 100);
  });
  await using _ = start({ url: chat.url, as, body: { text: 'Order {body:/order}' } });
  const reason = `status 200, but the chat refused the message${detail}`;
  await expect.poll(state).toMatchObject({ done: 1, waiting: 1, lastFailure: { reason } });
});

test('the status alone decides for an endpoint that is no chat', async () => {
  deliveries.save('{"order":1}');
  using api = await startEndpoint((response) => response.end('{"ok":false}'));
  await using _ = start({ url: api.url, body: { order: '{body:/order}' } });
  await expect.poll(done).toBe(1);
});
