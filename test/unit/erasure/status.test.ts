// A location counts as clean only on its own report of work that began after the erasure.
import { describe, expect, test } from 'vitest';
import { CLOCK_MARGIN_MS, type ErasureStatus, type StoreFacts } from '../../../src/features/erasure/status.ts';
import type { RejectedRemains } from '../../../src/features/rejected/rejected-store.ts';
import { lineOf, newHeldFile } from '../../../src/features/holding/held-file.ts';
import { LABEL, writeLabel } from '../../../src/features/holding/label.ts';
import { readErasureStatus } from '../../../src/app/erasure-status.ts';
import { nextClaim, writeClaim, writeReport } from '../../../src/features/site/site-files.ts';
import { lateWebhook } from '../../support/late-webhook.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { NO_REJECTED } from '../../support/no-rejected.ts';
import { problemOf } from '../../support/problem-of.ts';
import { createTestApp } from '../../support/test-app.ts';

const [HOUR, DAY] = [3_600_000, 86_400_000];
const AT = Date.parse('2027-01-31T12:00:00Z');
const nodes = (...times: number[]) => times.map((cleanMs, i) => ({ name: `redis-${i + 1}:6379`, cleanMs }));
const CLEAN: StoreFacts = { nowMs: AT + HOUR, sweptMs: AT + 1, nodes: nodes(AT + CLOCK_MARGIN_MS), noteMs: 8 * DAY };

type Given = Partial<StoreFacts> & {
  rejected?: Omit<RejectedRemains, 'acceptedMs'>;
  location?: MemoryFiles;
  site?: string;
  heldElsewhereSinceMs?: number;
  space?: string | null;
};

function statusOf({
  rejected = { sources: [], goneMs: 0 },
  location,
  site,
  heldElsewhereSinceMs = Infinity,
  space = '',
  ...facts
}: Given = {}) {
  const store = {
    erasureFacts: async () => ({ ...CLEAN, ...facts }),
    rejected: { ...NO_REJECTED, remains: async () => ({ ...rejected, acceptedMs: 0 }) },
  };
  return readErasureStatus({ store, holdingLocation: location, site, heldElsewhereSinceMs }, { atMs: AT, space });
}

const pendingIn = ({ locations }: ErasureStatus): string[] =>
  locations.filter(({ state }) => state === 'pending').map(({ kind, name }) => name ?? kind);
const stateOf = async (kind: string, given: Given) =>
  (await statusOf(given)).locations.find((location) => location.kind === kind);

async function labelled(): Promise<MemoryFiles> {
  const location = new MemoryFiles();
  await writeLabel(location, 'ours');
  return location;
}

test('webhooks from before that another machine holds keep it pending', async () => {
  const location = await labelled();
  const states = [AT - 1, AT + HOUR].map((ms) => stateOf('held-webhooks', { location, heldElsewhereSinceMs: ms }));
  expect(await Promise.all(states)).toMatchObject([{ state: 'pending' }, { state: 'done' }]);
});

test.each<[string, Given, string[]]>([
  ['all have reported', {}, []],
  ['there is no archive', { sweptMs: null }, []],
  ['no sweep has reported', { sweptMs: 0 }, ['archive']],
  ['the sweep began with the erasure', { sweptMs: AT }, ['archive']],
  ['one node is silent', { nodes: nodes(AT + HOUR, 0) }, ['redis-2:6379']],
  ['a rewrite is within the margin', { nodes: nodes(AT + CLOCK_MARGIN_MS - 1) }, ['redis-1:6379']],
  ['reports are from the future', { sweptMs: AT + DAY, nodes: nodes(AT + DAY) }, ['archive', 'redis-1:6379']],
  [
    'rejected webhooks are kept',
    { rejected: { sources: [{ name: 'shop', count: 2 }], goneMs: 0 } },
    ['rejected-webhooks'],
  ],
  ['they left after the rewrite', { rejected: { sources: [], goneMs: AT + 60_000 } }, ['rejected-webhooks']],
  ['they left before the rewrite', { rejected: { sources: [], goneMs: AT + 60_000 }, nodes: nodes(AT + HOUR) }, []],
  ['nobody remembers when they left', { nowMs: AT + 20 * DAY, nodes: nodes(AT + 6 * DAY) }, ['rejected-webhooks']],
  [
    'only later ones have left',
    { nowMs: AT + 20 * DAY, nodes: nodes(AT + 8 * DAY), rejected: { sources: [], goneMs: AT + 19 * DAY } },
    [],
  ],
])('what is pending if %s', async (_, given, pending) => {
  const status = await statusOf(given);
  expect([pendingIn(status), status.isComplete]).toEqual([pending, pending.length === 0]);
});

