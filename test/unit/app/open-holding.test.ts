// Held webhooks are saved like those of one more sender, so that thousands of them do not delay the ones that senders wait for.
import { expect, onTestFinished, test, vi } from 'vitest';
import { lineOf, newHeldFile } from '../../../src/features/holding/held-file.ts';
import { writeLabel } from '../../../src/features/holding/label.ts';
import { FairScheduler } from '../../../src/http/admission/overload/fair-scheduler.ts';
import type { LateWebhook } from '../../../src/model/late-webhook.ts';
import { senderOf } from '../../../src/model/save.ts';
import { openHolding } from '../../../src/app/open-holding.ts';
import { lateWebhook } from '../../support/late-webhook.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { createTestApp } from '../../support/test-app.ts';
import { type AppDeps, buildApp } from '../../../src/http/app.ts';

async function saveHeld(webhooks: readonly LateWebhook[], scheduler: FairScheduler) {
  const build = vi.fn<typeof buildApp>(buildApp);
  const service = await createTestApp({ scheduler }, build);
  onTestFinished(() => service[Symbol.asyncDispose]());
  const deps = build.mock.calls[0]?.[0] as AppDeps;
  const submit = vi.fn<AppDeps['submit']>(deps.submit);
  const files = new MemoryFiles();
  const { file, bytes } = newHeldFile(webhooks.map(lineOf), 'ours');
  await Promise.all([writeLabel(files, 'ours'), files.write(file.name, bytes)]);
  const holding = openHolding({
    ...deps,
    submit,
    readiness: service.readiness,
    files,
    holdingStore: {
      owners: async () => ['ours'],
      takeOver: async () => {},
      wasUsed: async () => true,
      remember: async () => {},
      takeTurn: async () => ({ isLost: false, release() {} }),
      listingTurn: () => expect.unreachable('only a bucket is listed in turns'),
    },
  });
  onTestFinished(() => holding?.close());
  return { submit, isHeld: () => files.bytes.has(file.name) };
}

test('held webhooks wait for their turns', async () => {
  let isBehind = true;
  const asked = new Set<string>();
  const scheduler = new FairScheduler({ nowMs: () => 0, isStoreBehind: (key) => asked.add(key).size > 0 && isBehind });
  const { submit, isHeld } = await saveHeld([lateWebhook('one'), lateWebhook('two')], scheduler);

  await expect.poll(() => scheduler.waiting + submit.mock.calls.length).toBe(2);
  expect(submit).not.toHaveBeenCalled();
  isBehind = false;
  await expect.poll(isHeld).toBe(false);
  // The turns and the saves must name the same sender, or a full Redis would not slow these saves down.
  expect(submit.mock.calls.map(([request]) => senderOf(request))).toEqual([...asked, ...asked]);
});

test('no held webhook overtakes a list, however long that is', async () => {
  let count = 0;
  const lists = [150, 1, 100, 1, 101, 2, 199, 101, 200, 1, 350, 1].map((length, at) => ({
    ...lateWebhook('', Date.now() + at),
    items: Array.from({ length }, () => lateWebhook(String(count++)).items).flat(),
  }));
  const { submit, isHeld } = await saveHeld(lists, new FairScheduler({ nowMs: () => 0, isStoreBehind: () => false }));
  await expect.poll(isHeld).toBe(false);
  expect(submit.mock.calls.map(([{ item }]) => Number(item.content.text))).toEqual([...Array(count).keys()]);
});
