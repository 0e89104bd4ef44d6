// Tells a retry from a new event whose deduplication key an item has got by another rule of its source, or from another sender.
import { Body } from '../../model/body/body.ts';
import { identityOfEvent, IMPORTED, type NewItem, type Original } from '../../model/content.ts';
import type { ExpiredItem } from '../../model/item.ts';
import { requestOf } from '../../model/original.ts';
import type { SaveRequest } from '../../model/save.ts';
import { inSpace } from '../../model/space.ts';
import { comparedQueryOf } from './compared-query.ts';
import { keyOfRule } from './dedup-key.ts';
import { nameOf } from './signing/auth-scheme.ts';
import type { Source } from './source.ts';
import { keyOf, listedIn } from './webhook-events.ts';

/** Whether today's rules of the source make these two events. Null if too little of them is stored to tell. */
export function isAnotherEvent(source: Source, sent: NewItem, stored: NewItem | ExpiredItem): boolean | null {
  if ('contentExpired' in stored || hasGivenKey(sent) || hasGivenKey(stored)) return null;
  const [own, other] = [keyToday(source, sent), keyToday(source, stored)];
  if (isWhole(sent.original) && isWhole(stored.original))
    return own.dedupKey !== other.dedupKey || isOfFormerSender(source, sent, stored);
  const isOtherUnknown = other.lacksKey && !isWhole(stored.original);
  return source.key === null || own.lacksKey || isOtherUnknown ? null : own.dedupKey !== other.dedupKey;
}

/**
 * For the save of `sent`, which is the event `present` or a form of it from old data. If another event has its identity, it
 * is saved as `present`, and then under a key that only this rule makes. A retry goes the same way, and finds it there.
 */
export function insteadOf(source: Source | undefined, sent: NewItem, present: NewItem): SaveRequest['instead'] {
  if (source === undefined || sent.original === undefined || sent.details.versionOf !== undefined) return undefined;
  return ({ item: stored, contentDiffers }) => {
    const isPresent = sent.details.dedupKey === present.details.dedupKey;
    const mayDiffer = !isPresent || contentDiffers === true || mayDifferInHeaders(source, sent, stored);
    if (!mayDiffer || isAnotherEvent(source, sent, stored) !== true) return null;
    if (!isPresent) return toSave(source, withKeyOf(present, sent), present);
    const rule = JSON.stringify([source.key, source.ignored, source.signer?.ways.slice(0, 1).map(nameOf)]);
    const dedupKey = keyOfRule(rule, identityOfEvent(sent, source.name).hex);
    return toSave(source, withKeyOf({ details: { dedupKey } }, sent));
  };
}

function toSave(source: Source, item: NewItem, present?: NewItem) {
  const identity = identityOfEvent(item, inSpace(source.space, source.name));
  return { item, identity, instead: present && insteadOf(source, item, present) };
}

/** The item with the deduplication key of another form of it. It keeps what was added since, such as its client. */
export function withKeyOf({ details: { dedupKey } }: Pick<NewItem, 'details'>, item: NewItem): NewItem {
  const { dedupKey: _own, ...details } = item.details;
  return { ...item, details: dedupKey === undefined ? details : { dedupKey, ...details } };
}

const isWhole = (original: Original | undefined): boolean =>
  original !== undefined && original.isPartial !== true && original.proof?.way !== IMPORTED;

/** Equal bodies are two events if the rule reads a header in which they differ. */
const mayDifferInHeaders = ({ key }: Source, sent: NewItem, stored: NewItem | ExpiredItem): boolean =>
  key?.some(({ place }) => place === 'header') === true &&
  isWhole(sent.original) &&
  'original' in stored &&
  isWhole(stored.original);

/** An import can name the key of an event. Then the rule has no say. */
const hasGivenKey = ({ original }: NewItem): boolean =>
  original?.proof?.way === IMPORTED && original.hasKeyOfRule !== true;

/** It lacks what is not stored, such as the position in a list. So compare it only with another one from here. */
export function keyToday(source: Source, item: NewItem) {
  const { headers, path, query, body } = requestOf(item);
  const comparedQuery = body.length === 0 ? '' : comparedQueryOf(query, source.signer);
  const content = Body.ofItem(item);
  const [element] = source.keepsEnvelope ? listedIn(source, content) : [];
  const compared = element === undefined ? content : Body.ofText(element.bytes, '');
  return keyOf(source, { id: '-', headers, path, query, comparedQuery }, compared);
}

/** Many senders have their id in the same place, but each signs in its own way. */
function isOfFormerSender({ signer }: Source, sent: NewItem, stored: NewItem): boolean {
  const way = stored.original?.proof?.way;
  if (way === sent.original?.proof?.way || sent.content.text === stored.content.text) return false;
  return signer?.ways.some((one) => nameOf(one) === way) !== true;
}
