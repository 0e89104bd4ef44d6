// All problem responses (RFC 9457), and the error that carries one.
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ExpiredItem, type Item, itemPieces, joinPieces } from '../../../model/item.ts';

const kindOf = (status: number, title: string, advice: string) => ({ status, title, advice });

/** All problems by `code`. `advice` is shown on the page of the problem. */
export const PROBLEMS = {
  'bad-request': kindOf(400, 'Bad request', 'A header or the URL is invalid. Correct it.'),
  'malformed-json': kindOf(400, 'Malformed JSON', 'Send one JSON object in UTF-8 as the body.'),
  unauthorized: kindOf(
    401,
    'Unauthorized',
    'Send a valid API key: Authorization: Bearer <key>. The operators of the service give out keys.',
  ),
  forbidden: kindOf(
    403,
    'Forbidden',
    'The API key is valid, but lacks the scope that detail names. Ask the operators for a key that has it. For a webhook, the source can also lack its IP address in allow.',
  ),
  'not-found': kindOf(404, 'Not found', 'This URL does not exist. /docs lists all routes.'),
  'item-not-found': kindOf(404, 'No such item', 'The item does not exist, or it was erased.'),
  'method-not-allowed': kindOf(405, 'Method not allowed', 'Use one of the methods in the Allow header.'),
  'request-timeout': kindOf(408, 'Request timeout', 'The request took too long to arrive. Send it again.'),
  'duplicate-item': kindOf(
    409,
    'Duplicate item',
    'The item is already saved; `item` is the original. There is nothing to do.',
  ),
  'save-in-progress': kindOf(
    409,
    'Save in progress',
    'Another request is saving this item. Retry the request after Retry-After.',
  ),
  'subscription-in-use': kindOf(
    409,
    'Subscription in use',
    'The request would take items from the consumer of this subscription, or delete one that would begin again at once. `detail` says what to do first.',
  ),
  'read-only-entry': kindOf(
    409,
    'Read-only entry',
    'A file has a source or subscription with this name. Change it there, or choose another name.',
  ),
  'setup-key-missing': kindOf(
    409,
    'Set-up key missing',
    'The service lacks the encryption key for stored secrets. Its operators must create or restore SETUP_KEY_FILE. If the key is lost, all secrets must be entered again.',
  ),
  'cannot-sign': kindOf(
    409,
    'Cannot sign',
    'The service cannot make a test event that this source accepts; `detail` says why. Let the sender send one.',
  ),
  'content-expired': kindOf(
    410,
    'Content expired',
    'The item is older than this service keeps contents, so only its id and time are left. Posting it again is still a duplicate.',
  ),
  'cursor-expired': kindOf(
    410,
    'Cursor expired',
    'Contents have expired before this consumer of the feed received them. Continue with the `cursor` of this response, which skips them.',
  ),
  'precondition-failed': kindOf(
    412,
    'Precondition failed',
    'Somebody has created, changed or deleted this source or subscription since you read it. Read it again, and repeat your change.',
  ),
  'payload-too-large': kindOf(
    413,
    'Payload too large',
    'A body can have up to 8 MiB. To send more, stream the items as lines (application/x-ndjson).',
  ),
  'uri-too-long': kindOf(414, 'URI too long', 'Shorten the URL.'),
  'unsupported-media-type': kindOf(
    415,
    'Unsupported media type',
    'Send application/json in UTF-8, optionally compressed with gzip, deflate, br or zstd.',
  ),
  'validation-failed': kindOf(
    422,
    'Validation failed',
    '`errors` lists each error and its field. Correct them before you retry.',
  ),
  'idempotency-key-reused': kindOf(
    422,
    'Idempotency key reused',
    'This Idempotency-Key was used for another item within 24 hours. Use a new key for each item.',
  ),
  'rate-limited': kindOf(
    429,
    'Too many requests',
    'This client exceeds its limit. Retry the request after Retry-After, and send fewer in parallel.',
  ),
  'headers-too-large': kindOf(431, 'Headers too large', 'Send fewer or shorter headers.'),
  'internal-error': kindOf(
    500,
    'Internal error',
    'The service has an error. Report the requestId to its operators. You can retry the request.',
  ),
  'bad-gateway': kindOf(502, 'Bad gateway', 'No instance responded. Retry the request.'),
  'store-unavailable': kindOf(
    503,
    'Store unavailable',
    'Redis did not respond in time, or the archive cannot be read. The item may or may not be saved or erased. Retrying the request is safe.',
  ),
  'not-replicated': kindOf(
    503,
    'Not replicated',
    'Redis, or one of its replicas, did not confirm in time. The item may or may not be saved or erased. Retrying the request is safe.',
  ),
  overloaded: kindOf(
    503,
    'Overloaded',
    'Too many requests are waiting. This one was not started. Retry it after Retry-After.',
  ),
  draining: kindOf(503, 'Draining', 'This instance is shutting down and did not start the request. Retry it.'),
  'secrets-locked': kindOf(
    503,
    'Secrets locked',
    'The service cannot decrypt the secret of this source. Its operators must restore the encryption key, or enter all secrets again. Retry the request later.',
  ),
  'not-ready': kindOf(
    503,
    'Not ready',
    'This instance accepts no traffic; `state` gives the reason. Only health checks see this.',
  ),
  'gateway-timeout': kindOf(
    504,
    'Gateway timeout',
    'No instance responded in time. The item may or may not be saved. Retrying the request is safe.',
  ),
  'storage-full': kindOf(
    507,
    'Storage full',
    'Redis is full. It rejects new items and idempotency keys, and deletes no old ones. This attempt saved nothing.',
  ),
} as const;

