// The subscriptions of every release survive a start without their entries, and keep the order of old and new items.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CONFIGURED_RELEASES, readConfiguredLedger, settingsOf, sharedRelease } from '../support/released/archive.ts';
import { expectAllDelivered, expectNewItemsInOrder, itemsIn } from '../support/released/checking-consumer.ts';
import type { SavedSubscription } from '../support/released/ledger.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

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
