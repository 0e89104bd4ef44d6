// Generates docs/reference/fields.md from the JSON Schemas that editors get, so that both show the same help.
import type { z } from 'zod';
import { jsonSchemas } from '../../src/operator/check/json-schemas.ts';
import { code, linked, page, table } from './markdown.ts';

type Schema = z.core.JSONSchema.JSONSchema;

/** `forms` has the schema of the field in each variant of its object. */
type Field = { readonly name: string; readonly forms: readonly Schema[]; readonly isRequired: boolean };

/** More values than these are left to the description. */
const MAX_LISTED_VALUES = 8;

const schemasIn = (given: unknown): Schema[] =>
  [given].flat().filter((one): one is Schema => typeof one === 'object' && one !== null);

/** A schema without its unions. */
function variantsOf(schema: Schema): Schema[] {
  const variants = schema.anyOf ?? schema.oneOf;
  return variants === undefined ? [schema] : variants.flatMap(variantsOf);
}

/** The objects with fixed fields in a value, also as elements of a list or as values of a map. */
const objectsIn = (schema: Schema): Schema[] =>
  variantsOf(schema).flatMap((one) =>
    one.properties === undefined ? schemasIn([one.items, one.additionalProperties].flat()).flatMap(objectsIn) : [one],
  );

function fieldsIn(forms: readonly Schema[]): Field[] {
  const objects = forms.flatMap(objectsIn);
  const names = new Set(objects.flatMap(({ properties = {} }) => Object.keys(properties)));
  return Array.from(names, (name) => ({
    name,
    forms: objects.flatMap(({ properties }) => schemasIn(properties?.[name])),
    isRequired: objects.every(({ required }) => required?.includes(name)),
  }));
}

function kindOf({ type, minimum, maximum, maxItems }: Schema): string[] {
  if (type === 'array') return [maxItems === undefined ? 'list' : `list of up to ${maxItems}`];
  const isRange = minimum !== undefined && maximum !== undefined;
  return isRange ? [`${minimum} to ${maximum.toLocaleString('en')}`] : [type ?? []].flat();
}

function typeOf(forms: readonly Schema[]): string {
  const variants = forms.flatMap(variantsOf);
  const valuesOf = (one: Schema) => one.enum ?? (one.const === undefined ? [] : [one.const]);
  const areListed = variants.flatMap(valuesOf).length <= MAX_LISTED_VALUES;
  const kinds = variants.flatMap((one) =>
    areListed && valuesOf(one).length > 0 ? valuesOf(one).map((value) => code(String(value))) : kindOf(one),
  );
  return [...new Set(kinds)].join(', ');
}

function defaultOf({ forms, isRequired }: Field): string {
  if (isRequired) return 'required';
  const value = forms.find((one) => one.default !== undefined)?.default ?? '';
  const text = typeof value === 'string' ? value : JSON.stringify(value).replaceAll(',', ', ');
  return ['', '[]', '{}'].includes(text) ? '' : code(text);
}

const descriptionOf = ({ forms }: Field): string => forms[0]?.description ?? '';
const anchorOf = (path: string): string => `#${path.replaceAll('.', '').toLowerCase()}`;

/** The table of an object, and a section for each object in it. `listed` has the link to each field that has a row already. */
function sectionsOf(path: string, fields: readonly Field[], listed: Map<string, string>): string[] {
  const keyOf = (field: Field): string => `${field.name} ${descriptionOf(field)}`;
  const own = fields.filter((field) => !listed.has(keyOf(field)));
  const shared = Map.groupBy(
    fields.filter((field) => !own.includes(field)),
    (field) => listed.get(keyOf(field)),
  );
  for (const field of own) listed.set(keyOf(field), `[${code(path)}](${anchorOf(path)})`);
  const below = (name: string): string => (path === '' ? name : `${path}.${name}`);
  const nested = own.filter(({ forms }) => fieldsIn(forms).length > 0);
  const rows = own.map((field) => [
    nested.includes(field) ? `[${code(field.name)}](${anchorOf(below(field.name))})` : code(field.name),
    typeOf(field.forms),
    defaultOf(field),
    linked(descriptionOf(field)),
  ]);
  return [
    ...(rows.length === 0 ? [] : [table(['Field', 'Type', 'Default', 'Description'], rows)]),
    ...Array.from(
      shared,
      ([link, same]) =>
        `It ${rows.length === 0 ? '' : 'also '}has these fields of ${link}: ${same.map(({ name }) => code(name)).join(', ')}.`,
    ),
    ...nested.flatMap(({ name, forms }) => [
      `### ${code(below(name))}`,
      ...sectionsOf(below(name), fieldsIn(forms), listed),
    ]),
  ];
}

const entryOf = (kind: 'sources' | 'subscriptions'): string[] =>
  sectionsOf('', fieldsIn(schemasIn(jsonSchemas()[kind].properties?.[kind])), new Map());

export const fieldsPage = (): string =>
  page(
    'Fields of sources and subscriptions',
    'A source or subscription has the same fields in the console, in the API and in `keys/sources.json` and `keys/subscriptions.json`. The exception is a field whose name ends in `File` or `Files`: only a file can have it. In the console and the API, you [set secrets separately](../setup.md).',
    '`./items check-files --schemas` writes JSON Schemas, with which your editor completes these fields and shows their descriptions.',
    '## Source',
    'A source is the URL to which one sender posts its [webhooks](../webhooks.md). For [a sender with a preset](senders.md), you need only `verify`. Fields that you set replace those of the preset.',
    ...entryOf('sources'),
    '## Subscription',
    'A [subscription](../subscriptions.md) delivers items to one of your systems, at least once. All its fields are optional.',
    ...entryOf('subscriptions'),
  );
