// Finds the secrets that somebody has written into the body or the headers of a push. A sent request hides them, and they are
// withheld from responses.
import { isCredentialName } from '../../model/credentials.ts';
import type { RequestTemplate } from '../delivery/templates/request-template.ts';
import { asWritten, literalsIn, withWords } from '../delivery/templates/url-template.ts';

export const HIDDEN = '(hidden)';

const NAME = String.raw`(?<![\w.%[\]-])(?<name>[\w.%[\]-]{1,100})`;
/** How a text gives a name a value. Each looks ahead for the value, because that can have further names in it. */
const NAMED_VALUES = [
  // A form, or the query of a URL.
  String.raw`${NAME}=(?=(?<value>[^&\s"'<>]+))`,
  // JSON, or an attribute of XML.
  String.raw`${NAME}["']? ?[:=] ?(?<quote>["'])(?=(?<value>(?:\\.|[^\\\n])*?)\k<quote>)`,
  // An element of XML.
  String.raw`<(?:\w+:)?${NAME}(?:\s[^<>]*)?(?<!/)>\s*(?:<!\[CDATA\[)?(?=(?<value>[^<\s][^<]*?)(?:\]\]>|<))`,
  // A line like a header.
  String.raw`^ *${NAME}(?::| =) (?=(?<value>[^\s"'].*))`,
].map((pattern) => new RegExp(pattern, 'gm'));

/** A long word of letters and digits, such as Pushover's `user`. */
const RANDOM_WORD = /(?<![\w-])(?=[\w-]*\d)(?=[\w-]*[a-z])[\w-]{16,}/gi;

function textsIn(value: unknown): string[] {
  if (typeof value === 'string' || typeof value === 'number') return [String(value)];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

const literalsOf = (value: unknown): string[] => textsIn(value).flatMap((text) => literalsIn(withWords(text)));

/** Hides each value that is named like a credential, and adds it to `found`. */
function hide(value: unknown, found: unknown[]): unknown {
  if (typeof value === 'string')
    return asWritten(NAMED_VALUES.reduce((text, pattern) => hideInText(text, pattern, found), withWords(value)));
  if (Array.isArray(value)) return value.map((inner) => hide(inner, found));
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, inner]: [string, unknown]) => {
    if (!isCredentialName(name) || inner === null || typeof inner === 'boolean') return [name, hide(inner, found)];
    found.push(inner);
    return [name, HIDDEN];
  });
  return Object.fromEntries(fields);
}

function hideInText(text: string, pattern: RegExp, found: unknown[]): string {
  let [shown, end] = ['', 0];
  for (const { 0: label, index, groups: { name = '', value = '' } = {} } of text.matchAll(pattern)) {
    if (index < end || value === '' || !isCredentialName(name)) continue;
    found.push(value);
    shown += text.slice(end, index + label.length) + HIDDEN;
    end = index + label.length + value.length;
  }
  return shown + text.slice(end);
}

type Written = Pick<RequestTemplate, 'body' | 'headers' | 'defaults'>;

export function writtenSecretsOf({ body, headers, defaults }: Written) {
  const found: unknown[] = [];
  const shown = hide({ body, headers, defaults }, found) as Written;
  const named = literalsOf(found).map((text) => text.replace(/^(?:Bearer|Basic|Token) /i, '').trim());
  return {
    shown,
    named: named.filter((text) => text !== '' && text !== HIDDEN),
    /** Only those who may read the configuration see these in a request. */
    unnamed: literalsOf(shown).flatMap((text) => text.match(RANDOM_WORD) ?? []),
  };
}
