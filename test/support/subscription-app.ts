// An application with subscriptions in memory, and the requests of workers and operators.
import { beforeEach, expect } from 'vitest';
import { createKey, EMPTY_KEY_FILE, type Scope } from '../../src/features/auth/key-file.ts';
import { isPushKey, Keyring, PUSH_CALLER } from '../../src/features/auth/keyring.ts';
import { readSubscriptions } from '../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from './memory-deliveries.ts';
import { PUSH_KEY } from './push.ts';
import { type Headers, sharedTestApp } from './test-app.ts';

const FILE = {
  billing: { where: { '/type': 'paid' }, from: 'beginning', retryAfter: ['10s', '1m'], parkAfter: '1h' },
  shop: { from: 'beginning', parkAfter: 3 },
  audit: { sources: ['payments'], from: 'beginning' },
  tenant: { space: 'acme', from: 'beginning' },
  pushed: { push: { url: 'https://a.example/', secretFile: 'a.secret' } },
};
const readFile = (changes = {}) => readSubscriptions(JSON.stringify({ subscriptions: { ...FILE, ...changes } }));

export { PUSH_KEY };

type Taken = { receipt: string; attempt: number; item: { id: string; content: unknown } };

/** For the tests of one file. Each begins without items and API keys, and with the subscriptions of `FILE`. */
export async function sharedSubscriptionApp() {
  let configs = readFile();
  const deliveries = new MemoryDeliveries();
  let keyring: Keyring | null = null;
  const service = await sharedTestApp({
    subscriptions: { pushMark: 'own', subscriptionConfigs: () => configs, deliveries },
    keys: {
      areRequired: () => keyring !== null,
      callerOf: (header) =>
        isPushKey(header, PUSH_KEY) ? PUSH_CALLER : (keyring?.callerOf(header, Date.now()) ?? null),
      isStillValid: (caller) =>
        caller === null || caller === PUSH_CALLER || keyring?.isStillValid(caller, Date.now()) === true,
    },
  });
  beforeEach(() => {
    deliveries.reset();
    keyring = null;
    configs = readFile();
  });

  const post = async (path: string, body: object = {}, headers: Headers = {}) =>
    service.post(JSON.stringify(body), headers, `/v1/subscriptions/${path}`);
  async function pull(name: string, body: object = {}, headers: Headers = {}): Promise<Taken[]> {
    const ofPushWorker = configs.get(name)?.push && { authorization: `Bearer ${PUSH_KEY}` };
    const response = await post(`${name}/pull`, body, { ...ofPushWorker, ...headers });
    expect(response.statusCode, response.body).toBe(200);
    return response.json<{ deliveries: Taken[] }>().deliveries;
  }
  /** The only delivery of a pull. */
  async function take(name: string, body: object = {}): Promise<Taken> {
    const taken = await pull(name, body);
    expect(taken).toHaveLength(1);
    return taken[0] as Taken;
  }
  async function settle(name: string, body: object): Promise<string[]> {
    const response = await post(`${name}/settle`, body);
    expect(response.statusCode, response.body).toBe(200);
    return response.json<{ results: { outcome: string }[] }>().results.map(({ outcome }) => outcome);
  }
  const read = async (path: string, headers?: Headers) =>
    (await service.get(`/v1/${path}`, headers)).json<Record<string, unknown>>();
  const remove = async (path: string) =>
    (await service.app.inject({ method: 'DELETE', url: `/v1/subscriptions/${path}` })).statusCode;

  /** Makes API keys required, and this the only one. */
  function keyWith(
    scopes: readonly Scope[],
    more: { subscriptions?: readonly string[]; space?: string | undefined } = {},
  ) {
    const created = createKey(EMPTY_KEY_FILE, { client: 'acme', scopes, expiresAt: null, ...more }, new Date());
    keyring = new Keyring(created.file);
    const headers: Headers = { authorization: `Bearer ${created.key}` };
    return { headers, revoke: () => keyring?.replace(EMPTY_KEY_FILE) };
  }

  const changeFile = (changes: object) => void (configs = readFile(changes));

  return { service, deliveries, post, pull, take, settle, read, remove, keyWith, changeFile };
}
