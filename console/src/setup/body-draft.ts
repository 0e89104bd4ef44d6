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

export function defaultsOf(entry: EntryDefinition): EntryDefinition {
  const defaults = valueAt(entry, 'push.defaults');
  return isObject(defaults) ? defaults : {};
}

/** Without the defaults that the body has no placeholder for, because the service rejects those. */
export function withBody(entry: EntryDefinition, body: unknown, defaults = defaultsOf(entry)): EntryDefinition {
  const used = fieldsIn(body);
  const kept = Object.entries(defaults).filter(([name, value]) => used.includes(name) && value !== undefined);
  const next = withValue(
    withValue(entry, 'push.body', body),
    'push.defaults',
    kept.length > 0 ? Object.fromEntries(kept) : undefined,
  );
  return body === undefined ? withValue(next, 'push.type', undefined) : next;
}
