// Opens the data of every release that has subscriptions, and works on them as their consumers would, over HTTP only.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CONFIGURED_RELEASES, readConfiguredLedger, settingsOf, sharedRelease } from '../support/released/archive.ts';
import { expectAllDelivered, expectNewItemsInOrder, itemsIn } from '../support/released/checking-consumer.ts';
import type { SavedItem, SavedSubscription } from '../support/released/ledger.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type History = { readonly deliveries: readonly { subscription: string; state: string; dueAt: string | null }[] };
type Parked = { readonly parked: readonly { id: string; attempts: number; error: string; item: SavedItem }[] };

describe.each(CONFIGURED_RELEASES)('the subscriptions of %s', (release) => {
  const { subscriptions } = readConfiguredLedger(release);
  // For the first test, which only reads, and the second.
  const served = sharedRelease(release);

  test('show where their items stand', async () => {
    const { callerOf } = served();
    for (const [name, saved] of Object.entries(subscriptions)) {
      const caller = callerOf(saved.caller);
      const parked = itemsIn(saved, 'parked').map(({ id, attempts, error }) => ({ id, attempts, error, item: { id } }));
      const page = await caller.get<Parked>(`/v1/subscriptions/${name}/parked`);
      expect(page.parked.toSorted(byId), name).toMatchObject(parked.toSorted(byId));
      expect(await caller.get(`/v1/subscriptions/${name}`)).toMatchObject({ state: 'active', parked: parked.length });

      const historyOf = async (id: string) =>
        (await caller.get<History>(`/v1/items/${id}/deliveries`)).deliveries.find((one) => one.subscription === name);
      for (const { id, state } of [...itemsIn(saved, 'leased'), ...itemsIn(saved, 'waiting')]) {
        const history = await historyOf(id);
        expect(history?.state, `${id} in ${name}`).toBe(state);
        expect(Date.parse(history?.dueAt ?? ''), `${id} in ${name}`).toBeGreaterThan(Date.now());
      }
      for (const { id } of [...itemsIn(saved, 'done').slice(0, 5), ...itemsIn(saved, 'dropped')]) {
        expect((await historyOf(id))?.state, `${id} in ${name}`).toBe('finished');
      }
    }
    const done = itemsIn(subscriptions['everything'] as SavedSubscription, 'done').length;
    expect(await callerOf('main').get('/v1/subscriptions/everything')).toMatchObject({ done });
  });

  test('deliver what is due, accept old receipts, retry parked items, and deliver nothing twice', async () => {
    const { callerOf } = served();
    for (const [name, saved] of Object.entries(subscriptions)) {
      const operator = callerOf(saved.caller === 'worker' ? 'main' : saved.caller);
      await expectAllDelivered(name, saved, callerOf(saved.caller), operator);
    }
  });
});

describe.each(CONFIGURED_RELEASES)('after a start with an empty file, the subscriptions of %s', (release) => {
  const { subscriptions } = readConfiguredLedger(release);
  const file = join(temporaryFolder('subscriptions'), 'subscriptions.json');
  writeFileSync(file, '{"subscriptions":{}}');
  // The first test fills the file again. Each works on another subscription.
  const served = sharedRelease(release, { SUBSCRIPTIONS_FILE: file });

  test('keep their place while they are not in the file', async () => {
    const main = served().callerOf('main');
    const saved = subscriptions['work'] as SavedSubscription;
    const parked = itemsIn(saved, 'parked').length;
    expect(await main.get('/v1/subscriptions/work')).toMatchObject({ state: 'paused', parked });

    writeFileSync(file, readFileSync(settingsOf(release)['SUBSCRIPTIONS_FILE'] ?? ''));
    await expect.poll(() => main.get('/v1/subscriptions/work')).toMatchObject({ state: 'active' });
    await expectAllDelivered('work', saved, main, main);
  });

  test('put a new item behind the old ones with its order key', async () => {
    const main = served().callerOf('main');
    await expectNewItemsInOrder(subscriptions['ordered'] as SavedSubscription, main);
  });
});

const byId = (a: { readonly id: string }, b: { readonly id: string }): number => a.id.localeCompare(b.id);
