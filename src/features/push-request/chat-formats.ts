// Writes a notice as the message of a chat. Its text can have the names of files, so no chat may read it as markup or a mention.
import type { Notice } from '../notices/notice.ts';
import { chatOf, escapeAfter, escapeAroundLinks, escapeForSlack, syntaxOf } from '../delivery/templates/chat-text.ts';
import type { ChatFormat } from '../delivery/push-target.ts';
import { type Destination, type Prepared, requestFor } from './outgoing-request.ts';
import type { PulledItem } from './pulled-items.ts';

/** With every character escaped, and with its links, it fits into the 2,000 characters of Discord and the 4,096 bytes of ntfy. */
const MAX_TEXT_LENGTH = 750;
/** Of both links together. */
const MAX_URL_LENGTH = 450;
/** The flag SUPPRESS_EMBEDS of Discord. */
const NO_PREVIEW = 4;

const TITLES: Readonly<Record<Notice['state'], string>> = {
  open: 'Problem',
  reminder: 'Still a problem',
  resolved: 'Resolved',
  closed: 'Closed',
};

/** Gotify's app for Android shows nothing at 0, makes a sound from 4 on, and pops up from 8 on. */
const PRIORITIES = { problem: 8, test: 5, other: 2 } as const;

/** Both links are null while the URL of the console is unknown. The text then names the path. */
type Message = {
  readonly title: string;
  readonly urgency: keyof typeof PRIORITIES;
  readonly text: string;
  readonly link: string | null;
  readonly manual: string | null;
};
type Written = { readonly body: string; readonly headers?: Readonly<Record<string, string>> };

const linesOf = (...lines: readonly (string | null)[]): string => lines.filter((line) => line !== null).join('\n');
/** The link to the console is always the last line. */
const withLinks = (text: string, { link, manual }: Message): string =>
  linesOf(text, manual && `Manual: ${manual}`, link);

/** Mattermost takes the format of Slack, but ignores `mrkdwn`: it always reads Markdown and mentions. */
const MATTERMOST_PATH = /\/hooks\/[a-z\d]{26}$/;
const withoutMarkdown = (text: string): string =>
  text.replaceAll(/[\\*_~`[\]$]/g, String.raw`\$&`).replaceAll('@', '@\u200b');
const forDiscord = (text: string): string => text.replaceAll(/[\\*_~`|<>[\]@]/g, String.raw`\$&`);

const textFor = (chat: ChatFormat, message: Message, url: URL): string => {
  const escape = escapeAfter('', 'text', syntaxOf(chat, 'text', {}, url));
  return withLinks(`${message.title}: ${message.text}`, message)
    .split('\n')
    .map((line) => escape(line))
    .join('\n');
};

const WRITERS: Readonly<Record<ChatFormat, (message: Message, url: URL) => Written>> = {
  slack(message, url) {
    const { title, text } = message;
    const plain = MATTERMOST_PATH.test(url.pathname) ? escapeAroundLinks(text, { text: withoutMarkdown }) : text;
    const escaped = escapeForSlack(withLinks(`${title}: ${plain}`, message));
    return { body: JSON.stringify({ text: escaped, mrkdwn: false, unfurl_links: false }) };
  },
  discord(message) {
    const { title, text } = message;
    const content = withLinks(`**${title}:** ${escapeAroundLinks(text, { text: forDiscord })}`, message);
    return { body: JSON.stringify({ content, allowed_mentions: { parse: [] }, flags: NO_PREVIEW }) };
  },
  teams({ title, text, link, manual }) {
    // A TextBlock reads Markdown, and a TextRun does not. Both replace {{DATE(…)}}.
    const run = { type: 'TextRun', text: text.replaceAll(/\{(?=\{)/g, '{ ') };
    const content = {
      $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
      type: 'AdaptiveCard',
      version: '1.2',
      body: [
        { type: 'TextBlock', text: title, weight: 'Bolder', wrap: true },
        { type: 'RichTextBlock', inlines: [run] },
      ],
      actions: Object.entries({ 'Open the console': link, 'Read the manual': manual }).flatMap(([label, url]) =>
        url === null ? [] : [{ type: 'Action.OpenUrl', title: label, url }],
      ),
    };
    const attachments = [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }];
    return { body: JSON.stringify({ type: 'message', attachments }) };
  },
  // The URL names the chat: Telegram joins its parameters with the fields of the body.
  telegram: (message, url) => ({
    body: JSON.stringify({ text: textFor('telegram', message, url), link_preview_options: { is_disabled: true } }),
  }),
  'google-chat': (message, url) => ({ body: JSON.stringify({ text: textFor('google-chat', message, url) }) }),
  gotify(message) {
    const { title, text, link, urgency } = message;
    const extras = link === null ? {} : { extras: { 'client::notification': { click: { url: link } } } };
    return {
      body: JSON.stringify({ title, message: withLinks(text, message), priority: PRIORITIES[urgency], ...extras }),
    };
  },
  text: (message) => ({
    body: withLinks(`${message.title}: ${message.text}`, message),
    headers: {
      'content-type': 'text/plain; charset=utf-8',
      title: 'Item integration',
      ...(message.link !== null && { click: message.link }),
    },
  }),
};

const DISCORD_HOST = /(?:^|\.)discord(?:app)?\.com$/;

/**
 * The URL that Discord shows has no API version. That means version 6, and before version 8, `Retry-After` is in
 * milliseconds. Discord also takes the formats of Slack and GitHub, so its host counts as well as `as`.
 */
export function withDiscordVersion(url: URL, as: string): URL {
  if (as !== 'discord' && !DISCORD_HOST.test(url.hostname)) return url;
  const versioned = new URL(url);
  versioned.pathname = url.pathname.replace(/^\/api(?:\/v[1-7])?\/webhooks\//, '/api/v10/webhooks/');
  return versioned;
}

/** Otherwise Discord also answers with a success if it has not kept the message. */
export function confirmingUrl(url: URL, as: string): URL {
  const confirming = new URL(url);
  if (chatOf(as, url) === 'discord') confirming.searchParams.set('wait', 'true');
  return confirming;
}

/** `item` is one of the service's own. `nowMs` is the time of day. */
export function chatRequestFor(format: ChatFormat, item: PulledItem, to: Destination, nowMs: number): Prepared {
  const { content } = JSON.parse(item.json.toString()) as { readonly content: Notice };
  const { body, headers } = WRITERS[format](messageOf(content), to.url);
  return requestFor(
    { ...item, json: Buffer.from(body) },
    { ...to, url: confirmingUrl(to.url, format), headers: { ...headers, ...to.headers } },
    nowMs,
  );
}

function messageOf({ kind, state, text, url, manualUrl = '' }: Notice): Message {
  const href = url.length > MAX_URL_LENGTH ? undefined : URL.parse(url)?.href;
  const line = text.replaceAll(/[\p{Cc}\u2028\u2029]+/gu, ' ');
  const whole = url.startsWith('/') ? `${line} See ${url}` : line;
  const isProblem = kind !== 'heartbeat' && (state === 'open' || state === 'reminder');
  return {
    urgency: kind === 'test' ? 'test' : isProblem ? 'problem' : 'other',
    title: kind === 'test' ? 'Test' : kind === 'heartbeat' ? 'Heartbeat' : TITLES[state],
    text: whole.length > MAX_TEXT_LENGTH ? `${whole.slice(0, MAX_TEXT_LENGTH - 1).toWellFormed()}…` : whole,
    link: href ?? null,
    manual: url.length + manualUrl.length > MAX_URL_LENGTH ? null : (URL.parse(manualUrl)?.href ?? null),
  };
}
