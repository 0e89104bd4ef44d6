// Makes the request for an item, and signs it. `items listen` uses it too, so it imports no package.
import { createHmac } from 'node:crypto';
import type { OutgoingRequest } from './connection.ts';
import type { PulledItem } from './pulled-items.ts';

/** What all requests to a receiver have in common. */
export type Destination = {
  readonly url: URL;
  /** Each signs the request by Standard Webhooks. */
  readonly keys: readonly Buffer[];
  /** By names in lower case. They replace those of the request. */
  readonly headers: Readonly<Record<string, string>>;
};

/** The key in a secret of Standard Webhooks. */
export const keyIn = (secret: string): Buffer => Buffer.from(secret.replace(/^whsec_/, ''), 'base64');

/** `nowMs` is the time of day. */
export function itemRequest({ id, json }: PulledItem, destination: Destination, nowMs: number): OutgoingRequest {
  const headers = { 'content-type': 'application/json', 'user-agent': 'item-integration' };
  return signed({ method: 'POST', url: destination.url, headers, body: json }, id, destination, nowMs);
}

/** https://www.standardwebhooks.com. Its package computes SHA-256 in JavaScript, which takes longer than a whole push. */
function signed(request: OutgoingRequest, id: string, destination: Destination, nowMs: number): OutgoingRequest {
  const timestamp = String(Math.floor(nowMs / 1_000));
  const signatures = destination.keys.map(
    (key) => `v1,${createHmac('sha256', key).update(`${id}.${timestamp}.`).update(request.body).digest('base64')}`,
  );
  const ours = { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': signatures.join(' ') };
  return { ...request, headers: { ...request.headers, ...ours, ...destination.headers } };
}
