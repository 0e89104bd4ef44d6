// Finds sources, filters, order keys and versions of a subscription that cannot match, or that probably mean something else.
import { isCredentialName } from '../../model/credentials.ts';
import type { Item } from '../../model/item.ts';
import { nameIn, SERVICE_SPACE, spaceOf } from '../../model/space.ts';
import { type Choice, comparisonsIn, type Condition, difference, type Operators } from './condition.ts';
import { typeWarningsOf } from './templates/content-type.ts';
import { meets } from './item-filter.ts';
import { selectorIn, type Value, valuesAt, type ValueSelector } from './item-values.ts';
import type { OutdatedRule } from './outdated-rule.ts';
import { type Reach, takesSource, takesSpace } from './taken-spaces.ts';
import type { RequestTemplate } from './templates/request-template.ts';
import { MAX_VERSION_DIGITS } from '../../model/sender-version.ts';
import { stepOf, versionAt } from './versions.ts';

type Selection = Reach & {
  readonly where: readonly Condition[];
  readonly orderKey?: string | undefined;
  readonly outdated?: OutdatedRule | undefined;
  readonly push?: RequestTemplate | undefined;
};

/**
 * One sentence for each mistake. `senders` are the names of all sources and clients, with their spaces. `recent` are the
 * newest items: a field path that none of them has is probably misspelt.
 */
export function warningsOf(selection: Selection, senders: readonly string[], recent: readonly Item[] = []): string[] {
  const { where, orderKey, outdated } = selection;
  const own = recent.filter(({ source }) => takesSource(selection, source));
  const items = affordable(own, where);
  const orderSelector = orderKey === undefined ? null : selectorIn(orderKey);
  const wanted = orderKey === undefined ? [] : items.filter((item) => meets(where, item));
  return [
    ...ofSenders(selection, [...senders, ...own.map(({ source }) => source)]),
    ...where.flatMap((condition) => ofCondition(condition, items).map((text) => `where "${condition.text}": ${text}`)),
    ...(orderSelector === null ? [] : ofOrderKey(orderSelector, wanted)).map(
      (text) => `orderKey "${orderKey}": ${text}`,
    ),
    ...(outdated === undefined ? [] : ofOutdated(outdated, wanted)),
    ...typeWarningsOf(selection.push),
  ];
}

function ofSenders(reach: Reach, senders: readonly string[]): string[] {
  const { space = '', spaces = 'all', sources = [] } = reach;
  if (space === SERVICE_SPACE) return [];
  const knownSpaces = new Set(senders.map(spaceOf));
  const names = new Set(senders.filter((sender) => takesSpace(reach, spaceOf(sender))).map(nameIn));
  const place = placeOf(reach, knownSpaces);
  return [
    ...(spaces === 'all' ? [] : spaces)
      .filter((one) => !knownSpaces.has(one))
      .map((one) => `spaces: no webhook source or API client is in the space "${one}"`),
    ...sources
      .map(nameIn)
      .filter((name) => !names.has(name))
      .map((name) => `sources: there is no webhook source or API client named "${name}"${place}`),
  ];
}

/** It does not say whether another space has the name, because all who use the subscription read it. */
function placeOf({ space = '', spaces }: Reach, knownSpaces: ReadonlySet<string>): string {
  if (spaces !== undefined) return spaces === 'all' ? '' : ' in these spaces';
  if (space !== '') return ` in the space ${space}`;
  return knownSpaces.values().some(Boolean) ? ' in the default space; for one in a space, set "space" or "spaces"' : '';
}

/** Warnings are only hints, and are made without a pause. So they read no more than this, counted once for each condition. */
export const MAX_BYTES_FOR_WARNINGS = 524_288;
/** So many take about as long as reading a value. */
const COMPARISONS_OF_READ = 50;

function affordable(items: readonly Item[], where: readonly Condition[]): readonly Item[] {
  const reads = where.reduce((sum, condition) => sum + 1 + comparisonsIn(condition) / COMPARISONS_OF_READ, 0);
  let bytes = 0;
  const end = items.findIndex(
    ({ content }) => (bytes += (content.bytes ?? content.text).length * Math.max(1, reads)) > MAX_BYTES_FOR_WARNINGS,
  );
  return end === -1 ? items : items.slice(0, end);
}

function ofCondition({ selector, choices }: Condition, items: readonly Item[]): string[] {
  const warnings = choices.flatMap(ofChoice);
  // A condition that asks for a missing value knows that it can be missing.
  const allowsMissing = choices.some((choice) => typeof choice === 'object' && choice.exists !== undefined);
  const missing = whyMissing(selector, allowsMissing ? [] : items);
  if (missing !== null) warnings.push(missing);
  else if (!allowsMissing && isAlwaysObject(selector, items)) warnings.push(ONLY_OBJECTS);
  return [...new Set(warnings)];
}

