// Makes requests for every operation of the OpenAPI document from its schemas, so that a new route or field needs no new test.
import { readFileSync } from 'node:fs';

type Schema = {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
};
type Parameter = { readonly name: string; readonly in: string; readonly required?: boolean; readonly schema: Schema };
type Described = {
  readonly operationId?: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema?: Schema }>> };
};

const DOCUMENT = JSON.parse(readFileSync(new URL('../../docs/openapi.json', import.meta.url), 'utf8'));

function resolved<T>(given: T): T {
  const { $ref, allOf } = (given ?? {}) as Schema;
  if (allOf !== undefined) return resolved(allOf[0] as T);
  const names = $ref?.split('/').slice(1);
  return names === undefined ? given : resolved(names.reduce((part, name) => part[name], DOCUMENT));
}

/** The value for a parameter or field of this name. Undefined: any that its schema allows. */
export type Values = (name: string) => unknown;

type Parts = { readonly path: Record<string, string>; readonly query: Record<string, string>; readonly body?: unknown };

/** A parameter or field, at any depth. `fill` returns a request that has a value there, and otherwise only what is required. */
type Field<Whole> = {
  readonly name: string;
  /** All values of a flag or an enumeration, or else one that fits. */
  readonly values: readonly unknown[];
  /** Whether a client can put a name, an id or a content there. */
  readonly takesText: boolean;
  readonly fill: (value: unknown) => Whole;
};

const branchesOf = ({ anyOf, oneOf }: Schema) => (anyOf ?? oneOf)?.filter(({ type }) => type !== 'null');

function exampleOf(given: Schema, name: string, values: Values): unknown {
  const schema = resolved(given);
  const [branch] = branchesOf(schema) ?? [];
  const [type] = [schema.type].flat();
  if (branch !== undefined) return exampleOf(branch, name, values);
  if (type === 'array') return [exampleOf(schema.items ?? {}, name, values)];
  if (type === 'object') {
    const { required = [], properties = {} } = schema;
    return Object.fromEntries(required.map((field) => [field, exampleOf(properties[field] ?? {}, field, values)]));
  }
  if (type === 'integer' || type === 'number') return Math.max(schema.minimum ?? 1, 0);
  const ofType = type === 'boolean' || (schema.format === 'date-time' ? '2020-01-01T00:00:00Z' : 'text');
  return schema.const ?? schema.enum?.[0] ?? values(name) ?? ofType;
}

function fieldsOf(given: Schema, name: string, values: Values): Field<unknown>[] {
  const schema = resolved(given);
  const [type] = [schema.type].flat();
  const within = (part: Schema, partName: string, wrap: (value: unknown) => unknown): Field<unknown>[] =>
    fieldsOf(part, partName, values).map((field) => ({ ...field, fill: (value) => wrap(field.fill(value)) }));
  const branches = branchesOf(schema);
  if (branches !== undefined) return branches.flatMap((branch) => fieldsOf(branch, name, values));
  if (type === 'array') return within(schema.items ?? {}, name, (value) => [value]);
  const example = exampleOf(schema, name, values);
  if (schema.properties !== undefined) {
    return Object.entries(schema.properties).flatMap(([field, part]) =>
      within(part, field, (value) => ({ ...(example as object), [field]: value })),
    );
  }
  const takesText = (type ?? 'string') === 'string' && (schema.enum ?? schema.const ?? schema.format) === undefined;
  return [
    {
      name,
      values: schema.enum ?? (type === 'boolean' ? [true, false] : [example]),
      takesText,
      fill: (value) => value,
    },
  ];
}

const objectOf = (parameters: readonly Parameter[]): Schema => ({
  type: 'object',
  properties: Object.fromEntries(parameters.map(({ name, schema }) => [name, schema])),
  required: parameters.filter(({ required }) => required).map(({ name }) => name),
});

/** The document describes lines of JSON and webhooks only as text. */
const ITEM: Schema = { $ref: '#/components/schemas/NewItem' };
const ENCODINGS: Readonly<Record<string, (body: unknown) => string>> = {
  'application/json': (body) => JSON.stringify(body),
  'application/x-ndjson': (body) => `${JSON.stringify(body)}\n`,
  'application/x-www-form-urlencoded': (body) => String(new URLSearchParams(body as Record<string, string>)),
};

export type DocumentRequest = {
  readonly method: string;
  readonly path: string;
  readonly type?: string;
  readonly body?: string;
};

function operationOf(method: string, template: string, described: Described, shared: readonly Parameter[]) {
  const parameters = [...shared, ...(described.parameters ?? [])].map(resolved);
  const content = resolved(described.requestBody)?.content ?? {};
  const [media] = Object.keys(content);
  const ofBody = content[media ?? '']?.schema ?? ITEM;
  const type = media === '*/*' ? 'application/json' : media;
  const schema: Schema = {
    type: 'object',
    required: ['path', 'query', ...(type === undefined ? [] : ['body'])],
    properties: {
      path: objectOf(parameters.filter((one) => one.in === 'path')),
      query: objectOf(parameters.filter((one) => one.in === 'query')),
      ...(type !== undefined && { body: media === '*/*' || resolved(ofBody).type === 'string' ? ITEM : ofBody }),
    },
  };
  function requestOf(parts: unknown): DocumentRequest {
    const { path, query, body } = parts as Parts;
    const filled = template.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(path[name] ?? ''));
    const address = `${filled}?${new URLSearchParams(query).toString()}`.replace(/\?$/, '');
    return { method, path: address, ...(type !== undefined && { type, body: ENCODINGS[type]!(body) }) };
  }
  return {
    id: described.operationId as string,
    method,
    /** With only what is required. */
    plain: (values: Values): DocumentRequest => requestOf(exampleOf(schema, '', values)),
    fields: (values: Values): Field<DocumentRequest>[] =>
      fieldsOf(schema, '', values).map((field) => ({ ...field, fill: (value) => requestOf(field.fill(value)) })),
  };
}

export const OPERATIONS = Object.entries<Record<string, Described> & Described>(DOCUMENT.paths).flatMap(
  ([template, { parameters = [], ...byMethod }]) =>
    Object.entries(byMethod as Record<string, Described>)
      .filter(([, described]) => described.operationId !== undefined)
      .map(([method, described]) => operationOf(method.toUpperCase(), template, described, parameters)),
);
