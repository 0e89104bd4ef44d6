// When a push fetches a token, and when it does not.
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { OutgoingRequest } from '../../../src/features/push-request/outgoing-request.ts';
import { AccessTokens } from '../../../src/push/access-tokens.ts';
import type { Answer } from '../../../src/push/connection.ts';
import { SharedToken, sharingThrough } from '../../../src/push/shared-token.ts';
import { localTokenSlots, type SwapToken } from '../../../src/features/delivery/token-slots.ts';
import { endpointOf } from '../../support/push.ts';

const REQUEST = { method: 'POST', url: new URL('https://a.example'), headers: {}, body: Buffer.alloc(0) };

/** The tokens are 1, 2 and so on, and live for ten minutes. */
function open(refusal = 401, reason = 'Invalid access token') {
  const world = { nowMs: 0, asked: 0, isDown: false, takes: (_token: number): boolean => true, sent: [] as number[] };
  const ask = async () => {
    world.asked++;
    return world.isDown
      ? { reason: 'status 503', retryAfterMs: 9_000 }
      : { token: `${world.asked}`, lifetimeMs: 600_000 };
  };
  const post = async ({ headers }: OutgoingRequest): Promise<Answer> => {
    const token = Number(headers['authorization']?.replace('Bearer ', ''));
    world.sent.push(token);
    return { status: world.takes(token) ? 200 : refusal, retryAfter: undefined, body: Buffer.from(reason) };
  };
  const pushWith = (sharing = sharingThrough(null), more = {}, client = 'secret') => {
    const oauth2 = { url: 'https://login.example', clientId: 'a', secretFile: 'client', scope: 'a b', ...more };
    const endpoint = endpointOf({ url: REQUEST.url.href, oauth2 }, { client });
    const shared = new SharedToken(endpoint, { ask, close: () => {} }, sharing);
    // The test has its own clock.
    const next = async (isReplacement: boolean) => ({ ...(await shared.next(isReplacement)), ageMs: 0 });
    const supply = { next, ofOthers: () => shared.ofOthers() };
    const tokens = new AccessTokens({ supply, nowMs: () => world.nowMs, onToken: () => {} });
    return async (seconds: number) => {
      world.nowMs = seconds * 1_000;
      const { status } = await tokens.send(REQUEST, post);
      // A renewal runs beside the request.
      await setImmediate();
      return status;
    };
  };
  return { world, pushWith, sendAt: pushWith() };
}

test('requests share a token, which is renewed before it ends', async () => {
  const { world, sendAt } = open();
  await Promise.all([0, 0, 0].map(sendAt));
  for (const seconds of [539, 541, 542, 5_000]) await sendAt(seconds);
  expect(world.sent).toEqual([1, 1, 1, 1, 1, 2, 3]);
});

test('while the server is down, the old token is used to its end, and the server gets its pause', async () => {
  const { world, sendAt } = open();
  await sendAt(0);
  world.isDown = true;
  expect([await sendAt(590), await sendAt(594), await sendAt(596), world.asked]).toEqual([200, 200, null, 2]);
  world.isDown = false;
  expect([await sendAt(600), world.sent]).toEqual([200, [1, 1, 1, 3]]);
});

test('requests that get 401 together are sent again with one new token, each time it is revoked', async () => {
  const { world, sendAt } = open();
  for (const least of [2, 3]) {
    world.takes = (token) => token >= least;
    expect([await Promise.all([0, 0, 0].map(sendAt)), world.asked]).toEqual([[200, 200, 200], least]);
  }
});

test.each([400, 401, 403])('an endpoint that rejects every token with %i costs one in 30 seconds', async (status) => {
  const { world, sendAt } = open(status);
  world.takes = () => false;
  for (const seconds of [0, 1, 29, 31]) expect(await sendAt(seconds)).toBe(status);
  expect(world.sent).toEqual([1, 2, 2, 2, 2, 3]);
});

test('a 400 of a JSON parser costs no token, and no second request', async () => {
  const { world, sendAt } = open(400, 'Unexpected token < in JSON at position 0');
  world.takes = () => false;
  expect([await sendAt(0), world.sent]).toEqual([400, [1]]);
});

test.each([false, true])(
  'a 403 for some items costs one token, and stops no others (server down: %s)',
  async (isDown) => {
    const { world, sendAt } = open(403);
    for (const status of [200, 403, 200, 403, 200]) {
      world.takes = () => status === 200;
      expect(await sendAt(0)).toBe(status);
      world.isDown = isDown;
    }
    expect(world.asked).toBe(2);
  },
);

test.each([401, 403])('processes share the one live token, and replace it once after a %i', async (status) => {
  const { world, pushWith } = open(status);
  const slots = localTokenSlots();
  const pushes = ['a b', 'b a', 'a b'].map((scope) => pushWith(sharingThrough(slots), { scope }));
  for (const least of [1, 2]) {
    world.takes = (token) => token === world.asked && token >= least;
    expect([await Promise.all(pushes.map((sendAt) => sendAt(0))), world.asked]).toEqual([[200, 200, 200], least]);
  }
});

test('a push that may not fetch a token yet takes the newer one of another push', async () => {
  const { world, pushWith } = open();
  const sharing = sharingThrough(() => Promise.reject(new Error('no instance answers')));
  const [one, other] = [pushWith(sharing), pushWith(sharing)];
  world.takes = (token) => token === 3;
  expect([await one(0), await other(0), world.asked]).toEqual([401, 401, 2]);
  expect([await other(31), await one(1), world.asked]).toEqual([200, 200, 3]);
});

test('other credentials, scopes or parameters get a token of their own', async () => {
  const { world, pushWith } = open();
  const sharing = sharingThrough(null);
  for (const more of [{}, { clientId: 'b' }, { scope: 'a' }, { parameters: { a: 'b' } }, { url: 'https://b.example' }])
    await pushWith(sharing, more)(0);
  await pushWith(sharing, {}, 'another secret')(0);
  expect(world.sent).toEqual([1, 2, 3, 4, 5, 6]);
});

test.each([
  ['claim:of a killed process', 0.05],
  ['damaged', 600],
])('a slot with "%s" is taken over', async (next, forSeconds) => {
  const slots = localTokenSlots();
  let before: Promise<string> | undefined;
  const swap: SwapToken = (asked) => (before ??= slots({ ...asked, next, forSeconds })).then(() => slots(asked));
  const { world, pushWith } = open();
  for (const _ of [1, 2]) await pushWith(sharingThrough(swap))(0);
  expect(world.sent).toEqual([1, 1]);
});