export type ProblemCode = keyof typeof PROBLEMS;

/** One mistake in a request: a JSON pointer (RFC 6901) into the body, or a query parameter. */
export type ProblemDetail = { readonly detail: string; readonly pointer?: string; readonly parameter?: string };

type ProblemExtras = {
  readonly errors?: readonly ProblemDetail[];
  readonly headers?: Readonly<Record<string, string>>;
  readonly fields?: Readonly<Record<string, unknown>>;
  /** The existing item, as the field `item`. */
  readonly item?: Item | ExpiredItem;
};

/** The problem as the client sees it. `message` must not contain internal details. */
export type Problem = { readonly code: ProblemCode; readonly message: string; readonly extras: ProblemExtras };

/** A problem that can be thrown. */
export class ProblemError extends Error implements Problem {
  readonly code: ProblemCode;
  readonly extras: ProblemExtras;

  constructor(code: ProblemCode, detail: string, extras: ProblemExtras = {}, options?: ErrorOptions) {
    super(detail, options);
    this.name = 'ProblemError';
    this.code = code;
    this.extras = extras;
  }
}

export const RETRY_AFTER_SECONDS = '1';
/** Whether the response has Retry-After. This includes the problems of nginx. */
export const hasRetryAfter = (code: ProblemCode): boolean =>
  PROBLEMS[code].status > 500 || code === 'save-in-progress' || code === 'rate-limited';

/** The body of a problem response (RFC 9457, section 3.1) with our own fields. */
export function problemBody(
  code: ProblemCode,
  detail: string,
  instance: string,
  requestId: string,
): Record<string, unknown> {
  const { status, title } = PROBLEMS[code];
  return { type: `/problems/${code}`, title, status, detail, instance, code, requestId };
}

/** Sends a problem response, and keeps the problem for the log line. */
export function sendProblem(request: FastifyRequest, reply: FastifyReply, problem: Problem): FastifyReply {
  request.failure ??= problem;
  const { errors, headers, fields, item } = problem.extras;
  // Without the query, which can be long.
  const [instance = '/'] = request.url.split('?', 1);
  const body = problemBody(problem.code, problem.message, instance, request.id);
  if (errors !== undefined) body['errors'] = errors;
  if (hasRetryAfter(problem.code)) void reply.header('retry-after', RETRY_AFTER_SECONDS);
  if (headers !== undefined) void reply.headers(headers);
  const json = JSON.stringify(Object.assign(body, fields));
  return reply
    .code(PROBLEMS[problem.code].status)
    .type('application/problem+json; charset=utf-8')
    .send(item === undefined ? json : joinPieces([json.slice(0, -1), ',"item":', ...itemPieces(item), '}']));
}
