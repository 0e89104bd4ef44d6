// Reads the records of an import, and creates the request line of each.
import type { OutLine } from '../read-ahead.ts';
import { MAX_EXPORTED_LINE_BYTES, MAX_JSON_LEVELS, MAX_MESSAGE_BYTES } from '../limits.ts';
import { UsageError } from './command.ts';
import type { CsvForm } from './csv-form.ts';
import type { EqualRows } from './equal-rows.ts';
import { type Form, isExported } from './import-form.ts';
import type { Bytes } from './import-source.ts';
import type { RepeatedKeys } from './import-versions.ts';
import { opened } from './items-path.ts';
import { hasMoreLevelsThan, onOneLine, partAt, partsOf, withoutSlips } from '../json-parts.ts';
import { type JsonRecord as Read, jsonRecords } from './json-records.ts';
import { asPosted } from './posted-fields.ts';
import { contentOf, type KeyAs, keyIn } from './table/contents.ts';
import { recordsIn } from './table/records.ts';

export type LocalFailure = { readonly code: string; readonly detail: string };

export type LineTag = {
  /** Its position in the file, from 1: a line, the row of a table or the element of an array. */
  readonly line: number;
  readonly bytes: Uint8Array;
  /** Why the line was not sent; null for one that was sent or is blank. */
  readonly failure: LocalFailure | null;
  /** Its request has `versionOf`. */
  readonly isVersion?: boolean;
};

export type LineOptions = {
  readonly skippedLines?: number;
  /** JSON pointers into the content. Each `../` before one leads a level up, into the envelope. Or `FIELD_NAME`. */
  readonly dedupKey?: readonly string[];
  /** The same for the key of an object, in place of `dedupKey`. */
  readonly versionOf?: readonly string[];
  /** Such a pointer, for the sender's own version. */
  readonly version?: string | undefined;
  /** For a table. */
  readonly keyAs?: KeyAs | undefined;
  /** Such a pointer, or the type itself. */
  readonly type?: string | undefined;
  /** Such a pointer. */
  readonly headers?: string | undefined;
  /** Only for rows that their whole content identifies. */
  readonly equalRows?: EqualRows | null;
  /** Only if rows can be versions. */
  readonly repeatedKeys?: RepeatedKeys | null;
};

type Keys = Pick<LineOptions, 'version'> & { readonly pointers: readonly string[]; readonly isVersion: boolean };

/** All lines after the first `skippedLines`. */
export async function* importLines(
  chunks: Bytes,
  form: Form,
  options: LineOptions = {},
): AsyncGenerator<OutLine<LineTag>, void, undefined> {
  const { skippedLines = 0, dedupKey = [], versionOf = [], version, keyAs, type, headers } = options;
  const { equalRows = null, repeatedKeys = null } = options;
  const keys = { pointers: [...dedupKey, ...versionOf], isVersion: versionOf.length > 0, version };
  let line = 0;
  for await (const read of recordsOf(chunks, form)) {
    // Later rows can equal those that an earlier run has saved.
    if (++line <= skippedLines && equalRows === null && repeatedKeys === null) continue;
    let body = bodyOf(read, form, keys, keyAs);
    const objectKey = repeatedKeys && objectKeyIn(body);
    if (objectKey !== null) repeatedKeys?.add(objectKey, line);
    if (typeof body === 'string' && equalRows !== null) body = requestAmong(equalRows, body, line, read);
    if (line <= skippedLines) continue;
    if ((type ?? headers) !== undefined && (typeof body === 'string' || body instanceof Uint8Array))
      body = withHead(typeof body === 'string' ? body : textOf(body), read, { type, headers });
    const failure = body === null || typeof body === 'string' || body instanceof Uint8Array ? null : body;
    const bytes = typeof body === 'string' ? Buffer.from(body) : body instanceof Uint8Array ? body : null;
    const tag = { line, bytes: read.bytes, failure, ...(objectKey !== null && { isVersion: true }) };
    yield { bytes, heldBytes: read.bytes.length, tag };
  }
}

/** The `versionOf` of a request, as JSON. */
function objectKeyIn(body: ReturnType<typeof bodyOf>): string | null {
  const text = body instanceof Uint8Array ? textOf(body) : body;
  if (typeof text !== 'string' || !text.includes('"versionOf"')) return null;
  // Only a line that is sent as it was read has not been checked.
  if (text !== body && (hasMoreLevelsThan(text, MAX_JSON_LEVELS) || !isJson(text))) return null;
  const key = partAt(text, '/versionOf');
  return key?.startsWith('"') === true ? key : null;
}

