// Reads the problem in a response, and checks the fields that all problems have.
import type { LightMyRequestResponse } from 'fastify';
import { expect } from 'vitest';

export type Problem = {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly instance: string;
  readonly code: string;
  readonly requestId: string;
  readonly errors?: readonly { readonly detail: string; readonly pointer?: string; readonly parameter?: string }[];
  readonly item?: unknown;
  readonly contentDiffers?: boolean;
  readonly state?: string;
  readonly storeReachable?: boolean;
  /** The cursor with which a feed can continue. */
  readonly cursor?: string;
  /** For a lookup without a result. */
  readonly kind?: string;
  readonly canonical?: string;
  readonly sha256?: string;
};

type Answer = { readonly statusCode: number; readonly headers: Record<string, unknown>; readonly body: string };

/** The problem in a response. Checks status and code if given. */
export function problemOf(response: LightMyRequestResponse, status = response.statusCode, code?: string): Problem {
  expect(response.headers['content-type']).toMatch(/^application\/problem\+json(; charset=utf-8)?$/);
  return problemInBody(response, response.raw.req.url?.split('?', 1)[0] ?? '', status, code);
}

/** The same for any response; `instance` is the requested path. The other fields are compared with the OpenAPI document. */
export function problemInBody(answer: Answer, instance: string, status = answer.statusCode, code?: string): Problem {
  const problem = JSON.parse(answer.body) as Problem;
  expect(answer.statusCode).toBe(status);
  expect(problem).toMatchObject({
    type: `/problems/${problem.code}`,
    status,
    instance,
    code: code ?? problem.code,
    requestId: answer.headers['x-request-id'],
  });
  return problem;
}
