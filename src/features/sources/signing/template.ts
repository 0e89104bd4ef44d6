// Parses the field paths and templates of the sources file, such as `header:x-token` and `{t}.{body}`.
import { type FieldSelector, parseSelector, PLACEHOLDER } from '../../../model/field-selector.ts';

/** A piece of a template. `part` is a named part of the field with the signature, such as `t` in `t=1,v1=…`. */
export type Slot = (
  | FieldSelector
  | { readonly place: 'url' | 'method' | 'whole' | 'crc32' | 'form' | 'secret' }
  | { readonly place: 'part'; readonly name: string }
  | { readonly place: 'literal'; readonly text: string }
) & { readonly isTime?: boolean };

export type Template = readonly Slot[];

export const WHOLE_BODY: Template = [{ place: 'whole' }];

const WORDS = { body: 'whole', url: 'url', method: 'method', crc32: 'crc32', form: 'form', secret: 'secret' } as const;
/** Placeholders with such names must be recent times. */
const TIME_NAME = /(?:^|[-_/:])(?:t|ts|time|timestamp)$/i;

/** Parses `header:x-token`, `query:token` or `body:/token`. Returns null if the text is invalid. */
export const selectorIn = (text: string): FieldSelector | null => parseSelector(text, { maxPointerLength: 200 });

/** Returns null for an invalid template, or one without placeholders. */
export function templateOf(text: string): Template | null {
  const template = text.split(PLACEHOLDER).map((part, i): Slot | null => {
    if (i % 2 === 0) return { place: 'literal', text: part };
    const slot = slotOf(part);
    return slot && { ...slot, isTime: TIME_NAME.test(part) };
  });
  return template.length < 3 || template.includes(null) ? null : (template as Template);
}

function slotOf(text: string): Slot | null {
  if (Object.hasOwn(WORDS, text)) return { place: WORDS[text as keyof typeof WORDS] };
  return text.includes(':') ? selectorIn(text) : { place: 'part', name: text };
}

export const hasSlot = (template: Template, place: Slot['place']): boolean =>
  template.some((slot) => slot.place === place);
