// Which subscriptions an API key, and the key of the push workers, can use.
import { describe, expect, test } from 'vitest';
import { PUSH_KEY, sharedSubscriptionApp } from '../../../support/subscription-app.ts';

const { service, deliveries, post, pull, read, keyWith } = await sharedSubscriptionApp();

describe('with API keys', () => {
  test('a key uses only its own subscriptions', async () => {
    deliveries.save('1');
    const { headers } = keyWith(['items:deliver'], { subscriptions: ['shop'] });
    expect(await pull('shop', {}, headers)).toHaveLength(1);
    expect((await post('audit/pull', {}, headers)).statusCode).toBe(404);
    expect((await service.get('/v1/subscriptions/audit', headers)).statusCode).toBe(404);
    expect(await read('subscriptions', headers)).toMatchObject({ subscriptions: [{ name: 'shop' }] });
    expect((await post('shop/seek', { to: 'now' }, headers)).statusCode).toBe(403);
    expect((await post('shop/pull')).statusCode).toBe(401);
  });

  test('the push workers take the items of every space, and read nothing else', async () => {
    const headers = { authorization: `Bearer ${PUSH_KEY}` };
    const wrong = { authorization: `Bearer ${PUSH_KEY}k` };
    expect(await pull('tenant', {}, headers)).toEqual([]);
    expect((await post('tenant/pull', {}, wrong)).statusCode).toBe(404);
    keyWith(['items:read']);
    expect(await pull('tenant', {}, headers)).toEqual([]);
    expect((await post('tenant/pull', {}, wrong)).statusCode).toBe(401);
    expect((await service.get('/v1/items', headers)).statusCode).toBe(403);
  });

  test('only the push workers report the state of an endpoint', async () => {
    await deliveries.create({ name: 'pushed', from: 'now' });
    const { headers } = keyWith(['items:deliver']);
    const url = '/v1/subscriptions/pushed/receiver';
    const report = async (as: typeof headers, problem: string) =>
      (await service.app.inject({ method: 'PUT', url, headers: as, payload: { problem } })).statusCode;
    expect(await report({ authorization: `Bearer ${PUSH_KEY}` }, 'The receiver is down.')).toBe(204);
    expect(await report(headers, '')).toBe(404);
    expect(await read('subscriptions/pushed', headers)).toMatchObject({ problem: 'The receiver is down.' });
  });

  test('only they share tokens', async () => {
    const payload = { id: 'a'.repeat(32), known: '', next: 'encrypted', forSeconds: 60 };
    const swap = (headers: Record<string, string>) =>
      service.app.inject({ method: 'PUT', url: '/v1/receivers/token', headers, payload });
    expect((await swap({ authorization: `Bearer ${PUSH_KEY}` })).json()).toEqual({ value: 'encrypted' });
    expect((await swap(keyWith(['items:deliver']).headers)).statusCode).toBe(404);
  });

  test('only they report several at once, and only for known names', async () => {
    await deliveries.create({ name: 'pushed', from: 'now' });
    const { headers } = keyWith(['items:deliver']);
    const ofPush = { authorization: `Bearer ${PUSH_KEY}` };
    const report = async (as: typeof headers, problem: string, ...names: string[]) => {
      const payload = { receivers: names.map((name) => ({ name, problem })) };
      return (await service.app.inject({ method: 'PUT', url: '/v1/receivers', headers: as, payload })).statusCode;
    };
    expect(await report(ofPush, 'All are down.', 'tenant', 'pushed')).toBe(204);
    expect([await report(headers, '', 'pushed'), await report(ofPush, '', 'pushed', 'unknown')]).toEqual([404, 404]);
    expect(await read('subscriptions/pushed', headers)).toMatchObject({ problem: 'All are down.' });
  });

  test('one that is not in the file stays in its space', async () => {
    const { id } = deliveries.save('1', 'acme/shop');
    const former = { name: 'former', space: 'acme', from: 'beginning' } as const;
    const [taken] = await deliveries.take(former, { max: 1, leaseMs: 1_000, waitMs: 0 });
    await deliveries.settle(former, [{ attempt: taken!.attempt, disposition: 'park', reason: 'broken' }]);
    const seenBy = async (space?: string): Promise<string> => {
      const { headers } = keyWith(['items:read', 'subscriptions:manage'], { space });
      const paths = ['subscriptions', 'subscriptions/former/parked', `items/${id}/deliveries`];
      return JSON.stringify(await Promise.all(paths.map((path) => read(path, headers))));
    };
    for (const space of [undefined, 'other']) expect(await seenBy(space)).not.toMatch(/"former"|broken/);
    expect(await seenBy('acme')).toMatch(/"name":"former","state":"paused".*"error":"broken"/);
  });
});

test.each([
  ['is for other subscriptions', { subscriptions: ['audit'] }],
  ['is of another space', { space: 'acme' }],
])('a key that %s can neither look into a subscription nor change it', async (_name, limits) => {
  const { id } = deliveries.save('1');
  await pull('shop');
  const { headers } = keyWith(['items:read', 'items:deliver', 'subscriptions:manage'], limits);

  const answers = await Promise.all([
    ...['matches', 'errors', 'traffic'].map((part) => service.get(`/v1/subscriptions/shop/${part}`, headers)),
    post('shop/settle', { pauseSeconds: 60 }, headers),
    post('shop/resend', { all: true }, headers),
    post('shop/parked/retry', { all: true }, headers),
    post('shop/seek', { to: 'now' }, headers),
    post('shop/pause', {}, headers),
    post('shop/resume', {}, headers),
    ...['shop', 'shop/versions', 'shop/missed', `shop/parked/${id}`].map((path) =>
      service.app.inject({ method: 'DELETE', url: `/v1/subscriptions/${path}`, headers }),
    ),
  ]);

  expect(answers.map((answer) => answer.json<{ code?: string }>().code)).toEqual(answers.map(() => 'not-found'));
});
