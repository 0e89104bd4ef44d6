// Finds the subschemas of a JSON Schema, and the mistakes in its structure that Ajv would not name.
import { FileError } from '../../../lib/json-file/json-file.ts';

export type SchemaObject = Record<string, unknown>;

/** `pointer` is as in a `$ref`. `inPlace` are the children that apply to the same value. */
export type Subschema = {
  readonly pointer: string;
  readonly schema: SchemaObject;
  readonly childCount: number;
  readonly inPlace: readonly string[];
};

export const MAX_SCHEMA_LEVELS = 64;

const IN_PLACE = new Set('allOf anyOf oneOf not if then else dependencies dependentSchemas'.split(' '));
const NAMED = new Set('$defs definitions properties patternProperties dependencies dependentSchemas'.split(' '));
const FOR_PARTS = 'items prefixItems additionalItems unevaluatedItems contains propertyNames contentSchema';
const UNNAMED = new Set([...IN_PLACE, ...FOR_PARTS.split(' '), 'additionalProperties', 'unevaluatedProperties']);

export const isObject = (value: unknown): value is SchemaObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const mistakeAt = (pointer: string, text: string): FileError => new FileError(`${pointer} ${text}`);

export const isTooDeep = (value: unknown, levels = MAX_SCHEMA_LEVELS): boolean =>
  typeof value === 'object' &&
  value !== null &&
  (levels === 0 || Object.values(value).some((part) => isTooDeep(part, levels - 1)));

function childrenOf(keyword: string, value: unknown): (readonly [path: string, child: unknown])[] {
  if (!NAMED.has(keyword) && !UNNAMED.has(keyword)) return [];
  if (!NAMED.has(keyword) && !Array.isArray(value)) return [[keyword, value]];
  return Object.entries(value as object).map(([name, child]) => [
    `${keyword}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`,
    child,
  ]);
}

/** Without those that are `true` or `false`. The schema must match its meta-schema. */
export function subschemasOf(schema: unknown, pointer = '#'): Subschema[] {
  if (!isObject(schema)) return [];
  const children = Object.entries(schema).flatMap(([keyword, value]) =>
    childrenOf(keyword, value).map(([path, child]) => ({ keyword, at: `${pointer}/${path}`, child })),
  );
  const inPlace = children.filter(({ keyword }) => IN_PLACE.has(keyword)).map(({ at }) => at);
  const childCount = children.filter(({ keyword }) => keyword !== '$defs' && keyword !== 'definitions').length;
  return [{ pointer, schema, childCount, inPlace }, ...children.flatMap(({ child, at }) => subschemasOf(child, at))];
}

/** Throws `FileError` if pointers in `$ref` lead back to where they began, for the same value. The budget ends other loops. */
export function refuseLoops(all: readonly Subschema[]): void {
  // Below an `$id` of its own, a pointer has another root.
  if (all.some(({ pointer, schema }) => pointer !== '#' && /^[^#]/.test((schema['$id'] as string) ?? ''))) return;
  const unvisited = new Map(all.map((one) => [one.pointer, one]));
  const open = new Set<string>();
  const visit = (pointer: string): void => {
    if (open.has(pointer)) throw mistakeAt(pointer, 'refers to itself for the same value, so a check would never end');
    const found = unvisited.get(pointer);
    if (found === undefined) return;
    unvisited.delete(pointer);
    open.add(pointer);
    const { $ref } = found.schema;
    for (const next of found.inPlace) visit(next);
    if (typeof $ref === 'string') visit($ref);
    open.delete(pointer);
  };
  for (const { pointer } of all) visit(pointer);
}
