// Formats contents for the journal and for requests.

const JSON_MARK = 'json\n';
const KEY_MARK = 'key\n';

/**
 * A text is unchanged. A JSON value has the word "json", a line feed and its canonical form, from which the service
 * also computes the digest. Field names must not be numbers, because JavaScript would reorder them.
 */
export const writtenDown = (content: unknown): string =>
  typeof content === 'string' ? content : asJson(JSON.stringify(sorted(content)));

/** The same value with the fields of its objects in the order of their names. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, sorted(field)] as const);
  return Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The same for a canonical JSON text. */
export const asJson = (canonical: string): string => `${JSON_MARK}${canonical}`;

export const isJson = (content: string): boolean => content.startsWith(JSON_MARK);

/** Items with a deduplication key: the word "key", a line feed and the key. */
export const asKeyed = (dedupKey: string): string => `${KEY_MARK}${dedupKey}`;

/** The deduplication key in this form, or null. */
export const dedupKeyIn = (content: string): string | null =>
  content.startsWith(KEY_MARK) ? content.slice(KEY_MARK.length) : null;

/** A version of an object is a text that names it. */
export const asVersion = (object: string, name: string): string => `version of ${object}: ${name}`;

/** The key of its object, or null. */
export const objectIn = (content: string): string | null => /^version of (\S+): /.exec(content)?.[1] ?? null;

/**
 * The body of a request. JSON values have one of two notations, and deduplication keys one of two contents, which must
 * make no difference.
 */
export function bodyOf(content: string, otherwise: boolean): string {
  const dedupKey = dedupKeyIn(content);
  if (dedupKey !== null) return JSON.stringify({ dedupKey, content: otherwise ? 'one' : { another: 1 } });
  if (!isJson(content)) return JSON.stringify({ content, versionOf: objectIn(content) ?? undefined });
  const canonical = content.slice(JSON_MARK.length);
  if (!otherwise) return `{"content":${canonical}}`;
  const fields = Object.entries(JSON.parse(canonical) as object).toReversed();
  return JSON.stringify({ content: Object.fromEntries(fields) }, null, 1);
}

/** An item as it is stored or shown. With a deduplication key, that key identifies it. */
export const itemWrittenDown = (content: unknown, dedupKey: string | undefined): string =>
  dedupKey === undefined ? writtenDown(content) : asKeyed(dedupKey);
