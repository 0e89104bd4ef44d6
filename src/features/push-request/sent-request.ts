// Makes the request of a past attempt again, for people to read. It uses the writer of the push workers, with stand-ins
// for all secrets, so it can neither differ from what they send nor give away a valid signature. The instances use it.
import { isUtf8 } from 'node:buffer';
import { basename } from 'node:path';
import type { Freshness } from '../../../client/contract.ts';
import type { SentRequest } from '../../../client/sent-request.ts';
import { firstSecretSegment } from '../../model/credentials.ts';
import type { Steps } from '../../lib/slices.ts';
import type { PushTarget } from '../delivery/push-target.ts';
import { isSameConfiguration, requestDigestOf } from '../delivery/request-digest.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { withoutPlaceholders } from '../delivery/templates/url-template.ts';
import { MIN_SECRET_LENGTH, type Prepared } from './outgoing-request.ts';
import type { PulledItem } from './pulled-items.ts';
import { type Endpoint, endpointOf } from './read-endpoints.ts';
import { requestWriter } from './request-writer.ts';
import { HIDDEN, writtenSecretsOf } from './written-secrets.ts';

const NOT_RECORDED = '(not recorded)';
/** Valid in every scheme and encoding. What differs between the requests with both depends on a secret. */
const STAND_INS = ['1'.repeat(64), '2'.repeat(64)] as const;
const UNKNOWN_URL = 'https://hidden.invalid/';

export type PastAttempt = {
  /** With its original request. */
  readonly item: PulledItem;
  readonly startedMs: number;
  /** See `requestDigestOf`. Null if the attempt has none. */
  readonly digest: string | null;
  readonly consoleOrigin: string | null;
  readonly hasMark: boolean;
  /** Of a push whose URL is a secret, if the instance has it. It decides how values are escaped, and is never shown. */
  readonly secretUrl: string | null;
  /** A body or a header of the configuration can have a token, so only those see them who may read it. */
  readonly maySeeConfiguration: boolean;
};

/** A body can stay in UTF-8, because it can have many megabytes. */
export type MadeRequest = Omit<SentRequest, 'request'> & {
  readonly request:
    | (Omit<NonNullable<SentRequest['request']>, 'body'> & { readonly body: string | Buffer | null })
    | null;
};

export function* sentRequestOf(
  subscription: SubscriptionConfig,
  push: PushTarget,
  attempt: PastAttempt,
): Steps<MadeRequest> {
  const { digest, secretUrl, maySeeConfiguration } = attempt;
  const isUrlKnown = push.url !== undefined || secretUrl !== null;
  const endpoint = endpointWith(subscription, push, secretUrl, STAND_INS[0]);
  const current = requestDigestOf(endpoint);
  const configuration =
    digest === null ? 'unknown' : isSameConfiguration(digest, current, isUrlKnown) ? 'same' : 'changed';

  const shown = { ...push, ...writtenSecretsOf(push).shown };
  // A secret can be repeated under a harmless name.
  const secrets = requestWriter(endpoint, { mark: null, signerOf: () => null }).secrets.filter(
    ({ length }) => length >= MIN_SECRET_LENGTH,
  );
  const hide = (text: string): string => secrets.reduce((rest, secret) => rest.replaceAll(secret, HIDDEN), text);
  const { template, request } = written(subscription, shown, attempt, STAND_INS[0]);
  yield;
  const { request: other } = written(subscription, shown, attempt, STAND_INS[1]);
  yield;
  if ('error' in request) return { configuration, request: null, error: request.error, notes: [] };
  if ('error' in other) throw new Error('a secret has decided whether a request can be made');

  const ofConfiguration = new Set(Object.keys(push.headers ?? {}).map((name) => name.toLowerCase()));
  const isHidden = (name: string, value: string): boolean =>
    value !== other.headers[name] || (ofConfiguration.has(name) && !maySeeConfiguration);
  const headers = Object.entries(request.headers).map(([name, value]) => ({
    name: request.spell?.(name) ?? name,
    value: isHidden(name, value) ? HIDDEN : ofConfiguration.has(name) ? hide(textOfHeader(value)) : textOfHeader(value),
  }));
  const isBodyHidden = push.body !== undefined && !maySeeConfiguration;
  const isText = isUtf8(request.body);
  const body = push.body === undefined ? withoutSignatures(request.body, other.body) : hide(request.body.toString());
  const hasSecretType = push.body !== undefined && 'content-type' in endpoint.headers;
  const hasOwnValues = push.body !== undefined || push.headers !== undefined;
  const notes = [
    hasOwnValues &&
      !maySeeConfiguration &&
      'The body and the headers from the configuration are hidden, because they can have a token. They need the scope setup.',
    !isUrlKnown &&
      'Only the push workers can read the URL of this push. So a change of it is not noticed, a login in it is not listed, and values for a chat may have been escaped differently.',
    hasSecretType && 'Content-Type is a secret header of this push, so the body may have been encoded differently.',
    !isText && 'The body is compressed or binary, so it is not shown.',
  ];
  return {
    configuration,
    request: {
      method: request.method,
      url: push.url === undefined ? HIDDEN : shownUrl(template, request.url, other.url),
      headers,
      body: isBodyHidden || !isText ? null : body,
    },
    error: null,
    notes: notes.filter((note) => note !== false),
  };
}

