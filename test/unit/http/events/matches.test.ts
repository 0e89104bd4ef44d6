// Trying a filter on recent events.
import { expect, test } from 'vitest';
import type { FilterMatches } from '../../../../client/index.ts';
import { createTestApp, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
const ask = (body: object | string) =>
  service.post(typeof body === 'string' ? body : JSON.stringify(body), {}, '/v1/events/matches');
const matchesOf = async (body: object | string) => (await ask(body)).json<FilterMatches>();

test('counts all recent events, and lists the newest of both kinds', async () => {
  for (const type of ['invoice.paid', 'ping', 'invoice.voided', 'charge', 'invoice.created'])
    await service.save({ type });
  expect(await matchesOf({ where: { '/type': { prefix: 'invoice.' } }, limit: 2 })).toMatchObject({
    examined: 5,
    matching: 3,
    taken: [{ type: 'invoice.created' }, { type: 'invoice.voided' }],
    leftOut: [{ type: 'charge' }, { type: 'ping' }],
    reachedAt: null,
    warnings: [],
  });
});

test('leaves out the events of other sources, and warns of what cannot match', async () => {
  await service.save({ type: 'ping' });
  expect(await matchesOf({ sources: ['nobody'] })).toMatchObject({
    examined: 0,
    warnings: [expect.stringContaining('"nobody"')],
  });
  expect((await matchesOf({ where: { '/tpye': 'ping' }, orderKey: '/type' })).warnings).toEqual([
    'where "/tpye": the newest item has no value there',
  ]);
});

test('compares all digits of a long number, as a subscription does', async () => {
  for (const id of ['820982911946154501', '820982911946154502']) await service.post(`{"content":{"id":${id}}}`);
  expect(await matchesOf('{"where":{"/id":820982911946154502}}')).toMatchObject({ examined: 2, matching: 1 });
});

test('shows what a push would send for each event, or why it would park it', async () => {
  for (const content of [{ order: '<!here>' }, { other: 1 }]) await service.save(content);
  const push = { url: 'https://hooks.slack.com', body: { text: 'Order {body:/order}' } };
  const { taken, bodies } = await matchesOf({ push });
  const common = { type: 'application/json', isCut: false };
  expect(bodies).toEqual([
    { id: taken[0]?.id, ...common, body: null, error: expect.stringContaining('no value for {body:/order}') },
    { id: taken[1]?.id, ...common, body: '{"text":"Order &lt;!here&gt;"}', error: null },
  ]);
  expect(await matchesOf({})).not.toHaveProperty('bodies');
});

test('shows the beginning of a long body, warns of a link without PUBLIC_URL, and names a wrong placeholder', async () => {
  await service.save('a'.repeat(30_000));
  expect(await matchesOf({ push: { body: '{body} {link}' } })).toMatchObject({
    bodies: [{ body: 'a'.repeat(20_000), isCut: true }],
    warnings: [expect.stringContaining('PUBLIC_URL')],
  });
  expect((await ask({ push: { body: { a: '{header:cookie}' } } })).json()).toMatchObject({
    status: 422,
    errors: [{ pointer: '/push/body/a', detail: expect.stringContaining('credential') }],
  });
});

test('only an operator can try a body on notices', async () => {
  const scopes = { reader: ['items:read'], operator: ['items:read', 'items:write', 'subscriptions:manage'] } as const;
  await using own = await createTestApp({ keys: keysFor(scopes) });
  await own.post('{"content":{"text":"no notice"}}', { authorization: 'operator' });
  const body = JSON.stringify({ space: '_service', push: { body: '{body:/text}' } });
  const askAs = (authorization: string) => own.post(body, { authorization }, '/v1/events/matches');
  expect((await askAs('reader')).statusCode).toBe(403);
  expect((await askAs('operator')).json()).toMatchObject({ bodies: [], warnings: [] });
});

test('stops after 1,000 events, and says how far it got', async () => {
  await service.post(
    JSON.stringify({ items: Array.from({ length: 1_000 }, (_, content) => ({ content })) }),
    {},
    '/v1/items/batch',
  );
  await service.save('one more');
  const { examined, reachedAt } = await matchesOf({});
  expect([examined, reachedAt]).toEqual([1_000, expect.any(String)]);
});

test.each([
  [{ where: { type: 'ping' } }, '/where/type'],
  [{ where: { '/total': { gt: 'many' } } }, '/where/~1total/0/gt'],
  [{ where: Object.fromEntries(Array.from({ length: 101 }, (_, n) => [`/${n}`, 1])) }, '/where'],
  [{ orderKey: 'id' }, '/orderKey'],
  [{ filter: {} }, '/filter'],
])('names the field path of a mistake: case %#', async (body, pointer) => {
  expect((await ask(body)).json()).toMatchObject({ status: 422, errors: [{ pointer }] });
});

test('says how a field path is written', async () => {
  expect((await ask({ where: { type: 'ping' } })).json()).toMatchObject({
    errors: [{ detail: expect.stringContaining('a JSON pointer like') as string }],
  });
});
