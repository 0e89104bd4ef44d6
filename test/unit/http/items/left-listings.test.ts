// Listings of disconnected clients are skipped.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, test } from 'vitest';
import type { ItemPage, ListOptions } from '../../../../src/model/ports.ts';
import { EventFinder } from '../../../../src/features/search/event-finder.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { MemoryItems, createTestApp } from '../../../support/test-app.ts';

test('a listing is read only while its client is connected', async () => {
  const asked: { readonly isWanted: () => boolean; readonly answer: (page: ItemPage) => void }[] = [];
  const { store } = new MemoryItems();
  const list = (_from: unknown, _limit: number, { isWanted = () => true }: ListOptions = {}) =>
    new Promise<ItemPage>((answer) => void asked.push({ isWanted, answer }));
  await using service = await createTestApp({ store: { ...store, list } });
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const { port } = service.app.server.address() as AddressInfo;
  const sockets = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
  for (const socket of sockets) socket.write('GET /v1/items?limit=1000 HTTP/1.1\r\nHost: x\r\n\r\n');
  await expect.poll(() => asked.length).toBe(2);
  expect(asked.map(({ isWanted }) => isWanted())).toEqual([true, true]);
  sockets[0]?.destroy();
  await expect.poll(() => asked.filter(({ isWanted }) => isWanted()).length).toBe(1);
  for (const { answer } of asked) answer({ items: [], next: null });
  const [head] = (await once(sockets[1]!, 'data')) as [Buffer];
  expect(head.toString()).toMatch(/^HTTP\/1\.1 200 /);
  sockets[1]?.destroy();
  // A disconnect is not logged as an error.
  expect(service.lines().filter(({ level }) => level === 'error' || level === 'warn')).toEqual([]);
});

test.each([
  ['a list of events', 'GET /v1/events HTTP/1.1\r\nHost: x\r\n\r\n'],
  [
    'a search',
    'POST /v1/events/search HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 12\r\n\r\n{"text":"a"}',
  ],
  ['a count of matches', 'GET /v1/subscriptions/shop/matches HTTP/1.1\r\nHost: x\r\n\r\n'],
])('%s ends when its client has left', async (_name, request) => {
  const asked = Promise.withResolvers<() => boolean>();
  const { store, eventLog } = new MemoryItems();
  const list: typeof store.list = (from, limit, options) => {
    if (options?.isWanted === undefined) return store.list(from, limit, options);
    asked.resolve(options.isWanted);
    return new Promise(() => {});
  };
  const events = new EventFinder(eventLog, store);
  events.page = ({ isWanted }) => new Promise(() => asked.resolve(isWanted));
  const configs = readSubscriptions('{"subscriptions":{"shop":{}}}');
  const subscriptions = { subscriptionConfigs: () => configs, deliveries: new MemoryDeliveries(), pushMark: null };
  await using service = await createTestApp({ store: { ...store, list }, events, subscriptions });
  const { port } = new URL(await service.app.listen({ host: '127.0.0.1', port: 0 }));
  const requested = once(service.app.server, 'request');
  const socket = connect(Number(port), '127.0.0.1');
  socket.write(request);
  const [[, response], isWanted] = await Promise.all([requested, asked.promise]);
  const wasWanted = isWanted();
  socket.destroy();
  await once(response as ServerResponse, 'close');
  expect([wasWanted, isWanted()]).toEqual([true, false]);
});
