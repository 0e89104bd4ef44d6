// What each chat takes in one message, as its documentation says.
import type { ChatFormat } from '../push-target.ts';

/** A text of a body. `path` is like `embeds.0.title`, and `types` has the `type` of each object around it, innermost first. */
export type Field = { readonly path: string; readonly types: readonly unknown[] };

export type Unit = { readonly name: string; readonly sizeOf: (text: string) => number };
/** Of UTF-16, which is never less than what a chat counts. */
const CHARACTERS: Unit = { name: 'characters', sizeOf: (text) => text.length };
const BYTES: Unit = { name: 'bytes', sizeOf: (text) => Buffer.byteLength(text) };
const BYTES_IN_JSON: Unit = { name: 'bytes', sizeOf: (text) => Buffer.byteLength(JSON.stringify(text)) - 2 };

export type Limit = { readonly max: number; readonly unit: Unit };

/** The first rule counts whose pattern fits the path, and whose `type` one of the objects around the text has. */
type Rule = readonly [path: RegExp, maxCharacters: number, type?: string];

const RULES: Partial<Record<ChatFormat, readonly Rule[]>> = {
  slack: [
    [/\.(?:block|action)_id$/, 255],
    [/\.confirm\.title\.text$/, 100],
    [/\.confirm\.text\.text$/, 300],
    [/\.confirm\.(?:confirm|deny)\.text$/, 30],
    [/option(?:s\.\d+)?\.value$/, 150],
    [/option(?:s\.\d+|_groups\.\d+)?\.(?:text|description|label)\.text$/, 75],
    [/\.placeholder\.text$/, 150],
    [/\.(?:text|accessibility_label)$/, 75, 'button'],
    [/\.text$/, 150, 'header'],
    [/\.text$/, 199, 'video'],
    [/\.author_name$/, 49, 'video'],
    [/\.text$/, 200, 'alert'],
    [/title\.text$/, 150, 'card'],
    [/\.text$/, 200, 'card'],
    [/\.footer$/, 300],
    [/\.fields\.|\.(?:value|alt_text|(?:title|label|hint)\.text)$/, 2_000],
    [/^/, 3_000],
  ],
  discord: [
    [/^username$/, 80],
    [/^thread_name$|\.custom_id$|\.options\.\d+\.\w+$/, 100],
    [/^poll\.question\./, 300],
    [/^poll\.answers\./, 55],
    [/\.label$/, 80],
    [/\.placeholder$/, 150],
    [/(?:components\.\d+|accessory)\.url$/, 512],
    [/\.(?:title|name)$/, 256],
    [/\.value$|^(?:components|attachments)\..*\.description$/, 1_024],
    [/^/, 2_000],
  ],
  telegram: [
    [/(?:^|\.)caption$/, 1_024],
    [/^question$/, 300],
    [/^explanation$/, 200],
    [/^options\./, 100],
    [/\.copy_text\.text$/, 256],
    [/^/, 4_000],
  ],
};

export function limitOf(chat: ChatFormat, { path, types }: Field): Limit {
  if (chat === 'telegram' && path.endsWith('.callback_data')) return { max: 64, unit: BYTES };
  const rule = RULES[chat]?.find(([pattern, , type]) => pattern.test(path) && (!type || types.includes(type)));
  return rule === undefined ? { max: 4_000, unit: BYTES } : { max: rule[1], unit: CHARACTERS };
}

/** A limit that several texts share. Without `covers`, it is for the whole body with its JSON. */
type Total = Limit & { readonly of: string; readonly covers?: (field: Field) => boolean };

const ofMessage = (max: number): Total => ({ of: 'a message', max, unit: BYTES_IN_JSON });
const ofTexts = (of: string, max: number, covers: (field: Field) => boolean): Total => ({
  of,
  max,
  unit: CHARACTERS,
  covers,
});

export const TOTALS: Partial<Record<ChatFormat, readonly Total[]>> = {
  slack: [
    ofTexts('all Markdown blocks', 12_000, ({ path, types }) => types[0] === 'markdown' && path.endsWith('.text')),
    ofTexts('all tables', 10_000, ({ path, types }) => types.includes('table') && path.endsWith('.text')),
    ofMessage(40_000),
  ],
  discord: [
    ofTexts('all embeds', 6_000, ({ path }) => /^embeds\..*\.(?:title|description|name|value|text)$/.test(path)),
    ofTexts('all components', 4_000, ({ path }) => /^components\..*\.content$/.test(path)),
  ],
  // Its 28 KB include what Teams adds, and a workflow responds with 202 before it finds a message too large.
  teams: [ofMessage(20_000)],
  'google-chat': [ofMessage(32_000)],
  // For JSON, ntfy reads twice the limit of a message.
  text: [ofMessage(8_192)],
};

const MAX_ENTRIES: Partial<Record<ChatFormat, readonly (readonly [path: RegExp, max: number])[]>> = {
  slack: [
    [/^blocks$/, 50],
    [/blocks\.\d+\.fields$/, 10],
    [/^attachments$/, 100],
  ],
  discord: [
    [/^embeds$/, 10],
    [/^embeds\.\d+\.fields$/, 25],
  ],
};

export const maxEntriesOf = (chat: ChatFormat, path: string): number =>
  MAX_ENTRIES[chat]?.find(([pattern]) => pattern.test(path))?.[1] ?? Infinity;

/** Chats reject a number or a boolean there. */
export const needsString = ({ path, types }: Field): boolean =>
  /(?:^|[._])(?:text|title|subtitle|content|description|message|caption|label|name|username)$/.test(path) ||
  (path.endsWith('.value') && (types[0] === 'button' || /(?:fields|facts|options)\.\d+\.value$/.test(path)));

/** With one of these, a message needs no text of its own. */
const OTHER_CONTENT = ['blocks', 'attachments', 'embeds', 'components', 'poll', 'cards', 'cardsV2', 'sections'];

/** Whether the chat rejects the message if this text is empty. */
export function isRequired(chat: ChatFormat, { path }: Field, message: object): boolean {
  if (chat === 'text') return false;
  if (['text', 'content', 'message'].includes(path)) return !OTHER_CONTENT.some((name) => name in message);
  if (chat === 'slack') return /(?:^|\.)blocks\..*[._]text$/.test(path);
  if (chat === 'discord') return /\.(?:name|value|label|text|content|description)$/.test(path);
  return chat === 'telegram' && path.endsWith('.text');
}
