// Sorts failed attempts by their cause. The text of an error is not counted: it can quote an item, and would outlive its erasure.
import { TIMED_OUT } from '../delivery/response-time.ts';

/** The reasons in push/connection.ts and push/failure-reasons.ts. The first match counts. */
const REASONS = [
  ['timeout', TIMED_OUT],
  ['dns', /^the host name of the endpoint /],
  ['tls', /^the (certificate of the endpoint|endpoint [^;]*(TLS|certificate))/],
  ['broken-connection', /^the (connection|endpoint closed|response is not)/],
  [
    'no-connection',
    /^(no connection |there is no route |the endpoint refuses |the IP address |the proxy |HTTPS_PROXY )/,
  ],
] as const;

export const CAUSES = ['status', ...REASONS.map(([cause]) => cause), 'other'] as const;
export type Cause = (typeof CAUSES)[number];

/** The status as text, or another of `CAUSES`. */
export function causeOf(status: number | null, error: string | null): string {
  if (status !== null) return String(status);
  return REASONS.find(([, reason]) => reason.test(error ?? ''))?.[0] ?? 'other';
}

export const readCause = (stored: string): { readonly cause: Cause; readonly status: number | null } =>
  /^\d+$/.test(stored) ? { cause: 'status', status: Number(stored) } : { cause: stored as Cause, status: null };
