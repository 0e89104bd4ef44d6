// Fills the body of a push with the values of an item, for the push workers and for the preview.
import type { Encoding } from './body-template.ts';
import { type Field, needsString } from './chat-limits.ts';
import { ChatMessage, type Slot } from './chat-message.ts';
import { chatOf, isBlank } from './chat-text.ts';
import { contentTypeOf } from './content-type.ts';
import { type Filling, type Use, type Value, valuesFor } from './placeholder-values.ts';
import { piecesOf } from './placeholders.ts';
import type { RequestTemplate } from './request-template.ts';

/** Of all values of one body together. */
export const MAX_VALUES_LENGTH = 8_388_608;

/** An error quotes nothing of the item, because it stays after an erasure. */
export type Written = { readonly body: string; readonly error: null } | { readonly body: null; readonly error: string };

/** `warnings` name the limits of a chat that the body exceeds by itself. */
export type BodyWriter = {
  readonly type: string;
  readonly warnings: readonly string[];
  readonly write: (filling: Filling) => Written;
};

type Values = { readonly byKey: ReadonlyMap<string, Value>; readonly forChat: ((slot: Slot) => string) | undefined };

/** `template` has passed `checkBody`. `url` is that of the endpoint, if it is known. */
export function bodyWriter(template: RequestTemplate, url: URL | null): BodyWriter {
  const { as, body, defaults = {} } = template;
  const { type, encoding } = contentTypeOf(template);
  const chat = chatOf(as, url);
  const message = chat && new ChatMessage(chat, body, url);
  const uses: Use[] = [];

  function writerOfText(text: string, field: Field): (values: Values) => string {
    const pieces = piecesOf(text);
    const placeholders = pieces.filter((piece) => typeof piece !== 'string');
    const alone = encoding === 'json' && typeof body !== 'string' && pieces.length === 1 ? placeholders[0] : undefined;
    uses.push(...placeholders.map((at) => ({ at, takesNull: alone !== undefined && chat === undefined })));
    const slots = message?.addText(text, field) ?? [];
    const escapes = typeof body === 'string' ? escapesIn(pieces, encoding) : [];
    // In a chat, an object of the event could bring its own blocks and mentions.
    const becomesText = chat && (needsString(field) ? /^/ : /^["[{]/);
    return ({ byKey, forChat }) => {
      const json = alone && byKey.get(alone.key)?.json;
      const plain = forChat ? slots.map(forChat) : placeholders.map(({ key }) => byKey.get(key)?.text ?? '');
      if (json !== undefined && (!becomesText?.test(json) || (json === 'null' && plain[0] === ''))) return json;
      const texts = plain.map((value, i) => escapes[i]?.(value) ?? value).values();
      const whole = pieces.map((piece) => (typeof piece === 'string' ? piece : texts.next().value)).join('');
      return typeof body === 'string' ? whole : encoding === 'json' ? JSON.stringify(whole) : ESCAPES.form(whole);
    };
  }

  function writerOf(value: unknown, path: readonly string[], types: Field['types']): (values: Values) => string {
    if (typeof value === 'string') return writerOfText(value, { path: path.join('.'), types });
    if (typeof value !== 'object' || value === null) {
      const json = JSON.stringify(value);
      return () => (encoding === 'form' ? ESCAPES.form(json) : json);
    }
    if (Array.isArray(value)) message?.addList(value, path.join('.'));
    const innerTypes = 'type' in value ? [value.type, ...types] : types;
    const fields = Object.entries(value).map(([name, inner]) => {
      const label = encoding === 'form' ? `${ESCAPES.form(name)}=` : `${JSON.stringify(name)}:`;
      return [Array.isArray(value) ? '' : label, writerOf(inner, [...path, name], innerTypes)] as const;
    });
    const [start, between, end] = encoding === 'form' ? ['', '&', ''] : Array.isArray(value) ? '[,]' : '{,}';
    return (values) => `${start}${fields.map(([label, write]) => label + write(values)).join(between)}${end}`;
  }

  const writeBody = writerOf(body, [], []);
  // For another API, an empty text is a value like any other. A chat gets only the beginning of a long value.
  const rules = { field: 'body', defaults, ...(chat ? { isEmpty: isBlank } : { maxLength: MAX_VALUES_LENGTH }) };
  const write = (filling: Filling): Written => {
    const values = valuesFor(uses, filling, rules);
    if ('error' in values) return { body: null, error: values.error };
    const forChat = message?.fill(({ key }) => values.get(key)?.text ?? '');
    return { body: writeBody({ byKey: values, forChat }), error: null };
  };
  return { type, warnings: message?.warnings ?? [], write };
}

/** XML 1.0 has no way to write these. */
const NOT_IN_XML = /[^\t\n\r\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

/** Of a value in a body that is written as one text. */
const ESCAPES: Readonly<Record<Encoding, (value: string) => string>> = {
  json: (value) => JSON.stringify(value).slice(1, -1),
  text: (value) => value,
  form: (value) => encodeURIComponent(value.toWellFormed()),
  xml: (value) =>
    value.replaceAll(NOT_IN_XML, '\ufffd').replaceAll(/[<>&"'\t\n\r]/g, (sign) => `&#${sign.charCodeAt(0)};`),
};

/** One for each placeholder. In JSON, it depends on whether the placeholder stands between quotes. */
function escapesIn(pieces: ReturnType<typeof piecesOf>, encoding: Encoding): ((value: string) => string)[] {
  let quotes = 0;
  return pieces.flatMap((piece) => {
    if (typeof piece !== 'string') return encoding === 'json' && quotes % 2 === 0 ? asOneJsonValue : ESCAPES[encoding];
    quotes += piece.replaceAll(/\\.|[^"]/g, '').length;
    return [];
  });
}

function asOneJsonValue(value: string): string {
  try {
    JSON.parse(value);
    return value;
  } catch {
    return JSON.stringify(value);
  }
}