/** The name of a field is not in its content, so two fields with equal values would become one item. */
function requestAmong(equalRows: EqualRows, body: string, line: number, { name }: Read): string | LocalFailure {
  if (name === undefined || !equalRows.wouldMerge(body)) return equalRows.requestFor(body, line);
  const detail = `the member ${JSON.stringify(name.slice(0, 100))} equals an earlier one. To tell them apart, use --dedup-key ${FIELD_NAME} or --keep-equal-rows`;
  return { code: 'equal-member', detail };
}

const maxBytesOf = ({ format }: Form): number => (format === 'export' ? MAX_EXPORTED_LINE_BYTES : MAX_MESSAGE_BYTES);

const recordsOf = (chunks: Bytes, form: Form): AsyncIterable<Read> =>
  form.format === 'csv'
    ? rowsOf(chunks, form)
    : jsonRecords(chunks, form.format === 'text' ? { layout: 'lines' } : form, maxBytesOf(form));

const BLANK = { bytes: new Uint8Array(), isTooLong: false };

/** A row that is left out, such as the header, is blank, so that each row keeps its number. */
async function* rowsOf(chunks: Bytes, form: CsvForm): AsyncGenerator<Read> {
  let count = 0;
  for await (const records of recordsIn(chunks, form))
    for (const { number, cells, fault, code = 'malformed-csv' } of records) {
      while (++count < number) yield BLANK;
      if (cells.length === 0) yield BLANK;
      else if (fault === undefined) {
        const bytes = Buffer.from(contentOf(cells, form));
        yield { bytes, isTooLong: bytes.length > MAX_MESSAGE_BYTES };
      } else yield { bytes: Buffer.from(JSON.stringify(cells)), isTooLong: false, content: { code, detail: fault } };
    }
}

/** The request line of a record; null for a blank one. */
function bodyOf(
  read: Read,
  form: Form,
  keys: Keys,
  keyAs: KeyAs | undefined,
): Uint8Array | string | LocalFailure | null {
  const { bytes, isTooLong } = read;
  if (isBlank(bytes)) return null;
  if (isTooLong) return { code: 'payload-too-large', detail: `a line can have at most ${maxBytesOf(form)} bytes` };
  if (read.content !== undefined) return read.content;
  if (form.format === 'export' && form.layout === 'lines') return bytes;
  const text = textOf(bytes);
  if (form.format === 'csv') return keyedBody(text, keys, {}, (cell) => keyIn(cell, keyAs));
  if (form.format === 'text') return JSON.stringify({ content: text.endsWith('\r') ? text.slice(0, -1) : text });
  if (form.format === 'items' && form.layout === 'lines' && keys.pointers.length === 0 && !text.includes('"createdAt"'))
    return bytes;
  if (hasMoreLevelsThan(text, MAX_JSON_LEVELS))
    return { code: 'payload-too-large', detail: `a value can have at most ${MAX_JSON_LEVELS} levels` };
  if (!isJson(text)) {
    if (form.layout !== 'lines') refuseUnbalanced(text);
    return { code: 'malformed-json', detail: 'the line is not valid JSON' };
  }
  if (form.format === 'export') return onOneLine(text);
  return form.format === 'items' ? itemBody(text, keys) : keyedBody(text.trim(), keys, read);
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();

/** Converts an exported item to a request. The service checks everything else. */
function itemBody(text: string, keys: Keys): string | LocalFailure {
  const parts = text.trimStart().startsWith('{') ? partsOf(text) : new Map<string, string>();
  const content = parts.get('content');
  if (content === undefined) return onOneLine(text);
  // It would lose its space.
  if (parts.has('space') && parts.has('request'))
    return {
      code: 'mixed-exports',
      detail: 'the line is from a complete export; import such lines from a file of their own',
    };
  if (keys.pointers.length > 0) return keyedBody(content, keys);
  if (!isExported(JSON.parse(text) as object)) return onOneLine(text);
  return onOneLine(asPosted(parts));
}

/** The request body for a content. `pointers`: the field paths of its key, joined as those of a source. */
function keyedBody(
  content: string,
  { pointers, isVersion, version }: Keys,
  { envelopes = [], name = '' }: Partial<Read> = {},
  keyOf: (text: string) => string | LocalFailure = (text) => text,
): string | LocalFailure {
  const keys: string[] = [];
  for (const pointer of pointers) {
    const found = pointer === FIELD_NAME ? JSON.stringify(name) : valueAt(pointer, content, envelopes);
    const key = found.startsWith('"')
      ? keyOf(JSON.parse(found) as string)
      : /^-?\d/.test(found)
        ? plainNumber(found)
        : '';
    if (typeof key !== 'string') return key;
    if (key === '')
      return { code: isVersion ? 'no-version-of' : 'no-dedup-key', detail: `there is no text or number at ${pointer}` };
    keys.push(key);
  }
  const key = keys.length > 1 ? JSON.stringify(keys) : keys[0];
  let fields = key === undefined ? '' : `,"${isVersion ? 'versionOf' : 'dedupKey'}":${JSON.stringify(key)}`;
  if (version !== undefined) {
    const found = valueAt(version, content, envelopes);
    if (!/^(?:"[^"]|-?\d)/.test(found))
      return { code: 'no-version', detail: `there is no text or number at ${version}` };
    // A workbook leaves out the time at midnight.
    fields += `,"version":${found.replace(/^"(\d{4}-\d\d-\d\d)"$/, '"$1T00:00:00"')}`;
  }
  return onOneLine(`{"content":${content}${fields}}`);
}

