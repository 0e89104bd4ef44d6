// The words for the figures of attempts. The console imports this file, so it imports nothing.

export type FailureCause = { readonly cause: string; readonly status: number | null };

const CAUSES: Readonly<Record<string, string>> = {
  timeout: 'no response within the timeout',
  dns: 'host name not resolved',
  tls: 'TLS or certificate error',
  'no-connection': 'no connection to the endpoint',
  'broken-connection': 'broken connection',
};

export const causeText = ({ cause, status }: FailureCause): string =>
  status === null ? (CAUSES[cause] ?? 'errors without an HTTP status') : `HTTP ${status}`;

/** Neither 0 % nor 100 % unless it is exactly so. */
export function percentText(share: number): string {
  if (share > 0 && share < 0.001) return '<0.1%';
  if (share < 0.0995) return `${Math.round(1_000 * share) / 10}%`;
  return `${share < 1 ? Math.min(99, Math.round(100 * share)) : 100}%`;
}

export const responseTimeText = (ms: number): string => (ms < 1_000 ? `${ms || '<1'} ms` : `${ms / 1_000} s`);
