// Contents, and what makes two items equal.
import { createHash, hash } from 'node:crypto';
import { aloneInSlices, atOnce, inSlices, type Steps } from '../lib/slices.ts';
import { canonicalSteps } from './json/canonical-json.ts';
import { needsMoreThan } from './json/least-length.ts';
import { objectDigest, versionDigest, versionMark } from './object-digest.ts';
import { inSpace, markedDigest, spaceOf } from './space.ts';

/** A content exactly as sent: the characters of a string, or the JSON text of any other value. */
export type Content = {
  readonly kind: 'string' | 'json';
  readonly text: string;
  /** The text in UTF-8, if it came that way. The store then does not read `text`. */
  readonly bytes?: Buffer;
};

/** A content from valid UTF-8. Its text is decoded when it is first read; most saves never need it. */
export class EncodedContent implements Content {
  readonly kind: Content['kind'];
  readonly bytes: Buffer;
  #text: string | undefined;

  constructor(kind: Content['kind'], bytes: Buffer) {
    this.kind = kind;
    this.bytes = bytes;
  }

  get text(): string {
    return (this.#text ??= this.bytes.toString());
  }
}

/** Levels of objects and arrays. Responses add up to four, and many parsers read 100 by default. */
export const MAX_CONTENT_LEVELS = 96;

/** The optional fields of an item. They are stored and returned as sent. */
export type ItemDetails = {
  /** The deduplication key. It replaces the content in comparisons. */
  readonly dedupKey?: string | undefined;
  /** The key of an object. The item is a duplicate only of the newest version of that object. */
  readonly versionOf?: string | undefined;
  /** The sender's own version or time, see sender-version.ts. Only with `versionOf`. */
  readonly version?: string | number | undefined;
  /** The store adds these to a version. The first has the number 1, and no `previousId`. */
  readonly versionNumber?: number;
  readonly previousId?: string;
  /** Of a version from a complete export: when the first deployment saved it. It orders the versions of later imports. */
  readonly firstSavedAt?: string;
  /** Headers of a webhook that its source stores. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Some bytes of a webhook were not text, and the content has one character for each of them. */
  readonly hasRawBytes?: true;
  /** It was imported as history, so no subscription gets it. */
  readonly noDelivery?: true;
  /** The store adds the true time, if that in the id is from a clock that was ahead. A recovered version has that of the old site. */
  readonly savedAt?: string;
};

/** The request of a webhook as it came, without credentials. It is stored as JSON, and has no part in the item's identity. */
export type Original = {
  readonly method: string;
  /** What followed the name of the source in the address, like `/orders/paid`. Absent if nothing did. */
  readonly path?: string;
  /** Without the question mark. */
  readonly query: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The names that the sender did not write like `Content-Type`. Absent if all were in lower case, and in data of 0.4.0. */
  readonly spelling?: readonly string[];
  /** Absent if the body is the content's text in UTF-8, as it is for most webhooks, or that with `around`. */
  readonly body?: Buffer;
  /** The text of the body before and after the content, such as the envelope of an element of a list. */
  readonly around?: readonly [before: string, after: string];
  /** The credentials that were left out, like `header:authorization` and `query:token`. */
  readonly withheld?: readonly string[];
  /** Where the body has a secret of its source, in bytes of the content with `around`. See features/sources/item-secrets.ts. */
  readonly secretSpans?: readonly (readonly [start: number, end: number])[];
  /** The webhook had too many elements to keep its envelope and headers with each. The body is then the element alone. */
  readonly isPartial?: true;
  /** Only an item that has one is ever signed in the name of its source. */
  readonly proof?: Proof;
  /** The client whose API key posted it, without its space. */
  readonly postedBy?: string;
  /** It was imported without a deduplication key, so the rule of its source made that. */
  readonly hasKeyOfRule?: true;
  /** When the webhook arrived, in milliseconds since 1970. Only if it is saved later, see `LateWebhook`. */
  readonly receivedMs?: number;
  /** The same for a version that is saved at once, so that a held one can be compared with it. */
  readonly arrivedMs?: number;
  /** When it arrived at the deployment whose export it comes from. Unlike `receivedMs`, it decides nothing. */
  readonly firstReceivedMs?: number;
};

/** How an item proved that it belongs to its source. */
export type Proof = {
  /** The name of a signature, password or token; or `import`. */
  readonly way: string;
  /** The position of the secret in its file, from 0. */
  readonly secret?: number;
  /** Only if its field had several signatures: whether this secret made the first, and the text between two of them. */
  readonly several?: { readonly isFirst: boolean; readonly separator: string };
  /** The token came after the word `Bearer`. */
  readonly isBearer?: true;
  /** The sender signed the body before it compressed it. */
  readonly isOfUnpacked?: true;
};

/** An item that is not saved yet. Items of clients and of earlier releases have no `original`. */
export type NewItem = { readonly content: Content; readonly details: ItemDetails; readonly original?: Original };

export const NO_DETAILS: ItemDetails = {};

/**
 * Identifies an item in the store and in logs: the first 20 bytes of a SHA-256. All 32 bytes would take more memory, and
 * a collision is unlikely below 2^80 items anyway.
 */
export class Identity {
  readonly hex: string;
  /** For an event without a deduplication key: the digest of its content alone. All digests of a content have the same partition and bucket. */
  readonly ofContent: string | undefined;
  /** For a version, `hex` is that of its object, and this stands for the rest, see object-digest.ts. */
  readonly versionMark: string | undefined;

