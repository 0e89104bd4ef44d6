// Notices as messages of chats, and those that a push worker posts without Redis.
import fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Notice, noticeOf, type Outage } from '../../../src/features/notices/notice.ts';
import { chatRequestFor } from '../../../src/features/push-request/chat-formats.ts';
import { DirectNotices } from '../../../src/push/direct-notices.ts';
import { problem, redisAway, webhooksHeld } from '../../../src/features/status/problems.ts';
import { where } from '../../../src/features/delivery/item-filter.ts';
import type { ChatFormat } from '../../../src/features/delivery/push-target.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const ORIGIN = 'https://hooks.example';
const LINK = `${ORIGIN}/console/sources/my_shop`;
const MANUAL = `${ORIGIN}/manual/runbook`;
const LINKS = `Manual: ${MANUAL}\n${LINK}`;
const MARKUP = '<!channel> @everyone *a* [b](c) & {{DATE(x)}}\n# ü';

function requestIn(format: ChatFormat, text: string, origin: string | null = ORIGIN, path = '/hook?thread_id=7') {
  const subject = { kind: 'setup', name: null, sinceMs: 0, text, path: '/console/sources/my_shop' } as const;
  const json = Buffer.from(JSON.stringify({ content: noticeOf(subject, 'open', origin) }));
  const url = new URL(path, 'https://chat.example');
  const to = { url, keys: [], headers: { authorization: 'Bearer t' }, signerOf: () => null };
  const { body, ...rest } = chatRequestFor(format, { id: '1-0-0', source: 'notices', json }, to, 0);
  return { ...rest, body: body.toString(), json: () => JSON.parse(body.toString()) as Record<string, unknown> };
}

test('Slack gets its three signs escaped, and no markup', () => {
  const { json, headers } = requestIn('slack', MARKUP);
  const text = `Problem: &lt;!channel&gt; @everyone *a* [b](c) &amp; {{DATE(x)}} # ü\n${LINKS}`;
  expect(json()).toEqual({ text, mrkdwn: false, unfurl_links: false });
  expect(headers).toMatchObject({ 'content-type': 'application/json', authorization: 'Bearer t' });
});

test('Mattermost gets the format of Slack with escaped Markdown, and no mention', () => {
  const { text } = requestIn('slack', '@all my_*shop* [a](b)', ORIGIN, `/hooks/${'a1'.repeat(13)}`).json();
  expect(text).toBe(`Problem: @\u200ball ${String.raw`my\_\*shop\* \[a\](b)`}\n${LINKS}`);
});

test('Discord gets escaped Markdown and no mentions, and is asked to confirm', () => {
  const { json, url } = requestIn('discord', MARKUP);
  const content = `${String.raw`**Problem:** \<!channel\> \@everyone \*a\* \[b\](c) & {{DATE(x)}} # ü`}\n${LINKS}`;
  expect(json()).toEqual({ content, allowed_mentions: { parse: [] }, flags: 4 });
  expect(url.search).toBe('?thread_id=7&wait=true');
});

test('Teams gets an Adaptive Card with the text in a run, which has no Markdown', () => {
  const inlines = [{ type: 'TextRun', text: '<!channel> @everyone *a* [b](c) & { {DATE(x)}} # ü' }];
  const content = {
    type: 'AdaptiveCard',
    body: [{ text: 'Problem' }, { type: 'RichTextBlock', inlines }],
    actions: [
      { type: 'Action.OpenUrl', url: LINK },
      { type: 'Action.OpenUrl', url: MANUAL },
    ],
  };
  const attachments = [{ contentType: 'application/vnd.microsoft.card.adaptive', content }];
  expect(requestIn('teams', MARKUP).json()).toMatchObject({ type: 'message', attachments });
});

test('Telegram gets plain text without a mention, and keeps the chat of its URL', () => {
  const { json, url } = requestIn('telegram', '@admin <b>', ORIGIN, '/bot1/sendMessage?chat_id=7');
  expect(json()).toEqual({ text: `Problem: @\u200badmin <b>\n${LINKS}`, link_preview_options: { is_disabled: true } });
  expect(url.search).toBe('?chat_id=7');
});

test('Google Chat gets only a text, without mentions and markup', () => {
  expect(requestIn('google-chat', '<users/all> *a*').json()).toEqual({ text: `Problem: ‹users/all› ∗a∗\n${LINKS}` });
});

test('Gotify gets a plain message, which opens the console', () => {
  const extras = { 'client::notification': { click: { url: LINK } } };
  expect(requestIn('gotify', '*a*').json()).toEqual({
    title: 'Problem',
    message: `*a*\n${LINKS}`,
    priority: 8,
    extras,
  });
});

test('text is sent as it is, with the headers of ntfy, and names the path if the console has no known address', () => {
  expect(requestIn('text', 'a < ü')).toMatchObject({
    body: `Problem: a < ü\n${LINKS}`,
    headers: { 'content-type': 'text/plain; charset=utf-8', title: 'Item integration', click: LINK },
  });
  const { body, headers } = requestIn('text', 'Wrong.', null);
  expect([body, headers['click']]).toEqual(['Problem: Wrong. See /console/sources/my_shop', undefined]);
});

