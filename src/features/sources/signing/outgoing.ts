// A stored request on its way to an endpoint, while it gets new times and signatures.
import zlib from 'node:zlib';
import { Body, FORM_TYPE } from '../../../model/body/body.ts';
import type { JsonValue } from '../../../model/body/json-value.ts';
import type { OriginalRequest } from '../../../model/original.ts';
import { whyNoBrotli } from '../../../lib/node-version.ts';
import { IN_BODY, withSecrets } from '../secret-marks.ts';
import { filteredQuery, spellingsOf, type Webhook } from '../webhook.ts';
import type { FieldSelector } from '../../../model/field-selector.ts';

/** They describe the connection and the proxies of the first request. */
const OF_FIRST_REQUEST = /^(?:host|accept-encoding|forwarded|via|x-real-ip|x-forwarded-.*)$/;

/** The body was stored under a Node that could decompress it, and this one must not. */
export class UndecodableBody extends Error {}

export class Outgoing implements Webhook {
  readonly id = '';
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly url: URL;
  bytes: Buffer;
  readonly #withheld: readonly string[];
  #unpacked: Buffer | undefined;
  #body: Body | undefined;

  /** The parameters in the address of the endpoint have priority over those of the request. */
  constructor({ method, query, headers, body, withheld = [] }: OriginalRequest, url: string) {
    this.method = method;
    this.headers = Object.fromEntries(Object.entries(headers).filter(([name]) => !OF_FIRST_REQUEST.test(name)));
    this.url = new URL(url);
    this.url.hash = '';
    this.#addToQuery(filteredQuery(query, (name) => !this.url.searchParams.has(name)));
    this.bytes = body;
    this.#withheld = withheld;
  }

  get query(): string {
    return this.url.search.slice(1);
  }

  urls = (): string[] => [];

  get unpacked(): Buffer {
    return (this.#unpacked ??= unpack(this.bytes, this.headers['content-encoding'] ?? ''));
  }

  get body(): Body {
    return (this.#body ??= Body.ofRequest(this.unpacked, this.headers['content-type'] ?? ''));
  }

  /** Whether the request had a value at this field path that was not stored. */
  lacks(at: FieldSelector): boolean {
    if (at.place === 'body') return false;
    const names = at.place === 'header' ? spellingsOf(at.name) : [at.name];
    return names.some((name) => this.#withheld.includes(`${at.place}:${name}`));
  }

  /** Only for a request that somebody has read, exported or imported: a push gets the stored one. */
  restoreSecrets(secrets: readonly string[]): void {
    if (!this.#withheld.includes(IN_BODY)) return;
    this.bytes = withSecrets(this.bytes, secrets);
    this.#unpacked = this.#body = undefined;
  }

  /** `text` must be ASCII for a field path in the body. */
  set(at: FieldSelector, text: string): void {
    if (at.place === 'header') {
      const came = (name: string): boolean => name in this.headers || this.#withheld.includes(`header:${name}`);
      this.headers[spellingsOf(at.name).find(came) ?? at.name] = text;
    } else if (at.place === 'query') {
      this.url.search = filteredQuery(this.query, (name) => name !== at.name);
      this.#addToQuery(`${at.name}=${encodeURIComponent(text)}`);
    } else {
      this.#setInBody(at.path, text);
    }
  }

  #addToQuery(fields: string): void {
    if (fields !== '') this.url.search = this.query === '' ? fields : `${this.query}&${fields}`;
  }

  /** All other bytes stay, whatever their charset is: in Latin-1 each of them is one character. */
  #setInBody(path: readonly string[], text: string): void {
    const type = this.body.kind === 'multipart' ? this.body.type : FORM_TYPE;
    const view = Body.ofText(Buffer.from(this.unpacked.toString('latin1')), type);
    const changed =
      view.json?.isContainer === true ? withValue(view.json, path, text) : view.withField(path[0] ?? '', text);
    this.bytes = this.#unpacked = Buffer.from(changed, 'latin1');
    this.#body = undefined;
    delete this.headers['content-encoding'];
  }
}

/** The JSON with this text at the path. Missing objects are added. Digits become a number, unless a string was there. */
function withValue(root: JsonValue, path: readonly string[], text: string): string {
  const known = path.findIndex((_, steps) => root.at(path.slice(0, steps + 1)).length === 0);
  const [found = root] = root.at(known === -1 ? path : path.slice(0, known));
  const isNumber = /^[1-9]\d{0,14}$/.test(text) && !found.isString;
  const value = isNumber ? text : JSON.stringify(text);
  const spliced = (start: number, end: number, added: string): string =>
    root.bytes.toString('utf8', 0, start) + added + root.bytes.toString('utf8', end);
  if (known === -1) return spliced(found.offset, found.end, value);

  const added = path.slice(known).reduceRight((inner, name) => `{${JSON.stringify(name)}:${inner}}`, value);
  if (!found.isContainer || /^\s*\{\s*\}\s*$/.test(found.text)) return spliced(found.offset, found.end, added);
  if (found.isList) return root.text;
  const closing = found.offset + found.bytes.lastIndexOf('}');
  return spliced(closing, closing + 1, `,${added.slice(1)}`);
}

/** The service has unpacked these bytes before, within its limits. */
export function unpack(bytes: Buffer, coding: string): Buffer {
  if (bytes.length === 0) return bytes;
  if (/gzip/i.test(coding)) return zlib.gunzipSync(bytes);
  if (/\bbr\b/i.test(coding)) {
    const why = whyNoBrotli();
    if (why !== null) throw new UndecodableBody(why);
    return zlib.brotliDecompressSync(bytes);
  }
  if (/zstd/i.test(coding)) return zlib.zstdDecompressSync(bytes);
  if (!/deflate/i.test(coding)) return bytes;
  try {
    return zlib.inflateSync(bytes);
  } catch {
    return zlib.inflateRawSync(bytes);
  }
}
