// What the console says about a source.
import { expect, test } from 'vitest';
import type { Rejection, SourceState } from '../../../client/index.ts';
import { checkText, troublesOf } from '../../../console/src/sources/source-texts.ts';

const hoursAgo = (hours: number): string => new Date(Date.now() - hours * 3_600_000).toISOString();
const rejection = (hours: number, reason = 'signature-wrong') => ({ at: hoursAgo(hours), reason }) as Rejection;
const rejected = (count: number) => ({ saved: 0, duplicate: 0, rejected: count });
const kept = (count: number, valid: number | null) => ({ count, valid, expiresAt: null, notKept: [] });
const SHOP: SourceState = {
  name: 'shop',
  path: '/v1/sources/shop',
  sender: null,
  asksFor: 'signature',
  checks: ['hmac'],
  lastEventAt: null,
  expectEverySeconds: null,
  lastHour: rejected(0),
  savedLateLastHour: 0,
  savedPerMinute: { now: 0, peak: 0 },
  lastRejection: null,
  kept: kept(0, 0),
};

test.each<[Partial<SourceState>, string]>([
  [{ sender: 'stripe' }, 'Stripe, checked by signature'],
  [{ sender: 'gitlab', checks: ['hmac', 'token'] }, 'GitLab, checked by signature or token'],
  [{ checks: ['basic'] }, 'Checks a password'],
  [{ asksFor: 'nothing', checks: [] }, 'Accepts everybody'],
])('%j is described as "%s"', (source, text) => {
  expect(checkText({ ...SHOP, ...source })).toBe(text);
});

test.each<[string, Partial<SourceState>, string[]]>([
  ['no rejection', {}, []],
  [
    'rejections in the last hour',
    { lastHour: rejected(30), lastRejection: rejection(0) },
    ['shop has rejected 30 requests in the last hour. The last reason: Wrong signature.'],
  ],
  [
    'rejections that were saved in part',
    { lastHour: rejected(9), savedLateLastHour: 4 },
    ['shop has rejected 9 requests in the last hour, and saved at least 4 of them later.'],
  ],
  ['rejections that were all saved', { lastHour: rejected(9), savedLateLastHour: 9, lastRejection: rejection(0) }, []],
  [
    'no event since an earlier rejection',
    { lastRejection: rejection(5), lastEventAt: hoursAgo(6) },
    ['shop rejected its last request 5 h ago, and has accepted none since. The last reason: Wrong signature.'],
  ],
  [
    'kept webhooks and a wrong secret',
    { lastHour: rejected(30), kept: kept(214, 0) },
    ['shop has rejected 30 requests in the last hour. Correct the secret to get up to 214 webhooks back.'],
  ],
  [
    'kept webhooks that are valid now, days later',
    { lastEventAt: hoursAgo(0), kept: kept(214, 212) },
    ['shop: 212 of 214 rejected webhooks are valid now. Accept them before the seven days are over.'],
  ],
  [
    'kept forgeries, and an event since then',
    { lastHour: rejected(2), lastRejection: rejection(0.5), lastEventAt: hoursAgo(0), kept: kept(2, 0) },
    ['shop has rejected 2 requests in the last hour. The last reason: Wrong signature.'],
  ],
  ['kept forgeries among its events', { lastRejection: rejection(5), lastEventAt: hoursAgo(4), kept: kept(2, 0) }, []],
  ['an event since then', { lastRejection: rejection(5), lastEventAt: hoursAgo(4) }, []],
  ['a rejection of last week', { lastRejection: rejection(170) }, []],
  ['a long pause', { lastEventAt: hoursAgo(2), expectEverySeconds: 60 }, ['No webhook has come to shop for 2 h.']],
])('the problems of a source with %s', (_name, source, texts) => {
  expect(troublesOf({ ...SHOP, ...source }).map(({ text }) => text)).toEqual(texts);
});

test('the link to a source says how many of its rejected webhooks were accepted or saved later', () => {
  expect(troublesOf({ ...SHOP, lastHour: rejected(8), savedLateLastHour: 6 })).toMatchObject([
    { brief: 'shop has rejected 8 requests, 6 saved later' },
  ]);
});
