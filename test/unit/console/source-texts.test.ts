// What the console says about a source.
import { expect, test } from 'vitest';
import type { SourceState } from '../../../client/index.ts';
import { checkText, retentionOf } from '../../../console/src/sources/source-texts.ts';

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
  retention: { forgetAfterSeconds: null, contentSeconds: null, nextErasureAt: null },
  differingLastDay: 0,
  problems: [],
};

test.each<[Partial<SourceState>, string]>([
  [{ sender: 'stripe' }, 'Stripe, checked by signature'],
  [{ sender: 'gitlab', checks: ['hmac', 'token'] }, 'GitLab, checked by signature or token'],
  [{ checks: ['basic'] }, 'Checks a password'],
  [{ asksFor: 'nothing', checks: [] }, 'Accepts everybody'],
])('%j is described as "%s"', (source, text) => {
  expect(checkText({ ...SHOP, ...source })).toBe(text);
});

test.each([
  [null, null, 'forever', false],
  [604_800, null, '7 days', true],
  [604_800, 2_592_000, '7 days', true],
  [604_800, 86_400, '1 day', false],
])(
  'with %j s of its own and %j s of the service, its events are kept %s',
  (forgetAfterSeconds, contentSeconds, period, isOwn) => {
    const retention = { forgetAfterSeconds, contentSeconds, nextErasureAt: null };
    expect(retentionOf({ ...SHOP, retention })).toEqual({ period, isOwn });
  },
);
