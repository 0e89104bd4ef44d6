// Makes the webhook that the sender of a source would send for a harmless event, signed with the source's secret.
import { FORM_TYPE } from '../../model/body/body.ts';
import type { Proof } from '../../model/content.ts';
import type { FieldSelector } from '../../model/field-selector.ts';
import { envelopeOf } from './imported-item.ts';
import { type AuthScheme, isSignature, nameOf } from './signing/auth-scheme.ts';
import { Outgoing } from './signing/outgoing.ts';
import { signAnew } from './signing/sign-anew.ts';
import { hasSlot } from './signing/template.ts';
import { verify } from './signing/verify.ts';
import type { Source } from './source.ts';
import { bodyOf, type Webhook } from './webhook.ts';

export const TEST_TYPE = 'item_integration.test';
/** Such as x-github-event and x-shopify-topic. Handlers choose by them. */
const TYPE_HEADER = /event|topic/;

/** `proof` is missing if the source asks for none. */
export type TestEvent = { readonly webhook: Webhook; readonly proof: Proof | undefined };
type Asked = {
  readonly id: string;
  readonly origin: string;
  readonly nowMs: number;
  /** The `api_version` of the source's last event, if that has one. */
  readonly apiVersion?: string | undefined;
};

type Additions = { readonly headers?: Readonly<Record<string, string>>; readonly fields?: object };

/** For a source that has had no event yet. Libraries compare only the name after the date. */
const STRIPE_VERSION = '2026-08-26.dahlia';

/** What the libraries of senders demand of every event, in the call that also checks its signature. */
const DEMANDED: Readonly<Record<string, (asked: Asked) => Additions>> = {
  // No real shop, whose data a handler could change.
  shopify: ({ id, nowMs }) => ({
    headers: {
      'x-shopify-shop-domain': 'item-integration-test.myshopify.com',
      'x-shopify-api-version': `${new Date(nowMs).getUTCFullYear()}-01`,
      'x-shopify-event-id': id,
      'x-shopify-triggered-at': new Date(nowMs).toISOString(),
    },
  }),
  // Those for Go and .NET reject another version than their own, and the one for .NET an event without `request`.
  stripe: ({ apiVersion = STRIPE_VERSION }) => ({
    fields: { api_version: apiVersion, pending_webhooks: 1, request: { id: null, idempotency_key: null } },
  }),
};

/** A text says why there can be none. `id` must be new, and of letters, digits and `_`. */
export function testEventFor(source: Source, asked: Asked): TestEvent | string {
  const { signer, lacksSecret } = source;
  if (signer === null) return { webhook: signed(source, null, asked), proof: undefined };
  if (lacksSecret !== undefined) return 'this source has no secret to sign with; enter it first';
  if (signer.ways.every(({ kind }) => kind === 'public-key'))
    return 'this sender signs with a private key that only it has; send a test from the sender instead';
  if (signer.ways.some(({ kind }) => kind === 'client-state'))
    return 'this sender has its secret in the body, where the test event would show it; send a test from the sender instead';
  for (const way of signer.ways) {
    if (isSignature(way) && way.isOutdated === true) continue;
    const webhook = signed(source, way, asked);
    const proof = verify(signer, webhook, asked.nowMs);
    if (typeof proof !== 'string') return { webhook, proof };
  }
  return 'no valid signature could be made; check that the secret is written as its scheme needs it';
}

function signed(source: Source, way: AuthScheme | null, asked: Asked): Webhook {
  const { id, origin, nowMs } = asked;
  const added = DEMANDED[source.senderName ?? '']?.(asked) ?? {};
  const signature = way !== null && isSignature(way) ? way : null;
  const [address = ''] = (signature?.url ?? `${origin}/v1/sources/${source.name}`).split('?', 1);
  const sample = sampleOf(id, nowMs, added.fields);
  const request = new Outgoing({ method: 'POST', query: '', headers: { ...added.headers }, body: sample }, address);
  // Without its key, a second test would be a duplicate, or would count as a webhook that lacks it.
  const selectors = [...(source.key ?? []), ...(signature?.each === undefined ? (signature?.signs ?? []) : [])];
  const fields = selectors.filter((at): at is FieldSelector => ['header', 'query', 'body'].includes(at.place));
  for (const at of fields) if (at.place !== 'body' || !at.path.includes('*')) request.set(at, id);
  for (const name of source.headers) if (TYPE_HEADER.test(name)) request.headers[name] ??= TEST_TYPE;

  const isForm = signature !== null && hasSlot(signature.signs, 'form');
  const [before, after] = source.items === null ? ['', ''] : envelopeOf(source.items);
  const json = before + request.bytes.toString() + after;
  const { url, headers, body } = signAnew(
    {
      method: 'POST',
      query: request.query,
      headers: { ...request.headers, 'content-type': isForm ? FORM_TYPE : 'application/json' },
      body: Buffer.from(isForm ? formOf(json) : json),
      ...(way !== null && { proof: { way: nameOf(way) } }),
    },
    source.signer,
    { url: address, nowMs },
  );
  return {
    id,
    method: 'POST',
    headers,
    query: new URL(url).search.slice(1),
    urls: () => [address],
    bytes: body,
    unpacked: body,
    body: bodyOf(body, headers),
  };
}

/** It has the fields that a handler of Stripe reads of every event. */
function sampleOf(id: string, nowMs: number, fields = {}): Buffer {
  const object = { id, object: 'test', description: 'A test event of Item integration', metadata: {} };
  const created = Math.floor(nowMs / 1_000);
  return Buffer.from(
    JSON.stringify({ id, object: 'event', type: TEST_TYPE, created, livemode: false, ...fields, data: { object } }),
  );
}

function formOf(json: string): string {
  const entries = Object.entries(JSON.parse(json) as object);
  const fields = entries.map(([name, value]) => [name, typeof value === 'string' ? value : JSON.stringify(value)]);
  return new URLSearchParams(fields as [string, string][]).toString();
}
