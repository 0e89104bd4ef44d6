// Keeps the secret of a source from everybody who reads its items. An item is stored as it came, because its identity and a push
// of its original request need those bytes. So the secret is withheld whenever the item is read.
import { Body } from '../../model/body/body.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import { type Content, EncodedContent, type NewItem, type Original } from '../../model/content.ts';
import { selectorText } from '../../model/field-selector.ts';
import { headOfCut, MIN_SEARCHED_LENGTH } from './original.ts';
import { probedIn } from './probes.ts';
import { IN_BODY, inBytes, markOf, MARKS, type Spellings, spellingsOfSecret, withSecrets } from './secret-marks.ts';
import { type AuthScheme, isSignature, nameOf, type Signature } from './signing/auth-scheme.ts';
import { UndecodableBody, unpack } from './signing/outgoing.ts';
import { MAX_SIGNATURE_FIELD_LENGTH } from './signing/signed-text.ts';
import { hasSlot } from './signing/template.ts';
import type { Source } from './source.ts';
import { verificationTokenIn } from './verification-token.ts';
import { filteredQuery } from './webhook.ts';

/** What `pattern` finds is replaced by `mark`. */
type Rule = Spellings & { readonly mark: (found: string) => string };
/** Those of the source are the same list for all its items, so that `probedIn` prepares it once. */
type Rules = { readonly ofSource: readonly Rule[]; readonly ofItem: readonly Rule[] };
type Text = string | Buffer;

const MAX_SPANS = 16;
/** Of a value that an item marks as a secret. Each becomes a regular expression, whose size is limited. */
const MAX_VALUE_LENGTH = 1_024;

const textOf = ({ content }: NewItem): Text => content.bytes ?? content.text;
const ruleFor = (secret: string, index = -1): Rule => ({ ...spellingsOfSecret(secret), mark: () => markOf(index) });

const rulesOfSource = new WeakMap<Source, readonly Rule[]>();

/** For the present secrets, wherever a sender repeats them. The longest first, because one can contain another. */
function presentRules(source: Source | undefined): readonly Rule[] {
  if (!source?.signer) return [];
  const { ways, secrets } = source.signer;
  const known = rulesOfSource.get(source);
  if (known !== undefined) return known;
  const isBasic = ways.some(({ kind }) => kind === 'basic');
  const formsOf = (secret: string): string[] =>
    isBasic && secret.includes(':')
      ? [secret, Buffer.from(secret).toString('base64'), secret.slice(secret.indexOf(':') + 1)]
      : [secret, secret.replace(/^(?:bearer +|whsec_)/i, '')];
  const rules = secrets
    .flatMap((secret, index) => [...new Set(formsOf(secret))].map((form) => ({ form, index })))
    .filter(({ form }) => form.length >= MIN_SEARCHED_LENGTH)
    .toSorted((a, b) => b.form.length - a.form.length)
    .map(({ form, index }) => ruleFor(form, index));
  rulesOfSource.set(source, rules);
  return rules;
}

