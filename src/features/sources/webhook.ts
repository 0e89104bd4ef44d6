// The request of a sender.
import { isUtf8 } from 'node:buffer';
import { Body } from '../../model/body/body.ts';
import { withCharsetOfCoding } from '../../model/body/media-type.ts';

export type Webhook = {
  /** Unique, but the same for all attempts of the proxy. */
  readonly id: string;
  readonly method: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The names of the headers as they were written. */
  readonly headerNames?: readonly string[];
  /** Only of a webhook that was kept: the field paths that have lost their values, like `query:code`. */
  readonly emptied?: readonly string[];
  /** What follows the name of the source in its address, like `/orders/paid`. Missing or empty if nothing does. */
  readonly path?: string | undefined;
  /** As it was written, without the question mark. */
  readonly query: string;
  /** The addresses that the sender may have used, without the query. Proxies change the protocol and the host. */
  readonly urls: () => readonly string[];
  /** The body exactly as it came, because signatures cover it. It can be compressed. */
  readonly bytes: Buffer;
  /** The same after decompression. */
  readonly unpacked: Buffer;
  readonly body: Body;
};

export const bodyOf = (unpacked: Buffer, headers: Webhook['headers']): Body =>
  Body.ofRequest(unpacked, typeOfBody(unpacked, headers));

/** A charset in Content-Encoding counts only if the bytes are not plain UTF-8, because such labels are often wrong. */
export function typeOfBody(unpacked: Buffer, headers: Webhook['headers']): string {
  const { 'content-type': type = '', 'content-encoding': coding } = headers;
  const isPlain = coding === undefined || (isUtf8(unpacked) && !unpacked.includes(0));
  return isPlain ? String(type) : withCharsetOfCoding(String(type), String(coding));
}

/** The prefix of the headers of Standard Webhooks. Svix, which sends for many others, has its own names. */
export const webhookPrefix = (webhook: Pick<Webhook, 'headers'>): 'svix' | 'webhook' =>
  headerOf(webhook, 'svix-id') === undefined ? 'webhook' : 'svix';

/** The names under which a header can come. Senders leave out `X-` in newer versions, as RFC 6648 recommends. */
export const spellingsOf = (name: string): string[] => (name.startsWith('x-') ? [name, name.slice(2)] : [name]);

/** The value of a header in one of its spellings; undefined if it is missing or empty. */
export function headerOf({ headers }: Pick<Webhook, 'headers'>, name: string): string | undefined {
  const value = headers[name] ?? (name.startsWith('x-') ? headers[name.slice(2)] : undefined);
  return value === undefined || value.length === 0 ? undefined : String(value);
}

/** The first value of a query parameter. */
export const parameterOf = ({ query }: Pick<Webhook, 'query'>, name: string): string | undefined =>
  query === '' ? undefined : (new URLSearchParams(query).get(name) ?? undefined);

function nameAndValue(field: string): readonly [name: string, value: string] {
  if (/[%+?]/.test(field)) return [...new URLSearchParams(field)][0] ?? ['', ''];
  const equals = field.indexOf('=');
  return equals === -1 ? [field, ''] : [field.slice(0, equals), field.slice(equals + 1)];
}

/** The query with only the parameters that `isKept` accepts. They stay as they were written. */
export const filteredQuery = (query: string, isKept: (name: string, value: string) => boolean): string =>
  query
    .split('&')
    .filter((field) => field === '' || field === '?' || isKept(...nameAndValue(field)))
    .join('&');
