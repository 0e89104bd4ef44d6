// Rejects a query parameter whose name this API has, but not on this route. Ignoring it would drop a filter, or return the
// first page for ever. Other names are ignored, because proxies, caches and trackers add their own.
import { readFileSync } from 'node:fs';
import type { Check } from '../checks.ts';
import { ProblemError } from '../response/problems.ts';
import { MAX_ERRORS, MAX_NAME_LENGTH } from './validation.ts';

export const OPENAPI_FILE = new URL('../../../../docs/openapi.json', import.meta.url);

/** For a path of the OpenAPI document. The query of a webhook belongs to its sender. */
export const checksQuery = (path: string): boolean => path.startsWith('/v1/') && path !== '/v1/sources/{source}';

type Schema = { readonly $ref?: string; readonly properties?: object; readonly anyOf?: readonly Schema[] };
type Body = { readonly content?: Readonly<Record<string, { readonly schema?: Schema }>> };
type Operation = {
  readonly parameters?: readonly { readonly in?: string; readonly name: string }[];
  readonly requestBody?: Body;
  readonly responses: Readonly<Record<string, Body>>;
};
type Document = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** Also matches `dedup_key` and `DryRun`. A sign in front, as in `_at`, marks a name of somebody else. */
const spellingOf = (name: string): string => name.toLowerCase().replaceAll(/(?<=.)[-_. ]/g, '');
const routeOf = (method: string, path: string): string => `${method} ${path.replaceAll(/:\w+|\{\w+\}/g, '*')}`;

/** The names of all parameters, and of the fields of request bodies, pages and items. And the query of each route. */
function namesIn({ paths, components: { schemas } }: Document) {
  const fieldsOf = ({ $ref, properties = {}, anyOf = [] }: Schema = {}): string[] =>
    $ref === undefined
      ? [...Object.keys(properties), ...anyOf.flatMap(fieldsOf)]
      : fieldsOf(schemas[$ref.slice($ref.lastIndexOf('/') + 1)]);
  const fieldsIn = (body?: Body): string[] => fieldsOf(body?.content?.['application/json']?.schema);
  const names = fieldsOf(schemas['Item']);
  const queries = new Map<string, readonly string[]>();
  for (const [path, operations] of Object.entries(paths)) {
    if (!checksQuery(path)) continue;
    for (const [method, { parameters = [], requestBody, responses }] of Object.entries(operations)) {
      const query = parameters.filter((one) => one.in === 'query').map(({ name }) => name);
      queries.set(routeOf(method.toUpperCase(), path), query);
      names.push(...query, ...fieldsIn(requestBody), ...(query.includes('cursor') ? fieldsIn(responses['200']) : []));
    }
  }
  // Items have this field, but programs add it to URLs to get past a cache.
  return { known: new Set(names.map(spellingOf).filter((name) => name !== 'version')), queries };
}

const { known, queries } = namesIn(JSON.parse(readFileSync(OPENAPI_FILE, 'utf8')) as Document);

export const checkParameters: Check = (request) => {
  const given = Object.keys(request.query as object);
  if (given.length === 0) return;
  const taken = queries.get(
    routeOf(request.method === 'HEAD' ? 'GET' : request.method, request.routeOptions.url ?? ''),
  );
  if (taken === undefined) return;
  const wrong = given.filter((name) => !taken.includes(name) && known.has(spellingOf(name)));
  if (wrong.length === 0) return;
  const detail = `is not a parameter of this route, which takes ${taken.join(', ') || 'none'}`;
  const errors = wrong.slice(0, MAX_ERRORS).map((name) => ({ parameter: name.slice(0, MAX_NAME_LENGTH), detail }));
  throw new ProblemError('validation-failed', `${errors[0]?.parameter} ${detail}`, { errors });
};
