// When the keeper helps a replica that the Sentinels do not promote.
import { expect, test } from 'vitest';
import { LateFailover } from '../../../src/keeper/late-failover.ts';

const NODES = ['a', 'b', 'c'];

const answer = (masterSilentMs: number, isDown: boolean) => ({
  master: 'a',
  nodes: new Map([['a', { isDown, priority: null, infoAgeMs: 0 }]]),
  isFailingOver: false,
  isInTilt: false,
  masterSilentMs,
});

/** A poll at this second. `silentSeconds`: for how long the master has been silent for each Sentinel. */
function poll(second: number, silentSeconds: number[] | null) {
  return {
    askedAtMs: second * 1_000,
    confirmed: silentSeconds === null ? { master: 'a', role: { offset: 1, replicas: new Map() } } : null,
    known: new Set(NODES),
    answers: (silentSeconds ?? [0, 0, 0]).map((seconds) => answer(seconds * 1_000, silentSeconds !== null)),
    voters: 3,
    inSync: { sinceMs: (node: string) => (node === 'b' ? 0 : null) },
  };
}

/** The helped replicas at each poll. The master responded last at second 0, and the Sentinels respond from second 30 on. */
function helped(silentSeconds: (second: number) => number[]): string[] {
  const late = new LateFailover();
  late.update(poll(0, null));
  return [30, 40, 44, 45, 46].map((second) => late.update(poll(second, silentSeconds(second)))?.replicas.join() ?? '-');
}

test('helps a replica that was in sync when the master died, after 15 s without a failover', () => {
  expect(helped((second) => [second, second, second])).toEqual(['-', '-', '-', 'b', '-']);
});

test('does nothing if a Sentinel saw the master later than the keeper, because the replica may have missed saves', () => {
  expect(helped((second) => [second, second, second - 10])).toEqual(['-', '-', '-', '-', '-']);
});

test('does nothing without a majority of the Sentinels', () => {
  expect(helped((second) => [second])).toEqual(['-', '-', '-', '-', '-']);
});

test.each([
  [2, undefined],
  [3, ['b']],
])('with %i of four Sentinels, the helped replicas are %j', (count, replicas) => {
  const late = new LateFailover();
  const look = (second: number) => ({
    ...poll(
      second,
      Array.from({ length: count }, () => second),
    ),
    voters: 4,
  });
  late.update(poll(0, null));
  late.update(look(30));
  expect(late.update(look(45))?.replicas).toEqual(replicas);
});

test.each([
  ['do not report the master as down', { nodes: new Map() }],
  ['name another master', { master: 'c', nodes: new Map([['c', { isDown: true, priority: null, infoAgeMs: 0 }]]) }],
  ['are in a failover', { isFailingOver: true }],
])('does nothing while the Sentinels %s', (_name, change) => {
  const late = new LateFailover();
  late.update(poll(0, null));
  const results = [30, 60].map((second) => {
    const look = poll(second, [second, second, second]);
    return late.update({ ...look, answers: look.answers.map((one) => ({ ...one, ...change })) });
  });
  expect(results).toEqual([null, null]);
});

test('helps although the Sentinels saw the master a moment after the keeper', () => {
  expect(helped((second) => [second - 1, second - 1, second - 1])).toEqual(['-', '-', '-', 'b', '-']);
});

test('does nothing while one Sentinel is in a failover', () => {
  const late = new LateFailover();
  late.update(poll(0, null));
  const results = [30, 60].map((second) => {
    const look = poll(second, [second, second, second]);
    return late.update({ ...look, answers: look.answers.with(0, { ...look.answers[0]!, isFailingOver: true }) });
  });
  expect(results).toEqual([null, null]);
});

test('does nothing while the master responds to the keeper, although the Sentinels report it as down', () => {
  const late = new LateFailover();
  const { confirmed } = poll(0, null);
  const results = [0, 30, 60].map((second) => late.update({ ...poll(second, [5, 5, 5]), confirmed }));
  expect(results).toEqual([null, null, null]);
});

test('waits again for the whole time after the master was back', () => {
  const late = new LateFailover();
  const looks = [poll(0, null), poll(1, [1, 1, 1]), poll(10, null), poll(20, [10, 10, 10]), poll(35, [25, 25, 25])];
  expect(looks.map((look) => late.update(look))).toEqual([null, null, null, null, { master: 'a', replicas: ['b'] }]);
});
