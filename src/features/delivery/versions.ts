// Reads which object an item is about, and which version of it. In doubt an item has none, and is then never skipped.
import { hash } from 'node:crypto';
import type { Item } from '../../model/item.ts';
import { parseItemId } from '../../model/log-id.ts';
import { sortableTime, sortableVersion, twoDigits } from '../../model/sender-version.ts';
import { asInItems } from './condition.ts';
import { BY_SOURCE } from './item-filter.ts';
import { selectorIn, valuesAt } from './item-values.ts';
import { BY_ARRIVAL, OTHER_STEP, type OutdatedRule } from './outdated-rule.ts';

/**
 * `object` is a digest. `version` is a letter for its kind (n: number, t: time, s: only a step), digits, a dash, and two digits
 * for the step if that is known. Within a kind, the digits sort as text, so Redis compares them without rounding.
 */
export type Versioned = { readonly object: string; readonly version: string };

/** 96 bits, so that nobody can make up an id that suppresses another object. */
const OBJECT_LENGTH = 24;

/** Null if the item has no order key or no readable version. */
export function versionedOf(orderKey: string, rule: OutdatedRule, item: Item): Versioned | null {
  const { version: paths, steps, per = [] } = rule;
  const [key, ...others] = [orderKey, ...per].map((path) => textAt(path, item));
  if (typeof key !== 'string' || others.includes(null)) return null;
  const step = stepOf(rule, item);
  const version = paths === undefined ? (step === '' ? null : 's') : versionAt(paths, item);
  if (version === null) return null;
  // With the rule, because versions that another rule has read cannot be compared.
  const named = JSON.stringify([orderKey, paths, steps, per, item.source, key, others]);
  return { object: hash('sha256', named).slice(0, OBJECT_LENGTH), version: `${version}-${step}` };
}

/** Undefined if nothing is there. Null for an object, or for several values: one item can then be about several objects. */
function textAt(path: string, item: Item): string | null | undefined {
  if (path === BY_SOURCE) return item.source;
  const at = selectorIn(path);
  const [first, ...more] = at === null ? [] : valuesAt(at, item, 2);
  if (first === undefined) return undefined;
  // A form has an empty field where JSON has null.
  return first.scalar === undefined || more.length > 0 ? null : first.scalar || undefined;
}

/** Empty if the item has none of the steps. */
export function stepOf({ steps = {} }: Pick<OutdatedRule, 'steps'>, item: Item): string {
  const [[path, order] = ['', []]] = Object.entries(steps);
  const text = order.length === 0 ? undefined : textAt(path, item);
  if (typeof text !== 'string') return '';
  const indexOf = (wanted: string): number =>
    order.findIndex((step) => [step].flat().some((one) => String(one) === wanted || asInItems(one) === wanted));
  const index = [text, OTHER_STEP].map(indexOf).find((found) => found !== -1);
  return index === undefined ? '' : twoDigits(index);
}

/** The kind and the digits of the first value at these field paths. Null if there is none, or if it is no version. */
export function versionAt(paths: readonly string[], item: Item): string | null {
  // The numbers of an object begin again after all its versions were erased. Their arrival has the same order, and never does.
  const isNumbered = paths[0] === 'versionNumber' && item.details.versionNumber !== undefined;
  if (paths[0] === BY_ARRIVAL || isNumbered) return arrivalOf(item);
  const text = paths.map((path) => textAt(path, item)).find((found) => found !== undefined);
  return typeof text === 'string' ? sortableVersion(text, Date.parse(item.createdAt)) : null;
}

/** A time whose microseconds number the items of one millisecond. Any after the thousandth tie, so none of them is skipped. */
function arrivalOf({ id }: Item): string | null {
  const position = parseItemId(id);
  return position && sortableTime(position.ms * 1_000 + Math.min(999, position.seq));
}
