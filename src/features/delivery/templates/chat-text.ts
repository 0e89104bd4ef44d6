// Writes a stranger's text so that a chat shows it, and reads no mention, markup or disguised link in it.
import { type ChatFormat, isChatFormat } from '../push-target.ts';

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

const WHOLE_URL = /^(https?:\/\/(?:[a-z\d.-]+|\[[\da-f:]+\])(?::\d+)?)([/?#]\S*)?$/i;
/** Also the end of an entity such as `&#64;`. A server can read `%21` or `%3B` differently, so signs without a risk stay. */
const markupInUrl = (alsoKept: string): RegExp =>
  new RegExp(String.raw`[^\w.:/?#&=%+,!$;${alsoKept}-]|;(?<=&#?\w{1,32};)|${LOOSE_UNDERSCORE}`, 'gu');
const NOT_IN_URL = markupInUrl('');
/** Some languages put no space after a link, and their words must stay readable. */
const NOT_IN_LINK = markupInUrl(String.raw`\P{ASCII}`);
const NOT_IN_PART = new RegExp(String.raw`[^\w.:/-]|${LOOSE_UNDERSCORE}`, 'gu');
const percentEncoded = (sign: string): string =>
  Buffer.from(sign).toString('hex').toUpperCase().replaceAll(/../g, '%$&');

const LINK = /(?:https?:\/\/|\bwww\.)[\p{L}\d.-]+(?::\d+)?(?:[/?#][^\s<>"`\\]*)?/giu;

/** The links among the words of a text. As in the chats, punctuation and a bracket that a link has not opened are not its end. */
function* linksIn(text: string): Generator<{ readonly start: number; readonly end: number }> {
  for (const { 0: link, index: start } of text.matchAll(LINK)) {
    let [length, depth] = [0, 0];
    for (let i = 0; i < link.length; i++) {
      const sign = link.charAt(i);
      if ('(['.includes(sign)) depth++;
      if (')]'.includes(sign) && --depth < 0) break;
      if (!".,:;!?'*".includes(sign)) length = i + 1;
    }
    yield { start, end: start + length };
  }
}

/** Escapes the words of a text. In its links, markup is percent-encoded, so that they lead where they led. */
export function escapeAroundLinks(value: string, { text, url, isPlain }: Syntax): string {
  const afterLink = (words: string): string => {
    // The comma keeps the words from being taken for the start of a line.
    const escaped = text(`,${words}`).slice(1);
    // The chat would take a backslash or a lookalike for more of the link.
    const sticks = url === undefined && !isPlain && !escaped.startsWith(/^\S*\s?/.exec(words)?.[0] ?? '');
    return sticks ? ` ${escaped}` : escaped;
  };
  let [written, from] = ['', 0];
  for (const { start, end } of linksIn(value)) {
    const link = value.slice(start, end).replaceAll(NOT_IN_LINK, percentEncoded);
    written += (from === 0 ? text : afterLink)(value.slice(from, start)) + (url?.(link) ?? link);
    from = end;
  }
  return written + (from === 0 ? text : afterLink)(value.slice(from));
}

/** What the author has written before a value: the start of a URL, or of a link whose target the value is. */
const IN_URL = /https?:\/\/[^\s|<>"')\]]*$/i;
const MAX_URL_START = 1_000;
const OPENS_LINK = /(?:<|\]\(|href=["']?)$/i;

/** Escapes a value that follows the text `before` in `field`. */
export function escapeAfter(before: string, field: string, syntax: Syntax): (value: string) => string {
  const { url = (value) => value, isPlain = false } = syntax;
  if (IN_URL.test(before.slice(-MAX_URL_START))) return (value) => url(value.replaceAll(NOT_IN_PART, percentEncoded));
  // Otherwise `!channel` would make a mention of `<{body:/url}|Open>`, and `tg://user` one of a button.
  const isTarget = before === '' ? /(?:url|link|click)$/i.test(field) : !isPlain && OPENS_LINK.test(before);
  return (value) => {
    const [, origin, rest = ''] = WHOLE_URL.exec(isTarget ? value.trim() : value) ?? [];
    if (origin === undefined)
      return (isTarget ? GAP : '') + (syntax === PLAIN ? value : escapeAroundLinks(value, syntax));
    return syntax === PLAIN ? origin + rest : url(origin + rest.replaceAll(NOT_IN_URL, percentEncoded));
  };
}

/** Far more than any chat takes. */
const MAX_READ_LENGTH = 20_000;

export const asOneLine = (value: string): string =>
  value.slice(0, MAX_READ_LENGTH).toWellFormed().replaceAll(CONTROLS, ' ') +
  (value.length > MAX_READ_LENGTH ? '…' : '');

export const isBlank = (value: string): boolean => !/[^\s\p{Cc}\p{Cf}]/u.test(value);

/** At most `length` characters. Half a link would lead elsewhere, so it is left out unless the text begins with it. */
export function startOf(value: string, length: number): string {
  const link = linksIn(value).find(({ end }) => end >= length);
  return value.slice(0, Math.min(length, link?.start || length)).replace(/[\ud800-\udbff]$/u, '');
}

const HOSTS = [
  [/(?:^|\.)slack(?:-gov)?\.com$/, 'slack'],
  [/(?:^|\.)discord(?:app)?\.com$/, 'discord'],
  [/\.webhook\.office\.com$/, 'teams'],
  [/^api\.telegram\.org$/, 'telegram'],
  [/^chat\.googleapis\.com$/, 'google-chat'],
] as const;

/** The chat that certainly has this URL, for an entry that forgets `as`. */
export const chatAt = (url: URL | null): ChatFormat | undefined =>
  HOSTS.find(([host]) => host.test(url?.hostname ?? ''))?.[1];

/** The chat that a push goes to. */
export const chatOf = (as: string, url: URL | null): ChatFormat | undefined => (isChatFormat(as) ? as : chatAt(url));
