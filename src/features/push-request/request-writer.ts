// Makes the request of a push from an item and a configuration, for every kind of push, and without I/O.
import type { Freshness } from '../../../client/contract.ts';
import { PUSH_HEADER } from '../auth/keyring.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import { EncodedContent, type ItemDetails } from '../../model/content.ts';
import type { Item } from '../../model/item.ts';
import { inSpace, MANY_SPACES, SERVICE_SPACE } from '../../model/space.ts';
import type { ContentPart } from '../delivery/deferred-content.ts';
import { linkTo, type NotSent } from '../delivery/templates/placeholder-values.ts';
import { isChatFormat } from '../delivery/push-target.ts';
import { placeholderNamesOf, sendsNoBody } from '../delivery/templates/request-template.ts';
import { templateWriter } from '../delivery/templates/template-writer.ts';
import { hasValueOfEvent, literalsIn, withoutPlaceholders } from '../delivery/templates/url-template.ts';
import { chatRequestFor, confirmingUrl, withDiscordVersion } from './chat-formats.ts';
import {
  credentialsIn,
  type Destination,
  isUnusualWord,
  keyIn,
  type Prepared,
  requestFor,
} from './outgoing-request.ts';
import type { PulledItem } from './pulled-items.ts';
import type { Endpoint } from './read-endpoints.ts';
import { writtenSecretsOf } from './written-secrets.ts';

/** What differs between the attempts of one item. */
export type Attempt = {
  /** The time of day. */
  readonly nowMs: number;
  readonly freshness?: Freshness | null | undefined;
  /** For `{link}`. */
  readonly consoleOrigin?: string | null | undefined;
};

export type RequestWriter = {
  /** Before placeholders are filled. */
  readonly destination: Destination;
  /** Whether an item must come with its original request. */
  readonly needsOriginal: boolean;
  /** What must be fetched of an item that has come without its content. */
  readonly parts: readonly ContentPart[];
  readonly needsConsoleOrigin: boolean;
  /** Whether the event chooses a part of its URL. */
  readonly hasOwnUrl: (item: PulledItem) => boolean;
  /** Those in the URL, the headers and the body. */
  readonly secrets: readonly string[];
  /** What an answer must not repeat: `secrets`, and these. */
  readonly credentialsWith: (secrets: readonly string[]) => string[];
  readonly write: (item: PulledItem, attempt: Attempt) => Prepared | NotSent;
};

