// Parses selectors such as `body:/order/id`, `header:x-topic` and `query:shop`.
import { pathOf } from './json/json-pointer.ts';

// `place` is the part of the request. Do not rename it: stored deduplication keys hash selectors as JSON, see same-event.ts.
/** Where a value is in a webhook or an item. The name of a header is in lower case. */
export type FieldSelector =
  | { readonly place: 'header'; readonly name: string }
  | { readonly place: 'query'; readonly name: string }
  | { readonly place: 'body'; readonly path: readonly string[] };

/** `path`: what follows the name of the source in the address of a webhook. Keys and filters can name it. */
export const SUB_PATH = { place: 'path' } as const;
export type ItemSelector = FieldSelector | typeof SUB_PATH;

/** How the fields of the files differ. None may become stricter, because existing files must stay valid. */
export type SelectorOptions = {
  /** `/id` stands for `body:/id`. */
  readonly allowsBarePointer?: boolean;
  /** The name of a query parameter can have any characters but white space. */
  readonly allowsAnyParameter?: boolean;
  readonly maxPointerLength?: number;
};

/** Such as `{body:/id}` or `{url}` in a template. */
export const PLACEHOLDER = /\{([a-z][\w-]*(?::[^{}]+)?)\}/i;
export const HEADER_NAME = /^[\w.-]{1,100}$/;
const PARAMETER_NAME = /^[\w.[\]-]{1,100}$/;
const ANY_PARAMETER_NAME = /^\S{1,100}$/;

/** Returns null if the text is invalid. */
export function parseSelector(text: string, options: SelectorOptions = {}): FieldSelector | null {
  const { allowsBarePointer = false, allowsAnyParameter = false, maxPointerLength = Infinity } = options;
  const [, place = allowsBarePointer ? 'body' : null, name = text] = /^(header|query|body):(.*)$/s.exec(text) ?? [];
  if (place === 'header') return HEADER_NAME.test(name) ? { place, name: name.toLowerCase() } : null;
  if (place === 'query')
    return (allowsAnyParameter ? ANY_PARAMETER_NAME : PARAMETER_NAME).test(name) ? { place, name } : null;
  const path = place === 'body' && name.length <= maxPointerLength ? pathOf(name) : null;
  return path && { place: 'body', path };
}

/** Items store this text, so it must not change. */
export const selectorText = (at: FieldSelector): string =>
  `${at.place}:${at.place === 'body' ? `/${at.path.join('/')}` : at.name}`;
