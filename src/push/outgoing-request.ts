// Makes the request for an item, and signs it. `items listen` uses it too, so it imports no package.
import { createHmac } from 'node:crypto';
import { signAnew, type Signer } from '../sources/signing/sign-anew.ts';
import type { OutgoingRequest } from './connection.ts';
import type { PulledItem } from './pulled-items.ts';

/** What all requests to a receiver have in common. */
export type Destination = {
  readonly url: URL;
  /** Each signs the request by Standard Webhooks. */
  readonly keys: readonly Buffer[];
  /** By names in lower case. They replace those of the request. */
  readonly headers: Readonly<Record<string, string>>;
  /** Signs an original request in the scheme of its sender; null if there is no secret for it. */
  readonly signerOf: (item: PulledItem) => Signer | null;
};

export type Prepared = OutgoingRequest & {
  /** Why it lacks the signature that a handler for its sender expects; null if it has it, or needs none. */
  readonly unsigned: string | null;
};

const USER_AGENT = { 'user-agent': 'item-integration' };
/** A sender can have its own `webhook-id`. */
const ID_HEADER = 'item-integration-id';

/** The key in a secret of Standard Webhooks. */
export const keyIn = (secret: string): Buffer => Buffer.from(secret.replace(/^whsec_/, ''), 'base64');

/** The original request if the pull has asked for it, otherwise the item as JSON. `nowMs` is the time of day. */
export function requestFor(item: PulledItem, destination: Destination, nowMs: number): Prepared {
  const timestamp = String(Math.floor(nowMs / 1_000));
  const ours = { 'webhook-id': item.id, 'webhook-timestamp': timestamp, 'webhook-signature': '' };
  if (item.original === undefined) {
    const headers = { 'content-type': 'application/json', ...USER_AGENT, ...ours };
    return withSignature(
      { method: 'POST', url: destination.url, headers, body: item.json, unsigned: null },
      destination,
    );
  }

  const { bodyBase64, ways, ...head } = item.original;
  const request = { ...head, body: Buffer.from(bodyBase64, 'base64') };
  const signed = signAnew(request, destination.signerOf(item), { url: destination.url.href, nowMs });
  // If the sender uses Standard Webhooks too, both signatures share its id and the new time.
  const isShared = signed.unsigned === null && signed.headers['webhook-timestamp'] === timestamp;
  const all = { ...USER_AGENT, ...ours, ...signed.headers, ...(!isShared && ours), [ID_HEADER]: item.id };
  const unsigned = ways.length === 0 && head.proof === undefined ? null : signed.unsigned;
  return withSignature({ ...signed, url: new URL(signed.url), headers: all, unsigned }, destination);
}

/** https://www.standardwebhooks.com. Its package computes SHA-256 in JavaScript, which takes longer than a whole push. */
function withSignature(request: Prepared, destination: Destination): Prepared {
  const { 'webhook-signature': ofSender, ...headers } = request.headers;
  const start = `${headers['webhook-id']}.${headers['webhook-timestamp']}.`;
  const ours = destination.keys.map(
    (key) => `v1,${createHmac('sha256', key).update(start).update(request.body).digest('base64')}`,
  );
  const signature = [ofSender, ...ours].filter(Boolean).join(' ');
  const signed = signature === '' ? headers : { ...headers, 'webhook-signature': signature };
  return { ...request, headers: { ...signed, ...destination.headers } };
}

/** A shorter value could be a part of any answer. */
const MIN_SECRET_LENGTH = 8;
/** Parts of a path are mostly words. */
const MIN_PATH_SECRET_LENGTH = 20;

/** What a receiver could repeat of our credentials, the longest first. Error pages often quote the address or a header. */
export function credentialsIn({ url, headers }: Destination, secrets: readonly string[]): string[] {
  const values = Object.values(headers).flatMap((value) => [value, value.split(' ').at(-1) ?? '']);
  const written = url.search.split(/[?&]/).map((field) => field.slice(field.indexOf('=') + 1));
  const inPath = url.pathname.split('/').filter((part) => part.length >= MIN_PATH_SECRET_LENGTH);
  const logins = values.flatMap((value) =>
    /^basic /i.test(value) ? Buffer.from(value.slice(6), 'base64').toString() : [],
  );
  const passwords = [...secrets, ...logins].flatMap((secret) => [secret, secret.slice(secret.indexOf(':') + 1)]);
  const all = [...passwords, ...values, url.password, ...url.searchParams.values(), ...written, ...inPath];
  return [...new Set(all)].filter(({ length }) => length >= MIN_SECRET_LENGTH).toSorted((a, b) => b.length - a.length);
}