/** `mark` is a header value by which the service recognises its own requests. */
export function requestWriter(
  endpoint: Endpoint,
  { mark, signerOf }: Pick<Destination, 'signerOf'> & { readonly mark: string | null },
): RequestWriter {
  const { as, method, urlFile, appendPath, secrets, body, space } = endpoint;
  const url = withDiscordVersion(endpoint.url, as);
  const destination: Destination = {
    url: body === undefined ? url : confirmingUrl(url, as),
    method,
    isUrlSecret: urlFile !== undefined,
    appendPath,
    keys: secrets.map(keyIn),
    headers: { ...endpoint.headers, ...(mark !== null && { [PUSH_HEADER]: mark }) },
    signerOf,
  };
  // It decides how the body is written also if it is among the secret headers, whose placeholders are not filled.
  const { 'content-type': secretType, ...untyped } = destination.headers;
  const isTyped = body !== undefined && secretType?.includes('{') === false;
  const { headerTemplates } = endpoint;
  const template = {
    ...endpoint,
    headers: isTyped ? { ...headerTemplates, 'content-type': secretType } : headerTemplates,
  };
  const names = placeholderNamesOf(template);
  const hasTemplate = names.length > 0 || body !== undefined || template.headers !== undefined;
  const writer = hasTemplate ? templateWriter(template, destination.url) : null;
  const isEmpty = sendsNoBody(template);
  const isUrlOfEvent = hasValueOfEvent(url);
  const { named, unnamed } = writtenSecretsOf(template);
  const fixed = { ...destination, url: fixedPartOf(destination.url) };
  const secretsWith = (others: readonly string[]) => [
    ...credentialsIn(fixed, [...others, ...besidePlaceholders(url)]),
    ...named,
  ];

  function requestTo(to: Destination, item: PulledItem, own: string | null, { nowMs, freshness }: Attempt): Prepared {
    if (as === 'original') return requestFor(item, to, nowMs, freshness);
    const { id, source, json, versionOf, versionNumber } = item;
    const plain = { id, source, space: item.space, json, versionOf, versionNumber };
    if (own === null && isChatFormat(as)) return chatRequestFor(as, plain, to, nowMs);
    return requestFor(own === null ? plain : { ...plain, json: Buffer.from(own) }, to, nowMs, freshness);
  }

  function write(pulled: PulledItem, attempt: Attempt): Prepared | NotSent {
    if (writer === null) return requestTo(destination, pulled, isEmpty ? '' : null, attempt);
    const item = itemIn(pulled, space === MANY_SPACES ? (pulled.space ?? '') : space);
    const filled = writer.write({
      item,
      link: linkTo(item, attempt.consoleOrigin ?? null),
      nowMs: attempt.nowMs,
      sender: pulled.original?.sender,
    });
    if ('error' in filled) return filled;
    // Node sends each character of a header as one byte, and endpoints such as ntfy read UTF-8.
    const inUtf8 = Object.entries(filled.headers).map(
      ([name, text]) => [name, Buffer.from(text).toString('latin1')] as const,
    );
    const type = writer.type !== null && { 'content-type': writer.type };
    const headers = { ...type, ...Object.fromEntries(inUtf8), ...(isTyped ? untyped : destination.headers) };
    return requestTo({ ...destination, url: filled.url, headers }, pulled, isEmpty ? '' : filled.body, attempt);
  }

  return {
    destination,
    // Values are also in headers, and a form can be read only with its Content-Type.
    needsOriginal: as === 'original' || body !== undefined || names.some((name) => name.includes(':')),
    parts: as !== 'original' ? ['item'] : hasTemplate || space === SERVICE_SPACE ? ['item', 'body'] : ['body'],
    needsConsoleOrigin: space !== SERVICE_SPACE && names.includes('link'),
    hasOwnUrl: ({ original }) => isUrlOfEvent || (appendPath === true && original?.path !== undefined),
    secrets: secretsWith([]),
    credentialsWith: (others) => [...secretsWith(others), ...unnamed],
    write,
  };
}

const isOfEvent = (field: string): boolean => !field.endsWith('=') && /^[^=]*=$/.test(withoutPlaceholders(field));

/** Without parameters that only have a placeholder, whose names would look like tokens with the padding of base64. */
function fixedPartOf(url: URL): URL {
  const fixed = new URL(withoutPlaceholders(url.href));
  fixed.search = withoutPlaceholders(
    url.search
      .split('&')
      .filter((field) => !isOfEvent(field))
      .join('&'),
  );
  return fixed;
}

/** A response has a value of the event between these, so each is a secret of its own. */
const besidePlaceholders = ({ pathname, searchParams }: URL): string[] =>
  [...pathname.split('/'), ...searchParams.values()].flatMap(literalsIn).filter(isUnusualWord);

function itemIn(pulled: PulledItem, space: string | undefined): Item {
  const { id, source, headers, json, original, versionOf, versionNumber } = pulled;
  const whole = JsonValue.in(json) as JsonValue;
  const [value] = whole.step('content') as [JsonValue];
  const content = value.isString
    ? ({ kind: 'string', text: value.scalar ?? '' } as const)
    : new EncodedContent('json', value.bytes);
  const details: ItemDetails = { ...(headers && { headers }), ...(versionNumber && { versionOf, versionNumber }) };
  const createdAt = whole.scalarAt(['createdAt']) ?? '';
  return { id, source: inSpace(space, source), createdAt, content, details, ...(original && { original }) };
}
