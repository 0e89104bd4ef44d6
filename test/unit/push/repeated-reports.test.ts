// For which subscriptions the push workers go on reporting. No endpoint has a secret here, so nothing is pulled or pushed.
import { renameSync, writeFileSync } from 'node:fs';
import { Server } from 'node:http';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { loadPushConfig } from '../../../src/push/push-config.ts';
import { startPush } from '../../../src/push/push-runtime.ts';
import { atEnd } from '../../support/ending.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

async function start(...names: string[]) {
  useFakeTime();
  const sent = vi.spyOn(globalThis, 'fetch').mockImplementation(async () => new Response(null, { status: 204 }));
  atEnd(() => sent.mockRestore());
  const path = join(temporaryFolder('push'), 'subscriptions.json');
  const subscribe = (...next: string[]): void => {
    const entry = { push: { url: 'https://receiver.test', secretFile: 'missing' } };
    writeFileSync(
      `${path}.next`,
      JSON.stringify({ subscriptions: Object.fromEntries(next.map((name) => [name, entry])) }),
    );
    renameSync(`${path}.next`, path);
  };
  subscribe(...names);
  const logger = createLogger('silent');
  const errors = vi.spyOn(logger, 'error');
  const config = loadPushConfig({ PORT: '0', ITEMS_URL: 'http://items.test', SUBSCRIPTIONS_FILE: path }, () => '');
  const running = await startPush(config, '1', logger);
  /** The names in the reports of the next ten seconds. */
  const reported = async () => {
    sent.mockClear();
    await vi.advanceTimersByTimeAsync(10_000);
    return sent.mock.calls.flatMap(([url, init]) => {
      const { receivers: endpoints } = JSON.parse(init?.body as string) as { receivers?: { name: string }[] };
      return endpoints?.map(({ name }) => name) ?? (url as string).split('/').at(-2);
    });
  };
  return { subscribe, sent, reported, errors, close: atEnd(() => running.close()) };
}

test('a subscription that has left the file is no longer reported, and the others are', async () => {
  const { subscribe, reported } = await start('kept', 'removed');
  expect(await reported()).toEqual(['kept', 'removed']);
  subscribe('kept', 'added');
  await expect.poll(reported).toContain('added');
  expect(await reported()).toEqual(['kept', 'added']);
});

test('one request has all reports, unless the instance does not know one of the names', async () => {
  const { sent, reported } = await start('a', 'b');
  const paths = () => sent.mock.calls.map(([url]) => new URL(url as string).pathname);
  await reported();
  expect(paths()).toEqual(['/v1/receivers']);
  sent.mockResolvedValueOnce(new Response(null, { status: 404 }));
  await reported();
  expect(paths().slice(1)).toEqual(['/v1/subscriptions/a/receiver', '/v1/subscriptions/b/receiver']);
});

test.each([
  [0.95, true],
  [0.6, false],
])('a worker that has worked %d of the time reports that it is busy: %s', async (utilization, isBusy) => {
  const { sent, reported } = await start('a');
  using eventLoop = vi.spyOn(performance, 'eventLoopUtilization');
  eventLoop.mockReturnValue({ utilization, active: 10_000 * utilization, idle: 10_000 * (1 - utilization) });
  await reported();
  expect(new Headers(sent.mock.lastCall?.[1]?.headers).has('item-integration-busy')).toBe(isBusy);
});

test('the log names each mistake once, also if the file changes elsewhere', async () => {
  const { subscribe, reported, errors } = await start('kept');
  subscribe('kept', 'added');
  await expect.poll(reported).toContain('added');
  const reason = expect.stringMatching(/^missing: /) as string;
  expect(errors.mock.calls.map(([fields]) => fields)).toEqual(
    ['kept', 'added'].map((subscription) => ({ subscription, reason })),
  );
});

test('after the end, nothing is reported, and the port is closed', async () => {
  using closed = vi.spyOn(Server.prototype, 'close');
  const { reported, close } = await start('kept');
  await close();
  expect(closed).toHaveBeenCalled();
  expect(await reported()).toEqual([]);
});
