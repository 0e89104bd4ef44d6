// Filters with generated items, against a plain reading of docs/subscriptions.md#filters on parsed JSON.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { meets, orderKeyOf, where } from '../../../src/features/delivery/item-filter.ts';
import { expectLinearTime, fuzzRuns } from '../../support/fuzz.ts';
import { newItem } from '../../support/new-item.ts';

type Scalar = string | number | boolean;
type Tests = Partial<Record<'gt' | 'gte' | 'lt' | 'lte', number> & { prefix: string[]; contains: Scalar[] }>;
type Choice = Scalar | (Tests & { exists?: boolean; not?: (Scalar | Tests)[] });

const numbers = fc.constantFrom(-1, 0, 1, 1.5, 12);
const scalars = fc.oneof(numbers, fc.constantFrom('a', 'ab', 'ba', '1', '1.50', 'true', 'ä"', true, false));
const some = <T>(one: fc.Arbitrary<T>) => fc.array(one, { minLength: 1, maxLength: 3 });
const someOf = (all: Record<string, fc.Arbitrary<unknown>>) =>
  fc
    .subarray(Object.entries(all), { minLength: 1, maxLength: 2 })
    .chain((chosen) => fc.record(Object.fromEntries(chosen)));
const TESTS = {
  prefix: some(fc.constantFrom('a', 'b', '1')),
  contains: some(scalars),
  ...Object.fromEntries(['gt', 'gte', 'lt', 'lte'].map((name) => [name, numbers])),
};
const choices = fc.oneof(
  scalars,
  someOf({ ...TESTS, exists: fc.boolean(), not: some(fc.oneof(scalars, someOf(TESTS))) }),
) as fc.Arbitrary<Choice>;

const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.option(scalars),
    fc.array(tie('json'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', '0'), tie('json')),
    fc.array(tie('json'), { maxLength: 2 }).map((list) => JSON.stringify(list)),
  ),
}));
const paths = fc.array(fc.constantFrom('a', '0', '*'), { maxLength: 2 });

function at(given: unknown, [step, ...rest]: readonly string[]): unknown[] {
  if (step === undefined) return [given];
  const value: unknown = typeof given === 'string' && given.startsWith('[') ? JSON.parse(given) : given;
  if (typeof value !== 'object' || value === null) return step === '*' ? at(value, rest) : [];
  if (Array.isArray(value) && step === '*') return value.flatMap((one) => at(one, rest));
  return Object.hasOwn(value, step) ? at((value as Record<string, unknown>)[step], rest) : [];
}

const isScalar = (value: unknown): value is Scalar => typeof value !== 'object';

function passes(value: unknown, isElement: boolean, { prefix, contains, gt, gte, lt, lte }: Tests): boolean {
  if (!isScalar(value)) return false;
  const text = String(value);
  const number = Number(text);
  return [
    prefix?.some((start) => text.startsWith(start)),
    contains?.some((part) => (isElement ? text === String(part) : text.includes(String(part)))),
    gt === undefined || number > gt,
    gte === undefined || number >= gte,
    lt === undefined || number < lt,
    lte === undefined || number <= lte,
  ].every((result) => result !== false);
}

function holds(choice: Choice, found: readonly unknown[]): boolean {
  const values = found.flat().filter((value) => value !== null);
  if (typeof choice !== 'object') return values.some((value) => isScalar(value) && String(value) === String(choice));
  const { exists, not = [], ...tests } = choice;
  if (exists === (values.length === 0) || not.some((one) => holds(one, found))) return false;
  return (
    Object.keys(tests).length === 0 ||
    found.some((one) => [one].flat().some((value) => passes(value, Array.isArray(one), tests)))
  );
}

test('a filter takes the items that its rules describe', () => {
  const results = new Set<boolean>();
  fc.assert(
    fc.property(json, paths, some(choices), (a, path, wanted) => {
      const conditions = where.parse({ [['/a', ...path].join('/')]: wanted });
      const expected = wanted.some((choice) => holds(choice, at(a, path)));
      expect(meets(conditions, newItem({ kind: 'json', text: JSON.stringify({ a }) }))).toBe(expected);
      results.add(expected);
    }),
    fuzzRuns(1_500),
  );
  expect(results.size).toBe(2);
});

const ANY = where.parse({ '/a/*/*': [{ gt: 1, lt: 1 }, { contains: 'ab' }, { prefix: 'b', not: '9007199254740993' }] });

test.each([
  ['a list', ['0,', '1', '.', 'e', '[', ']', '{"a":', '}', ',', '"', '\\"'], '{"a":[', '0]}'],
  ['a text', ['a', '1', '0', '.', 'e', '[', ']', ',', ' ', '\\"', '\\\\'], '{"a":"', '"}'],
  ['a form', ['a=', '&', '1', '%e4', '%5B', '%5D', '+', 'charset='], 'a=', ''],
])('a filter reads %s in no more than linear time, and never throws', (_name, pieces, start, end) =>
  expectLinearTime(pieces, (text) => {
    const item = newItem(start + text + end);
    return [meets(ANY, item), orderKeyOf('/a/*/b', item)];
  }),
);
