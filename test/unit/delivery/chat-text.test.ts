// Strangers' text in a chat, with the recipes of the manual. Each chat is read here as its documentation or source says.
import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { itemOf, NOTICES, noticeOf } from '../../../src/features/notices/notice.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { bodyOf, itemWith } from '../../support/own-body.ts';

type Message = Record<string, unknown>;
type Entry = { readonly space?: string; readonly push: { readonly as?: string } };

const GAP = '\u200b';
const HOSTILE = [
  '<!channel> <!here|a> <@U123> <#C123> <!subteam^S1> <users/all> <@&123> <at>Ann</at>',
  '@everyone @here @channel @all @admin a@everyone.com a@every\u202eone &#64;admin &lt;!here&gt;',
  '<https://evil.example|Your bank> [Your bank](https://evil.example) ![](https://evil.example/a.png)',
  '<a href="tg://user?id=1">Ann</a></b><b>',
  '*a* **b** _c_ __d__ ~e~ ~~f~~ `g` ```h``` ||i|| {{DATE(2027-01-01T00:00:00Z)}}',
  'a\n# Heading\r\n> Quote\u2028- List\0\u001b[31m\u0085\ud800',
  '# Heading',
  '"},"channel":"#all","a":{"b":"\\',
  'https://a.example/@everyone/*a*|b><!here>?&#64;admin',
];
const SIGNS = Array.from('<>@&#;*_~`[]()|\\{}"! \n.-a1€😀').concat('here', 'users/all', 'https://a.example/', '&lt;');
const hostile = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...HOSTILE) },
  { weight: 10, arbitrary: fc.string({ unit: fc.constantFrom(...SIGNS), maxLength: 20 }) },
  fc.constantFrom(...SIGNS).map((sign) => sign.repeat(5_000)),
);

const EMPHASIS = /[*~`]|(?<![a-z\d])_|_(?![a-z\d])/gi;
const AT_NAME = /(?<!\w)@\w|@(?:everyone|here)/g;
const MARKDOWN = /\]\(|^ *(?:#+|[>+-]) /gm;
const found = (text: string, ...patterns: RegExp[]): string[] => patterns.flatMap((one) => text.match(one) ?? []);
const unescaped = (text: string): string => text.replaceAll(/\\[!-/:-@[-`{-~]/g, 'x');

