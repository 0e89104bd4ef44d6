// Finds the forms in which earlier releases saved an event, where its identity was another one.
import { Body } from '../../model/body/body.ts';
import { EncodedContent, type ItemDetails, type NewItem } from '../../model/content.ts';
import type { ItemStore } from '../../model/ports.ts';
import { comparedTree, type Head, isDigest, keyOfRest, withoutPaths } from '../sources/dedup-key.ts';
import type { Comparison, Source } from '../sources/source.ts';
import {
  contentOf,
  eventsOf,
  isTooDeep,
  keyOf,
  listedInDocument,
  type WebhookEvent,
} from '../sources/webhook-events.ts';
import type { OldForms } from '../sources/webhook-items.ts';

export const OLD_FORMS: OldForms = {
  ofWebhook(source, { comparedQuery = '', ...head }, body, elements) {
    const rules = rulesOfLastRelease(source);
    const isLines = elements[0]?.line !== undefined;
    const earlierOf = isLines ? () => [] : formsOf(Math.max(1, elements.length), rules, head, body);
    return (event, item, index) => {
      const last = rules === source && comparedQuery === '' ? event : withKeyOf(rules, head, body, event, index);
      const earlier = [
        ...lastForm(item, last),
        ...withoutRule(source, head, body, event, index),
        ...earlierOf(last, index),
      ];
      return { earlier, ...(isLines && index === 0 && { whole: wholeOf(rules, head, body) }) };
    };
  },
  ofImport(source, head, body, event, item) {
    const lastRules = rulesOfLastRelease(source);
    const last = lastRules === source ? event : withKeyOf(lastRules, head, body, event, 0);
    const rules = source.earlier;
    const [before] = rules === null ? [] : eventsOf(rules, head, body, []);
    return [
      ...lastForm(item, last),
      ...withoutRule(source, head, body, event, 0),
      ...otherForms(last, [
        before,
        before && rules && asSavedBySecondRelease(before, rules, head, body),
        asSavedBySecondRelease(last, lastRules, head, body),
      ]),
    ];
  },
};

/** 1.3.1 had only the usual key of each sender. The query did not count either. */
function rulesOfLastRelease(source: Source): Source {
  const { keyFor } = source;
  if (keyFor === undefined) return source;
  return {
    ...source,
    keyFor(usual, read) {
      const key = keyFor(usual, read);
      // An old item with its content would stand for all later events that have no id.
      return key?.[0]?.place === 'delivery' ? key : usual;
    },
  };
}

/** `"dedupKey": "body"` keeps what 1.3.1 did without a key, so it must find what was saved that way. */
function withoutRule(source: Source, head: Head, body: Body, event: WebhookEvent, index: number): NewItem[] {
  if (source.key?.length !== 1 || source.key[0]?.place !== 'whole') return [];
  const form = withKeyOf({ ...source, key: null, ignored: [] }, head, body, event, index);
  // An item with the same id in a header can have another body.
  return isOfContent(form) ? otherForms(event, [form]) : [];
}

/** Such an identity is the same for all events of a sender that always sends the same body. */
export const isOfContent = ({ details: { dedupKey } }: NewItem): boolean =>
  dedupKey === undefined || isDigest(dedupKey);

function withKeyOf(rules: Comparison, head: Head, body: Body, event: WebhookEvent, index: number): WebhookEvent {
  const { element } = event;
  const { dedupKey, lacksKey } =
    element === null ? keyOf(rules, head, body) : keyOf(rules, head, Body.ofText(element.bytes, ''), index);
  return { ...event, details: withKey(event.details, dedupKey), lacksKey };
}

function withKey(details: ItemDetails, dedupKey?: string | null): ItemDetails {
  const { dedupKey: _present, ...rest } = details;
  return dedupKey == null ? rest : { dedupKey, ...rest };
}

const lastForm = (item: NewItem, { details: { dedupKey } }: WebhookEvent): NewItem[] =>
  dedupKey === item.details.dedupKey ? [] : [{ ...item, details: withKey(item.details, dedupKey) }];

export const oldFormsIn = (store: Pick<ItemStore, 'hasOldDigests'>): OldForms | undefined =>
  store.hasOldDigests() ? OLD_FORMS : undefined;

/** Returns a function that gives the `WebhookItem.earlier` of each of a webhook's `count` events. */
function formsOf(
  count: number,
  source: Source,
  head: Head,
  body: Body,
): (event: WebhookEvent, index: number) => NewItem[] {
  // None of them took an address with a sub-path.
  if (head.path !== undefined) return () => [];
  // Releases up to 0.3.0 compared the webhooks of some senders in another way, and misread some charsets.
  const [rules, read] = [source.earlier ?? source, body.asReadEarlier ?? body];
  const legacy = rules === source && read === body ? [] : eventsOf(rules, head, read, listedInDocument(rules, read));
  return (event, index) => {
    // If the whole webhook was one item, that has all events.
    const before = legacy.length === count ? legacy[index] : legacy.length === 1 ? legacy[0] : undefined;
    return otherForms(event, [
      before,
      before && asSavedBySecondRelease(before, rules, head, read),
      asSavedBySecondRelease(event, source, head, body),
    ]);
  };
}

/** The `WebhookItem.whole` of a body of JSON lines, which releases up to 1.2.2 saved as one text. */
const wholeOf = (source: Source, head: Head, body: Body): NewItem[] =>
  eventsOf(source, head, body, []).flatMap((event) => [
    { content: event.content, details: event.details },
    ...formsOf(1, source, head, body)(event, 0),
  ]);

const otherForms = (event: WebhookEvent, forms: readonly (NewItem | null | undefined)[]): NewItem[] =>
  forms
    .filter((other) => other != null)
    .filter((other) => !hasSameIdentity(other, event))
    .map(({ content, details }) => ({ content, details }));

const hasSameIdentity = (a: NewItem, b: NewItem): boolean =>
  a.details.dedupKey === b.details.dedupKey &&
  (a.details.dedupKey !== undefined || (a.content.kind === b.content.kind && a.content.text === b.content.text));

/** Release 0.2.0 knew no `*` in a key, ignored elements in another way, and kept deep JSON as JSON. Null if that changes nothing. */
function asSavedBySecondRelease(event: WebhookEvent, rules: Comparison, head: Head, body: Body): NewItem | null {
  if (event.element !== null) return null;
  const hasStar = rules.key?.some((at) => at.place === 'body' && at.path.includes('*')) === true;
  if (rules.key !== null && !event.lacksKey && !hasStar) return null;
  const presentKey = event.details.dedupKey ?? null;
  const rest = rules.ignored.length < 2 ? null : comparedTree(body);
  const dedupKey =
    (rest && legacyKeyOfRest(rest.text, rules.ignored)) ??
    (hasStar ? keyOf({ ...rules, key: null }, head, body).dedupKey : presentKey);
  if (dedupKey === presentKey && !isTooDeep(body)) return null;
  const content = isTooDeep(body) ? new EncodedContent('json', body.utf8) : contentOf(body);
  return { content, details: dedupKey === null ? {} : { dedupKey } };
}

/**
 * `keyOfRest` as release 0.2.0 made it, which removed one path after the other: after `/0`, the path `/1` meant the third
 * element. Null if that cannot differ.
 */
function legacyKeyOfRest(json: string, ignored: readonly (readonly string[])[]): string | null {
  if (!ignored.slice(0, -1).some((path) => /^\d+$/.test(path.at(-1) ?? ''))) return null;
  return keyOfRest(
    ignored.reduce((rest, path) => withoutPaths(rest, [path]), json),
    [],
  );
}
