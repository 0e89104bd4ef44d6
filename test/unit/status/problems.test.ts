// What the status lists as needing a person.
import { expect, test } from 'vitest';
import { problemsIn } from '../../../src/status/problems.ts';

const NOW_MS = 1_800_000_000_000;
const problemsOf = (figures: object) =>
  problemsIn({ at: NOW_MS, instances: [], sources: [], subscriptions: [], ...figures });

test('a problem that several instances report is listed once, with the source that it names', () => {
  const problems = ['Redis evicts keys.', 'Source shop: its secret is missing.'];
  expect(problemsOf({ instances: [{ problems }, { problems }] })).toEqual([
    { kind: 'setup', name: null, text: problems[0] },
    { kind: 'source', name: 'shop', text: problems[1] },
  ]);
});

test.each([
  [119, '119 s'],
  [120, '2 min'],
  [7_199, '119 min'],
  [7_200, '2 h'],
  [172_799, '47 h'],
  [172_800, '2 days'],
])('only a source that is overdue is listed: after %i s', (seconds, time) => {
  const lastAt = NOW_MS - seconds * 1_000;
  const sources = [
    { name: 'late', lastAt, expectEveryMs: 60_000 },
    { name: 'in-time', lastAt, expectEveryMs: seconds * 1_000 },
    { name: 'not-watched', lastAt },
  ];
  expect(problemsOf({ sources })).toEqual([
    { kind: 'source', name: 'late', text: `Source late: no webhook has come for ${time}.` },
  ]);
});

test('a subscription is listed for its problem and for its parked items', () => {
  const subscriptions = [
    { name: 'good', problem: null, parked: 0 },
    { name: 'crm', problem: 'The receiver is down.', parked: 1 },
    { name: 'erp', problem: null, parked: 1_200 },
  ];
  expect(problemsOf({ subscriptions })).toEqual([
    { kind: 'subscription', name: 'crm', text: 'Subscription crm: The receiver is down.' },
    { kind: 'parked', name: 'crm', text: 'Subscription crm: 1 item is parked.' },
    { kind: 'parked', name: 'erp', text: 'Subscription erp: 1,200 items are parked.' },
  ]);
});
