// Turns the JSON Schema of a client into a check of contents.
import { Ajv, type ErrorObject, MissingRefError, type Options, type ValidateFunction } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { fullFormats } from 'ajv-formats/dist/formats.js';
import type { FileError } from '../../../lib/json-file/json-file.ts';
import { nearest } from '../../../lib/json-file/schema-messages.ts';
import { type Content, lengthOf } from '../../../model/content.ts';
import { addCost, Budget, MAX_STEPS, OverBudget, STEPS_PER_BYTE } from './budget.ts';
import { keywordsFor, linearPattern, type Pattern } from './keywords.ts';
import {
  isObject,
  isTooDeep,
  MAX_SCHEMA_LEVELS,
  mistakeAt,
  refuseLoops,
  type SchemaObject,
  type Subschema,
  subschemasOf,
} from './subschemas.ts';

/** `path` leads from the content to the value. `detail` has nothing of the content. */
export type Violation = { readonly path: readonly string[]; readonly detail: string };

/** Empty if the content matches. */
export type ContentCheck = (content: Content) => readonly Violation[];

export const MAX_SCHEMA_BYTES = 262_144;
export const MAX_SUBSCHEMAS = 1_000;
export const MAX_VIOLATIONS = 20;
/** To find more violations than the first. */
const MAX_LISTING_STEPS = 100_000;
const MAX_DETAIL_LENGTH = 200;

const DRAFTS = new Map([
  ['json-schema.org/draft-07/schema', Ajv],
  ['json-schema.org/draft/2019-09/schema', Ajv2019],
  ['json-schema.org/draft/2020-12/schema', Ajv2020],
]);
type Draft = typeof Ajv;

// The first backtracks, and the second compiles what a client sends.
const { url: _url, regex: _regex, ...FORMATS } = fullFormats;
const UNSUPPORTED = /^\$(?:async|dynamic|recursive)/;

const TOO_COSTLY = [{ path: [], detail: 'takes too much work to check against the schema; send smaller items' }];

/** Each compiles its meta-schema once. */
const metaCheckers = new Map<Draft, Ajv>();

/** Throws `FileError` with the cause, which begins with a pointer into the schema, such as `#/properties/price`. */
export function compileSchema(given: unknown): ContentCheck {
  if (!isObject(given)) throw mistakeAt('#', 'must be an object');
  if (isTooDeep(given)) throw mistakeAt('#', `has more than ${MAX_SCHEMA_LEVELS} levels`);
  if (Buffer.byteLength(JSON.stringify(given)) > MAX_SCHEMA_BYTES)
    throw mistakeAt('#', `has more than ${MAX_SCHEMA_BYTES} bytes`);
  const { $schema, ...schema } = structuredClone(given);
  const draft = draftOf($schema);
  const meta = metaCheckers.get(draft) ?? new draft({ logger: false });
  metaCheckers.set(draft, meta);
  if (meta.validateSchema(schema) !== true) throw mistakeOf(meta.errors?.[0] as ErrorObject);

  const all = subschemasOf(schema);
  if (all.length > MAX_SUBSCHEMAS) throw mistakeAt('#', `has more than ${MAX_SUBSCHEMAS} subschemas`);
  const budget = new Budget();
  const patterns = patternsIn(all, budget);
  for (const one of all) checkKeywords(one, meta);
  refuseLoops(all);
  const schemaSteps = all.map(addCost).reduce((a, b) => a + b);

  // A check that goes on after an error follows every branch of an `anyOf` to its end, so it must not decide.
  const decide = compile(draft, schema, budget, patterns, false);
  let list: ValidateFunction | undefined;
  return (content) => {
    const value: unknown = content.kind === 'string' ? content.text : JSON.parse(content.text);
    // Each short value can meet the whole schema, as in a list of country codes with `oneOf`.
    const steps = Math.min(MAX_STEPS, (STEPS_PER_BYTE + schemaSteps / 4) * (lengthOf(content) + 16));
    const first = violationsOf(decide, value, budget, steps);
    if (first === null || first.length === 0) return first ?? TOO_COSTLY;
    list ??= compile(draft, schema, budget, patterns, true);
    return violationsOf(list, value, budget, Math.min(steps, MAX_LISTING_STEPS)) ?? first;
  };
}

