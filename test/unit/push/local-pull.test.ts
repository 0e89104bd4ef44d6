// Push workers in the process of their instance pull without HTTP, as long as the route would accept the pull.
import { expect, onTestFinished, test, vi } from 'vitest';
import { UnreachableError } from '../../../client/errors.ts';
import { Recorder } from '../../../src/features/history/recorder.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { startEndpoint } from '../../support/push.ts';
import { sharedSubscriptionApp } from '../../support/subscription-app.ts';

const { service, deliveries } = await sharedSubscriptionApp();

/** `requests` has what was sent over HTTP. */
async function puller() {
  const to = await startEndpoint((response) => response.end('{"deliveries":[]}'));
  const channels = new ServiceChannels(to.url, undefined, { localPull: service.app.localPull });
  onTestFinished(() => {
    channels.close();
    to[Symbol.dispose]();
  });
  const end = new AbortController();
  const pull = async (body: object = {}, name = 'shop') =>
    (await channels.of(name, {}, 'digest').send('pull', body, { signal: end.signal })) as {
      deliveries: { receipt: string }[];
    };
  return { pull, end, requests: to.received };
}

test('items are taken and confirmed without a request', async () => {
  const { pull, requests } = await puller();
  using noted = vi.spyOn(Recorder.prototype, 'note');
  const { id } = deliveries.save('1');
  const { deliveries: taken } = await pull();
  expect(taken).toMatchObject([{ item: { id } }]);
  expect(await pull({ done: taken.map(({ receipt }) => receipt) })).toMatchObject({
    results: [{ outcome: 'settled' }],
  });
  expect(requests).toEqual([]);
  expect(noted).toHaveBeenLastCalledWith(expect.anything(), expect.objectContaining({ requestDigest: 'digest' }));
});

test('an unknown name, an invalid body and a shutdown are left to the route', async () => {
  const { pull, requests } = await puller();
  await pull({}, 'unknown');
  await pull({ max: 0 });
  using _ = vi.spyOn(service.readiness, 'isDraining', 'get').mockReturnValue(true);
  await pull();
  expect(requests).toHaveLength(3);
});

test('a failure of the store is one that the worker retries', async () => {
  const { pull } = await puller();
  using _ = vi.spyOn(deliveries, 'take').mockRejectedValue(new ServiceFailure('store-unavailable', 'no master'));
  await expect(pull()).rejects.toBeInstanceOf(UnreachableError);
});