  constructor(hex: string, ofContent?: string, mark?: string) {
    this.hex = hex;
    this.ofContent = ofContent;
    this.versionMark = mark;
  }

  get digest(): Buffer {
    return Buffer.from(this.hex, 'hex');
  }
}

const DIGEST_BYTES = 20;
/** The store places items by the beginning of their digest. */
export const PLACEMENT_HEX_DIGITS = 12;

const digestOf = (text: string): string => hash('sha256', text).slice(0, 2 * DIGEST_BYTES);
const identityFrom = (text: string, space: string): Identity => new Identity(markedDigest(digestOf(text), space));

/** Equal for items with the same source and deduplication key, or without a key and with the same content. All versions of an object have one `hex`. */
export function identityOf({ content, details: { dedupKey, versionOf, version } }: NewItem, source: string): Identity {
  const space = spaceOf(source);
  // Names of sources contain no line break.
  const own =
    dedupKey === undefined ? contentIdentity(content, space) : identityFrom(`key\n${source}\n${dedupKey}`, space);
  if (versionOf === undefined) return own;
  return new Identity(objectDigest(source, versionOf), undefined, versionMark(own.hex, version));
}

/**
 * The digest of a posted item in data where an event had `hex` first, see features/old-digests/README.md. It is made as if all clients of
 * the space were one source without a name.
 */
export const spareDigestOf = (hex: string, client: string): string => digestWithin(inSpace(spaceOf(client), ''), hex);

/**
 * The same for events of webhook sources: without a deduplication key, they are compared within their source. Otherwise
 * somebody who posts the same content first would keep an event from its consumers.
 */
export const identityOfEvent = (item: NewItem, source: string): Identity =>
  item.details.dedupKey === undefined && item.details.versionOf === undefined
    ? eventWith(contentIdentity(item.content, spaceOf(source)), source)
    : identityOf(item, source);

/** The identity of an event of this source whose content has this identity. */
export const eventWith = ({ hex }: Identity, source: string): Identity => new Identity(digestWithin(source, hex), hex);

/** The digests that a stored item can have in the index, the most likely one first. The log does not say which it has. */
export function possibleDigests(item: NewItem, source: string): [string, ...string[]] {
  const { hex, versionMark: mark } = identityOf(item, source);
  if (mark !== undefined) return [versionDigest(hex, item.details.versionNumber ?? 0, mark)];
  if (item.details.dedupKey !== undefined) return [hex];
  const own = digestWithin(source, hex);
  return item.original === undefined ? [hex, own, spareDigestOf(hex, source)] : [own, hex];
}

function digestWithin(source: string, hex: string): string {
  const placement = hex.slice(0, PLACEMENT_HEX_DIGITS);
  const own = digestOf(`event\n${source}\n${hex}`).slice(PLACEMENT_HEX_DIGITS);
  return markedDigest(placement + own, spaceOf(source));
}

/** Up to this size, the worst content keeps the event loop for a few milliseconds. */
const MAX_QUICK_LENGTH = 8_192;
/** Above this size, the canonical form can take megabytes. */
const MAX_LIGHT_LENGTH = 262_144;

/** The identities that were found in slices. */
const prepared = new WeakMap<Content, { readonly space: string; readonly identity: Identity }>();

/** A text counts in characters, because counting its bytes takes time. */
export const lengthOf = (content: Content): number => (content.bytes ?? content.text).length;

/** Await it before `identityOf` or `identityOfEvent`, which then take no time, whatever the content. */
export function prepareIdentity({ content, details }: NewItem, source: string): Promise<void> | undefined {
  if (details.dedupKey !== undefined || lengthOf(content) <= MAX_QUICK_LENGTH) return undefined;
  const space = spaceOf(source);
  return identityInSlices(content, space).then((identity) => void prepared.set(content, { space, identity }));
}

/** Runs work that makes the canonical form of a text of this length. */
export const formInSlices = <Result>(length: number, steps: Steps<Result>): Promise<Result> =>
  (length > MAX_LIGHT_LENGTH ? aloneInSlices : inSlices)(steps);

const identityInSlices = (content: Content, space: string): Promise<Identity> =>
  formInSlices(content.kind === 'json' ? lengthOf(content) : 0, identitySteps(content, space));

function contentIdentity(content: Content, space: string): Identity {
  const known = prepared.get(content);
  return known?.space === space ? known.identity : identityWith(comparedForm(content), space);
}

function* identitySteps(content: Content, space: string): Steps<Identity> {
  // Many can begin at the same time.
  yield;
  return identityWith(yield* comparedFormSteps(content), space);
}

function identityWith({ kind, value }: ComparedForm, space: string): Identity {
  const prefix = space === '' ? `${kind}\n` : `space\n${space}\n${kind}\n`;
  return new Identity(markedDigest(sha256Of(prefix, value).slice(0, 2 * DIGEST_BYTES), space));
}

const joined = Buffer.allocUnsafe(4_096);

/** For a short value, a hash object would cost more than the hash. */
function sha256Of(prefix: string, value: string | Buffer): string {
  if (typeof value === 'string' || 3 * prefix.length + value.length > joined.length)
    return createHash('sha256').update(prefix).update(value).digest('hex');
  const start = joined.write(prefix);
  joined.set(value, start);
  return hash('sha256', joined.subarray(0, start + value.length));
}

/** Whether the saved item with the same identity has another content, path or query. Undefined if none can differ. */
export function contentDiffers(sent: NewItem, saved: NewItem): boolean | undefined {
  return plainlyDiffers(sent, saved, formsDiffer);
}

const formsDiffer = (a: Content, b: Content): boolean => contentIdentity(a, '').hex !== contentIdentity(b, '').hex;

/** Two contents of this size together are compared at once, also if a thousand of them come with one commit. */
const MAX_TINY_LENGTH = 256;

/** The same as `contentDiffers`. It returns a promise if that would keep others waiting. */
export const contentDiffersSoon = (sent: NewItem, saved: NewItem): boolean | undefined | Promise<boolean> =>
  plainlyDiffers(sent, saved, (a, b) =>
    lengthOf(a) + lengthOf(b) <= MAX_TINY_LENGTH ? formsDiffer(a, b) : formsDifferInSlices(a, b),
  );

/** Many requests can wait for the same saved item. */
const ofSaved = new WeakMap<Content, Promise<Identity>>();

async function formsDifferInSlices(sent: Content, saved: Content): Promise<boolean> {
  if (!ofSaved.has(saved)) ofSaved.set(saved, identityInSlices(saved, ''));
  const [a, b] = await Promise.all([identityInSlices(sent, ''), ofSaved.get(saved)]);
  return a.hex !== b?.hex;
}

/** `compareForms` decides if nothing else does. */
function plainlyDiffers<Result>(
  sent: NewItem,
  saved: NewItem,
  compareForms: (sent: Content, saved: Content) => Result,
): boolean | undefined | Result {
  if (queryDiffers(sent.original, saved.original) || pathDiffers(sent.original, saved.original)) return true;
  if (sent.details.dedupKey === undefined) return undefined;
  const [a, b] = [sent.content, saved.content];
  if (a.kind !== b.kind) return true;
  if (a === b || (a.bytes !== undefined && b.bytes !== undefined ? a.bytes.equals(b.bytes) : a.text === b.text))
    return false;
  return a.kind === 'string' || needsMoreThan(b.bytes ?? b.text, lengthOf(a)) || compareForms(a, b);
}

/** `Proof.way` of an event that an operator imported into a source. */
export const IMPORTED = 'import';

/** An imported event has no query of its own. */
export function queryDiffers(a: Original | undefined, b: Original | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  if (a.query === b.query || a.proof?.way === IMPORTED || b.proof?.way === IMPORTED) return false;
  return inAnyOrder(queryBeside(a, b)) !== inAnyOrder(queryBeside(b, a));
}

const inAnyOrder = (query: string): string => query.split('&').toSorted().join('&');

export const pathDiffers = (a: Original | undefined, b: Original | undefined): boolean =>
  a !== undefined && b !== undefined && a.path !== b.path && a.proof?.way !== IMPORTED && b.proof?.way !== IMPORTED;

/** The query without what was withheld of the other request. An earlier release may have stored that. */
export function queryBeside({ query }: Original, { withheld = [] }: Original): string {
  if (withheld.length === 0) return query;
  const others = new Set(withheld);
  const isKept = (field: string): boolean =>
    [...new URLSearchParams(field).keys()].every((name) => !others.has(`query:${name}`));
  return query.split('&').filter(isKept).join('&');
}

/** What is compared, as text or in UTF-8. */
type ComparedForm = { readonly kind: 'string' | 'json' | 'text'; readonly value: string | Buffer };

/** A string itself; the canonical form (RFC 8785) of any other JSON value, or the text as sent if it has none. */
export const comparedForm = (content: Content): ComparedForm => atOnce(comparedFormSteps(content));

export function* comparedFormSteps(content: Content): Steps<ComparedForm> {
  if (content.kind === 'string') return { kind: 'string', value: content.bytes ?? content.text };
  const bytes = content.bytes ?? Buffer.from(content.text);
  const canonical = yield* canonicalSteps(bytes);
  return canonical === null ? { kind: 'text', value: bytes } : { kind: 'json', value: canonical };
}
