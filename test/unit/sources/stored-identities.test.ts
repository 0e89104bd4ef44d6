// Generated webhooks keep the identities that release 0.3.0 gave them. Its code wrote stored-identities.json: never edit it.
// One kind is left out: a multipart form with half a line break in the headers of a part, in which 0.3.0 sometimes found fields.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { identityOfEvent, type NewItem } from '../../../src/model/content.ts';
import { OLD_FORMS } from '../../../src/features/old-digests/forms.ts';
import { insteadOf } from '../../../src/features/sources/same-event.ts';
import { itemsOf } from '../../../src/features/sources/webhook-items.ts';
import { sourceWith, webhook } from '../../support/sources.ts';

/** The body has one character for each byte. `digests` are the beginnings of those of its items. */
type Stored = [entry: object, type: string, body: string, digests: string[]];

const STORED = JSON.parse(readFileSync(new URL('stored-identities.json', import.meta.url), 'utf8')) as Stored[];
const digestOf = (item: NewItem): string => identityOfEvent(item, 'one').hex.slice(0, 16);

function itemsIn([entry, type, body]: Stored) {
  const sent = webhook({ body: Buffer.from(body, 'latin1'), headers: type === '' ? {} : { 'content-type': type } });
  return itemsOf(sourceWith(entry), sent, undefined, undefined, OLD_FORMS);
}

test('each has its identity, or is looked up by it', () => {
  const lost = STORED.filter((stored) =>
    itemsIn(stored).some(({ item, earlier }) => ![item, ...earlier].some((form) => stored[3].includes(digestOf(form)))),
  );
  expect([STORED.length > 150, lost]).toEqual([true, []]);
});

test('it is another one only where the body names a charset that was overlooked', () => {
  const changed = STORED.filter(
    (stored) =>
      itemsIn(stored)
        .map(({ item }) => digestOf(item))
        .join() !== stored[3].join(),
  );
  expect(changed.filter(([, type]) => !/xml|multipart|urlencoded; ?charset/.test(type))).toEqual([]);
});

test('the further key of an event stays the same, although it is made from the rule as the code has it', () => {
  const source = sourceWith({ dedupKey: ['header:x-id', 'body:/id'] });
  const [stored, sent] = ['1', '2'].map(
    (id) => itemsOf(source, webhook({ body: '{"id":7}', headers: { 'x-id': id } }))[0]!.item,
  );
  const item = {
    ...stored!,
    details: sent!.details,
    id: '1-0-0',
    source: source.name,
    createdAt: '2027-01-01T00:00:00Z',
  };
  const instead = insteadOf(source, sent!, sent!)?.({ kind: 'duplicate', item, contentDiffers: true });
  expect(instead?.item.details.dedupKey).toBe(
    'sha256:7490a0df37424b2afae5d40d06ed304d109713ae7294a6e1f3efdf502b2ace19',
  );
});
