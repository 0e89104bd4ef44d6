// Trying a filter on recent events.
import { expect, test } from 'vitest';
import type { FilterMatches } from '../../../../client/index.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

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
])('names the place of a mistake: case %#', async (body, pointer) => {
  expect((await ask(body)).json()).toMatchObject({ status: 422, errors: [{ pointer }] });
});

test('says how a place is written', async () => {
  expect((await ask({ where: { type: 'ping' } })).json()).toMatchObject({
    errors: [{ detail: expect.stringContaining('a JSON pointer like') as string }],
  });
});
