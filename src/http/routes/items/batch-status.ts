// The status of a batch or stream as a whole. Many programs read nothing else, and forget their items after a 2xx.
import type { FastifyRequest } from 'fastify';
import { withField } from '../../../model/item.ts';
import type { Preferences } from '../../server/request/prefer.ts';
import {
  hasRetryAfter,
  problemBody,
  type ProblemCode,
  ProblemError,
  PROBLEMS,
  RETRY_AFTER_SECONDS,
} from '../../server/response/problems.ts';
import type { BatchCounts } from '../../server/request-log.ts';
import { NoContent, RECORDS_HINT } from './item-body.ts';

/** The problem of a request in which an item has this result, if the same item could be saved later. */
function setbackOf(problem: ProblemError): ProblemError | null {
  if (problem.code === 'save-in-progress')
    return new ProblemError('store-unavailable', 'another request is saving one of the items; retry the request');
  if (problem.code === 'storage-full')
    return new ProblemError('storage-full', 'Redis is out of memory, so some items are not saved');
  return PROBLEMS[problem.code].status >= 500 || problem.code === 'unauthorized' ? problem : null;
}

export class BatchStatus {
  /** Why an item is not saved that a retry could save. */
  setback: ProblemError | null = null;
  /** Whether the client has promised to read every result. It then gets an error status only if nothing is saved. */
  readonly readsResults: boolean;
  #first: ProblemError | null = null;
  #hasSaved = false;
  #lackAllContent = true;

  constructor({ perItem, whileSending }: Preferences) {
    this.readsResults = perItem || whileSending;
  }

  /** Whether the request will get an error, whatever becomes of further items. */
  get hasFailed(): boolean {
    return this.setback !== null && !this.readsResults;
  }

  /** Notes the problem of an item, or null for one that is saved or a duplicate. */
  add(problem: ProblemError | null): void {
    this.#first ??= problem;
    this.#hasSaved ||= problem === null;
    this.#lackAllContent &&= problem instanceof NoContent;
    if (problem === null) return;
    // A bug goes first, because only a 500 is logged with its stack.
    if (this.setback === null || problem.code === 'internal-error') this.setback = setbackOf(problem) ?? this.setback;
  }

  /** Why the request gets no 2xx, or null. `unread` is why the rest of a stream was not read. */
  refusal(unread: ProblemError | null = null): ProblemError | null {
    const first = this.#first;
    if (this.readsResults && this.#hasSaved) return null;
    if (this.setback !== null || unread !== null) return this.setback ?? unread;
    if (first === null || this.#hasSaved) return null;
    const errors = first.extras.errors ?? [{ pointer: '', detail: first.message }];
    const detail = this.#lackAllContent
      ? `no item has the field content, so nothing was saved; ${RECORDS_HINT}`
      : 'every item was rejected, so nothing was saved; errors describes the first item, and results all of them';
    return new ProblemError('validation-failed', detail, { errors });
  }
}

/** The problems that can have results. */
export const REFUSAL_CODES: readonly ProblemCode[] = [
  'bad-request',
  'unauthorized',
  'request-timeout',
  'payload-too-large',
  'validation-failed',
  'internal-error',
  'store-unavailable',
  'not-replicated',
  'overloaded',
  'draining',
  'storage-full',
];

export const refusalHeaders = ({ code }: ProblemError): Record<string, string> => ({
  'content-type': 'application/problem+json; charset=utf-8',
  ...(hasRetryAfter(code) && { 'retry-after': RETRY_AFTER_SECONDS }),
  ...(code === 'unauthorized' && { 'www-authenticate': 'Bearer realm="items"' }),
});

/** A problem with the results, each as JSON, and the totals. */
export function refusalJson(
  request: FastifyRequest,
  { code, message, extras: { errors } }: ProblemError,
  results: readonly string[],
  totals: BatchCounts,
): string {
  const problem = problemBody(code, message, request.routeOptions.url ?? '/', request.id);
  return withField(JSON.stringify({ ...problem, errors, ...totals }), 'results', `[${results.join()}]`);
}