function draftOf(name: unknown): Draft {
  if (name === undefined) return Ajv2020;
  const draft = typeof name === 'string' ? DRAFTS.get(name.replace(/^https?:\/\//, '').replace(/#$/, '')) : undefined;
  if (draft === undefined) throw mistakeAt('#/$schema', 'must name one of the drafts 07, 2019-09 and 2020-12');
  return draft;
}

function mistakeOf({ instancePath, message, params }: ErrorObject): FileError {
  const { allowedValues } = params as { allowedValues?: unknown[] };
  const text = allowedValues === undefined ? `${message}` : `must be one of ${allowedValues.join(', ')}`;
  const hint = instancePath.endsWith('/items') ? '; for a list of schemas, draft 2020-12 has prefixItems' : '';
  return mistakeAt(`#${instancePath}`, text + hint);
}

/** JSON Schema ignores what it does not know, so a typing error would let everything pass. */
function checkKeywords({ pointer, schema }: Subschema, { RULES }: Ajv): void {
  const known = [...Object.keys(RULES.keywords), '$anchor'];
  for (const keyword of Object.keys(schema)) {
    if (UNSUPPORTED.test(keyword)) throw mistakeAt(pointer, `has ${keyword}, which is not supported`);
    // Removed, so that no `$ref` leads to a part that was not checked.
    if (known.includes(keyword) || (keyword.startsWith('x-') && delete schema[keyword])) continue;
    const meant = nearest(keyword, known);
    const cure = meant === undefined ? 'remove it, or begin its name with x-' : `did you mean "${meant}"?`;
    throw mistakeAt(pointer, `has the keyword ${JSON.stringify(keyword)}, which this draft does not know; ${cure}`);
  }
  const { format } = schema;
  if (typeof format === 'string' && !Object.hasOwn(FORMATS, format))
    throw mistakeAt(`${pointer}/format`, `must be one of ${Object.keys(FORMATS).join(', ')}`);
}

function patternsIn(all: readonly Subschema[], budget: Budget): Map<string, Pattern> {
  const patterns = new Map<string, Pattern>();
  for (const { pointer, schema } of all) {
    for (const text of [schema['pattern'], ...Object.keys(schema['patternProperties'] ?? {})]) {
      try {
        if (typeof text === 'string' && !patterns.has(text)) patterns.set(text, linearPattern(text, budget));
      } catch (error) {
        throw mistakeAt(pointer, `has the pattern ${JSON.stringify(text)}: ${(error as Error).message}`);
      }
    }
  }
  return patterns;
}

const OPTIONS: Options = {
  // `compileSchema` has done these checks.
  meta: false,
  validateSchema: false,
  strict: false,
  strictNumbers: true,
  logger: false,
  // Otherwise every object would have the field "constructor".
  ownProperties: true,
  inlineRefs: false,
  formats: FORMATS,
};

function compile(
  draft: Draft,
  schema: SchemaObject,
  budget: Budget,
  patterns: ReadonlyMap<string, Pattern>,
  allErrors: boolean,
): ValidateFunction {
  const regExp = Object.assign((text: string) => patterns.get(text) ?? linearPattern(text, budget), { code: '' });
  const ajv = new draft({ ...OPTIONS, allErrors, code: { regExp, optimize: false } }).addKeyword(budget.keyword);
  for (const definition of keywordsFor(budget)) ajv.removeKeyword(definition.keyword).addKeyword(definition);
  try {
    return ajv.compile(schema);
  } catch (error) {
    if (!(error instanceof MissingRefError)) throw mistakeAt('#', `cannot be used: ${(error as Error).message}`);
    const cure = 'No other file or URL is loaded: copy what it needs into $defs';
    throw mistakeAt('#', `has no part for the $ref ${JSON.stringify(error.missingRef)}. ${cure}`);
  }
}

/** Null if it takes more steps. */
function violationsOf(validate: ValidateFunction, value: unknown, budget: Budget, steps: number): Violation[] | null {
  budget.reset(steps);
  try {
    if (validate(value)) return [];
  } catch (error) {
    // The second is a full stack.
    if (error instanceof OverBudget || error instanceof RangeError) return null;
    throw error;
  }
  const errors = validate.errors ?? [];
  validate.errors = null;
  // An error of these keywords only repeats the one before it.
  const telling = errors.filter(({ keyword }) => keyword !== 'if' && keyword !== 'propertyNames');
  return (telling.length > 0 ? telling : errors).slice(0, MAX_VIOLATIONS).map(violationOf);
}

function violationOf({ instancePath, params, propertyName, message = 'is invalid' }: ErrorObject): Violation {
  const path = instancePath
    .split('/')
    .slice(1)
    .map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
  const { missingProperty, additionalProperty, unevaluatedProperty } = params as Record<string, string | undefined>;
  const unknown = additionalProperty ?? unevaluatedProperty;
  if (missingProperty !== undefined) return { path: [...path, missingProperty], detail: 'is missing' };
  if (unknown !== undefined) return { path: [...path, unknown], detail: 'is not a known field' };
  const detail = message
    .replace('boolean schema is false', 'is not allowed')
    .slice(0, MAX_DETAIL_LENGTH)
    .toWellFormed();
  return propertyName === undefined
    ? { path, detail }
    : { path: [...path, propertyName], detail: `has a name that ${detail}` };
}
