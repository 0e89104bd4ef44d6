// What the status lists as needing a person.
import { describe, expect, test } from 'vitest';
import { problemsIn, problemsOfSubscription, redisAway } from '../../../src/features/status/problems.ts';
import type { Problem } from '../../../src/features/status/report.ts';
import { problemsOfSource, type SourceFacts, sourceRejected } from '../../../src/features/status/source-problems.ts';

const NOW_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;
const NOTHING = {
  at: NOW_MS,
  holding: null,
  backup: null,
  instances: [],
  subscriptions: [],
  sets: [],
  storage: null,
  findings: [],
  ofSources: [],
};
const listOf = (figures: object) => problemsIn({ ...NOTHING, ...figures });
const keysOf = (problems: readonly Problem[]) => problems.map(({ kind, name }) => `${kind} ${name}`);
const IDLE = { name: 'crm', problem: null, behindSeconds: 0, waiting: 0, parked: 0, missed: 0 };

test('a problem that several instances report is listed once', () => {
  const findings = [
    { kind: 'setup', name: 'eviction', text: 'Redis evicts keys.' },
    { kind: 'source-loses-events', name: 'shop', text: 'Source shop: it loses events.' },
  ];
  const openProblems = listOf({ findings: [...findings, ...findings] });
  expect(openProblems).toMatchObject([findings[0], { ...findings[1], path: '/console/sources/shop' }]);
});

test('a source that an instance and Redis know to reject is listed once', () => {
  const findings = [{ kind: 'source-rejections', name: 'shop', text: 'Source shop: five in a row.' }];
  const openProblems = listOf({ findings, ofSources: [sourceRejected('shop', 'signature-wrong')] });
  expect(keysOf(openProblems)).toEqual(['source-rejected shop']);
});

test('a subscription has a problem each for being stopped, and for parked and missed items', () => {
  const subscriptions = [
    { ...IDLE, name: 'good' },
    { ...IDLE, problem: 'The receiver is down.', parked: 1 },
    { ...IDLE, name: 'erp', parked: 1_200, missed: 1 },
  ];
  expect(listOf({ subscriptions }).map(({ kind, summary }) => [kind, summary])).toEqual([
    ['subscription-stopped', 'Subscription crm: The receiver is down.'],
    ['items-parked', 'Subscription crm: 1 event is parked.'],
    ['items-parked', 'Subscription erp: 1,200 events are parked.'],
    ['items-missed', 'Subscription erp: it has missed up to 1 event.'],
  ]);
});

