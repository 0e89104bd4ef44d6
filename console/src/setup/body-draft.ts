// The body of a push while somebody writes it.
import type { EntryDefinition } from '../../../client/index.ts';
import { formatted, isObject, parsed, valueAt, withValue } from './draft.ts';

const TEXT = 'New event from {source}: {link}';
const OF_NOTICE = '{body:/state}: {body:/text} {link}';

/** The least that each endpoint takes, by `as`. */
export function starterFor(as: string, isForNotices: boolean): unknown {
  const text = isForNotices ? OF_NOTICE : TEXT;
  const card = { type: 'AdaptiveCard', version: '1.2', body: [{ type: 'TextBlock', text, wrap: true }] };
  const starters: Readonly<Record<string, unknown>> = {
    item: { id: '{id}', event: '{body}' },
    discord: { content: text },
    teams: {
      type: 'message',
      attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content: card }],
    },
    telegram: { chat_id: 'YOUR CHAT ID', text },
    gotify: { message: text },
    text,
  };
  return starters[as] ?? { text };
}

export const bodyText = (body: unknown): string => (typeof body === 'string' ? body : formatted(body));

/** An object or a list if it is one, and otherwise the text. Throws a `SyntaxError` for what is probably meant as JSON. */
export function bodyIn(text: string): unknown {
  try {
    const value = parsed(text);
    return typeof value === 'object' && value !== null ? value : text;
  } catch (error) {
    if (/^\s*(?:\[\s*)?\{\s*"/.test(text)) throw error;
    return text;
  }
}

/** The placeholders for which an event can lack a value. */
export function fieldsIn(body: unknown): string[] {
  if (typeof body === 'object' && body !== null) return [...new Set(Object.values(body).flatMap(fieldsIn))];
  const names = typeof body === 'string' ? body.match(/(?<=\{)(?:body|header|query):[^{}]+(?=\})/g) : null;
  return [...new Set(names)];
}

/** Those of the URL, the headers and the body. */
export const fieldsOfPush = (entry: EntryDefinition): string[] =>
  fieldsIn(['url', 'headers', 'body'].map((field) => valueAt(entry, `push.${field}`)));

export function defaultsOf(entry: EntryDefinition): EntryDefinition {
  const defaults = valueAt(entry, 'push.defaults');
  return isObject(defaults) ? defaults : {};
}

/**
 * Without the defaults that have no placeholder, because the service rejects those. A secret URL may have one for any.
 * Use it only for the result of a form, because a placeholder is gone for a moment while somebody types.
 */
export function withUsedDefaults(entry: EntryDefinition): EntryDefinition {
  if (valueAt(entry, 'push.url') === undefined) return entry;
  const used = fieldsOfPush(entry);
  const kept = Object.entries(defaultsOf(entry)).filter(([name]) => used.includes(name));
  return withDefaults(entry, Object.fromEntries(kept));
}

export function withDefaults(entry: EntryDefinition, defaults: EntryDefinition): EntryDefinition {
  const kept = Object.entries(defaults).filter(([, value]) => value !== undefined);
  return withValue(entry, 'push.defaults', kept.length > 0 ? Object.fromEntries(kept) : undefined);
}

/** As `Name: value`, one on each line. */
export const pairsText = (pairs: unknown): string =>
  Object.entries(isObject(pairs) ? pairs : {})
    .map(([name, value]) => `${name}: ${String(value)}`)
    .join('\n');

/** Undefined if there are none. Throws a `SyntaxError` for a line that would be lost. */
export function pairsIn(text: string): Record<string, string> | undefined {
  const pairs = new Map<string, string>();
  for (const line of text.split('\n').filter((one) => one.trim() !== '')) {
    const [, name, value = ''] = /^\s*([^\s:{]+)\s*:(.*)$/.exec(line) ?? [];
    if (name === undefined || pairs.has(name))
      throw new SyntaxError('Write each one once, on a line like Name: value.');
    pairs.set(name, value.trim());
  }
  return pairs.size === 0 ? undefined : Object.fromEntries(pairs);
}
