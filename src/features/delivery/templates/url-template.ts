// Placeholders in the URL of a push. `URL` would encode their braces, and take a `?` or `..` in them for its own. So a parsed
// URL has each as a word of letters and digits, which stays the same in every copy of it.
import { unescape } from 'node:querystring';
import { PLACEHOLDER_IN_URL } from '../../../lib/json-file/pasted-url.ts';
import { type Filling, lackOf, type NotSent, valuesFor } from './placeholder-values.ts';
import { mistakesIn, type Placeholder, placeholderIn } from './placeholders.ts';

/** Of the path and the query. nginx and Apache take no more by default. */
const MAX_LENGTH = 8_000;
const WORD = /placeholder0x((?:[\da-f]{2})+)x/g;

const nameOf = (hex: string): string => Buffer.from(hex, 'hex').toString();
const namesIn = (text: string): string[] => Array.from(text.matchAll(WORD), ([, hex = '']) => nameOf(hex));

/** The text of a URL, ready to be parsed. */
export const withWords = (text: string): string =>
  text.replaceAll(PLACEHOLDER_IN_URL, (found) => `placeholder0x${Buffer.from(found.slice(1, -1)).toString('hex')}x`);

/** A part of a parsed URL as its author wrote it. */
export const asWritten = (part: string): string => part.replaceAll(WORD, (_, hex: string) => `{${nameOf(hex)}}`);

export const withoutPlaceholders = (part: string): string => part.replaceAll(WORD, '');

/** The texts around the placeholders. */
export const literalsIn = (part: string): string[] => part.split(WORD).filter((_, i) => i % 2 === 0);

export const namesInUrl = (url: URL | undefined): string[] => namesIn(url?.href ?? '');

export const hasValueOfEvent = (url: URL): boolean => namesInUrl(url).some((name) => !name.startsWith('nowMs'));

export function mistakesInUrl(url: URL): string[] {
  const { host, username, password, hash, searchParams } = url;
  if (namesIn([host, username, password, hash].join()).length > 0)
    return ['can have placeholders only in its path and its query, because an event must not choose the host'];
  if (namesIn([...searchParams.keys()].join()).length > 0) return ['the name of a parameter cannot have a placeholder'];
  return namesInUrl(url).flatMap((name) => mistakesIn(`{${name}}`));
}

/** Some servers decode twice, take a backslash for a slash, or cut a segment at a semicolon. */
const leadsElsewhere = (segment: string): boolean =>
  /[/\\]\.\.?\s*(?:[/\\;]|$)/.test(`/${unescape(unescape(segment))}`);

/** Also a list of empty texts. */
const isEmpty = (text: string): boolean => text.replaceAll(', ', '').trim() === '';

/** Their URL selects what they change, and some APIs take `?email=` or `?where={}` for "all". With POST, a query is rather data. */
export const SELECTING_METHODS: ReadonlySet<string | undefined> = new Set(['PUT', 'PATCH', 'DELETE']);
const selectsAll = (text: string): boolean => isEmpty(text.replace(/^(?:\[\s*\]|\{\s*\})$/, ''));

const LEADS_ELSEWHERE = 'Not sent: a value for the path of push.url has "." or "..", which would lead to another path.';
const TOO_LONG = `Not sent: with the values of the item, push.url has more than ${MAX_LENGTH} characters.`;

/** `template` has no mistakes. */
export function urlWriter(template: URL, defaults: Readonly<Record<string, unknown>>) {
  const uses = namesInUrl(template).map((name) => ({ at: placeholderIn(name) as Placeholder, takesNull: false }));
  const segments = template.pathname.split('/').map((segment) => ({ segment, names: namesIn(segment) }));
  const rules = { field: 'url', defaults, isEmpty, maxLength: 2 * MAX_LENGTH };
  return (filling: Filling, method: string | undefined): URL | NotSent => {
    if (uses.length === 0) return template;
    const values = valuesFor(uses, filling, rules);
    if ('error' in values) return values;
    const textOf = (name: string): string => values.get(name)?.text ?? '';
    const empty = [...values.keys()].filter((name) => selectsAll(textOf(name)) && !Object.hasOwn(defaults, name));
    if (empty.length > 0 && SELECTING_METHODS.has(method)) return lackOf(empty, 'url');
    const filled = (part: string): string =>
      part.replaceAll(WORD, (_, hex: string) => encodeURIComponent(textOf(nameOf(hex)).toWellFormed()));
    const path: string[] = [];
    for (const { segment, names } of segments) {
      const text = filled(segment);
      // Without its id, `DELETE /orders/{body:/id}` would be about all orders.
      if (names.length > 0 && /^[\s/\\]*$/.test(unescape(text))) return lackOf(names, 'url');
      if (names.length > 0 && leadsElsewhere(text)) return { error: LEADS_ELSEWHERE };
      path.push(text);
    }
    const url = new URL(template);
    url.pathname = path.join('/');
    url.search = filled(template.search);
    return url.pathname.length + url.search.length > MAX_LENGTH ? { error: TOO_LONG } : url;
  };
}