test('a managed Redis is out of reach, and never done', async () => {
  const { locations, isComplete } = await statusOf({ nodes: null });
  expect(locations.filter(({ kind }) => kind.includes('redis'))).toMatchObject([{ state: 'out-of-reach' }]);
  expect(isComplete).toBe(true);
});

test('a node says when it is due, and after that what to look for', async () => {
  const dueAt = '2027-02-01T12:00:00.000Z';
  expect(await stateOf('redis-node', { nodes: nodes(0) })).toMatchObject({
    dueAt,
    detail: expect.stringContaining('daily'),
  });
  expect((await stateOf('redis-node', { nodes: nodes(0), nowMs: AT + DAY + 1 }))?.detail).toContain('REDIS_REWRITE');
});

test('the notes are done only when archive and nodes were cleaned after their eight days', async () => {
  const [early, late] = [AT + 8 * DAY, AT + 9 * DAY];
  const notes = async (sweptMs: number, rewrittenMs: number) =>
    (await stateOf('notes', { nowMs: late, sweptMs, nodes: nodes(rewrittenMs) }))?.state;
  expect([await notes(early, late), await notes(late, early), await notes(late, late)]).toEqual([
    'retained',
    'retained',
    'done',
  ]);
});

async function holding(source: string, receivedMs: number): Promise<MemoryFiles> {
  const location = await labelled();
  const { file, bytes } = newHeldFile([lineOf({ ...lateWebhook('order', receivedMs), source })], 'ours');
  await location.write(file.name, bytes);
  return location;
}

describe('held webhooks', () => {
  test.each([
    ['shop', AT, '', 'pending'],
    ['shop', AT + HOUR, '', 'done'],
    ['acme/shop', AT, 'acme', 'pending'],
    ['acme/shop', AT, null, 'pending'],
    ['acme/shop', AT, '', 'done'],
    ['acme/shop', AT, 'other', 'done'],
  ])('of %s at %i are for the space %j %s', async (source, receivedMs, space, state) => {
    expect(await stateOf('held-webhooks', { location: await holding(source, receivedMs), space })).toMatchObject({
      state,
    });
  });

  test('a volume that is not mounted leaves them and the standby pending', async () => {
    const location = await labelled();
    await location.remove(LABEL);
    expect(pendingIn(await statusOf({ location, site: 'a' }))).toEqual(['standby', 'held-webhooks']);
  });
});

test('a standby is done when its copy has followed a later sweep, whenever it has copied', async () => {
  const location = await labelled();
  const at = new Date(AT + HOUR).toISOString();
  const swept = (ms: number) => ({ at, failure: null, sweptAt: new Date(ms).toISOString() });
  await writeReport(location, { site: 'a', copy: null });
  await writeReport(location, { site: 'of-release-5', copy: { at, failure: null } });
  await writeReport(location, { site: 'behind', copy: swept(AT) });
  await writeReport(location, { site: 'current', copy: swept(AT + 1) });
  expect(pendingIn(await statusOf({ location, site: 'a' }))).toEqual(['behind', 'of-release-5']);
  await writeClaim(location, nextClaim(null, 'behind', 'abc'));
  expect(pendingIn(await statusOf({ location, site: 'behind' }))).toEqual(['of-release-5']);
});

test('a space learns neither names nor numbers of nodes and sites', async () => {
  const location = await labelled();
  await writeReport(location, { site: 'frankfurt', copy: { at: new Date(AT).toISOString(), failure: null } });
  const status = await statusOf({ location, site: 'a', space: 'acme', nodes: nodes(AT + HOUR, 0, 0) });
  expect(pendingIn(status)).toEqual(['redis-node', 'standby']);
  expect(JSON.stringify(status)).not.toMatch(/redis-\d|frankfurt/);
});

test('the route is about now or about a time, but not about the future', async () => {
  await using service = await createTestApp();
  const now = (await service.get('/v1/erasure')).json<ErasureStatus>();
  expect(now).toMatchObject({ at: now.checkedAt, isComplete: false });
  const earlier = await service.get('/v1/erasure?at=2020-01-31T13:00:00%2B01:00');
  expect(earlier.json()).toMatchObject({ at: '2020-01-31T12:00:00.000Z' });
  for (const at of ['2999-01-01T00:00:00Z', '9999-12-31T23:59:59-10:00', 'yesterday', '', '2020-01-31']) {
    const { errors } = problemOf(await service.get(`/v1/erasure?at=${at}`), 422, 'validation-failed');
    expect(errors).toMatchObject([{ parameter: 'at' }]);
  }
});
