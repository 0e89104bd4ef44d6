// What push workers get from the route at a site that is not active, such as a standby.
import { expect, test } from 'vitest';
import { PUSH_CALLER } from '../../../../src/features/auth/keyring.ts';
import { openSetupApp } from '../../../support/setup-app.ts';

test('a standby lets its push workers wait for a change, instead of failing each request', async () => {
  const keys = { areRequired: () => false, isStillValid: () => true, callerOf: () => PUSH_CALLER };
  const active = await openSetupApp();
  await active.put('/subscriptions/shop', { push: { url: 'https://shop.example/hooks' } });
  const { service, setup, store, send } = await openSetupApp({ deps: { keys } });
  service.readiness.passiveBecause = 'this site is a standby';
  store.isAway = true;
  const sealed = (known: unknown) =>
    send('GET', `/sealed?known=${String(known)}`, undefined, { authorization: 'Bearer push' });

  const first = await sealed('');
  expect(first).toMatchObject({ status: 200, body: { records: [] } });
  const next = sealed(first.body['version']);
  setup.known.followCopy(active.store.snapshot);
  expect(await next).toMatchObject({ status: 200, body: { records: [{ name: 'shop' }] } });
});
