// Converts every error into a problem, and decides its status.
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ArchiveFailure, ServiceFailure } from '../../../model/errors.ts';
import { SetupRefusal } from '../../../features/setup/refusal.ts';
import type { Check } from '../checks.ts';
import { MAX_BODY_BYTES } from '../limits.ts';
import { ProblemError, sendProblem } from './problems.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What the client gets in place of a problem. The log keeps the original. */
    problemFor?: (problem: ProblemError, request: FastifyRequest) => ProblemError;
  }
}

export const problemOfRoute = (problem: ProblemError, request: FastifyRequest): ProblemError =>
  request.routeOptions.config?.problemFor?.(problem, request) ?? problem;

/** Whether a valid request could have got it, too. An instance that is not ready throws the problem itself. */
export const isFailureOfService = (error: Error): boolean =>
  error instanceof ServiceFailure || (error instanceof ProblemError && error.code === 'store-unavailable');

export function installErrorHandler(app: FastifyInstance): void {
  app.setErrorHandler((error: FastifyError, request, reply) => {
    // Fastify closes the connection after a faulty body. A client that is still sending would get a reset instead of
    // its 413.
    void reply.removeHeader('connection');
    return renderError(error, request, reply);
  });
  app.setNotFoundHandler((request, reply) => renderError(notFound(), request, reply));
}

/** Rejects unknown URLs. For OPTIONS, the CORS plugin has a route for all URLs. */
export const checkUrl: Check = (request) => {
  if (request.is404 || (request.method === 'OPTIONS' && request.routeOptions.url === '*')) throw notFound();
};

/** Sends the problem for an error, and keeps the error for the log line. */
export function renderError(error: FastifyError, request: FastifyRequest, reply: FastifyReply): FastifyReply {
  const problem = toProblem(error, request.routeOptions.bodyLimit);
  // Parser errors can quote the body, which must not be logged. So log only our own errors.
  request.failure = problem.code === 'internal-error' || error instanceof ServiceFailure ? error : problem;
  return sendProblem(request, reply, sentProblem(problemOfRoute(problem, request), request));
}

/**
 * After a 413, Amazon Data Firehose drops its whole batch. After any other error, it repeats the batch and then backs it up
 * (https://docs.aws.amazon.com/firehose/latest/dev/httpdeliveryrequestresponse.html).
 */
export function sentProblem(problem: ProblemError, { headers }: Pick<FastifyRequest, 'headers'>): ProblemError {
  const wouldBeDropped = problem.code === 'payload-too-large' && 'x-amz-firehose-request-id' in headers;
  return wouldBeDropped ? new ProblemError('bad-request', problem.message) : problem;
}

function notFound(): ProblemError {
  return new ProblemError('not-found', 'this URL does not exist');
}

export function toProblem(
  error: Error & { readonly code?: unknown; readonly statusCode?: number | undefined },
  maxBodyBytes = MAX_BODY_BYTES,
): ProblemError {
  if (error instanceof ProblemError) return error;
  if (error instanceof ServiceFailure) return new ProblemError(error.code, failureDetail(error));
  if (error instanceof SetupRefusal)
    return new ProblemError(error.code, error.message, error.mistakes.length === 0 ? {} : { errors: error.mistakes });
  switch (error.code) {
    case 'FST_ERR_CTP_BODY_TOO_LARGE':
      return new ProblemError('payload-too-large', `the body must have at most ${maxBodyBytes} bytes`);
    case 'FST_ERR_CTP_INVALID_MEDIA_TYPE':
      return new ProblemError('unsupported-media-type', 'the body must be application/json');
    case 'FST_ERR_BAD_URL':
      return new ProblemError('bad-request', 'the URL is not valid');
    default:
  }
  if (error.statusCode !== undefined && error.statusCode >= 400 && error.statusCode < 500) {
    return new ProblemError('bad-request', 'the request cannot be processed');
  }
  return new ProblemError('internal-error', 'an unexpected error occurred');
}

/** The message for clients: what the failure means for their item, without internal details. */
function failureDetail(failure: ServiceFailure): string {
  if (failure instanceof ArchiveFailure) return 'the archive cannot be read; retry the request';
  switch (failure.code) {
    case 'store-unavailable':
      return 'Redis did not respond in time; retry the request';
    case 'not-replicated':
      return 'Redis did not confirm it in time; retry the request';
    case 'overloaded':
      return 'too many requests are waiting; retry the request later';
    case 'draining':
      return 'this instance is shutting down; retry the request';
    case 'storage-full':
      return 'Redis is out of memory; this attempt saved nothing';
  }
}
