// Decides whether an item meets one condition of a filter. It reads each value once, for all choices, and can pause.
import { isLongNumber } from '../../lib/json-file/json-syntax.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';
import { compareNumbers } from '../../model/json/canonical-number.ts';
import type { Steps } from '../../lib/slices.ts';
import { eachValueAt, type ValueSelector } from './item-values.ts';

export const DECIMAL = /^-?\d+(?:\.\d+)?(?:e[-+]?\d+)?$/i;

type Scalar = string | number | boolean;
type Bounds = Readonly<Partial<Record<'gt' | 'gte' | 'lt' | 'lte', string | number | undefined>>>;
type Tests = Bounds & {
  readonly prefix?: readonly string[] | undefined;
  readonly contains?: readonly Scalar[] | undefined;
};
/** All of them must hold. */
export type Operators = Tests & {
  readonly exists?: boolean | undefined;
  readonly not?: readonly (Scalar | Tests)[] | undefined;
};
/** A value that must be there, or operators. */
export type Choice = Scalar | Operators;

/** The field path must meet one of the choices. `text` is the field path as it was written. */
export type Condition = {
  readonly selector: ValueSelector;
  readonly text: string;
  readonly choices: readonly Choice[];
};

/** A long number is a text in the file. In an item, it has its canonical form. */
export function asInItems(given: Scalar): string {
  const isLong = typeof given === 'string' && isLongNumber(given);
  return (isLong ? JsonValue.in(Buffer.from(given))?.scalar : undefined) ?? String(given);
}

/** `double` is NaN for a text that is no number. */
type Decimal = { readonly text: string; readonly double: number };

function decimalOf(given: string | number): Decimal {
  const text = asInItems(given);
  return { text, double: DECIMAL.test(text) ? Number(text) : Number.NaN };
}

const minus = (a: Decimal, b: Decimal): number =>
  a.double === b.double ? compareNumbers(a.text, b.text) : a.double - b.double;

/** NaN unless both are numbers. They count with all their digits. */
export const difference = (one: string | number | undefined, other: string | number | undefined): number =>
  minus(decimalOf(one ?? ''), decimalOf(other ?? ''));

/** Operators that one value must pass together, prepared for many values. */
type Test = Readonly<Record<keyof Bounds, Decimal | null>> & {
  readonly of: Tests;
  readonly hasBounds: boolean;
  /** `contains`, for a text and for an element of a list. */
  readonly parts: readonly string[];
  readonly elements: ReadonlySet<string>;
};

type Prepared = {
  /** By the texts that they are equal to. */
  readonly values: ReadonlyMap<string, readonly Scalar[]>;
  readonly tests: readonly Test[];
};

const hasTests = ({ prefix, contains, gt, gte, lt, lte }: Tests): boolean =>
  (prefix ?? contains ?? gt ?? gte ?? lt ?? lte) !== undefined;
const boundOf = (given: string | number | undefined): Decimal | null => (given === undefined ? null : decimalOf(given));

function testOf(of: Tests): Test {
  const { gt, gte, lt, lte, contains = [] } = of;
  const bounds = { gt: boundOf(gt), gte: boundOf(gte), lt: boundOf(lt), lte: boundOf(lte) };
  const hasBounds = (gt ?? gte ?? lt ?? lte) !== undefined;
  return { of, ...bounds, hasBounds, parts: contains.map(String), elements: new Set(contains.map(asInItems)) };
}

const prepared = new WeakMap<Condition, Prepared>();

function prepare(condition: Condition): Prepared {
  const all = condition.choices.flatMap((one): Choice[] =>
    typeof one === 'object' ? [one, ...(one.not ?? [])] : [one],
  );
  const values = new Map<string, Scalar[]>();
  for (const one of new Set(all.filter((choice) => typeof choice !== 'object')))
    for (const text of [String(one), asInItems(one)]) values.set(text, [...(values.get(text) ?? []), one]);
  const tests = all.flatMap((one) => (typeof one === 'object' && hasTests(one) ? [testOf(one)] : []));
  prepared.set(condition, { values, tests });
  return { values, tests };
}

/** How many comparisons each value of an item can need. */
export const comparisonsIn = (condition: Condition): number =>
  (prepared.get(condition) ?? prepare(condition)).tests.reduce(
    (sum, { of, parts }) => sum + 1 + (of.prefix?.length ?? 0) + parts.length,
    0,
  );

const isWithin = (number: Decimal, { gt, gte, lt, lte }: Test): boolean =>
  (gt === null || minus(number, gt) > 0) &&
  (gte === null || minus(number, gte) >= 0) &&
  (lt === null || minus(number, lt) < 0) &&
  (lte === null || minus(number, lte) <= 0);

/** Work is counted in comparisons of short texts. A usual item is decided without a pause. */
const WORK = { ofStep: 50_000, ofValue: 50, ofCharacter: 1 / 8 };

/** Of several values one is enough, but `not` must hold for all. */
export function* meetsCondition(condition: Condition, item: NewItem): Steps<boolean> {
  const { values, tests } = prepared.get(condition) ?? prepare(condition);
  /** The values and operators that a value of the item has met. */
  const met = new Set<Choice>();
  let isPresent = false;
  let work = 0;
  for (const found of eachValueAt(condition.selector, item)) {
    if (found === undefined || (work += WORK.ofValue) > WORK.ofStep) work = yield* pause();
    if (found == null) continue;
    isPresent = true;
    const { scalar: text, isElement } = found;
    if (text === undefined) continue;
    for (const value of values.get(text) ?? []) met.add(value);
    const cost = 1 + text.length * WORK.ofCharacter;
    let number: Decimal | undefined;
    for (const test of tests) {
      const { of, parts } = test;
      if ((work += cost + (of.prefix?.length ?? 0)) > WORK.ofStep) work = yield* pause();
      if (test.hasBounds && !isWithin((number ??= decimalOf(text)), test)) continue;
      if (met.has(of) || of.prefix?.some((start) => text.startsWith(start)) === false) continue;
      let isMet = parts.length === 0 || (isElement && test.elements.has(text));
      for (let index = isElement ? parts.length : 0; !isMet && index < parts.length; index++) {
        if ((work += cost) > WORK.ofStep) work = yield* pause();
        isMet = text.includes(parts[index] as string);
      }
      if (isMet) met.add(of);
    }
  }
  const holds = (choice: Choice): boolean =>
    typeof choice !== 'object'
      ? met.has(choice)
      : (choice.exists ?? isPresent) === isPresent &&
        choice.not?.some(holds) !== true &&
        (!hasTests(choice) || met.has(choice));
  return condition.choices.some(holds);
}

/** Returns the work that the next step has done. */
function* pause(): Steps<number> {
  yield;
  return 0;
}
