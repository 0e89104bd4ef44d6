// The errors of the client: a problem response, or no response.
import type { ProblemDetail } from './contract.ts';
import type { Reply } from './reply.ts';
import { readRetryAfterMs } from './retry-after.ts';

/** The service rejected the request with an RFC 9457 problem. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError';
  readonly status: number;
  /** Stable; `http-<status>` where a proxy answered without one. */
  readonly code: string;
  /** Finds the request in the service's log. */
  readonly requestId: string | null;
  readonly errors: readonly ProblemDetail[];
  /** The `Retry-After` header, or null. */
  readonly retryAfterMs: number | null;
  /** All fields of the problem. */
  readonly body: Readonly<Record<string, unknown>>;

  constructor(status: number, headers: Reply['headers'], body: Readonly<Record<string, unknown>>) {
    const code = typeof body['code'] === 'string' ? body['code'] : `http-${status}`;
    super(typeof body['detail'] === 'string' ? body['detail'] : `the service responded with ${status}`);
    this.status = status;
    this.code = code;
    this.requestId = headers.get('x-request-id');
    this.errors = Array.isArray(body['errors']) ? (body['errors'] as ProblemDetail[]) : [];
    this.retryAfterMs = readRetryAfterMs(headers.get('retry-after'), Date.now());
    this.body = body;
  }
}

/** No complete response of the service arrived: network error, timeout, proxy. A save may or may not have happened. */
export class UnreachableError extends Error {
  override readonly name = 'UnreachableError';
}

/** Converts an error of fetch to an `UnreachableError` with its cause, because fetch only says "fetch failed". */
export function unreachable(error: unknown): UnreachableError | ProblemError {
  if (error instanceof UnreachableError || error instanceof ProblemError) return error;
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  // A name with several addresses gives one error for each.
  const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
  const reason = first instanceof Error ? first.message || first.name : String(first);
  return new UnreachableError(`no response: ${reason}`, { cause: error });
}

/** For the response of a proxy, a captive portal or another server. The target of a redirect can have a token in its query. */
export function foreignResponse({ status, headers }: Reply): UnreachableError {
  const what = headers.get('location')?.split('?', 1)[0] ?? headers.get('content-type') ?? 'no type';
  return new UnreachableError(
    `invalid response (${status}, ${what}): it is not what the service sends; check the URL, and any proxy in between`,
  );
}

/** Reads an error response of the service, or of a proxy without problem details. */
export function problemFrom(status: number, headers: Reply['headers'], text: string): ProblemError {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    // A proxy can send any text. The error then has only the status.
  }
  const isObject = typeof body === 'object' && body !== null && !Array.isArray(body);
  return new ProblemError(status, headers, isObject ? (body as Record<string, unknown>) : {});
}
