// Webhooks with versions that reach a real Redis in another order than they have arrived, and twice if they were held.
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { saveLater, type LateSaveDeps } from '../../../src/features/intake/late-save.ts';
import { type IntakeDeps, saveOrHold, type WebhookRequest } from '../../../src/features/intake/save-or-hold.ts';
import { lineOf, newHeldFile, webhooksIn } from '../../../src/features/holding/held-file.ts';
import { SaveQueue } from '../../../src/features/items/save-queue.ts';
import { readSources } from '../../../src/features/sources/source-file.ts';
import { itemsOf } from '../../../src/features/sources/webhook-items.ts';
import { systemClock } from '../../../src/model/ports.ts';
import { Body } from '../../../src/model/body/body.ts';
import type { Item } from '../../../src/model/item.ts';
import type { LateWebhook } from '../../../src/model/late-webhook.ts';
import { saveConfirmed, type Submit } from '../../../src/model/save.ts';
import { positionAt } from '../../support/delivery-examples.ts';
import { openTestStore } from '../../support/open-store.ts';

const UNOBSERVED: never = new Proxy(() => {}, { get: () => UNOBSERVED }) as never;
const nowMs = (): number => performance.now();
const store = await openTestStore();
const queue = new SaveQueue(
  { store, clock: systemClock, random: Math.random, observer: UNOBSERVED },
  { maxPendingSaves: 1_000, maxBusyMs: 60_000 },
);
const submit: Submit = (request, waiter) => queue.submit(request, waiter);

const rule = { verify: 'none', versionOf: 'body:/sku', items: 'body:/*', timeout: '100s' };
const sources = readSources('sources.json', false, () =>
  JSON.stringify({ sources: { plain: rule, events: { ...rule, dedupKey: 'header:x-id' } } }),
);
const deps = {
  store: store.items,
  sources,
  submit,
  nowMs,
  saveDeadlineMs: 60_000,
  admission: { batchWindow: 100 },
  readiness: { canServe: false },
  retention: { contentRetentionMs: null },
  auditLog: null,
  metrics: UNOBSERVED,
  history: UNOBSERVED,
} as unknown as IntakeDeps & LateSaveDeps;

/** The webhooks of one object. `second` is when one has arrived, counted from an hour ago. */
function objectAt(name: string) {
  const [sku, source, startMs] = [randomUUID(), sources.get(name)!, nowMs() - 3_600_000];
  function webhook(second: number, list: number[], id: string = randomUUID()) {
    const bytes = Buffer.from(JSON.stringify(list.map((price) => ({ sku, price }))));
    const body = Body.ofText(bytes, 'application/json');
    const sent = {
      id,
      method: 'POST',
      headers: { 'x-id': id },
      query: '',
      urls: () => [],
      bytes,
      unpacked: bytes,
      body,
    };
    const [attemptId, origin] = [randomUUID(), () => ({ requestId: id, address: '' })];
    const receive = (save: WebhookRequest['save'], hold: IntakeDeps['hold']) => {
      const own = { arrivedMs: startMs + 1_000 * second, attemptId, save, origin };
      const request = new Proxy(own, { get: (all, field) => Reflect.get(all, field) ?? UNOBSERVED });
      return saveOrHold(itemsOf(source, sent), source, request as WebhookRequest, { ...deps, hold });
    };
    return {
      direct: () => receive((event) => saveConfirmed(submit, { ...event, ...event.token, deadlineMs: Infinity }), null),
      /** Holds it, and saves it from its file. */
      async held() {
        const copies: LateWebhook[] = [];
        await receive(
          () => Promise.reject(new Error('down')),
          async (late) => copies.push(late) > 0,
        );
        const { file, bytes: stored } = newHeldFile(copies.map(lineOf), 'owner');
        return saveLater(((await webhooksIn(file, stored)) as LateWebhook[])[0]!, deps);
      },
    };
  }
  async function prices(): Promise<number[]> {
    const { versions } = await store.objects.history(name, sku, null, 100);
    return versions.map(({ item }) => JSON.parse((item as Item).content.text).price).toReversed();
  }
  return { webhook, prices };
}

test.each(['plain', 'events'])('at the source %s, the last arrival stays the newest version', async (name) => {
  /** Each step is a webhook, as `SECOND:PRICES`, and its way. */
  async function after(...steps: string[]): Promise<number[]> {
    const { webhook, prices } = objectAt(name);
    const known = new Map<string, ReturnType<typeof webhook>>();
    for (const [way, second = '', list = ''] of steps.map((step) => step.split(/[ :]/))) {
      if (!known.has(second)) known.set(second, webhook(Number(second), list.split(',').map(Number)));
      await known.get(second)![way as 'direct' | 'held']();
    }
    return prices();
  }
  expect(await after('direct 2:12', 'held 1:10')).toEqual([12]);
  expect(await after('direct 1:10', 'held 2:12')).toEqual([10, 12]);
  expect(await after('held 1:10', 'held 2:12', 'held 1')).toEqual([10, 12]);
  expect(await after('held 2:12', 'held 1:10')).toEqual([12]);
  expect(await after('direct 1:10', 'direct 2:12', 'held 1')).toEqual([10, 12]);
  // The last arrival is no change, and so leaves no version.
  expect(await after('direct 1:10', 'direct 3:10', 'held 2:12')).toEqual([10]);
  // The first event of the list is no change, but would be one after the second.
  expect(await after('direct 1:10', 'direct 2:10,12', 'held 2', 'direct 2')).toEqual([10, 12]);
  expect(await after('held 1:10,12,10', 'held 1')).toEqual([10, 12, 10]);
});

test('a held redelivery undoes nothing, although it has arrived last', async () => {
  const { webhook, prices } = objectAt('events');
  await webhook(1, [10], 'first').direct();
  await webhook(2, [12]).direct();
  expect(await webhook(3, [10], 'first').held()).toMatchObject([{ kind: 'duplicate', isOutdated: true }]);
  expect(await prices()).toEqual([10, 12]);
});

test('a held copy does not bring an erased version back', async () => {
  const { webhook, prices } = objectAt('plain');
  const one = webhook(1, [10]);
  const [saved] = await one.direct();
  await store.erasure.erase(positionAt((saved as { item: Item }).item.id));
  expect(await one.held()).toMatchObject([{ isErased: true }]);
  expect(await prices()).toEqual([]);
});
