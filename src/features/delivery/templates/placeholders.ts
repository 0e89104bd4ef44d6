// How a placeholder is written in the body, URL or headers of a push. `placeholder-values.ts` finds its value.
import { isCredentialName, repeatsUrl } from '../../../model/credentials.ts';
import { type FieldSelector, parseSelector } from '../../../model/field-selector.ts';
import { type Format, formatIn, KNOWN_FORMATS } from './value-formats.ts';

const WORDS = ['id', 'source', 'space', 'createdAt', 'link', 'nowMs', 'versionOf', 'versionNumber'] as const;
/** Other words with a bar, such as `{id|name}`, stay text. */
const PLACEHOLDER = /\{([a-z][\w-]*(?::[^{}]+)?|(?:createdAt|nowMs)\|[^{}]+)\}/i;
/** Any other bar belongs to the name of a field. */
const FORMAT = /\|(cents|time)(?::([^|]*))?$/;
const KNOWN = `{body:/POINTER}, {body}, {header:NAME}, {query:NAME}, ${WORDS.map((word) => `{${word}}`).join(', ')}`;
/** Such as `{/order}` and `{body.order}`, which would be sent as they are. */
const NEAR_MISS = /\{\s*(?:\/[\w/*~-]+\s*|(?:body|header|query)\s*[.:/][^{}"]*)\}/;
/** With the body, a signature lets anybody repeat the webhook. */
const SIGNATURE = /signature|hmac|(?:^|[-_.])sig$/i;

/** Microsoft Graph is the only sender whose source has its secret in the content. */
export const SECRET_IN_BODY = 'clientState';

/** `key` is what stands between the braces. */
export type Placeholder = { readonly key: string; readonly format?: Format } & (
  | FieldSelector
  | { readonly place: (typeof WORDS)[number] }
);

/** Null if the name is invalid. */
export function placeholderIn(key: string): Placeholder | null {
  const [, kind, argument] = FORMAT.exec(key) ?? [];
  const at = plainIn(withoutFormat(key));
  if (at === null || kind === undefined) return at;
  const format = formatIn(kind, argument);
  return format && { ...at, key, format };
}

export const withoutFormat = (key: string): string => key.replace(FORMAT, '');

function plainIn(name: string): Placeholder | null {
  const place = WORDS.find((word) => word === name);
  if (place !== undefined) return { key: name, place };
  const at = name === 'body' ? ({ place: 'body', path: [] } as const) : parseSelector(name);
  return at && { key: name, ...at };
}

/** The literal texts and placeholders of a valid text. */
export const piecesOf = (text: string): (string | Placeholder)[] =>
  text
    .split(PLACEHOLDER)
    .map((piece, i) => (i % 2 === 0 ? piece : (placeholderIn(piece) as Placeholder)))
    .filter((piece) => piece !== '');

/** The names of the placeholders in a text, also repeated and unknown ones. */
export const namesIn = (text: string): string[] => text.split(PLACEHOLDER).filter((_, i) => i % 2 === 1);

function isCredential(at: Placeholder): boolean {
  if (at.place === 'body') return at.path.includes(SECRET_IN_BODY);
  if (at.place !== 'header' && at.place !== 'query') return false;
  return isCredentialName(at.name) || repeatsUrl(at.name) || SIGNATURE.test(at.name);
}

export function mistakesIn(text: string): string[] {
  const [miss] =
    NEAR_MISS.exec(
      text
        .split(PLACEHOLDER)
        .filter((_, i) => i % 2 === 0)
        .join('x'),
    ) ?? [];
  return [...namesIn(text), ...(miss === undefined ? [] : [miss.slice(1, -1)])].flatMap((name) => {
    const [at, shown] = [placeholderIn(name), `{${name.replaceAll(/\s/g, ' ').slice(0, 100)}}`];
    if (at === null && name.includes('|')) return `${shown} is no placeholder; the formats are ${KNOWN_FORMATS}`;
    if (at === null) return `${shown} is no placeholder; there are ${KNOWN}`;
    return isCredential(at) ? `${shown} can be a credential of the sender, and is never passed on; remove it` : [];
  });
}
