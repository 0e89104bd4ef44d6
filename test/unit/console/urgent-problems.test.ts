// The order of the problems above the list of events.
import { expect, test } from 'vitest';
import type { OpenProblem } from '../../../client/index.ts';
import { byUrgency } from '../../../console/src/events/urgent-problems.ts';
import { problemsOf } from '../../../console/src/overview/problems.ts';

const having = (...kinds: string[]) =>
  kinds.map((kind) => ({ name: kind, problems: [{ kind, name: kind } as OpenProblem] }));
const of = (name: string, ...kinds: string[]) => ({ problems: kinds.map((kind) => ({ kind, name }) as OpenProblem) });

test('a handler that is down comes first, and rejected requests last', () => {
  const subscriptions = having('items-parked', 'items-failing', 'items-missed', 'subscription-stopped');
  const sources = having('source-rejections', 'unknown-source', 'source-quiet', 'source-rejected', 'source-repeats');
  expect(byUrgency(subscriptions, sources).map(({ kind }) => kind)).toEqual([
    'subscription-stopped',
    'items-parked',
    'items-missed',
    'items-failing',
    'source-rejected',
    'source-quiet',
    'unknown-source',
    'source-rejections',
  ]);
});

test('a stopped subscription is named once, and not again for the events that wait', () => {
  const subscriptions = [of('erp', 'subscription-stopped', 'subscription-behind'), of('crm', 'items-failing')];
  expect(byUrgency(subscriptions, [])).toEqual([
    { kind: 'subscription-stopped', name: 'erp' },
    { kind: 'items-failing', name: 'crm' },
  ]);
});

test('the overview, too, has an endpoint that is down above wrong signatures', () => {
  const problems = problemsOf(
    null,
    having('subscription-stopped'),
    having('source-rejected'),
    having('client-rejected'),
  );
  expect(problems[0]?.kind).toBe('subscription-stopped');
});
