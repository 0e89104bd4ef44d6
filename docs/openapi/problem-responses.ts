// The problem responses in the OpenAPI document.
import type { ZodOpenApiResponseObject, ZodOpenApiResponsesObject } from 'zod-openapi';
import { z } from 'zod';
import { pascalCase, type ProblemSchema, problemSchemas } from '../../src/http/routes/contract/problem-schemas.ts';
import { hasRetryAfter, type ProblemCode, PROBLEMS } from '../../src/http/server/response/problems.ts';
import { type HeaderName, headersOf } from './headers.ts';

/** Problems of every request, from the service or from nginx. */
const ALWAYS = [
  'bad-request',
  'request-timeout',
  'uri-too-long',
  'rate-limited',
  'headers-too-large',
  'internal-error',
  'bad-gateway',
  'overloaded',
  'gateway-timeout',
] as const satisfies readonly ProblemCode[];

/** Schemas of problems that have further fields. `name` begins the names of their responses. */
type Variant = { readonly name: string; readonly schemas: Partial<Record<ProblemCode, ProblemSchema>> };

/** The responses for these codes and for those of every request, by status. */
export const problemResponses = (...codes: readonly ProblemCode[]): ZodOpenApiResponsesObject => responsesOf(codes);

export function responsesOf(codes: readonly ProblemCode[], variant?: Variant): ZodOpenApiResponsesObject {
  const all = new Set<ProblemCode>([...codes, ...ALWAYS]);
  // In the order of the table, so that the same codes share a response.
  const ordered = (Object.keys(PROBLEMS) as ProblemCode[]).filter((code) => all.has(code));
  return Object.fromEntries(
    [...Map.groupBy(ordered, (code) => PROBLEMS[code].status)].map(([status, same]) => [
      status,
      responseOf(same, variant),
    ]),
  );
}

/** The response for these codes, which must have the same status. The same codes share a component of the document. */
export function responseOf(codes: readonly ProblemCode[], variant?: Variant): ZodOpenApiResponseObject {
  const prefix = codes.some((code) => variant?.schemas[code] !== undefined) ? variant?.name : '';
  const id = `${prefix}${codes.map(pascalCase).join('Or')}`;
  const known = responses.get(id);
  if (known !== undefined) return known;
  const { always, sometimes } = headerNames(codes);
  const response: ZodOpenApiResponseObject = {
    id,
    description: codes.map((code) => `\`${code}\`: ${PROBLEMS[code].advice}`).join('\n\n'),
    headers: headersOf(always, sometimes),
    content: {
      'application/problem+json': {
        schema: schemaOf(codes.map((code) => variant?.schemas[code] ?? problemSchemas[code])),
      },
    },
  };
  responses.set(id, response);
  return response;
}

const responses = new Map<string, ZodOpenApiResponseObject>();

function schemaOf(schemas: readonly ProblemSchema[]): z.ZodType {
  const [first, ...others] = schemas as [ProblemSchema, ...ProblemSchema[]];
  return others.length === 0 ? first : z.discriminatedUnion('code', [first, ...others]);
}

function headerNames(codes: readonly ProblemCode[]): { always: HeaderName[]; sometimes: HeaderName[] } {
  const always: HeaderName[] = [];
  const sometimes: HeaderName[] = [];
  const add = (name: HeaderName, isMeant: (code: ProblemCode) => boolean): void => {
    if (codes.every(isMeant)) always.push(name);
    else if (codes.some(isMeant)) sometimes.push(name);
  };
  add('Retry-After', hasRetryAfter);
  add('WWW-Authenticate', (code) => code === 'unauthorized' || code === 'forbidden');
  add('Location', (code) => code === 'duplicate-item');
  add('Allow', (code) => code === 'method-not-allowed');
  add('Cache-Control', (code) => code === 'not-ready');
  if (codes.includes('unsupported-media-type')) sometimes.push('Accept-Encoding');
  return { always, sometimes };
}