function endpointWith(
  subscription: SubscriptionConfig,
  push: PushTarget,
  secretUrl: string | null,
  secret: string,
): Endpoint {
  const texts = new Map([
    ['(url)', secretUrl ?? UNKNOWN_URL],
    ['(secret)', secret],
  ]);
  const named = {
    ...push,
    ...(push.urlFile !== undefined && { urlFile: '(url)' }),
    ...(push.secretFile !== undefined && { secretFile: '(secret)' }),
    caFile: undefined,
    certFile: undefined,
    keyFile: undefined,
  };
  const files = { subscriptions: '', sources: undefined, signers: new Map(), allowsLoopback: false };
  return endpointOf(subscription, named, files, (path) => texts.get(basename(path)) ?? secret);
}

function written(subscription: SubscriptionConfig, push: PushTarget, attempt: PastAttempt, secret: string) {
  const { item, startedMs: nowMs, consoleOrigin, hasMark, secretUrl } = attempt;
  const endpoint = endpointWith(subscription, push, secretUrl, secret);
  // The login of a secret URL is no stand-in yet, and a worker adds its OAuth token only when it sends the request.
  const names = [...Object.keys(endpoint.headers), ...(push.oauth2 === undefined ? [] : ['authorization'])];
  const headers = Object.fromEntries(names.map((name) => [name, secret]));
  const ways = item.original?.ways ?? [];
  // Basic authentication takes only a secret with a colon.
  const signerOf = () => (ways.length === 0 ? null : { ways, secrets: [`${secret}:${secret}`, secret] });
  const writer = requestWriter({ ...endpoint, headers }, { mark: hasMark ? secret : null, signerOf });
  const freshness = subscription.outdated === undefined ? null : (NOT_RECORDED as Freshness);
  const { original: _original, ...alone } = item;
  const request: Prepared | { readonly error: string } = writer.write(writer.needsOriginal ? item : alone, {
    nowMs,
    freshness,
    consoleOrigin,
  });
  return { template: writer.destination.url, request };
}

/** Node has a character for each byte. */
function textOfHeader(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}

/** Hides what `shownAddress` hides of the configured URL. What the event has added stays. */
function shownUrl(template: URL, url: URL, other: URL): string {
  const configured = template.pathname.split('/').map(withoutPlaceholders);
  const firstSecret = firstSecretSegment(configured);
  const path = url.pathname.split('/').map((segment, i) => (!configured[i] || i < firstSecret ? segment : HIDDEN));
  const fields = new Set(template.search.slice(1).split('&'));
  const others = other.search.slice(1).split('&');
  const query = url.search
    .slice(1)
    .split('&')
    .map((field, i) => {
      const [name = ''] = new URLSearchParams(field).keys();
      const isConfigured = template.searchParams.getAll(name).some((value) => withoutPlaceholders(value) !== '');
      // A parameter without a value can be a token itself, also with the padding of base64.
      if (fields.has(field) && /^[^=]*=*$/.test(field)) return HIDDEN;
      if (!field.includes('=')) return template.searchParams.has(name) ? HIDDEN : field;
      return isConfigured || field !== others[i] ? `${field.slice(0, field.indexOf('='))}=${HIDDEN}` : field;
    });
  return `${url.origin}${path.join('/')}${url.search === '' ? '' : `?${query.join('&')}`}`;
}

/** Some senders have their signature in the body. */
function withoutSignatures(body: Buffer, other: Buffer): string | Buffer {
  if (body.equals(other)) return body;
  const [words, others] = [body, other].map((bytes) => bytes.toString().split(/([^\w+/%-]+)/)) as [string[], string[]];
  return words.map((word, i) => (word === others[i] ? word : HIDDEN)).join('');
}
