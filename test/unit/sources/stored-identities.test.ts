// Generated webhooks keep the identities that release 0.3.0 gave them. Its code wrote stored-identities.json: never edit it.
// One kind is left out: a multipart form with half a line break in the headers of a part, in which 0.3.0 sometimes found fields.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { identityOfEvent, type NewItem } from '../../../src/model/content.ts';
import { OLD_FORMS } from '../../../src/features/old-digests/forms.ts';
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
