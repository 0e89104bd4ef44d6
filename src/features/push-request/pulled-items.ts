// Reads the response to a pull without parsing the contents, so that they go out as the bytes that came in.
// `items listen` uses it too, so it imports no package.
import type { OriginalRequest } from '../../model/original.ts';
import type { AuthScheme } from '../sources/signing/auth-scheme.ts';
import type { DeferredBytes } from '../delivery/deferred-content.ts';

export type PulledOriginal = Omit<OriginalRequest, 'body'> & {
  /** How its source checks signatures, so that a worker can sign with a secret of its own. */
  readonly ways: readonly AuthScheme[];
  /** The preset of its source, which decides how amounts are read. */
  readonly sender?: string;
  readonly bodyBase64: string;
};

/** An item as bytes. */
export type PulledItem = {
  readonly id: string;
  readonly source: string;
  /** Only from a subscription with `spaces`. Null for the default space. */
  readonly space?: string | null | undefined;
  readonly versionOf?: string | undefined;
  readonly versionNumber?: number | undefined;
  /** Those that its source lists in `headers`. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The JSON of the whole item. */
  readonly json: Buffer;
  /** If the pull has asked for it. */
  readonly original?: PulledOriginal;
  /** The pull has left out the content and the original body, see `LargeItems`. */
  readonly deferredBytes?: DeferredBytes;
  /** It was fetched afterwards, and replaces `bodyBase64`. */
  readonly originalBody?: Buffer;
};

const codeOf = (char: string): number => char.charCodeAt(0);
const QUOTE = codeOf('"');
const BACKSLASH = codeOf('\\');
const COMMA = codeOf(',');
const COLON = codeOf(':');
const SPACE = codeOf(' ');
const OPEN_OBJECT = codeOf('{');
const CLOSE_OBJECT = codeOf('}');
const OPEN_ARRAY = codeOf('[');
const CLOSE_ARRAY = codeOf(']');

type Fields = Record<string, unknown>;
/** Reads the value that begins at `start`. */
type Reader = (bytes: Buffer, start: number) => { readonly value: unknown; readonly end: number };

/** Like `JSON.parse`, but each `item` is a `PulledItem`. Throws if the response is incomplete. */
export const readPulled = (bytes: Buffer): unknown => response(bytes, 0).value;

const parsed: Reader = (bytes, start) => {
  const end = endOfValue(bytes, start);
  return { value: JSON.parse(bytes.toString('utf8', start, end)), end };
};

const unparsed: Reader = (bytes, start) => {
  const end = endOfValue(bytes, start);
  return { value: bytes.subarray(start, end), end };
};

/** Fields without a reader of their own are parsed. */
const objectOf =
  (readers: ReadonlyMap<string, Reader>): Reader =>
  (bytes, start) => {
    const value: Fields = {};
    let at = nextToken(bytes, start + 1);
    while (bytes[at] !== CLOSE_OBJECT) {
      const afterName = endOfString(bytes, at);
      const name = bytes.toString('latin1', at + 1, afterName - 1);
      const field = (readers.get(name) ?? parsed)(bytes, nextToken(bytes, afterName));
      value[name] = field.value;
      at = nextToken(bytes, field.end);
    }
    return { value, end: at + 1 };
  };

const listOf =
  (reader: Reader): Reader =>
  (bytes, start) => {
    const value: unknown[] = [];
    let at = nextToken(bytes, start + 1);
    while (bytes[at] !== CLOSE_ARRAY) {
      const element = reader(bytes, at);
      value.push(element.value);
      at = nextToken(bytes, element.end);
    }
    return { value, end: at + 1 };
  };

const itemFields = objectOf(new Map([['content', unparsed]]));
const item: Reader = (bytes, start) => {
  const { value, end } = itemFields(bytes, start);
  return { value: { ...(value as Fields), json: bytes.subarray(start, end) }, end };
};
const deliveryFields = objectOf(new Map([['item', item]]));
const delivery: Reader = (bytes, start) => {
  const read = deliveryFields(bytes, start);
  const { item: pulled, original } = read.value as { readonly item: Fields; readonly original?: unknown };
  if (original !== undefined) pulled['original'] = original;
  return read;
};
const response = objectOf(new Map([['deliveries', listOf(delivery)]]));

const incomplete = (): SyntaxError => new SyntaxError('the JSON is incomplete');
const separates = (code = 0): boolean => code <= SPACE || code === COMMA || code === COLON;

function nextToken(bytes: Buffer, from: number): number {
  for (let at = from; at < bytes.length; at++) if (!separates(bytes[at])) return at;
  throw incomplete();
}

function endOfString(bytes: Buffer, start: number): number {
  for (let at = start + 1; at < bytes.length; at++) {
    const code = bytes[at];
    if (code === QUOTE) return at + 1;
    if (code === BACKSLASH) at++;
  }
  throw incomplete();
}

function endOfValue(bytes: Buffer, start: number): number {
  let depth = 0;
  for (let at = start; at < bytes.length; at++) {
    const code = bytes[at];
    const closes = code === CLOSE_OBJECT || code === CLOSE_ARRAY;
    if (depth === 0 && (closes || separates(code))) return at;
    if (code === QUOTE) at = endOfString(bytes, at) - 1;
    else if (code === OPEN_OBJECT || code === OPEN_ARRAY) depth++;
    else if (closes) depth--;
  }
  throw incomplete();
}

/** A pull without HTTP, for push workers in the same process. Null if the route must respond, because it would reject it. */
export type LocalPull = (
  name: string,
  body: object,
  signal: AbortSignal,
  requestDigest?: string,
) => Promise<Buffer> | null;
