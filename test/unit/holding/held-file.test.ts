// The files of held webhooks give back what was written, or say that they cannot.
import fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { heldFileIn, lineOf, newHeldFile, plainOf, webhooksIn } from '../../../src/features/holding/held-file.ts';
import { Holder } from '../../../src/features/holding/holder.ts';
import { identityOfEvent } from '../../../src/model/content.ts';
import type { LateWebhook } from '../../../src/model/late-webhook.ts';
import { requestOf } from '../../../src/model/original.ts';
import { OLD_FORMS } from '../../../src/features/old-digests/forms.ts';
import { itemsOf } from '../../../src/features/sources/webhook-items.ts';
import { compressAside } from '../../../src/lib/zstd.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { lateWebhook } from '../../support/late-webhook.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

const comparable = ({ items, ...rest }: LateWebhook) => ({
  ...rest,
  items: items.map(({ item, earlier, token }) => ({
    token,
    digests: [item, ...earlier].map((form) => identityOfEvent(form, rest.source).hex),
    details: item.details,
    request: requestOf(item),
  })),
});

test('every body comes back byte for byte, with the same identity', async () => {
  const sources = [
    sourceWith({ verify: 'none' }),
    sourceWith({ verify: 'none', items: 'body:/*', dedupKey: 'body:/id' }),
  ];
  const body = fc.oneof(
    fc.uint8Array(),
    fc.json(),
    fc.string({ unit: anyCharacter }),
    fc.constant('[{"id":1}, {"id":2.0}]'),
  );
  const type = fc.constantFrom(
    'application/json',
    'text/plain; charset=latin1',
    'application/x-www-form-urlencoded',
    '',
  );
  const sent = fc.record({ source: fc.constantFrom(...sources), body, type, receivedMs: fc.nat() });
  await fc.assert(
    fc.asyncProperty(fc.array(sent, { minLength: 1, maxLength: 5 }), async (all) => {
      const webhooks = all.map(({ source, body: bytes, type: sentType, receivedMs }) => {
        const request = webhook({ body: Buffer.from(bytes), headers: { 'content-type': sentType } });
        const items = itemsOf(source, request, undefined, undefined, OLD_FORMS);
        return { ...lateWebhook('', receivedMs), items: items.map((one, i) => ({ ...one, token: `token-${i}` })) };
      });
      const { file, bytes } = newHeldFile(webhooks.map(lineOf), 'owner');
      expect(heldFileIn(file)).toEqual({ ...file, sinceMs: Math.min(...all.map(({ receivedMs }) => receivedMs)) });
      expect(((await webhooksIn(file, bytes)) as LateWebhook[]).map(comparable)).toEqual(webhooks.map(comparable));
    }),
  );
});

test('a long list lets other work run while it is written, and no later webhook overtakes it', async () => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 30));
  onTestFinished(() => clock.mockRestore());
  const items = Array.from({ length: 20 }, (_, n) => lateWebhook(`${n}`.padEnd(100_000)).items).flat();
  const webhooks = [{ ...lateWebhook(''), items }, lateWebhook('later')];
  const written: LateWebhook[] = [];
  const holder = new Holder(async (lines) => {
    const { file, bytes } = newHeldFile(lines, 'owner', await compressAside(plainOf(lines)));
    written.push(...((await webhooksIn(file, bytes)) as LateWebhook[]));
    return true;
  }, true);
  const isNeeded = vi.fn<() => boolean>(() => true);
  const held = Promise.all(webhooks.map((one) => holder.hold(one, isNeeded)));
  await new Promise(setImmediate);
  expect(isNeeded).not.toHaveBeenCalled();
  expect(await held).toEqual([true, true]);
  expect(written.map((one) => one.items.map(({ item }) => item.content.text.trim()).join())).toEqual([
    [...items.keys()].join(),
    'later',
  ]);
});

test('an event in a large envelope comes back whole', async () => {
  const source = sourceWith({ verify: 'none', items: 'body:/events' });
  const body = JSON.stringify({ events: [{ text: '😀"'.repeat(99_999) }], rest: '€\\'.repeat(500_000) });
  const items = itemsOf(source, webhook({ body })).map((one) => ({ ...one, token: 'token' }));
  const { file, bytes } = newHeldFile([lineOf({ ...lateWebhook(''), items })], 'owner');
  const [read] = (await webhooksIn(file, bytes)) as [LateWebhook];
  expect(read.items.map(({ item }) => requestOf(item).body.toString() === body)).toEqual([true]);
});

test('a file that is cut off or changed anywhere is damaged', async () => {
  const { file, bytes } = newHeldFile([lineOf(lateWebhook('one')), lineOf(lateWebhook('two'))], 'owner');
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes);
    changed[at]! ^= 1;
    expect([await webhooksIn(file, bytes.subarray(0, at)), await webhooksIn(file, changed)]).toEqual([
      'damaged',
      'damaged',
    ]);
  }
});

test('a later format is not read', async () => {
  const line = Buffer.from(lineOf(lateWebhook('one')).bytes.toString().replace('"format":1', '"format":3'));
  const { file, bytes } = newHeldFile([{ receivedMs: 1, bytes: line }], 'owner');
  expect(await webhooksIn(file, bytes)).toBe('newer');
});
