// Compares a response with the committed OpenAPI document.
import { readFileSync } from 'node:fs';
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';

/** A response and its request. Header names are in lower case. */
export type Exchange = {
  readonly method: string;
  readonly url: string;
  /** The JSON text that was sent, if any. */
  readonly sent?: string | undefined;
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  /** Null for a stream that is read elsewhere. */
  readonly body: string | null;
};

type Media = Readonly<Record<string, unknown>>;
type Content = Readonly<Record<string, Media>>;
type Header = { readonly $ref?: string; readonly required?: boolean };
type Response = {
  readonly $ref?: string;
  readonly headers?: Readonly<Record<string, Header>>;
  readonly content?: Content;
};
type Operation = {
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, Response>>;
};
type Document = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: {
    readonly responses: Readonly<Record<string, Response>>;
    readonly headers: Readonly<Record<string, Header>>;
  };
};

const DOCUMENT = JSON.parse(readFileSync(new URL('../../docs/openapi.json', import.meta.url), 'utf8')) as Document;
// Clients must accept new fields, but the service must document all of them.
const withoutOthers = (_name: string, value: unknown): unknown =>
  isObject(value) && isObject(value['properties']) ? { additionalProperties: false, ...value } : value;
const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;
// Most schemas check only a few responses, so quick compiling matters more than quick checks.
const ajv = new Ajv2020({ strict: false, validateSchema: false, inlineRefs: false, code: { optimize: false } });
formats.default(ajv);
ajv.addSchema(JSON.parse(JSON.stringify(DOCUMENT), withoutOthers) as object, 'openapi.json');

/** Headers about the connection, the encoding or browsers, which are not part of the contract. */
const TRANSPORT =
  /^(connection|content-(encoding|length|security-policy|type)|date|keep-alive|transfer-encoding|cache-control|vary|link|server|referrer-policy|x-content-type-options|x-accel-buffering|x-hook-secret|x-adobesign-clientid|smartsheet-hook-response|access-control-.*)$/;

/** All differences between an exchange and the document. */
export function contractFaults(exchange: Exchange): string[] {
  const { method, status, headers, body } = exchange;
  // The service treats several slashes as one.
  const [path = ''] = exchange.url.replaceAll(/\/{2,}/g, '/').split('?', 1);
  // The files of pages and the views of the console are not documented.
  if (/^\/(docs\/|assets\/|console)/.test(path)) return [];
  // The status page and its data are not documented.
  if (/^\/status(\/|$)/.test(path)) return [];
  if (method === 'OPTIONS' && status === 204) {
    return headers['allow'] === undefined || body !== '' ? ['OPTIONS needs Allow and no body'] : [];
  }
  const template = templateOf(path.replace(/(?<=.)\/$/, ''));
  const verb = method === 'HEAD' ? 'get' : method.toLowerCase();
  const operation = template === null ? undefined : DOCUMENT.paths[template]?.[verb];
  const at = ['paths', template ?? '', verb];
  const found = responseFor(operation, at, exchange);
  if (found === null) return [`no ${status} is documented`];
  const faults = [...headerFaults(found, headers), ...bodyFaults(found, exchange)];
  // Not 207, because some items were rejected.
  if (
    (status === 200 || status === 201) &&
    exchange.sent !== undefined &&
    operation?.requestBody?.content['application/json'] !== undefined
  ) {
    faults.push(...schemaFaults([...at, 'requestBody', 'content', 'application/json', 'schema'], exchange.sent));
  }
  return faults;
}

/** Throws an error with all differences, if there are any. */
export function assertContract(exchange: Exchange): void {
  const faults = contractFaults(exchange);
  if (faults.length === 0) return;
  const { method, url, status } = exchange;
  throw new Error(`${method} ${url.slice(0, 100)} → ${status} is not as docs/openapi.json says:\n${faults.join('\n')}`);
}

type Found = { readonly response: Response; readonly at: readonly string[] };

/** The documented response, or that for unknown paths and methods. */
function responseFor(operation: Operation | undefined, at: readonly string[], exchange: Exchange): Found | null {
  const { status, body } = exchange;
  // Also for documented paths: on the port for operators, and those that METRICS_PORT removes.
  if (status === 404 && (operation === undefined || body?.includes('"code":"not-found"'))) return component('NotFound');
  if (status === 405) return component('MethodNotAllowed');
  if (operation === undefined) return status === 400 ? component('BadRequest') : null;
  const response = operation.responses[status];
  if (response === undefined) return null;
  const name = response.$ref?.split('/').at(-1);
  return name === undefined ? { response, at: [...at, 'responses', String(status)] } : component(name);
}

const component = (name: string): Found => ({
  response: DOCUMENT.components.responses[name] as Response,
  at: ['components', 'responses', name],
});

function headerFaults({ response }: Found, headers: Exchange['headers']): string[] {
  const documented = Object.entries(response.headers ?? {});
  const names = new Set(documented.map(([name]) => name.toLowerCase()));
  return [
    ...Object.keys(headers)
      .filter((name) => !names.has(name) && !TRANSPORT.test(name))
      .map((name) => `the header ${name} is not documented`),
    ...documented.flatMap(([name, { $ref = '' }]) => {
      const value = headers[name.toLowerCase()];
      const id = $ref.slice('#/components/headers/'.length);
      if (value !== undefined) return schemaFaults(['components', 'headers', id, 'schema'], JSON.stringify(value));
      return DOCUMENT.components.headers[id]?.required === true ? [`the header ${name} is missing`] : [];
    }),
  ];
}

function schemaOfLine(line: string, at: readonly string[]): string {
  if (at.includes('/v1/items/batch/import')) return 'ImportResult';
  return line.includes('"status":') ? 'BatchResult' : 'BatchTotals';
}

function bodyFaults({ response, at }: Found, { method, headers, body }: Exchange): string[] {
  if (body === null) return [];
  if (method === 'HEAD') return body === '' ? [] : ['HEAD is answered with a body'];
  if (response.content === undefined) return body === '' ? [] : ['no body is documented'];
  const [type = ''] = String(headers['content-type']).split(';', 1);
  if (response.content[type] === undefined) return [`the media type ${type} is not documented`];
  if (type === 'application/x-ndjson') {
    const lines = body.split('\n').filter(Boolean);
    return lines.flatMap((line) => schemaFaults(['components', 'schemas', schemaOfLine(line, at)], line));
  }
  return type.endsWith('json') ? schemaFaults([...at, 'content', type, 'schema'], body) : [];
}

const validators = new Map<string, ValidateFunction>();

function schemaFaults(at: readonly string[], json: string): string[] {
  const pointer = at.map((step) => encodeURIComponent(step.replaceAll('~', '~0').replaceAll('/', '~1'))).join('/');
  const validate = validators.get(pointer) ?? ajv.compile({ $ref: `openapi.json#/${pointer}` });
  validators.set(pointer, validate);
  if (validate(JSON.parse(json))) return [];
  return [`${json.slice(0, 200)}: ${ajv.errorsText(validate.errors?.slice(0, 5), { dataVar: at.at(-2) ?? '' })}`];
}

/** The documented path that matches a URL. Paths without parameters come first. */
function templateOf(path: string): string | null {
  if (DOCUMENT.paths[path] !== undefined) return path;
  const isInstance = (template: string): boolean => {
    const [wanted, given] = [template.split('/'), path.split('/')];
    return (
      wanted.length === given.length &&
      wanted.every((step, i) => step === given[i] || (step[0] === '{' && given[i] !== ''))
    );
  };
  return Object.keys(DOCUMENT.paths).find(isInstance) ?? null;
}
