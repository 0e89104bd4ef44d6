// Push workers pull large items without their contents, and fetch those within the budget of their process.
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { urlOf } from '../../../src/http/server/base-app.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { itemJson } from '../../../src/model/item.ts';
import { inSpace } from '../../../src/model/space.ts';
import { LargeItems } from '../../../src/push/large-items.ts';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { DEFERS_HEADER } from '../../../src/features/delivery/deferred-content.ts';
import { endpointOf, startEndpoint, startWorker } from '../../support/push.ts';
import { sharedSubscriptionApp } from '../../support/subscription-app.ts';

const { service, deliveries, changeFile, pull, post, take } = await sharedSubscriptionApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const url = urlOf(service.app);
const PUSHED = { from: 'beginning', push: { url: 'https://a.example/', secretFile: 'a.secret' } };
const saveLarge = (n = 0) => deliveries.save(JSON.stringify({ n, text: 'ü'.repeat(70_000) }));

test.each(['item', 'original', 'template'] as const)('a large item arrives whole as %s', async (kind) => {
  changeFile({ a: PUSHED });
  const item = saveLarge(7);
  using to = await startEndpoint();
  const push = { item: {}, original: { as: 'original' }, template: { as: 'original', url: `${to.url}/{body:/n}` } }[
    kind
  ];
  await using _ = startWorker(url, 'a', endpointOf({ url: to.url, ...push }));
  await expect.poll(() => deliveries.state('a')).toMatchObject({ done: 1 });
  expect(String(to.received[0]?.body)).toBe(kind === 'item' ? itemJson(item) : item.content.text);
  expect(to.received[0]?.url).toBe(kind === 'template' ? '/hooks/7' : '/hooks');
});

test('a hanging handler holds up only its own large items', async () => {
  changeFile({ a: PUSHED, b: PUSHED });
  for (let n = 0; n < 4; n++) saveLarge(n);
  deliveries.save('{"isSmall":true}');
  const channels = new ServiceChannels(url, undefined);
  onTestFinished(() => channels.close());
  const shared = new LargeItems(channels, 300_000);
  const open: ServerResponse[] = [];
  using hanging = await startEndpoint((response, _request, count) =>
    count > 2 ? response.end() : open.push(response),
  );
  using healthy = await startEndpoint();
  await using _ = startWorker(url, 'a', endpointOf({ url: hanging.url }), shared);
  await expect.poll(() => open).toHaveLength(2);
  await using other = startWorker(url, 'b', endpointOf({ url: healthy.url }), shared);
  await expect.poll(() => deliveries.state('b')).toMatchObject({ done: 5 });
  expect(await other.attempts()).toEqual({ delivered: 5 });
  expect(hanging.received.filter(({ body }) => !body.includes('isSmall')).length).toBe(1);
  for (const response of open) response.end();
  await expect.poll(() => deliveries.state('a')).toMatchObject({ done: 5 });
  expect(hanging.received.length).toBe(5);
});

test('only a push that asks for it gets an item without its content', async () => {
  changeFile({ a: PUSHED, older: PUSHED });
  saveLarge();
  const defers = { [DEFERS_HEADER]: '1' };
  expect(await pull('older')).toMatchObject([{ item: { content: { n: 0 } } }]);
  expect(await pull('shop', {}, defers)).toMatchObject([{ item: { content: { n: 0 } } }]);
});

test('a content needs a receipt of this push and its space, and is withheld in a pause', async () => {
  changeFile({ a: PUSHED, b: PUSHED });
  const item = saveLarge();
  const { receipt } = await take('a');
  const status = async (name: string, more = {}) =>
    (await post(`${name}/content`, { receipt, part: 'body', hasWaited: true, ...more })).statusCode;
  expect([await status('a'), await status('b'), await status('a', { part: 'other' })]).toEqual([200, 404, 422]);
  expect(await status('shop', { receipt: (await take('shop')).receipt })).toBe(404);
  using _ = vi.spyOn(deliveries, 'read').mockResolvedValueOnce({ ...item, source: inSpace('acme', 'shop') });
  expect(await status('a')).toBe(204);
  await post('a/pause');
  expect(await status('a')).toBe(204);
});

test('the items of a response without room are given back at once', async () => {
  saveLarge();
  const full = vi.spyOn(service.app.responseShare, 'rejectWhenFull').mockImplementation((bytes = 1) => {
    if (bytes > 100_000) throw new ServiceFailure('overloaded', 'full');
  });
  const { statusCode } = await post('shop/pull');
  full.mockRestore();
  expect(statusCode).toBe(503);
  expect(await take('shop')).toMatchObject({ attempt: 1 });
});
