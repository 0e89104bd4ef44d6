// What the answer of an endpoint means.
import type { Measured } from '../../client/delivery.ts';
import { charsetOf } from '../model/body/media-type.ts';
import { readRetryAfterMs } from '../../client/retry-after.ts';
import type { Answer } from './connection.ts';
import { withoutCredentials } from './withhold.ts';

type StatusKind = 'rejected' | 'failed' | 'unanswered' | 'unavailable' | 'limited' | 'gone';

/** `reason` is from our own list, because a response could quote the item. */
export type Result =
  | { readonly kind: 'delivered' }
  | {
      /**
       * - `rejected`: the endpoint is up, and does not take this item.
       * - `failed`: the item or the endpoint is at fault.
       * - `unanswered`: the handler may have the request, and may still be working on it.
       * - `unavailable`: a proxy or the server says that the handler is not there.
       * - `unreached`: the endpoint did not get the request.
       * - `limited`: it wants fewer requests (429).
       * - `gone`: it wants no more items (410).
       */
      readonly kind: StatusKind | 'unreached';
      readonly reason: string;
      readonly retryAfterMs: number | null;
    };

/** Statuses about the request itself. */
const REJECTIONS: ReadonlySet<number> = new Set([400, 406, 409, 412, 413, 414, 415, 422, 431]);
/** What a proxy answers while its server is down. From 520 on, they are Cloudflare's. */
const UNAVAILABLE: ReadonlySet<number> = new Set([502, 503, 521, 522, 523, 525, 526, 530]);
/** A proxy has passed the request on, and has got no response in time, or a broken one. */
const UNANSWERED: ReadonlySet<number> = new Set([504, 520, 524]);
/** With 0, an item would be repeated without a pause. */
const MIN_RETRY_AFTER_MS = 1_000;
/** An endpoint could otherwise stop its subscription for ever. */
export const MAX_RETRY_AFTER_MS = 86_400_000;

/** `accept` lists the statuses besides 2xx that mean done. */
export function resultOf(answer: Answer, accept: readonly number[]): Result {
  if (answer.status === null)
    return { kind: answer.wasReached ? 'unanswered' : 'unreached', reason: answer.reason, retryAfterMs: null };
  const { status, retryAfter } = answer;
  if ((status >= 200 && status < 300) || accept.includes(status)) return { kind: 'delivered' };
  const askedMs = readRetryAfterMs(retryAfter ?? null, Date.now());
  const retryAfterMs = askedMs === null ? null : Math.min(MAX_RETRY_AFTER_MS, Math.max(MIN_RETRY_AFTER_MS, askedMs));
  return { kind: kindOf(status), reason: `status ${status}`, retryAfterMs };
}

/** The object is forbidden, missing, deleted or locked. A redirect says that it has moved. */
const ABOUT_URL: ReadonlySet<number> = new Set([403, 404, 405, 410, 423, 424, 428, 451]);

/** If an event has chosen a part of the URL, a status about that URL says nothing about the URLs of other events. */
export function resultAtOwnUrl(result: Result, { status }: Answer): Result {
  const isAboutUrl = status !== null && (ABOUT_URL.has(status) || (status >= 300 && status < 400));
  return isAboutUrl && result.kind !== 'delivered' ? { ...result, kind: 'rejected' } : result;
}

function kindOf(status: number): StatusKind {
  if (status === 429) return 'limited';
  if (status === 410) return 'gone';
  if (UNAVAILABLE.has(status)) return 'unavailable';
  if (UNANSWERED.has(status)) return 'unanswered';
  return REJECTIONS.has(status) ? 'rejected' : 'failed';
}

/** The service keeps no more, and marks a longer one as cut. */
const MAX_ANSWER_LENGTH = { success: 201, failure: 1_001 } as const;
const CONTROL_CHARACTERS = /[^\P{Cc}\t\n\r]/gu;

/** What the timeline of an item shows of a request. */
export function measuredOf(
  answer: Answer,
  result: Result,
  durationMs: number,
  credentials: readonly string[],
): Measured {
  const rounded = Math.round(durationMs);
  if (answer.status === null) return { durationMs: rounded };
  const isSuccess = result.kind === 'delivered';
  const target = isSuccess ? null : redirectIn(answer);
  const body = decoded(answer.body, answer.type);
  // In the answer and not in the error: the address can repeat the query of the item, and must be erased with it.
  const whole = target === null ? body : `Location: ${target}\n${body}`.trimEnd();
  const text = answerText(whole, isSuccess, credentials);
  return { durationMs: rounded, status: answer.status, answer: text };
}

/** Where a redirect points, without a password. Null for other answers. */
export function redirectIn(answer: Answer): string | null {
  if (answer.status === null || answer.status < 300 || answer.status >= 400) return null;
  return answer.location?.replace(/(?<=^(?:[a-z]+:)?\/\/)[^/?#]*@/i, '') ?? null;
}

function decoded(body: Buffer, type = ''): string {
  const charset = body.length === 0 ? null : charsetOf(type);
  return charset === null ? body.toString() : new TextDecoder(charset).decode(body);
}

function answerText(whole: string, isSuccess: boolean, credentials: readonly string[]): string {
  if (whole === '') return '';
  const maxLength = MAX_ANSWER_LENGTH[isSuccess ? 'success' : 'failure'];
  // More than is shown, because credentials become shorter.
  const text = withoutCredentials(whole.slice(0, 4 * maxLength), credentials);
  return text.slice(0, maxLength).replaceAll(CONTROL_CHARACTERS, '\uFFFD');
}