test('every text stays within the limits of the chats, and keeps its link', () => {
  const texts = fc
    .tuple(fc.constantFrom('*', '&', '€', '😀', '"', 'a'), fc.nat(3_000))
    .map(([sign, n]) => sign.repeat(n));
  const origin = `https://${'a.'.repeat(120)}example`;
  fc.assert(
    fc.property(texts, (text) => {
      const content = String(requestIn('discord', text, origin).json()['content']);
      expect([content.length <= 2_000, content.isWellFormed(), content.includes(origin)]).toEqual([true, true, true]);
      expect(Buffer.byteLength(requestIn('text', text, origin).body)).toBeLessThanOrEqual(4_096);
      expect(Buffer.byteLength(requestIn('teams', text, origin).body)).toBeLessThan(28_000);
    }),
  );
});

const seconds = (count: number) => vi.advanceTimersByTimeAsync(count * 1_000);
const outageOf = (...problems: Outage['problems']): Outage => ({ problems, consoleOrigin: ORIGIN });

function watching(first: Outage | null, filter: object = {}) {
  useFakeTime();
  const state = { outage: first, isChatUp: true, posted: [] as Notice[] };
  const direct = new DirectNotices({
    name: 'ops',
    outage: async () => state.outage,
    where: where.parse(filter),
    async post({ json }) {
      if (state.isChatUp) state.posted.push((JSON.parse(json.toString()) as { content: Notice }).content);
      return state.isChatUp;
    },
  });
  onTestFinished(() => direct.close());
  return { state, direct, told: () => state.posted.map(({ kind, state: is }) => `${kind} ${is}`) };
}

describe('without Redis', () => {
  test('a failover is not told', async () => {
    const { state, told } = watching(outageOf(redisAway()));
    await seconds(40);
    state.outage = outageOf();
    await seconds(600);
    expect(told()).toEqual([]);
  });

  test('an outage in a pause is reported only if it outlasts that, also if no instance answers any more', async () => {
    const { state, told } = watching(outageOf());
    state.outage = { ...outageOf(), mutedUntil: { ops: new Date(Date.now() + 600_000).toISOString() } };
    await seconds(20);
    state.outage = null;
    await seconds(570);
    expect(told()).toEqual([]);
    await seconds(30);
    expect(told()).toEqual(['redis-away open']);
  });

  test('an outage is told within a minute, each further problem once, and then the recovery', async () => {
    const { state, told } = watching(outageOf(redisAway()));
    await seconds(60);
    expect(state.posted).toMatchObject([{ kind: 'redis-away', url: `${ORIGIN}/console/overview/redis` }]);
    for (const count of [1, 2]) {
      state.outage = outageOf(redisAway(), webhooksHeld(count));
      await seconds(3_600);
    }
    state.outage = outageOf();
    await seconds(600);
    expect(told()).toEqual(['redis-away open', 'webhooks-held open', 'redis-away resolved']);
    expect(state.posted.at(-1)?.problem).toBe(state.posted[0]?.problem);
  });

  test('a worker that has never reached an instance says so when its chat is back, and again each day', async () => {
    const { state, told } = watching(null);
    state.isChatUp = false;
    await seconds(600);
    state.isChatUp = true;
    await seconds(86_400);
    expect(told()).toEqual(['redis-away open', 'redis-away reminder']);
    expect(state.posted[0]?.text).toMatch(/^No instance answers/);
  });

  test('an outage that comes and goes for hours is told only a few times', async () => {
    const { state } = watching(null);
    for (let n = 0; n < 200; n++) {
      state.outage = n % 2 === 0 ? outageOf(redisAway()) : outageOf();
      await seconds(70);
    }
    expect(state.posted.map((notice) => notice.state).join()).toMatch(/^(open,resolved,){1,3}open$/);
  });

  test('a problem that the chat has just got as an item is not told again, unless it was resolved', async () => {
    const parked = ['told', 'again'].map((name) => problem('items-parked', name, '/console', 'Parked.'));
    const { state, direct } = watching(outageOf(redisAway(), ...parked));
    for (const [name, is] of [
      ['told', 'open'],
      ['again', 'open'],
      ['again', 'resolved'],
    ]) {
      const json = Buffer.from(JSON.stringify({ content: { kind: 'items-parked', name, state: is } }));
      direct.delivered({ id: '1-0-0', source: 'notices', json });
    }
    await seconds(600);
    expect(state.posted.map(({ name }) => name)).toEqual([null, 'again']);
  });

  test('an outage that ends because another site takes over is closed, and not resolved', async () => {
    const { state, told } = watching(outageOf(redisAway()));
    await seconds(600);
    state.outage = { ...outageOf(), isPassive: true };
    await seconds(600);
    expect(told()).toEqual(['redis-away open', 'redis-away closed']);
  });

  test('the filter of the subscription applies', async () => {
    const { told } = watching(outageOf(redisAway(), webhooksHeld(1)), { '/kind': 'webhooks-held' });
    await seconds(600);
    expect(told()).toEqual(['webhooks-held open']);
  });
});