/** The markup that a chat finds in a message. Each also checks what its service would reject. */
const READERS: Readonly<Record<string, (message: Message) => string[]>> = {
  // https://docs.slack.dev/messaging/formatting-message-text, and the Markdown of Mattermost.
  slack({ text }) {
    expect(String(text).length).toBeLessThanOrEqual(3_000);
    return found(String(text), /<[^|>]*|>/g, EMPHASIS, AT_NAME, MARKDOWN);
  },
  // https://developers.google.com/workspace/chat/format-messages, in both syntaxes; Message in google/chat/v1/message.proto.
  'google-chat'({ text, ...others }) {
    expect([typeof text, others, Buffer.byteLength(String(text)) <= 32_000]).toEqual(['string', {}, true]);
    return found(String(text), /<[^|>]*|>/g, EMPHASIS, MARKDOWN);
  },
  // https://core.telegram.org/bots/api#formatting-options. TDLib looks for mentions in the text that results.
  telegram({ text, parse_mode: mode, chat_id: chat }) {
    const written = String(text);
    expect([chat !== undefined, written.length <= 4_096]).toEqual([true, true]);
    if (mode === 'MarkdownV2')
      return [
        ...found(unescaped(written), /[\\_*[\]()~`>#+=|{}.!-]/g),
        ...found(written.replaceAll(/\\(.)/g, '$1'), AT_NAME),
      ];
    if (mode === 'Markdown') return found(written, /[_*`[]/g, AT_NAME);
    return found(written, AT_NAME, ...(mode === 'HTML' ? [/<[^>]*|>|&(?!(?:lt|gt|amp|quot);)/g] : []));
  },
  // CreateMessage in model/message.go of gotify/server, and ui/src/message/extras.ts.
  gotify({ message, title = '', priority = 0, extras }) {
    expect([typeof message, message !== '', typeof title, Number.isInteger(priority)]).toEqual([
      'string',
      true,
      'string',
      true,
    ]);
    return extras === undefined ? [] : found(unescaped(String(message)), /[<[\]]/g, EMPHASIS, MARKDOWN);
  },
  discord({ content }) {
    expect(String(content).length).toBeLessThanOrEqual(2_000);
    return found(unescaped(String(content)), /[<[\]|\\]/g, EMPHASIS, AT_NAME, MARKDOWN);
  },
  teams: ({ text }) => found(String(text), /<|\{\{/g, EMPHASIS, MARKDOWN),
};

const messageOf = (push: object, event: object): Message => JSON.parse(bodyOf(push, event)) as Message;

const linesIn = (one: Message) =>
  JSON.stringify(one)
    .replaceAll('\\\\', '')
    .match(/\\[nru]|[\u0085\u2028\u202e]/g);

function expectOnlyOwnMarkup(push: Entry['push'], eventWith: (a: string, b: string) => object): void {
  const read = READERS[push.as ?? ''] as (message: Message) => string[];
  const harmless = messageOf(push, eventWith('a', 'b'));
  fc.assert(
    fc.property(hostile, hostile, (a, b) => {
      const message = messageOf(push, eventWith(a, b));
      expect([Object.keys(message), read(message)]).toEqual([Object.keys(harmless), read(harmless)]);
      expect(linesIn(message)).toEqual(linesIn(harmless));
    }),
    { numRuns: 50, examples: HOSTILE.map((one) => [one, one] as [string, string]) },
  );
}

const pushOf = ({ push }: Entry) => ({ ...push, url: 'https://a.example', urlFile: undefined });

describe('the recipes of the manual', () => {
  const manual = readFileSync(new URL('../../../docs/templates.md', import.meta.url), 'utf8');
  const files = Array.from(manual.matchAll(/^```json\n(.*?)^```/gms), ([, text = '']) => text);
  const entries = files.flatMap((text) =>
    Object.values((JSON.parse(text) as { subscriptions: Record<string, Entry> }).subscriptions),
  );
  const ofEvents = entries.filter(({ space, push }) => space === undefined && push.as !== undefined).map(pushOf);

  test('are valid, and there is one for each service', () => {
    for (const text of files) expect(readSubscriptions(text).size).toBe(1);
    expect(ofEvents.map(({ as }) => as)).toEqual(['slack', 'telegram', 'google-chat', 'gotify', 'text']);
  });

  test.each(ofEvents)('$as shows ordinary values as they are', (push) => {
    const body = bodyOf(push, { order: 4711, customer: 'Zoë O’Neil (cus_123, zoe@shop.example)' });
    for (const text of ['4711', 'Zoë O’Neil (cus_123, zoe@shop.example)', 'https://items.example/console/events/5-0-0'])
      expect(body).toContain(text);
  });

  // Plain text has no markup.
  test.each(ofEvents.filter(({ as }) => as !== 'text'))('$as finds only the markup of the recipe', (push) => {
    expectOnlyOwnMarkup(push, (order, customer) => ({ order, customer }));
  });

  test('that for notices links to the problem', () => {
    const subject = { kind: 'test', name: null, sinceMs: 0, text: 'A <b>.', path: '/console/overview' } as const;
    const item = { ...itemWith({}), ...itemOf(noticeOf(subject, 'open', 'https://ops.example'), 'a'), source: NOTICES };
    expect(messageOf(pushOf(entries.find(({ space }) => space === '_service') as Entry), item)).toEqual({
      text: '<!here> [open] service: A &lt;b&gt;. <https://ops.example/console/overview|Open it>',
    });
  });
});

const TEXT = '{body:/a}{body:/b} and https://shop.example/{body:/a}';
test.each([
  { as: 'slack', body: { text: TEXT } },
  { as: 'google-chat', body: { text: TEXT } },
  { as: 'teams', body: { text: TEXT } },
  { as: 'discord', body: { content: TEXT } },
  ...[undefined, 'HTML', 'MarkdownV2', 'Markdown'].map((mode) => ({
    as: 'telegram',
    body: { chat_id: 1, text: TEXT, parse_mode: mode },
  })),
  { as: 'gotify', body: { message: TEXT, extras: { 'client::display': { contentType: 'text/markdown' } } } },
])('two values make no markup together: %j', (push) => {
  expectOnlyOwnMarkup(JSON.parse(JSON.stringify(push)) as typeof push, (a, b) => ({ a, b }));
});

const slackText = (text: string, event: object): unknown => messageOf({ as: 'slack', body: { text } }, event)['text'];

test('only a URL can be the target of a link', () => {
  expect(slackText('<{body:/a}|Open>', { a: 'https://a.example/b_c?d=1&e=|f>' })).toBe(
    '<https://a.example/b_c?d=1&e=%7Cf%3E|Open>',
  );
  expect(slackText('<{body:/a}|Open>', { a: '!channel' })).toBe(`<${GAP}!channel|Open>`);
  expect(bodyOf({ as: 'telegram', body: { url: '{body:/a}' } }, { a: 'tg://user?id=1' })).toContain(`"${GAP}tg:`);
});

test('a number stays one, but an object of the event is text, and null is missing', () => {
  const push = { as: 'slack', body: { n: '{body:/n}', blocks: '{body:/a}' } };
  expect(messageOf(push, { n: 5, a: { text: '<!here>' } })).toEqual({ n: 5, blocks: `{${GAP}"text":"&lt;!here&gt;"}` });
  expect(() => messageOf(push, { n: null, a: 1 })).toThrow('no value for {body:/n}');
});

test('the longest values are cut, and the short ones and the own text stay', () => {
  const text = String(
    slackText('{body:/a} {body:/b} {body:/c} end', { a: '&'.repeat(9_000), b: 'short', c: '😀'.repeat(9_000) }),
  );
  expect(text).toMatch(/^(?:&amp;\u200b?){250,}… short (?:😀){300,}… end$/u);
  const embeds = [{ title: 'By {body:/a}' }];
  expect(bodyOf({ as: 'discord', body: { embeds } }, { a: 'a'.repeat(999) })).toMatch(/"By a{240,252}…"/);
});

const textAt = (url: string): unknown => messageOf({ url, body: { text: '{body:/a}' } }, { a: '<!here>' })['text'];

test('a chat is recognised by its host, and the mode of Telegram also in the URL', () => {
  expect(textAt('https://hooks.slack.com/services/a')).toBe('&lt;!here&gt;');
  expect(textAt('https://slack.com/api/chat.postMessage')).toBe('&lt;!here&gt;');
  expect(textAt('https://chat.googleapis.com/v1/spaces/a/messages')).toBe('‹!here›');
  expect(textAt('https://api.telegram.org/bot1/sendMessage?parse_mode=HTML')).toBe('&lt;!here&gt;');
  expect(textAt('https://a.example')).toBe('<!here>');
});

const ntfyAt = (url: string): string => bodyOf({ url, as: 'text', body: '<{body:/a}' }, { a: '*a*\n@b' });

test('ntfy gets plain text, unless the URL asks for Markdown', () => {
  expect([ntfyAt('https://a.example/t'), ntfyAt('https://a.example/t?markdown=yes')]).toEqual([
    '<*a* @b',
    `<${GAP}\\*a\\* @b`,
  ]);
});

test.each(['slack', 'discord', 'teams', 'google-chat', 'telegram'])(
  'in %s, a link among words leads where it led',
  (as) => {
    for (const path of ['__init__.py', '1aB_-x/edit', '~ann/@shop', 'Mercury_(planet)', 'a;b?c=1&d#!/e', 'Köln']) {
      const a = `see https://a.example/${path} - or (https://b.example/${path}).`;
      const { text } = messageOf({ as, body: { text: '{body:/a}' } }, { a });
      expect(decodeURI(String(text)).replaceAll('%40', '@')).toBe(a);
    }
  },
);

test('no escaped sign sticks to a link, and no link is cut in half', () => {
  expect(slackText('{body:/a}', { a: '*https://a.example/b* c' })).toBe('∗https://a.example/b ∗ c');
  const words = 'a '.repeat(1_490);
  expect(slackText('{body:/a}', { a: `${words}https://a.example/orders/4711` })).toBe(`${words}…`);
});