/** In `--dedup-key` and `--version-of`, the name of the field that an item is. */
export const FIELD_NAME = '@name';

/** Whether an option has a pointer, such as `/id` or `../id`. */
export const isPointer = (text: string): boolean => /^(?:\.\.)?\//.test(text);

/** By pointer. All items of a document share its envelope, which must not be read again for each of them. */
const lastFound = new Map<string, readonly [envelope: string, value: string]>();

/** As JSON; empty if there is none. */
function valueAt(pointer: string, content: string, envelopes: readonly string[]): string {
  const [ups = ''] = /^(?:\.\.\/)*/.exec(pointer) ?? [];
  if (ups === '') return partAt(content, pointer) ?? '';
  const envelope = envelopes[ups.length / '../'.length - 1] ?? '';
  const last = lastFound.get(pointer);
  const value = last?.[0] === envelope ? last[1] : (partAt(envelope, pointer.slice(ups.length - 1)) ?? '');
  lastFound.set(pointer, [envelope, value]);
  return value;
}

/** Adds the type and the headers of an event to its request line. */
function withHead(body: string, { envelopes = [] }: Read, { type, headers }: LineOptions): string | LocalFailure {
  const content = isJson(body) ? partAt(body, '/content') : null;
  if (content === null) return body;
  let fields = '';
  if (type !== undefined) {
    const found = isPointer(type) ? valueAt(type, content, envelopes) : JSON.stringify(type);
    if (!found.startsWith('"')) return { code: 'no-type', detail: `there is no text at ${type}` };
    fields += `,"type":${found}`;
  }
  if (headers !== undefined) {
    const found = opened(valueAt(headers, content, envelopes));
    if (!found.startsWith('{')) return { code: 'no-headers', detail: `there is no object at ${headers}` };
    fields += `,"headers":${onOneLine(found)}`;
  }
  return `${body.trimEnd().slice(0, -1)}${fields}}`;
}

/** 17 for 17.0 and 1.7e1. Keeps all digits of others, because a long id could be rounded to another one. */
const plainNumber = (json: string): string => (/^-?\d[\d.]{0,14}(e\+?\d)?$/i.test(json) ? String(Number(json)) : json);

/** `withoutSlips` needs about 50 bytes for each character. */
const MAX_MENDED_LENGTH = 2_097_152;

/**
 * Throws a `UsageError` if a value is broken in a way that also moves the borders of the next ones, such as by a stray
 * quote. Words that are no JSON, such as NaN, and commas before a bracket do not, unless the value is too long to tell.
 */
function refuseUnbalanced(text: string): void {
  if (text.length <= MAX_MENDED_LENGTH && isJson(withoutSlips(text))) return;
  throw new UsageError(
    `This part of the file is not valid JSON, so the rest cannot be read: ${text.trim().slice(0, 60)}… ` +
      'Correct the file. To save its lines as texts, use --format text.',
  );
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Only white space, as JSON defines it. */
function isBlank(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 32 || byte === 9 || byte === 13 || byte === 10);
}
