// A stream that breaks off counts as a failure of its client, because its later lines are not saved.
import { afterEach, expect, test, vi } from 'vitest';
import { urlOf } from '../../../../src/http/app.ts';
import { STREAM_IDLE_MS } from '../../../../src/http/server/limits.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { opened } from '../../../support/ending.ts';
import { LineClient } from '../../../support/line-client.ts';
import { createTestApp } from '../../../support/test-app.ts';

const SOON = { interval: 2, timeout: 120_000 };
afterEach(() => vi.useRealTimers());

async function listening() {
  const service = await opened(createTestApp());
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  return {
    service,
    url: urlOf(service.app),
    begun: () => vi.waitFor(() => expect(service.items.saves).toHaveLength(1), SOON),
    /** The outcomes of the client, once the stream is over. */
    counted: async () => {
      await vi.waitFor(() => expect(service.lines()).toContainEqual(expect.objectContaining({ msg: 'request' })), SOON);
      const { values } = await service.metrics.clientSaves.get();
      return Object.fromEntries(values.filter(({ value }) => value > 0).map((one) => [one.labels.outcome, one.value]));
    },
  };
}

test.each([
  ['a stream', '', { saved: 1, invalid: 1 }],
  ['a dry run', '/import?dryRun=true', {}],
])('%s whose client leaves at the early 200', async (_name, rest, expected) => {
  const { url, counted } = await listening();
  using client = new LineClient(url, {}, rest);
  client.sendContent('a');
  await client.read();
  await vi.waitFor(() => expect(client.lines).toHaveLength(1), SOON);
  client.outgoing.destroy();
  expect(await counted()).toEqual(expected);
});

test('a stream that stalls', async () => {
  const { url, counted } = await listening();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  using client = new LineClient(url);
  await client.read();
  vi.advanceTimersByTime(STREAM_IDLE_MS);
  expect(await counted()).toEqual({ invalid: 1 });
});

test('a client that leaves after its last line has lost nothing', async () => {
  const { service, url, begun, counted } = await listening();
  const release = service.items.hold();
  const closed = new Promise((resolve) => service.app.server.once('connection', (one) => one.once('close', resolve)));
  using client = new LineClient(url, { 'content-length': '13' });
  // Without a line feed, the line begins only at the end of the body.
  client.outgoing.end('{"content":1}');
  await begun();
  client.outgoing.destroy();
  await closed;
  release();
  expect(await counted()).toEqual({ saved: 1 });
});

test('a client that gives up in an outage is not blamed', async () => {
  const { service, url, begun, counted } = await listening();
  service.items.onSave = () => Promise.reject(new ServiceFailure('store-unavailable', 'x'));
  using client = new LineClient(url);
  client.sendContent('a');
  await begun();
  client.outgoing.destroy();
  expect(await counted()).toEqual({ failed: 1 });
});
