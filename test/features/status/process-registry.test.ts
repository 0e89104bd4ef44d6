// Which processes the registry misses, and which changes raise no alarm.
import { beforeEach, expect, test, vi } from 'vitest';
import type { RollCall } from '../../../src/features/status/report.ts';
import { ProcessRegistry } from '../../../src/features/status/process-registry.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(() => useFakeTime());

/** The process registry of the instance `a`. The instances in `running` report every second, by their id. */
function deployment(wanted: RollCall['wanted'], ...names: string[]) {
  const registry = new ProcessRegistry('a');
  const running = new Map(names.map((name) => [name.split('@')[0] ?? '', name]));
  const calls = new Map([[names[0]?.split('@')[1] ?? '', { wanted, found: [] as RollCall['found'] }]]);
  const report = (id: string, state: string): void =>
    registry.hear(JSON.stringify({ id, name: running.get(id), state, waiting: 0, past: [] }));
  const problems = (): string[] => registry.problems().map(({ kind, name }) => `${kind} ${name}`);
  let second = 0;
  return {
    processRegistry: registry,
    running,
    calls,
    problems,
    stop: (id: string): void => {
      report(id, 'draining');
      running.delete(id);
    },
    /** Returns every problem that was seen meanwhile. */
    pass: (seconds: number, hasRedis = true): string[] => {
      const seen = new Set<string>();
      for (let left = seconds; left > 0; left--) {
        vi.advanceTimersByTime(1_000);
        if (hasRedis) for (const id of running.keys()) report(id, 'ready');
        if (second++ % 10 === 0) for (const [machine, call] of calls) registry.note({ of: 'a', machine, ...call });
        for (const one of problems()) seen.add(one);
      }
      return [...seen];
    },
  };
}

const keepers = (...states: boolean[]): RollCall['found'] =>
  states.map((responds, i) => ({ role: 'keeper', name: `keeper-${i + 1}`, responds }));

test('a killed instance is named, also beyond the configured number, until an hour has passed', () => {
  const { processRegistry: registry, running, pass, problems } = deployment({ instance: 2 }, 'a', 'b', 'c', 'd');
  pass(5);
  running.delete('d');
  expect(pass(25)).toEqual([]);
  expect(pass(3_000)).toEqual(['instance-silent d']);
  expect(registry.roles()).toEqual([{ role: 'instance', running: 3, wanted: 4, missing: ['d'] }]);
  pass(600);
  expect([problems(), registry.roles()]).toMatchObject([[], [{ running: 3, wanted: 3 }]]);
});

test.each(['killed', 'stopped'])('fewer than configured stays one problem, if the instance was %s', (how) => {
  const { processRegistry: registry, running, stop, pass, problems } = deployment({ instance: 2 }, 'a', 'b');
  pass(5);
  if (how === 'killed') running.delete('b');
  else stop('b');
  pass(60);
  expect(registry.problems()).toMatchObject([{ text: expect.stringMatching(/instance b is silent|Missing: b\./) }]);
  pass(2 * 3_600);
  expect(registry.problems()).toMatchObject([{ kind: 'process-missing', summary: 'Only 1 of 2 instances runs.' }]);
  running.set('b2', 'b');
  pass(1);
  expect(problems()).toEqual([]);
});

test('a replaced container raises no alarm, and one new instance replaces only one', () => {
  const { running, pass } = deployment({ instance: 2 }, 'a', 'b', 'c', 'd');
  pass(5);
  running.delete('b');
  pass(1);
  running.set('new', 'new');
  expect(pass(120)).toEqual([]);
  running.delete('c');
  running.delete('d');
  pass(10);
  running.set('d2', 'd');
  expect(pass(120)).toEqual(['instance-silent c']);
});

test('an update, autoscaling and scaling down raise no alarm', () => {
  const { processRegistry: registry, running, calls, stop, pass } = deployment({ instance: 2 }, 'a', 'b');
  const seen = pass(5);
  for (let i = 0; i < 600; i++) {
    running.set(`pod-${i}`, `pod-${i}`);
    seen.push(...pass(2));
    stop(i === 0 ? 'b' : `pod-${i - 1}`);
  }
  stop('pod-599');
  seen.push(...pass(20));
  calls.set('', { wanted: { instance: 1 }, found: [] });
  expect([...seen, ...pass(120)]).toEqual([]);
  expect(registry.roles()).toEqual([{ role: 'instance', running: 1, wanted: 1, missing: [] }]);
});

