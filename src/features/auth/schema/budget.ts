// Limits the work of one check, which cannot pause. It counts steps and not time, so a busy machine rejects nothing.
import { _, type CodeKeywordDefinition } from 'ajv';
import { isObject, type Subschema } from './subschemas.ts';

export const STEPS_PER_BYTE = 50;
export const MAX_STEPS = 5_000_000;

const KEYWORD = '$cost';
const READS_STRINGS = ['minLength', 'maxLength', 'format'];
const READS_NAMES =
  'additionalProperties patternProperties unevaluatedProperties propertyNames minProperties maxProperties'.split(' ');

type Cost = { readonly steps: number; readonly readsStrings: boolean; readonly readsNames: boolean };

export class OverBudget extends Error {}

export class Budget {
  #left = 0;
  /** Ajv escapes the names above a value again for each error and each `$ref`. */
  #longestName = 0;

  reset(steps: number): void {
    this.#left = steps;
    this.#longestName = 0;
  }

  /** Throws `OverBudget`. */
  spend(steps: number): void {
    if ((this.#left -= steps) < 0) throw new OverBudget();
  }

  /** Runs first in each subschema that `addCost` has seen. */
  readonly keyword: CodeKeywordDefinition = {
    keyword: KEYWORD,
    before: '$comment',
    trackErrors: true,
    code: ({ gen, data, schemaValue, parentSchema, errsCount }) => {
      const enter = gen.scopeValue('func', { ref: this.#enter });
      // Ajv copies all errors so far after each `$ref` that fails.
      gen.code(_`${enter}(${schemaValue}, ${data}, ${'$ref' in parentSchema ? (errsCount ?? 0) : 0})`);
    },
  };

  readonly #enter = ({ steps, readsStrings, readsNames }: Cost, value: unknown, errors: number): void => {
    this.spend(steps + (errors >> 4) + (this.#longestName >> 2));
    if (typeof value === 'string' && readsStrings) this.spend(value.length >> 2);
    else if (Array.isArray(value)) this.spend(value.length);
    else if (readsNames && isObject(value)) {
      const names = Object.keys(value);
      this.spend(names.length * (4 + (steps >> 3)));
      for (const { length } of names) this.#longestName = Math.max(this.#longestName, length);
    }
  };
}

/** Marks the subschema for `Budget`, and returns the steps that it costs for any value. */
export function addCost({ schema, childCount }: Subschema): number {
  const required = [schema['required'], schema['dependentRequired'], schema['dependencies']]
    .flatMap((names) => Object.values(names ?? {}))
    .flat();
  const steps = 1 + childCount + required.length;
  const has = (keywords: readonly string[]): boolean => keywords.some((keyword) => keyword in schema);
  schema[KEYWORD] = { steps, readsStrings: has(READS_STRINGS), readsNames: has(READS_NAMES) } satisfies Cost;
  return steps;
}
