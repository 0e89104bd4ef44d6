// Maps errors of Redis and of connections to what they mean for a write.
import type { FailureCode } from '../../model/errors.ts';

/**
 * All reasons for unconfirmed commits, used as metric labels. `short_wait` and `not_on_disk` are a replica or a disk that is
 * too late; `connection` includes a server that stopped responding;
 * `timeout` is one that responds, but too late; `no_level` is a master without an open level of the fence, or with a new one;
 * `setup` is a failed or missing setup check; `moved` is a partition of a
 * cluster that is on another master, or on its way there.
 */
export const UNCONFIRMED_REASONS = [
  'short_wait',
  'not_on_disk',
  'no_view',
  'no_level',
  'setup',
  'not_master',
  'other_master',
  'connection',
  'timeout',
  'noscript',
  'readonly',
  'loading',
  'misconf',
  'oom',
  'noreplicas',
  'busy',
  'cluster_down',
  'moved',
  'other',
] as const;

export type UnconfirmedReason = (typeof UNCONFIRMED_REASONS)[number];

const BY_REPLY_CODE: Readonly<Record<string, UnconfirmedReason>> = {
  NOSCRIPT: 'noscript',
  READONLY: 'readonly',
  LOADING: 'loading',
  MISCONF: 'misconf',
  OOM: 'oom',
  NOREPLICAS: 'noreplicas',
  BUSY: 'busy',
  CLUSTERDOWN: 'cluster_down',
  MOVED: 'moved',
  // Never follow ASK: the other master has only a part of the partition, and would save duplicates.
  ASK: 'moved',
  TRYAGAIN: 'moved',
  // A master that became a replica during WAIT.
  UNBLOCKED: 'not_master',
  MASTERDOWN: 'readonly',
  UNKILLABLE: 'busy',
};

/** The reason for an error, from the code at the start of its message. */
export function reasonOf(error: Error): UnconfirmedReason {
  const [code = ''] = error.message.split(' ', 1);
  const known = BY_REPLY_CODE[code];
  if (known !== undefined) return known;
  if (/WAIT cannot be used with replica/.test(error.message)) return 'not_master';
  // What a script gets instead of MOVED and CLUSTERDOWN.
  if (/non local key/.test(error.message)) return 'moved';
  if (/cluster is down/.test(error.message)) return 'cluster_down';
  if (/timed out|timeout/i.test(error.message)) return 'timeout';
  if (/connection|stream isn't writeable|socket|ECONN|EPIPE|max retries/i.test(error.message)) return 'connection';
  return 'other';
}

/** Whether Redis answered with an error that no known fault explains, such as an unknown or forbidden command. */
export function isRefusal(error: Error): boolean {
  // A reply is no fault of the connection, whatever words it has.
  return error.name === 'ReplyError' && ['other', 'connection', 'timeout'].includes(reasonOf(error));
}

/** The message of Redis without the arguments that it repeats, which can be contents. */
export const quoteOf = ({ message }: Error): string =>
  message.replace(/,? with args beginning with.*/s, '').slice(0, 200);

/** The error code for clients. Only a full memory is final; everything else is retried until the deadline. */
export function failureOf(reason: UnconfirmedReason): FailureCode {
  switch (reason) {
    case 'oom':
      return 'storage-full';
    case 'short_wait':
    case 'not_on_disk':
    case 'no_level':
    case 'noreplicas':
      return 'not-replicated';
    default:
      return 'store-unavailable';
  }
}