const ONLY_OBJECTS = 'recent items have an object there; name one of its fields';

function ofOrderKey(selector: ValueSelector, items: readonly Item[]): string[] {
  const missing = whyMissing(selector, items) ?? (isAlwaysObject(selector, items) ? ONLY_OBJECTS : null);
  if (missing !== null) return [`${missing}. Items without an order key have no order`];
  if (changesWithinObject(selector, items)) return [CHANGES_WITHIN_OBJECT];
  const hasSeveral =
    ('path' in selector && selector.path.includes('*')) || items.some((item) => valuesAt(selector, item, 2).length > 1);
  return hasSeveral ? ['an item can have several values there, and only the first one counts'] : [];
}

const CHANGES_WITHIN_OBJECT =
  'versions of one object have different values there, so a version can overtake an earlier one if the one between them is filtered out or dropped. Use versionOf';

function changesWithinObject(selector: ValueSelector, items: readonly Item[]): boolean {
  const versions = items.filter(({ details }) => details.versionOf !== undefined);
  return Map.groupBy(versions, ({ source, details }) => `${source}\n${details.versionOf}`)
    .values()
    .some((some) => new Set(some.map((item) => valuesAt(selector, item, 1)[0]?.scalar)).size > 1);
}

const NO_VERSION = `recent items have no version there: one whole number of up to ${MAX_VERSION_DIGITS} digits, or a time that is not in the future`;

function ofOutdated(rule: OutdatedRule, items: readonly Item[]): string[] {
  const { version, steps = {}, per = [] } = rule;
  /** One of the field paths is enough. `unread` is the warning if values are there, but `isRead` holds for no item. */
  const check = (field: string, paths: readonly string[], isRead: (item: Item) => boolean, unread: string) => {
    const missing = paths.flatMap((path) => selectorIn(path) ?? []).map((path) => whyMissing(path, items));
    const isUnread = items.length > 0 && !items.some(isRead);
    const text = missing.includes(null) ? (isUnread ? unread : null) : missing[0];
    return text ? [`outdated.${field} ${paths.map((path) => `"${path}"`).join(', ')}: ${text}`] : [];
  };
  return [
    ...(version === undefined
      ? []
      : check('version', version, (item) => versionAt(version, item) !== null, NO_VERSION)),
    ...Object.keys(steps).flatMap((path) =>
      check('steps', [path], (item) => stepOf(rule, item) !== '', 'recent items have none of these values'),
    ),
    ...per.flatMap((path) =>
      check('per', [path], () => !isAlwaysObject(selectorIn(path) as ValueSelector, items), ONLY_OBJECTS),
    ),
  ];
}

function whyMissing(selector: ValueSelector, items: readonly Item[]): string | null {
  if (items.some((item) => valuesAt(selector, item, 1).length > 0)) return null;
  const name = 'name' in selector ? selector.name : null;
  if (name !== null && isCredentialName(name)) return 'this looks like a credential, and those are not stored';
  if (items.length === 0) return null;
  const which = items.length === 1 ? 'the newest item has no' : `none of the newest ${items.length} items has a`;
  return `${which} value there`;
}

const isObject = ({ scalar }: Value): boolean => scalar === undefined;

function isAlwaysObject(selector: ValueSelector, items: readonly Item[]): boolean {
  const first = items.flatMap((item) => valuesAt(selector, item, 1));
  return first.length > 0 && first.every(isObject) && items.every((item) => valuesAt(selector, item).every(isObject));
}

function ofChoice(choice: Choice): string[] {
  if (typeof choice === 'string' && choice.includes('*'))
    return [`the * in "${choice}" stands only for itself; for the beginning of a text, use {"prefix": "…"}`];
  if (typeof choice !== 'object') return [];
  const { prefix = [], contains = [], not = [], gt, gte, lt, lte } = choice;
  const inner = [...prefix, ...contains, ...not, gt, gte, lt, lte].flatMap((one) =>
    one === undefined ? [] : ofChoice(one),
  );
  return isImpossible(choice) ? [...inner, 'no value can meet all of its operators'] : inner;
}

function isImpossible({ exists, not: _not, ...tests }: Operators): boolean {
  if (exists === false) return Object.keys(tests).length > 0;
  // Comparisons with NaN, a missing limit, are false.
  const { gt, gte, lt, lte } = tests;
  return difference(gt, lt) >= 0 || difference(gt, lte) >= 0 || difference(gte, lt) >= 0 || difference(gte, lte) > 0;
}
