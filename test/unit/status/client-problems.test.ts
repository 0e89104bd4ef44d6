// When a client has a problem, and how that ends.
import { expect, test } from 'vitest';
import { endingOf, type Seen } from '../../../src/features/notices/endings.ts';
import { type ClientFacts, problemsOfClient } from '../../../src/features/status/client-problems.ts';

const hour = (n: number): number => 1_800_000_000_000 + 3_600_000 * n;
const INVALID = { atMs: hour(-8), status: 422, reason: 'validation-failed', detail: '/content is missing', count: 3 };
const NONE = { differing: 0, placeholders: 0 };
const FACTS: ClientFacts = {
  name: 'job',
  lastEventMs: hour(-1),
  expected: null,
  rejections: [INVALID],
  recent: { all: 0, invalid: 0 },
  losses: { hour: NONE, day: NONE },
};
const only = (rejection: object) => ({ lastEventMs: null, rejections: [{ ...INVALID, ...rejection }] });

test.each<[string, Partial<ClientFacts>, string[]]>([
  ['it was accepted since', {}, []],
  ['one in a hundred is invalid', { recent: { all: 300, invalid: 3 } }, ['client-rejected']],
  ['fewer are', { recent: { all: 301, invalid: 3 } }, []],
  ['two strays', { recent: { all: 2, invalid: 2 } }, []],
  ['its run of last night was rejected', only({}), ['client-rejected']],
  ['that was three days ago', only({ atMs: hour(-72) }), []],
  ['that was a stranger', { ...only({}), name: '_unknown' }, []],
  ['Redis was down', only({ status: 503, reason: 'store-unavailable' }), []],
  ['it was asked to slow down', only({ status: 429, reason: 'rate-limited' }), []],
  ['it loses items', { losses: { hour: { ...NONE, differing: 5 }, day: NONE } }, ['client-loses-items']],
  ['it did last night', { losses: { hour: NONE, day: { ...NONE, placeholders: 5 } } }, ['client-repeats']],
  ['a few differ', { losses: { hour: { ...NONE, differing: 4 }, day: { ...NONE, differing: 4 } } }, []],
  ['it is late', { expected: { sinceMs: hour(-1), everyMs: 3_599_000 } }, ['client-quiet']],
  ['it is in time', { expected: { sinceMs: hour(-1), everyMs: 3_600_000 } }, []],
])('%s', (_what, facts, kinds) => {
  expect(problemsOfClient({ ...FACTS, ...facts }, hour(0)).map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  ['client-rejected', 'resolved', 'later items were accepted', FACTS],
  ['client-rejected', 'closed', 'only the rest of that run was', { ...FACTS, lastEventMs: hour(-8) + 5 }],
  ['client-rejected', 'closed', 'its API keys were revoked', null],
  ['client-loses-items', 'closed', 'an hour has passed', FACTS],
  ['client-quiet', 'resolved', 'an item came', FACTS],
  ['client-quiet', 'closed', 'none came', { ...FACTS, lastEventMs: hour(-30) }],
] as const)('%s is %s if %s', async (kind, state, _why, facts) => {
  const gone = { kind, name: 'job', summary: '', path: '', sinceMs: hour(-9), goneMs: hour(0) };
  expect(await endingOf(gone, { client: async () => facts } as unknown as Seen)).toMatchObject({ state });
});
