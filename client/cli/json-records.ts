// Cuts a file of JSON or text into its records.
import { type Line, LineSplitter } from '../line-splitter.ts';
import { UsageError } from './command.ts';
import { foundIn, type ItemsPath } from './items-path.ts';
import { type Listed, ListInDocument } from './json-list.ts';
import { isPosition } from './json-readings.ts';
import { JsonSplitter } from './json-splitter.ts';
import { parse } from './not-items.ts';

export type JsonLayout =
  | { readonly layout: 'lines' | 'array' | 'values' | 'pages' | 'entries' }
  | ({ readonly layout: 'list' } & ItemsPath);

export type JsonRecord = Line & {
  /** Why it is no item. */
  readonly content?: { readonly code: string; readonly detail: string };
  /** The JSON values around it, the innermost first. */
  readonly envelopes?: readonly string[];
  /** That of the field of an object that it is, or is in. */
  readonly name?: string | undefined;
};

/** Where the pages of `GET /v1/items` and the entries of `items tail --json` have their items. */
const OWN_PATHS = {
  pages: { pointer: '/items', list: '/items', steps: [] },
  entries: { pointer: '/item', list: null, steps: ['item'] },
} as const satisfies Record<string, ItemsPath>;

type Chunks = AsyncIterable<Uint8Array>;

/** Throws a `UsageError` if the rest of the file cannot be cut. */
export async function* jsonRecords(
  chunks: Chunks,
  form: JsonLayout,
  maxBytes: number,
): AsyncGenerator<JsonRecord, void, undefined> {
  if (form.layout === 'lines') {
    const splitter = new LineSplitter(maxBytes);
    for await (const chunk of chunks) yield* splitter.push(chunk).map(withoutMark);
    const last = splitter.end();
    if (last !== null) yield withoutMark(last);
    return;
  }
  const path =
    form.layout === 'list'
      ? form
      : form.layout === 'pages' || form.layout === 'entries'
        ? OWN_PATHS[form.layout]
        : null;
  const list = path?.list == null ? null : new ListInDocument(path.list, path.list !== path.pointer);
  const splitter = new JsonSplitter(maxBytes, list?.depth ?? Number(form.layout === 'array'));
  for await (const chunk of chunks) {
    for (const part of splitter.push(chunk).map(withoutMark)) {
      if (path !== null) for (const one of list?.elementsIn(part) ?? [part]) yield* itemsIn(one, path);
      else if (part.bytes.length > 0) yield part;
    }
  }
  if (splitter.isOpen)
    throw new UsageError('The JSON document is incomplete: a quote or bracket at its end is missing.');
  const rest = splitter.end();
  const last = rest === null ? [] : [withoutMark(rest)];
  for (const one of list?.end(last[0]) ?? last) yield* path === null ? [one] : itemsIn(one, path);
}

/** Files that were joined can each begin with a byte order mark. */
function withoutMark<T extends Line>(line: T): T {
  const { bytes } = line;
  let at = 0;
  while (bytes[at] === 10 || bytes[at] === 13) at++;
  return bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf
    ? { ...line, bytes: bytes.subarray(at + 3) }
    : line;
}

const noItem = (part: Line, detail: string): JsonRecord => ({ ...part, content: { code: 'no-item', detail } });

/** The items in an element of the list, or in a document. */
function itemsIn(part: Listed, path: ItemsPath): JsonRecord[] {
  // Such as an error that an API has returned in place of a page.
  if (part.lackedBy !== undefined)
    return [noItem(part, `document ${part.lackedBy} of the file has no list for ${path.pointer}`)];
  if (path.steps.length === 0 || part.isTooLong) return [checkedField(part)];
  const json = Buffer.from(part.bytes).toString();
  if (parse(json) === undefined) return [part];
  return foundIn(json, path).map(({ text, envelopes, name, isOwnName }) => {
    if (text === null) return noItem(part, `there is no value at ${path.pointer}`);
    const record = { bytes: Buffer.from(text), isTooLong: false, envelopes, name: name ?? part.name };
    return isOwnName === true ? checkedField(record) : record;
  });
}

/** Beside its records, an object can have their count, or an error. A text or number would also lose its meaning with its name. */
function checkedField(record: JsonRecord): JsonRecord {
  const { name, bytes } = record;
  if (name === undefined) return record;
  const first = String.fromCharCode(bytes.find((byte) => byte > 32) ?? 0);
  const isRecord = first === '{' || first === '[' ? !/^errors?$/i.test(name) : isPosition(name) && first !== 'n';
  return isRecord ? record : noItem(record, `the member ${JSON.stringify(name.slice(0, 100))} is no record`);
}