test.each([
  [{ behindSeconds: 3_599 }, []],
  [{ behindSeconds: 3_600 }, ['subscription-behind']],
  [{ behindSeconds: 599, waiting: 1, hasFailed: true }, ['items-failing']],
  [{ behindSeconds: 600, waiting: 1, hasFailed: true }, ['subscription-behind']],
  [{ pausedSeconds: 86_399, waiting: 1, hasFailed: true }, []],
  [{ pausedSeconds: 86_400 }, ['subscription-paused']],
  [{ missed: 2 }, ['items-missed']],
])('a subscription with %j has the problems %j', (counts, kinds) => {
  expect(problemsOfSubscription({ ...IDLE, ...counts }).map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  [{ storage: { usedBytes: 80, limitBytes: 100 }, holding: { webhooks: 0 } }, []],
  [{ storage: { usedBytes: 81, limitBytes: 100 } }, ['memory null']],
  [{ storage: { usedBytes: 81, limitBytes: null } }, []],
  [{ ofRedis: [redisAway()], holding: { webhooks: 2 } }, ['redis-away null', 'webhooks-held null']],
])('the service with %j has the problems %j', (figures, keys) => {
  expect(keysOf(listOf(figures))).toEqual(keys);
});

test.each([
  [{}, 'unless you set FORGET_AFTER'],
  [{ forgetAfterMs: 1 }, 'A shorter FORGET_AFTER'],
])('with %j, each warning about memory says "%s"', (more, text) => {
  const storage = { usedBytes: 95, limitBytes: 100, ...more };
  for (const findings of [[], [{ kind: 'memory', name: null, text: 'Redis is nearly full' }]])
    expect(listOf({ storage, findings }).map((one) => one.text)).toEqual([expect.stringContaining(text)]);
});

test.each([
  ['before half of its compact size', { items: 10e6 }, []],
  ['after that', {}, ['Run "./items archive rebuild --buckets 8192"']],
  ['with more memory', { limitBytes: 2 ** 32 }, ['--buckets 16384']],
  ['without a limit', { limitBytes: null }, ['--buckets 16384']],
  ['without an archive', { hasArchive: false }, ['Set ARCHIVE_URL']],
  ['if Redis is full first', { limitBytes: 2 ** 30 }, []],
  ['if FORGET_AFTER keeps it compact', { expired: 9e6, forgotten: 9e6 }, []],
  ['if FORGET_AFTER does not', { expired: 19e6, forgotten: 9e6 }, ['--buckets 8192']],
  ['with the most buckets', { items: 400e6, limitBytes: 2 ** 36, layout: { partitions: 12, buckets: 65_536 } }, []],
])('the advice for the index %s', (_name, more, texts) => {
  const layout = { partitions: 12, buckets: 4_096 };
  const storage = { items: 11e6, expired: 0, usedBytes: 1, limitBytes: 2 ** 31, hasArchive: true, layout, ...more };
  expect(listOf({ storage }).map((one) => one.text)).toEqual(texts.map((text) => expect.stringContaining(text)));
});

describe('a source', () => {
  const hoursAgo = (hours: number): number => NOW_MS - hours * HOUR_MS;
  const wrong = (hours: number) => ({ atMs: hoursAgo(hours), reason: 'signature-wrong', count: 1, isOfSender: true });
  const after = (acceptedHours: number, hours: number) => ({
    ...wrong(hours),
    acceptedBeforeMs: hoursAgo(acceptedHours),
  });
  const MIXED = { lastEventMs: hoursAgo(1), rejections: [after(3, 2), after(5, 4), after(7, 6)] };
  const scan = { atMs: NOW_MS, reason: 'signature-missing', count: 1, isOfSender: false };
  const SHOP: SourceFacts = {
    name: 'shop',
    lastEventMs: hoursAgo(8),
    expected: null,
    rejections: [],
    recoveredMs: null,
    rejectedLastHour: 0,
    savedLateLastHour: 0,
    differingLastDay: 0,
    kept: { count: 0, valid: 0 },
  };
  const of = (facts: Partial<SourceFacts>) => problemsOfSource({ ...SHOP, ...facts }, NOW_MS);

  test.each<[string, Partial<SourceFacts>, string[]]>([
    ['no rejection', {}, []],
    ['one rejected webhook, and none accepted since', { rejections: [wrong(5)] }, ['source-rejected']],
    ['the same, and never an event', { rejections: [wrong(5)], lastEventMs: null }, ['source-rejected']],
    ['the same behind a scan', { rejections: [scan, wrong(5)], rejectedLastHour: 1 }, ['source-rejected']],
    ['an event since then', { rejections: [wrong(9)], kept: { count: 1, valid: 0 } }, []],
    ['a rejection of last week', { rejections: [wrong(170)], lastEventMs: null }, []],
    ['only a scan', { rejections: [scan], rejectedLastHour: 9 }, ['source-rejections']],
    ['rejections that were all saved', { rejectedLastHour: 9, savedLateLastHour: 9 }, []],
    ['a corrected secret', { rejections: [wrong(5)], kept: { count: 1, valid: 1 } }, ['webhooks-kept']],
    [
      'a secret that is right for some',
      { rejections: [wrong(5)], kept: { count: 2, valid: 1 } },
      ['source-rejected', 'webhooks-kept'],
    ],
    [
      'a secret that was missing',
      { rejections: [{ ...wrong(5), reason: 'secret-missing' }], kept: { count: 1, valid: 1 } },
      ['webhooks-kept'],
    ],
    ['all rejected webhooks recovered', { rejections: [wrong(5)], recoveredMs: hoursAgo(1) }, []],
    ['a rejection after that', { rejections: [wrong(1)], recoveredMs: hoursAgo(2) }, ['source-rejected']],
    [
      'only some recovered',
      { rejections: [wrong(5)], recoveredMs: hoursAgo(1), kept: { count: 1, valid: 0, oldestMs: hoursAgo(5) } },
      ['source-rejected'],
    ],
    ['rejections between accepted webhooks', MIXED, ['source-partly-rejected']],
    [
      'the same, and the last one rejected',
      { ...MIXED, lastEventMs: hoursAgo(3) },
      ['source-rejected', 'source-partly-rejected'],
    ],
    ['the same, and the second secret added', { ...MIXED, kept: { count: 3, valid: 3 } }, ['webhooks-kept']],
    ['two strays', { ...MIXED, rejections: MIXED.rejections.slice(1) }, []],
    ['none of them for a day', { ...MIXED, rejections: [after(26, 25), after(28, 27), after(30, 29)] }, []],
    [
      'a burst among accepted webhooks',
      { ...MIXED, rejections: [{ ...after(2.001, 2), count: 3 }] },
      ['source-partly-rejected'],
    ],
    [
      'a wrong secret that the sender has corrected',
      { ...MIXED, rejections: [after(7, 2), after(7, 4), after(7, 6)] },
      [],
    ],
    [
      'scans between accepted webhooks',
      { ...MIXED, rejections: MIXED.rejections.map((one) => ({ ...one, isOfSender: false })) },
      [],
    ],
    ['repeats that differ', { differingLastDay: 2 }, ['source-repeats']],
    ['a pause within its limit', { expected: { sinceMs: 0, everyMs: 8 * HOUR_MS } }, []],
    ['no event since it was added', { lastEventMs: null, expected: { sinceMs: 0, everyMs: 1 } }, ['source-quiet']],
  ])('with %s', (_name, facts, kinds) => {
    expect(of(facts).map(({ kind }) => kind)).toEqual(kinds);
  });

  test('says how many webhooks a corrected secret brings back, and then how many are valid', () => {
    const texts = [0, 214].map((valid) => of({ rejections: [wrong(1)], kept: { count: 214, valid } })[0]?.text);
    expect(texts).toEqual([
      "Source shop has rejected its last webhook (wrong signature). Compare its secret with the sender's, to get up to 214 webhooks back.",
      'Source shop: 214 of 214 rejected webhooks are valid now. Accept them before the seven days are over.',
    ]);
  });

  test.each([
    [119, '119 s'],
    [120, '2 min'],
    [7_199, '119 min'],
    [7_200, '2 h'],
    [172_799, '47 h'],
    [172_800, '2 days'],
  ])('that is overdue after %i s says so', (seconds, time) => {
    const ofSources = of({ lastEventMs: NOW_MS - seconds * 1_000, expected: { sinceMs: 0, everyMs: 60_000 } });
    const text = `Source shop: no webhook has come for ${time}.`;
    expect(listOf({ ofSources })).toMatchObject([{ kind: 'source-quiet', name: 'shop', summary: text }]);
  });
});

const problemsAfter = (hours: number | null) =>
  listOf({ backup: { at: hours && new Date(NOW_MS - hours * HOUR_MS).toISOString(), drillAt: null } });

const afterStart = (hours: number, backup: object | null = { at: null, drillAt: null }) =>
  listOf({ backup, instances: [{ startedAt: NOW_MS }, { startedAt: NOW_MS - hours * HOUR_MS }] });

test('backups are a problem after two days without one', () => {
  expect([problemsAfter(null), problemsAfter(47)]).toEqual([[], []]);
  expect(problemsAfter(73)).toMatchObject([
    { kind: 'backup', summary: 'Backups have stopped: the last one is 3 days old.' },
  ]);
  expect([afterStart(47), afterStart(49, null)]).toEqual([[], []]);
  expect(afterStart(49)).toMatchObject([{ kind: 'backup', summary: 'There is no backup yet.' }]);
});
