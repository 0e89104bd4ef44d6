// Writes a stranger's text so that a chat shows it, and reads no mention, markup or disguised link in it.
import type { ChatFormat } from './push-target.ts';

/** How a chat reads one field of a message. */
export type Syntax = {
  readonly text: (value: string) => string;
  /** For a URL whose signs are percent-encoded already. */
  readonly url?: (value: string) => string;
  /** Whether it has no links that a value could be the target of. */
  readonly isPlain?: true;
};

/** It is invisible, and keeps apart two signs that mean something only together. */
const GAP = '\u200b';
/** Line breaks would let a value pass for a message of its own, and bidirectional controls would reverse what follows it. */
const CONTROLS = /[\p{Cc}\u2028-\u202e\u2066-\u2069]+/gu;
/** All but the one in an email address. */
const MENTION = /(?<![a-z\d])@|@(?!(?!everyone|here|channel\b|all\b)[a-z\d-]+\.[a-z])/gi;
/** A heading, a list or a block of code, if the value begins a line. */
const BLOCK_START = /^(?= {4}| *(?:[#=+-]+|\d+[.)])(?: |$))/;
/** An underscore within a word, as in `cus_123`, is no markup. */
const LOOSE_UNDERSCORE = String.raw`(?<![a-zA-Z\d])_|_(?![a-zA-Z\d])`;
const signs = (list: string): RegExp => new RegExp(`[${list}]|${LOOSE_UNDERSCORE}`, 'g');

/** For chats that have no way to escape a sign. */
const LOOKALIKES: Readonly<Record<string, string>> = { '*': '∗', _: 'ˍ', '~': '∼', '`': 'ˋ', '<': '‹', '>': '›' };
const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

const replacing = (pattern: RegExp, table: Readonly<Record<string, string>>) => (value: string) =>
  value.replaceAll(pattern, (sign) => table[sign] ?? sign);
const escaping = (pattern: RegExp) => (value: string) => value.replaceAll(pattern, String.raw`\$&`);
const gapAfter = (pattern: RegExp) => (value: string) => value.replaceAll(pattern, `$&${GAP}`);
const all =
  (...steps: readonly ((value: string) => string)[]) =>
  (value: string) =>
    steps.reduce((text, step) => step(text), value);

export const escapeForSlack = replacing(/[&<>]/g, ENTITIES);
const noMention = gapAfter(MENTION);
const noBlock = (value: string): string => value.replace(BLOCK_START, GAP);
/** Without an escape: `[a](b)`, a backslash before the author's own markup, `&#64;`, and `{{DATE()}}` of Teams. */
const noMarkdown = all(noMention, noBlock, gapAfter(/[\]\\{]|&(?=#|\w+;|\w*$)/g));

const PLAIN: Syntax = { text: (value) => value, isPlain: true };
/** Mattermost and Rocket.Chat take the format of Slack, and read Markdown and `@all` in it. */
const SLACK: Syntax = { text: all(noMarkdown, replacing(signs('*~`'), LOOKALIKES), escapeForSlack) };
/** Google Chat and Teams read their own markup, Markdown or HTML, depending on the field and on settings. */
const UNESCAPABLE: Syntax = { text: all(noMarkdown, replacing(signs('*~`<>'), LOOKALIKES)) };
const DISCORD: Syntax = { text: all(noMention, noBlock, escaping(signs(String.raw`\\*~|<>[\]` + '`'))) };
const MARKDOWN: Syntax = { text: all(noBlock, escaping(signs(String.raw`\\*~|<>[\]&` + '`'))) };

const html = replacing(/[&<>"]/g, ENTITIES);
const markdownV2 = escaping(/[\\_*[\]()~`>#+=|{}.!-]/g);
/** By `parse_mode`. Telegram finds `@name` in every mode, and also without one. */
const TELEGRAM: ReadonlyMap<string, Syntax> = new Map([
  ['html', { text: all(noMention, html), url: html }],
  ['markdownv2', { text: all(noMention, markdownV2), url: markdownV2 }],
  [
    'markdown',
    {
      text: all(noMention, replacing(/[_*`[\]\\]/g, { ...LOOKALIKES, '[': '［', ']': '］', '\\': '＼' })),
      url: (value: string) => value.replaceAll('_', '%5F'),
    },
  ],
]);

/** The body as it was written. */
type Message = {
  readonly parse_mode?: unknown;
  readonly markdown?: unknown;
  readonly extras?: { readonly 'client::display'?: { readonly contentType?: unknown } } | null;
};

/** `field` is like `text` or `embeds.0.title`, and empty if the whole body is a text. */
export function syntaxOf(chat: ChatFormat, field: string, message: Message, url: URL | null): Syntax {
  if (chat === 'slack') return SLACK;
  if (chat === 'discord') return DISCORD;
  if (chat === 'teams' || chat === 'google-chat') return UNESCAPABLE;
  if (chat === 'telegram') {
    const mode = String(url?.searchParams.get('parse_mode') ?? message.parse_mode).toLowerCase();
    const parsed = ['', 'text', 'caption'].includes(field) ? TELEGRAM.get(mode) : undefined;
    return parsed ?? { text: noMention, ...(field === 'text' && { isPlain: true }) };
  }
  const isMarkdown =
    chat === 'gotify'
      ? (message.extras?.['client::display']?.contentType ?? 'text/plain') !== 'text/plain'
      : Boolean(message.markdown) || ['markdown', 'md', 'x-markdown'].some((name) => url?.searchParams.has(name));
  return isMarkdown && ['', 'message'].includes(field) ? MARKDOWN : PLAIN;
}

/** Where Discord takes less than in `content`, by the name of the field. */
const DISCORD_LIMITS = new Map(Object.entries({ title: 256, name: 256, value: 1_024, username: 80, thread_name: 100 }));

/** In bytes of UTF-8, which is never less than what a chat counts. Slack has 3,000 in a block; Telegram and ntfy 4,096. */
export function maxBytesOf(chat: ChatFormat, field: string): number {
  if (chat === 'discord') return DISCORD_LIMITS.get(field.split('.').at(-1) ?? '') ?? 2_000;
  if (chat === 'slack') return field.includes('.fields.') ? 2_000 : 3_000;
  return field === 'caption' ? 1_024 : 4_000;
}

const WHOLE_URL = /^(https?:\/\/(?:[a-z\d.-]+|\[[\da-f:]+\])(?::\d+)?)([/?#]\S*)?$/i;
const NOT_IN_URL = new RegExp(String.raw`[^\w.:/?#&=%+,-]|${LOOSE_UNDERSCORE}`, 'gu');
const NOT_IN_PART = new RegExp(String.raw`[^\w.:/-]|${LOOSE_UNDERSCORE}`, 'gu');
const percentEncoded = (sign: string): string =>
  Buffer.from(sign).toString('hex').toUpperCase().replaceAll(/../g, '%$&');

/** What the author has written before a value: the start of a URL, or of a link whose target the value is. */
const IN_URL = /https?:\/\/[^\s|<>"')\]]*$/i;
const MAX_URL_START = 1_000;
const OPENS_LINK = /(?:<|\]\(|href=["']?)$/i;

/** Escapes a value that follows the text `before` in `field`. */
export function escapeAfter(before: string, field: string, syntax: Syntax): (value: string) => string {
  const { text, url = (value) => value, isPlain = false } = syntax;
  if (IN_URL.test(before.slice(-MAX_URL_START))) return (value) => url(value.replaceAll(NOT_IN_PART, percentEncoded));
  // Otherwise `!channel` would make a mention of `<{body:/url}|Open>`, and `tg://user` one of a button.
  const isTarget = before === '' ? /(?:url|link|click)$/i.test(field) : !isPlain && OPENS_LINK.test(before);
  return (value) => {
    const [, origin, rest = ''] = WHOLE_URL.exec(value) ?? [];
    if (origin === undefined) return (isTarget ? GAP : '') + text(value);
    return syntax === PLAIN ? value : url(origin + rest.replaceAll(NOT_IN_URL, percentEncoded));
  };
}

/** Far more than any chat takes. */
const MAX_READ_LENGTH = 20_000;

export const asOneLine = (value: string): string =>
  value.slice(0, MAX_READ_LENGTH).toWellFormed().replaceAll(CONTROLS, ' ') +
  (value.length > MAX_READ_LENGTH ? '…' : '');

/** The escaped value, or as much of it as fits, with `…` at its end. */
export function cutTo(maxBytes: number, value: string, escape: (value: string) => string): string {
  for (let length = Math.min(value.length, maxBytes); ;) {
    const start = value.slice(0, length).replace(/[\ud800-\udbff]$/u, '');
    const written = escape(start) + (length < value.length ? '…' : '');
    const bytes = Buffer.byteLength(written);
    if (bytes <= maxBytes || length === 0) return written;
    length = Math.floor((length * maxBytes) / bytes);
  }
}

const HOSTS = [
  [/^hooks\.slack(?:-gov)?\.com$/, 'slack'],
  [/(?:^|\.)discord(?:app)?\.com$/, 'discord'],
  [/\.webhook\.office\.com$/, 'teams'],
  [/^api\.telegram\.org$/, 'telegram'],
  [/^chat\.googleapis\.com$/, 'google-chat'],
] as const;

/** The chat that certainly has this URL, for an entry that forgets `as`. */
export const chatAt = (url: URL | null): ChatFormat | undefined =>
  HOSTS.find(([host]) => host.test(url?.hostname ?? ''))?.[1];
