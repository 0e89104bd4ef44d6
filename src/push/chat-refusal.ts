// Some chats respond with 200 to a message that they refuse, and say so only in the body.
import type { ChatFormat } from '../features/delivery/push-target.ts';
import type { Answer } from './connection.ts';
import { type Result, resultOf } from './result.ts';

/** Errors of Slack's Web API, by the status that means the same. Only these are quoted, because others could quote the item. */
const SLACK_ERRORS = [
  [429, /^rate_?limited$/],
  [400, /^(?:invalid_(?:blocks(?:_format)?|attachments|arguments)|msg_(?:blocks_)?too_long|no_text)$/],
  [401, /^(?:invalid_auth|not_authed|token_(?:expired|revoked)|account_inactive|missing_scope)$/],
  [404, /^(?:not_in_channel|channel_not_found|is_archived|restricted_action)$/],
] as const;
const OTHER_ERROR = 500;

/** `success` is the word of Rocket.Chat. */
type Reply = { readonly ok?: unknown; readonly success?: unknown; readonly error?: unknown } | null;

function replyIn(text: string): Reply {
  try {
    return JSON.parse(text) as Reply;
  } catch {
    // We have only the beginning of a long response.
    return /^\s*\{\s*"(?:ok|success)"\s*:\s*false/.test(text) ? { ok: false } : null;
  }
}

function refusalIn(chat: ChatFormat, text: string): { readonly status: number; readonly detail?: string } | null {
  if (chat === 'teams') {
    const [, status] = /Microsoft Teams endpoint returned HTTP error ([45]\d\d)/.exec(text) ?? [];
    if (status !== undefined) return { status: Number(status), detail: `error ${status}` };
    if (text.startsWith('Webhook message delivery failed')) return { status: OTHER_ERROR };
  }
  const { ok, success, error } = replyIn(text) ?? {};
  if (ok !== false && success !== false) return null;
  const detail = typeof error === 'string' ? error : '';
  const [status] = SLACK_ERRORS.find(([, codes]) => codes.test(detail)) ?? [];
  return status === undefined ? { status: OTHER_ERROR } : { status, detail };
}

/** As `resultOf`, but a refusal in the body counts like the status that it stands for. */
export function chatResultOf(chat: ChatFormat, answer: Answer, accept: readonly number[]): Result {
  const refusal = answer.status !== null && answer.status < 300 ? refusalIn(chat, answer.body.toString()) : null;
  if (answer.status === null || refusal === null) return resultOf(answer, accept);
  const result = resultOf({ ...answer, status: refusal.status }, []);
  const reason = `status ${answer.status}, but the chat refused the message${refusal.detail ? `: ${refusal.detail}` : ''}`;
  return result.kind === 'delivered' ? result : { ...result, reason };
}
