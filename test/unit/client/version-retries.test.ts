// The client sends versions again only while the service remembers their request. The test moves the clock.
import { beforeEach, expect, test, vi } from 'vitest';
import { ItemsClient } from '../../../client/index.ts';
import { RETRY_WINDOW_SECONDS } from '../../../src/features/items/redis/save/save-script.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { collect } from '../../support/scripted-service.ts';

const HOUR_MS = 3_600_000;
beforeEach(() => useFakeTime());

/** The service saves single lines until `downAtMs`, and is then unavailable. */
function clientWith(downAtMs = 0) {
  const zeroMs = performance.now();
  const requests: { atMs: number; key: string | null; isRandom: boolean }[] = [];
  const fetch = async (_url: unknown, init: RequestInit = {}): Promise<Response> => {
    const [atMs, headers] = [performance.now() - zeroMs, new Headers(init.headers)];
    const isRandom = headers.get('prefer')?.includes('idempotency-key=random') === true;
    requests.push({ atMs, key: headers.get('idempotency-key'), isRandom });
    return atMs < downAtMs
      ? new Response('{"status":201,"id":"1-0-0"}\n', { headers: { 'content-type': 'application/x-ndjson' } })
      : Response.json({ code: 'store-unavailable' }, { status: 503, headers: { 'retry-after': '300' } });
  };
  return {
    requests,
    client: new ItemsClient({ baseUrl: 'http://items.test', fetch, retry: { deadlineMs: 30 * HOUR_MS } }),
  };
}

async function expectToFail(work: Promise<unknown>): Promise<void> {
  const ended = work.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(40 * HOUR_MS);
  expect(await ended).toMatchObject({ status: 503 });
}

type Call = { idempotencyKey?: string };
const WAYS = {
  post: (client: ItemsClient, call: Call, is: boolean) => client.save(1, { ...call, ...(is && { versionOf: 'a' }) }),
  batch: (client: ItemsClient, call: Call, is: boolean) =>
    client.saveBatch([1], { ...call, ...(is && { versionOf: String }) }),
  stream: (client: ItemsClient, call: Call, is: boolean) =>
    collect(client.saveStream([1], { ...call, ...(is && { versionOf: String }) })),
};

test.each(Object.entries(WAYS))(
  'a %s of versions is retried with one key, within the time of its record',
  async (_, save) => {
    for (const [call, isVersion, fromMs, untilMs] of [
      [{}, true, HOUR_MS / 2, RETRY_WINDOW_SECONDS['random-key'] * 1_000],
      [{ idempotencyKey: 'own' }, true, 22 * HOUR_MS, RETRY_WINDOW_SECONDS.batch * 1_000],
      [{}, false, 29 * HOUR_MS, 30 * HOUR_MS],
    ] as const) {
      const { client, requests } = clientWith();
      await expectToFail(save(client, call, isVersion));
      expect(new Set(requests.map(({ key, isRandom }) => `${key} ${isRandom}`))).toEqual(
        new Set([`${requests[0]!.key} ${!('idempotencyKey' in call)}`]),
      );
      expect(requests.at(-1)!.atMs).toBeGreaterThan(fromMs);
      expect(requests.at(-1)!.atMs).toBeLessThan(untilMs);
    }
  },
);

async function* slowRows(): AsyncGenerator<number> {
  for (let n = 0; n < 40; n++) yield await new Promise<number>((resolve) => setTimeout(resolve, 240_000, n));
}

test('a stream that runs for hours retries with a key whose record still lasts', async () => {
  const { client, requests } = clientWith(2 * HOUR_MS);
  await expectToFail(collect(client.saveStream(slowRows(), { versionOf: String })));
  const retries = requests.filter(({ atMs }) => atMs >= 2 * HOUR_MS);
  expect(new Set(retries.map(({ key }) => key)).size).toBe(1);
  const firstUse = requests.find(({ key }) => key === retries[0]!.key)!;
  expect(retries.at(-1)!.atMs - firstUse.atMs).toBeLessThan(RETRY_WINDOW_SECONDS['random-key'] * 1_000);
});
