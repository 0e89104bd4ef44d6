// When the pulls of one subscription go to several instances, and what they ask of each.
import { expect, onTestFinished, test, vi } from 'vitest';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { Spread } from '../../../src/push/spread.ts';
import { SHARE_HEADER } from '../../../src/features/delivery/partition-share.ts';
import { startEndpoint } from '../../support/push.ts';

const AT_ONE = ['a: all, 100 items, 20 s'];
const AT_FOUR = ['a', 'b', 'c', 'd'].map((instance, i) => `${instance}: ${i}/4, 25 items, 1 s`);

/** A channel whose first pull has got `items`. */
async function fourInstances(endpoint: object = {}, given: { items?: number; item?: object } = {}) {
  const state = { items: 16, item: {}, failing: '', nowMs: 0, ...given };
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => state.nowMs);
  const seen = new Set<string>();
  const to = await startEndpoint((response, { url, headers, body }) => {
    const [, instance] = url.split('/');
    if (!url.endsWith('/pull')) return response.end('{}');
    const { max, waitSeconds } = JSON.parse(String(body)) as Record<string, number>;
    seen.add(`${instance}: ${String(headers[SHARE_HEADER] ?? 'all')}, ${max} items, ${waitSeconds} s`);
    const deliveries = Array.from({ length: state.items }, () => ({ item: state.item }));
    return response.writeHead(instance === state.failing ? 503 : 200).end(JSON.stringify({ deliveries }));
  });
  const instanceUrls = ['d', 'c', 'b', 'a'].map((instance) => `http://127.0.0.1:${to.port}/${instance}`);
  const channels = new ServiceChannels(to.url, undefined, { instanceUrls });
  // On a busy machine, a health check could time out and change the shares.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    channels.close();
    to[Symbol.dispose]();
    vi.useRealTimers();
    clock.mockRestore();
  });
  const spread = new Spread({ concurrency: 100, perSecond: undefined, ...endpoint });
  const channel = channels.of('shop', {}, undefined, spread);
  const pulls = async (count = 4): Promise<string[]> => {
    seen.clear();
    for (let n = 0; n < count; n++) await channel.send('pull', { max: 100, waitSeconds: 20 }, {}).catch(() => {});
    return [...seen].toSorted();
  };
  expect(await pulls(1)).toEqual(AT_ONE);
  return { state, pulls, spread };
}

test('during a backlog, each instance gets its share of partitions and slots, and afterwards one gets all', async () => {
  const { state, pulls } = await fourInstances();
  expect(await pulls()).toEqual(AT_FOUR);
  [state.items, state.nowMs] = [1, 2_000];
  expect(await pulls()).toEqual(AT_ONE);
});

test.each([
  ['few items', {}, { items: 15 }],
  ['large items', {}, { item: { deferredBytes: {} } }],
  ['an order', { needsOrder: true }, {}],
  ['a rate', { perSecond: 500 }, {}],
  ['few places', { concurrency: 49 }, {}],
])('with %s, pulls stay at one instance', async (_, endpoint, given) => {
  expect(await (await fourInstances(endpoint, given)).pulls()).toEqual(AT_ONE);
});

test('an instance gets at least 25 slots', async () => {
  const { pulls } = await fourInstances({ concurrency: 60 });
  expect((await pulls()).map((pull) => pull.slice(3)).toSorted()).toEqual(['0/2, 30 items, 1 s', '1/2, 30 items, 1 s']);
});

test('after a failure, pulls stay at one instance for a moment, and then the next one serves that share', async () => {
  const { state, pulls } = await fourInstances();
  state.failing = 'b';
  await pulls();
  state.nowMs = 4_000;
  expect(await pulls()).toEqual(['c: all, 100 items, 20 s']);
  state.nowMs = 5_000;
  expect(await pulls()).toEqual(AT_FOUR.with(1, 'c: 1/4, 25 items, 1 s'));
});

test('a pull for few slots waits only while several instances give all that is asked for', async () => {
  const { state, pulls, spread } = await fourInstances({}, { items: 25 });
  const waitsMs = () => [24, 25].map((free) => spread.spacingMs({ free }));
  expect(waitsMs()).toEqual([0, 0]);
  await pulls(1);
  state.nowMs = 100;
  expect(waitsMs()).toEqual([150, 0]);
  state.items = 24;
  await pulls(1);
  state.items = 25;
  await pulls(1);
  expect(waitsMs()).toEqual([0, 0]);
  state.nowMs = 1_100;
  await pulls(1);
  expect(waitsMs()).toEqual([250, 0]);
});