test('a new number of instances ends the wait for a killed one', () => {
  const { running, calls, pass, problems } = deployment({ instance: 3 }, 'a', 'b', 'c');
  pass(5);
  running.delete('c');
  expect(pass(60)).toEqual(['instance-silent c']);
  calls.set('', { wanted: { instance: 2 }, found: [] });
  pass(10);
  expect(problems()).toEqual([]);
});

test('without Redis no instance counts as missing, nor afterwards one that has left meanwhile', () => {
  const { running, pass } = deployment({ instance: 2 }, 'a', 'b', 'c');
  pass(5);
  running.delete('c');
  expect([...pass(600, false), ...pass(120)]).toEqual([]);
});

test('an instance that was never ready is not missed', () => {
  const { processRegistry: registry, pass } = deployment({ instance: 1 }, 'a');
  registry.hear(JSON.stringify({ id: 'x', name: 'x', state: 'starting', waiting: 0 }));
  expect(pass(120)).toEqual([]);
});

test.each([
  ['stopped', keepers(true), 'Only 1 of 2 keepers runs. Missing: keeper-2.'],
  ['frozen', keepers(false, true), 'Only 1 of 2 keepers runs. Missing: keeper-1.'],
  ['frozen beyond the configured number', keepers(true, true, false), 'Only 2 of 3 keepers run. Missing: keeper-3.'],
  ['the last one', [], /^No keeper runs\. Missing: keeper-1, keeper-2\. Without a keeper/],
])('a keeper that is %s is named within a minute, also without Redis', (_, found, summary) => {
  const wanted = { instance: 1, keeper: 2 };
  const { processRegistry: registry, calls, pass } = deployment(wanted, 'a');
  calls.set('', { wanted, found: found.length === 3 ? keepers(true, true, true) : keepers(true, true) });
  pass(5);
  calls.set('', { wanted, found });
  expect([pass(40, false), pass(20, false)]).toEqual([[], ['process-missing keeper']]);
  expect(registry.problems()[0]?.summary).toMatch(summary);
});

test('a keeper that starts slowly beside the configured ones is no problem', () => {
  const { calls, pass } = deployment({}, 'a');
  calls.set('', { wanted: { keeper: 2 }, found: keepers(true, true, false) });
  expect(pass(300)).toEqual([]);
});

test('each machine needs its own processes, and one without instances is forgotten after an hour', () => {
  const wanted = { instance: 2, keeper: 1 };
  const {
    processRegistry: registry,
    calls,
    stop,
    pass,
    problems,
  } = deployment(wanted, 'a@1', 'b@1', 'c@1', 'd@2', 'e@2');
  for (const machine of ['1', '2']) calls.set(machine, { wanted, found: keepers(true) });
  expect(pass(60)).toEqual([]);
  stop('d');
  expect(pass(60)).toEqual(['process-missing instance@2']);
  expect(registry.roles()).toMatchObject([
    { running: 4, wanted: 5, missing: ['d@2'] },
    { running: 2, wanted: 2 },
  ]);
  stop('e');
  calls.delete('2');
  pass(60);
  expect(registry.problems()).toMatchObject([{ summary: 'No instance runs on 2. Missing: e@2, d@2.' }]);
  pass(3_600);
  expect(problems()).toEqual([]);
});

test('the instance with the lowest id makes the roll call of its machine, until it falls silent', () => {
  const registry = new ProcessRegistry('b');
  const hear = (of: string, machine: string) => registry.hear(JSON.stringify({ of, machine, wanted: {}, found: [] }));
  hear('c', '1');
  hear('a', '2');
  expect([registry.isCallerOn('1'), registry.isCallerOn('2')]).toEqual([true, false]);
  vi.advanceTimersByTime(16_000);
  expect(registry.isCallerOn('2')).toBe(true);
});
