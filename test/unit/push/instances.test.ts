// Which instance gets the pulls of a push, and when they leave it.
import { expect, onTestFinished, test, vi } from 'vitest';
import { CHECK_TIMEOUT_MS, HEALTH, type Health, Instances, type Target } from '../../../src/push/instances.ts';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { startEndpoint } from '../../support/push.ts';

const URL = 'http://api:3000';
const NAMES = ['audit', 'billing', 'mail', 'reports', 'search', 'shop'];

/** One name with three addresses, as in Compose and on Kubernetes. */
function threeInstances() {
  useFakeTime();
  const health: Record<string, Health> = {};
  const resolve = vi.fn<() => Promise<string[]>>(async () => ['c', 'a', 'b']);
  const check = vi.fn<(target: Target) => Promise<Health>>(async ({ address = '' }) => {
    if (health[address] === HEALTH.silent) await new Promise((done) => setTimeout(done, CHECK_TIMEOUT_MS));
    return health[address] ?? HEALTH.ready;
  });
  const instances = new Instances([URL], { resolve, check });
  onTestFinished(() => instances.close());
  const chosen = (name = 'shop') =>
    instances.send(
      name,
      async ({ address }) => address,
      () => {},
    );
  const used = async () => [...new Set(await Promise.all(NAMES.map((name) => chosen(name))))];
  /** Begins a pull that gets no response. */
  const wait = () => {
    const left = vi.fn<() => void>();
    instances
      .send(
        'shop',
        () => new Promise(() => {}),
        () => {},
      )
      .catch(left);
    return left;
  };
  return { instances, health, resolve, check, chosen, used, wait };
}

test('all subscriptions share the first instance, except under load', async () => {
  const { instances, used } = threeInstances();
  instances.noteItems(300);
  expect(await used()).toEqual(['a']);
  instances.noteItems(1);
  expect((await used()).length).toBeGreaterThan(1);
  await vi.advanceTimersByTimeAsync(61_000);
  expect(await used()).toEqual(['a']);
});

test.each(['silent', 'unready'] as const)(
  'pulls leave an instance that is %s within two seconds, and return later',
  async (how) => {
    const { health, check, chosen, wait } = threeInstances();
    const left = wait();
    await vi.advanceTimersByTimeAsync(10_260);
    expect([await chosen(), left.mock.calls.length]).toEqual(['a', 0]);
    health['a'] = HEALTH[how];
    await vi.advanceTimersByTimeAsync(1_800);
    expect([await chosen(), left.mock.calls.length]).toEqual(['b', 1]);
    health['a'] = HEALTH.ready;
    await vi.advanceTimersByTimeAsync(2_000);
    expect(await chosen()).toBe('a');
    expect(new Set(check.mock.calls.map(([{ address }]) => address))).toEqual(new Set(['a']));
  },
);

test('a pull stays if no instance is better, as during a failover of Redis', async () => {
  const { health, wait } = threeInstances();
  const leavings = [];
  for (const address of ['a', 'b', 'c']) {
    health[address] = HEALTH.unready;
    const left = wait();
    await vi.advanceTimersByTimeAsync(2_000);
    leavings.push(left.mock.calls.length);
  }
  expect(leavings).toEqual([1, 1, 0]);
});

test('a subscription whose requests fail tries each instance in turn, and the others stay', async () => {
  const { instances, chosen } = threeInstances();
  const next = [];
  for (const address of ['a', 'b', 'c']) {
    instances.noteFailure('shop', { url: URL, address });
    next.push(await chosen(), await chosen('audit'));
  }
  expect(next).toEqual(['b', 'a', 'c', 'a', 'a', 'a']);
});

test('the addresses follow the DNS, stay while it fails, and one that has left is still checked', async () => {
  const { health, resolve, chosen, wait } = threeInstances();
  const left = wait();
  resolve.mockResolvedValueOnce(['d']).mockRejectedValue(new Error('ENOTFOUND'));
  await vi.advanceTimersByTimeAsync(11_000);
  health['a'] = HEALTH.silent;
  await vi.advanceTimersByTimeAsync(2_000);
  expect([await chosen(), left.mock.calls.length]).toEqual(['d', 1]);
});

test('items that come late from an instance without Redis are given back', async () => {
  const waiting = Promise.withResolvers<() => void>();
  let cutOff: string | undefined;
  using to = await startEndpoint((response, { url }) => {
    const [, instance] = url.split('/');
    if (url.endsWith('/readyz')) return response.end(JSON.stringify({ storeReachable: instance !== cutOff }));
    if (url.endsWith('/settle')) return response.end('{"results":[]}');
    cutOff = instance;
    return waiting.resolve(() => response.end('{"deliveries":[{"receipt":"late"}]}'));
  });
  const host = `api.test:${to.port}`;
  const instanceUrls = [`http://${host}/a`, `http://${host}/b`];
  const channels = new ServiceChannels(to.url, undefined, { instanceUrls, resolve: async () => ['127.0.0.1'] });
  onTestFinished(() => channels.close());
  await expect(channels.of('shop', {}).send('pull', {}, { timeoutMs: 300_000 })).rejects.toThrow('not ready');
  (await waiting.promise)();
  const settled = () => to.received.find(({ url }) => url === '/b/v1/subscriptions/shop/settle');
  await expect.poll(settled).toMatchObject({ headers: { host }, body: Buffer.from('{"release":["late"]}') });
});
