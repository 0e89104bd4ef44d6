// Makes the response that a source describes from the values of a request.
import { createHash, createHmac } from 'node:crypto';
import type { FieldSelector } from '../../model/field-selector.ts';
import { textAt } from './signing/signed-text.ts';
import { CHALLENGE_TEXT } from './signing/verify.ts';
import { filteredQuery, type Webhook } from './webhook.ts';

export type Placeholder = FieldSelector | { readonly place: 'url' | 'nowMs' | 'hash' | 'hmac' | 'secret' };
export type TextTemplate = readonly (string | Placeholder)[];

export type Digest = {
  readonly of: TextTemplate;
  readonly algorithm: 'sha1' | 'sha256' | 'sha512';
  readonly encoding: 'hex' | 'base64';
};

export type ResponseTemplate = {
  readonly status: number;
  /** Only a 204 can have none. */
  readonly type: string | undefined;
  readonly headers: Readonly<Record<string, TextTemplate>>;
  readonly body: TextTemplate;
  readonly hash?: Digest | undefined;
  readonly hmac?: Digest | undefined;
  /** For `hash` and `hmac`, if they do not use the secret of the source. */
  readonly secretFile?: string | undefined;
  /** The newest one of `secretFile`. */
  readonly secret?: string;
};

/** What a sender gets. An object is sent as JSON. By default, the status is 200 and a text is plain. */
export type Answer = {
  readonly status?: number;
  readonly type?: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | object;
};

export type Filling = { readonly webhook: Webhook; readonly secret: string; readonly nowMs: number };

const MAX_VALUE_LENGTH = 4_096;
const HEADER_VALUE = /^[\x20-\x7e]+$/;

export const placeholdersOf = ({ headers, body, hash, hmac }: ResponseTemplate): Placeholder[] =>
  [...Object.values(headers).flat(), ...body, ...(hash?.of ?? []), ...(hmac?.of ?? [])].filter(
    (piece) => typeof piece !== 'string',
  );

export const isField = (at: Placeholder): at is FieldSelector => 'name' in at || 'path' in at;

/** A missing value is empty in the body, and its header is left out. `isComplete` says that none is missing. */
export function fillResponse(template: ResponseTemplate, filling: Filling): { answer: Answer; isComplete: boolean } {
  const { status, type } = template;
  const valueOf = (at: Placeholder): string | undefined => valueAt(at, template, filling);
  const headers = Object.entries(template.headers).flatMap(([name, pieces]) => {
    const text = joined(pieces, valueOf);
    return text !== undefined && HEADER_VALUE.test(text) ? [[name, text] as const] : [];
  });
  const pieces = template.body.map((piece) => (typeof piece === 'string' ? piece : escaped(valueOf(piece), type)));
  return {
    answer: { status, type, headers: Object.fromEntries(headers), body: pieces.join('') },
    isComplete: headers.length === Object.keys(template.headers).length && !pieces.includes(undefined),
  };
}

function joined(template: TextTemplate, valueOf: (at: Placeholder) => string | undefined): string | undefined {
  const pieces = template.map((piece) => (typeof piece === 'string' ? piece : valueOf(piece)));
  return pieces.includes(undefined) ? undefined : pieces.join('');
}

function valueAt(at: Placeholder, template: ResponseTemplate, filling: Filling): string | undefined {
  if (isField(at)) {
    const text = textAt(filling.webhook, at);
    return text !== undefined && text.length <= MAX_VALUE_LENGTH ? text : undefined;
  }
  const secret = template.secret ?? filling.secret;
  if (at.place === 'secret') return secret;
  if (at.place === 'nowMs') return String(filling.nowMs);
  if (at.place === 'url') return addressOf(filling.webhook, template);
  const digest = template[at.place];
  const text = digest && joined(digest.of, (inner) => valueAt(inner, template, filling));
  if (digest === undefined || text === undefined) return undefined;
  if (at.place === 'hash') return createHash(digest.algorithm).update(text).digest(digest.encoding);
  // The HMAC of any other text could be the signature of a forged webhook.
  if (!CHALLENGE_TEXT.test(text)) return undefined;
  return createHmac(digest.algorithm, secret).update(text).digest(digest.encoding);
}

/** The URL that the sender was given, without the parameters that it adds. */
function addressOf(webhook: Webhook, template: ResponseTemplate): string | undefined {
  const [url] = webhook.urls();
  if (url === undefined) return undefined;
  const added = placeholdersOf(template).flatMap((at) => (at.place === 'query' ? at.name : []));
  const query = filteredQuery(webhook.query, (name) => !added.includes(name));
  return url + (query && `?${query}`);
}

/** A value of the request stays a value, whatever characters it has. */
function escaped(value: string | undefined, type = ''): string | undefined {
  if (value === undefined) return undefined;
  if (/json/i.test(type)) return JSON.stringify(value).slice(1, -1);
  if (/urlencoded/i.test(type)) return encodeURIComponent(value.toWellFormed());
  return /xml|html/i.test(type) ? value.replaceAll(/[<>&"']/g, (char) => `&#${char.charCodeAt(0)};`) : value;
}