const CLIENT_STATE = /(?<="clientState"\s{0,99}:\s{0,99}")(?:[^"\\]|\\.)+/g;
const TOKEN_IN_QUERY = 'token query:';
const OWN_URL = /(?:\/sources\\?\/|"webhookUrlInfo"\s{0,99}:\s{0,99}\{[^{}]{0,999}"url"\s{0,99}:\s{0,99}")[^\s"'<>]*/g;
const literally = (text: string): string => text.replaceAll(/\W/g, String.raw`\$&`);

/** Acrobat Sign and others repeat the URL of the webhook. The tokens of other URLs are data. */
function tokenInOwnUrl(name: string, mark: Rule['mark']): Rule {
  const token = new RegExp(
    String.raw`(?<=(?:[?&;]|\\u0026)${literally(name)}(?:=|\\u003[dD]))(?!\(withheld)(?:[^&#\\]|\\/|\\u(?!0026)\w{4})+`,
    'g',
  );
  return { probe: name, pattern: OWN_URL, mark: (url) => url.replaceAll(token, mark) };
}

/** For the fields where a scheme has its secret. They also find a short one, a former one, and that of a deleted source. */
function schemeRules({ original }: NewItem, source: Source | undefined): Rule[] {
  const { ways = [], secrets = [] } = source?.signer ?? {};
  const mark = (found: string): string => (found.search(MARKS) === 0 ? found : markOf(secrets.indexOf(found)));
  const names = new Set([original?.proof?.way ?? '', ...ways.filter((way) => !isSignature(way)).map(nameOf)]);
  return [...names].flatMap((way) => {
    if (way.startsWith('client-state')) return { probe: 'clientState', pattern: CLIENT_STATE, mark };
    if (!way.startsWith(TOKEN_IN_QUERY)) return [];
    return tokenInOwnUrl(way.slice(TOKEN_IN_QUERY.length), mark);
  });
}

/** Such a signature, like that of Mailgun, also fits a forged event. So it is as good as the secret while it is recent. */
const omitsBody = (way: AuthScheme): way is Signature =>
  way.kind === 'hmac' &&
  way.each === undefined &&
  !(['whole', 'form', 'crc32'] as const).some((slot) => hasSlot(way.signs, slot));

const signaturesOf = (source: Source | undefined): Signature[] => source?.signer?.ways.filter(omitsBody) ?? [];

/** The body in UTF-8 and not compressed, as far as the content has it. */
const plainBodyOf = (item: NewItem): Buffer =>
  Buffer.concat([item.original?.around?.[0] ?? '', textOf(item), item.original?.around?.[1] ?? ''].map(bytesOf));
const bytesOf = (text: Text): Buffer => (typeof text === 'string' ? Buffer.from(text) : text);

/** The values that only this item knows to be secrets. */
function ownRules(item: NewItem, source: Source | undefined): Rule[] {
  const signatures = signaturesOf(source);
  const { secretSpans = [] } = item.original ?? {};
  const token = verificationTokenIn(textOf(item));
  if (token === null && secretSpans.length === 0 && signatures.length === 0) return [];
  const body = plainBodyOf(item);
  const json = signatures.length === 0 ? null : JsonValue.in(body);
  const form = signatures.length === 0 || json !== null ? null : Body.ofItem(item);
  // The signature does not cover its own field, so that can have anything around it.
  const signaturesAt = (path: readonly string[]): string[] => {
    const text = (json ?? form?.treeFor(path))?.scalarAt(path) ?? '';
    if (text.length <= MAX_VALUE_LENGTH) return [text];
    const parts = text.slice(0, MAX_SIGNATURE_FIELD_LENGTH).split(/[,;\s]+/, MAX_SPANS);
    return parts.map((part) => part.slice(0, MAX_VALUE_LENGTH));
  };
  return [
    token ?? '',
    ...secretSpans.map(([start, end]) => body.toString('utf8', start, end)),
    ...signatures.flatMap(({ in: at }) => (at.place === 'body' ? signaturesAt(at.path) : [])),
  ]
    .filter(({ length }) => length >= MIN_SEARCHED_LENGTH)
    .map((value) => ruleFor(value));
}

const rulesFor = (item: NewItem, source: Source | undefined): Rules => ({
  ofSource: presentRules(source),
  ofItem: [...ownRules(item, source), ...schemeRules(item, source)],
});

/** The same text if it has no secret. */
function marked<Given extends Text>(text: Given, { ofSource, ofItem }: Rules): Given | Buffer {
  const fitting = [...probedIn(text, ofSource), ...ofItem.filter(({ probe }) => text.includes(probe))];
  if (fitting.length === 0) return text;
  const before = inBytes(text);
  const after = fitting.reduce((rest, { pattern, mark }) => rest.replaceAll(pattern, mark), before);
  return after === before ? text : Buffer.from(after, 'latin1');
}

/** A mark in place of a number leaves no JSON. */
const contentFrom = ({ kind }: Content, bytes: Buffer): Content =>
  new EncodedContent(kind === 'json' && JsonValue.in(bytes) !== null ? 'json' : 'string', bytes);

/** The item with a mark in place of each secret of its source; the same object if it has none. `source` may be gone. */
export function withoutSecrets<Stored extends NewItem>(item: Stored, source: Source | undefined): Stored {
  if (source === undefined && item.original === undefined) return item;
  const [rules, signatures] = [rulesFor(item, source), signaturesOf(source)];
  if (rules.ofSource.length + rules.ofItem.length + signatures.length === 0) return item;

  const withheld = new Set<string>();
  const paths = new Set(signatures.map((way) => selectorText(way.in)));
  const isKept = (at: string, value: string): boolean => {
    const isSecret = paths.has(at) || marked(value, rules) !== value;
    if (isSecret) withheld.add(at);
    return !isSecret;
  };
  const keptHeaders = (headers: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(headers).filter(([name, value]) => isKept(`header:${name}`, value)));
  const inBody = <Given extends Text>(text: Given): Given | Buffer => {
    const shown = marked(text, rules);
    if (shown !== text) withheld.add(IN_BODY);
    return shown;
  };

  const text = inBody(textOf(item));
  const content = withheld.has(IN_BODY) ? contentFrom(item.content, bytesOf(text)) : item.content;
  const { dedupKey, headers } = item.details;
  const details = {
    ...item.details,
    ...(dedupKey !== undefined && { dedupKey: String(inBody(dedupKey)) }),
    ...(headers !== undefined && { headers: keptHeaders(headers) }),
  };
  if (item.original === undefined) return withheld.size === 0 ? item : { ...item, content, details };

  const { path, around, body, secretSpans: _spans, ...head } = item.original;
  let original: Original = {
    ...head,
    ...(path !== undefined && isKept('path', path) && { path }),
    query: head.query && filteredQuery(head.query, (name, value) => isKept(`query:${name}`, value)),
    headers: keptHeaders(head.headers),
    ...(around !== undefined && { around: [String(inBody(around[0])), String(inBody(around[1]))] }),
  };
  if (body !== undefined) {
    // Without a list, the content is the whole body. So only a list can have a secret that was not found yet.
    const mayHaveOne = content !== item.content || source?.items !== null;
    original = mayHaveOne ? withBodyOf(original, body, inBody, content !== item.content) : { ...original, body };
  }
  if (withheld.size === 0) return item;
  return { ...item, content, details, original: { ...original, withheld: union(head.withheld, withheld) } };
}

const union = (some: readonly string[] = [], more: Iterable<string>): string[] => [...new Set([...some, ...more])];

/** A body with a secret is shown decompressed. If its charset or coding hides the secret, the content stands for it. */
function withBodyOf(head: Original, body: Buffer, inBody: (bytes: Buffer) => Buffer, hasSecret: boolean): Original {
  const { 'content-encoding': coding = '', ...headers } = head.headers;
  try {
    const plain = unpack(body, coding);
    const shown = inBody(plain);
    if (shown !== plain) return { ...head, headers, body: shown };
  } catch (error) {
    // An import can have any bytes.
    if (error instanceof UndecodableBody) return headOfCut(head);
  }
  return hasSecret && body.length > 0 ? headOfCut(head) : { ...head, body };
}

/** The item notes where its body has a secret, so that it is still withheld after a rotation. */
export function withSecretSpans<Sent extends NewItem>(item: Sent, source: Source): Sent {
  const { original } = item;
  if (original === undefined || !source.signer) return item;
  const texts = [textOf(item), ...(original.around ?? [])];
  const found = texts.flatMap((text) => probedIn(text, presentRules(source)));
  if (found.length === 0) return item;
  const rules = presentRules(source).filter((rule) => found.includes(rule));
  const body = inBytes(plainBodyOf(item));
  const bySpelling = new Map(rules.flatMap(({ pattern }) => [...body.matchAll(pattern)].map((one) => [one[0], one])));
  const secretSpans = [...bySpelling.values()]
    .slice(0, MAX_SPANS)
    .map(({ 0: spelling, index }) => [index, index + spelling.length] as const);
  return secretSpans.length === 0 ? item : { ...item, original: { ...original, secretSpans } };
}

/** Enough for the 128 characters of a `clientState` in each event of the longest list. */
export const MAX_RESTORED_BYTES = 2_097_152;
/** How each mark begins. */
const MARK_START = markOf(0).slice(0, -1);

function hasMoreMarks(texts: readonly Text[], maxMarks: number): boolean {
  let marks = 0;
  for (const text of texts)
    for (let at = 0; (at = text.indexOf(MARK_START, at) + 1) > 0;) if (++marks > maxMarks) return true;
  return false;
}

/**
 * An exported item gets its token or `clientState` back, so that the sender's retry is still a duplicate. Null if those
 * would have over `MAX_RESTORED_BYTES`.
 */
export function withSecretsOf<Sent extends NewItem>(item: Sent, source: Source | undefined): Sent | null {
  const { content, details, original } = item;
  const { ways = [], secrets = [] } = source?.signer ?? {};
  const proven = ways.find((way) => nameOf(way) === original?.proof?.way);
  const hasMarks = original?.withheld?.includes(IN_BODY) === true && secrets.length > 0;
  if (source === undefined || !hasMarks || (proven?.kind !== 'token' && proven?.kind !== 'client-state')) return item;
  const restored = (text: Text): Buffer => withSecrets(bytesOf(text), secrets);
  const { around, body, withheld = [], ...head } = original;
  const longest = Math.max(...secrets.map((secret) => Buffer.byteLength(secret)));
  if (hasMoreMarks([textOf(item), body ?? '', ...(around ?? [])], MAX_RESTORED_BYTES / longest)) return null;
  const others = withheld.filter((at) => at !== IN_BODY);
  const whole: Sent = {
    ...item,
    content: contentFrom(content, restored(textOf(item))),
    details: { ...details, ...(details.dedupKey !== undefined && { dedupKey: String(restored(details.dedupKey)) }) },
    original: {
      ...head,
      ...(others.length > 0 && { withheld: others }),
      ...(around !== undefined && { around: around.map((part) => String(restored(part))) }),
      ...(body !== undefined && { body: restored(body) }),
    },
  };
  return withSecretSpans(whole, source);
}

type Change = Readonly<{ path: string; offset?: number; saved: string | null; repeated: string | null }>;

/** What differed in a duplicate of the item, which is null if its content has expired. */
export function changesWithoutSecrets<Given extends Change>(
  changes: readonly Given[],
  item: NewItem | null,
  source: Source | undefined,
): Given[] {
  const rules = item === null ? { ofSource: [], ofItem: [] } : rulesFor(item, source);
  const hasSecret = item !== null && withoutSecrets(item, source) !== item;
  // No rule finds a secret that is cut off.
  const mayHaveOne = (value: string | null, isPart: boolean): boolean =>
    value !== null && (marked(value, rules) !== value || (hasSecret && (isPart || /^…|…$/.test(value))));
  const secretPaths = new Set(signaturesOf(source).map((way) => selectorText(way.in)));
  return changes.map((change) => {
    const { path, offset, saved, repeated } = change;
    const isSecret =
      secretPaths.has(`body:${path}`) ||
      [path, saved, repeated].some((text) => text?.includes('clientState')) ||
      [saved, repeated].some((value) => mayHaveOne(value, offset !== undefined));
    return isSecret ? { ...change, saved: saved && markOf(-1), repeated: repeated && markOf(-1) } : change;
  });
}
