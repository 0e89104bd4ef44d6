// A webhook request before it is parsed.

export type Webhook = {
  /** Unique, but the same for all attempts of the proxy. */
  readonly id: string;
  readonly method: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly query: URLSearchParams;
  /** The addresses that the sender may have used. Proxies change the protocol and the host. */
  readonly urls?: () => readonly string[];
  /** The exact bytes, because signatures cover them. */
  readonly body: Buffer;
};

/** The prefix of the headers of Standard Webhooks. Svix, which delivers for many senders, has its own names. */
export const webhookPrefix = (webhook: Pick<Webhook, 'headers'>): 'svix' | 'webhook' =>
  headerOf(webhook, 'svix-id') === undefined ? 'webhook' : 'svix';

/**
 * The value of a header; undefined if it is missing or empty. Senders leave out `X-` in newer versions, as RFC 6648
 * recommends.
 */
export function headerOf({ headers }: Pick<Webhook, 'headers'>, name: string): string | undefined {
  const value = headers[name] ?? (name.startsWith('x-') ? headers[name.slice(2)] : undefined);
  return value === undefined || value.length === 0 ? undefined : String(value);
}
