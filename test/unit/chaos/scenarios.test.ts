// Runs without an effect are void.
import { expect, test } from 'vitest';
import { Dice } from '../../../chaos/load/dice.ts';
import type { Evidence } from '../../../chaos/faults/evidence.ts';
import { renderMemory } from '../../../chaos/faults/memory.ts';
import { parseChaosFlags } from '../../../chaos/suite/flags.ts';
import { renderTable, tableRows } from '../../../chaos/suite/report.ts';
import { select } from '../../../chaos/suite/selection.ts';
import { POINTS } from '../../../chaos/system/archiver/signals.ts';
import type { Result } from '../../../release/results.ts';
import { FAULT_POINTS } from '../../../src/archiver/context.ts';
import { missingSigns } from '../../../chaos/scenarios/scenario.ts';
import { SCENARIOS } from '../../../chaos/scenarios/all.ts';

const NOTHING: Evidence = {
  unconfirmed: 0,
  locksLost: 0,
  replayed: 0,
  saved: 0,
  reconnects: 0,
  masterChanges: 0,
  failovers: 0,
  reasons: {},
  facts: new Set(),
};

test('every scenario has a name of its own, and is void when nothing happened', () => {
  expect(new Set(SCENARIOS.map(({ name }) => name)).size).toBe(SCENARIOS.length);
  expect(SCENARIOS.filter((scenario) => missingSigns(scenario, NOTHING).length === 0)).toEqual([]);
});

const picks = (seed: number): string => new Dice(seed).shuffle('abcdefgh'.split('')).join('');

test('the same seed makes the same choices', () => {
  expect(picks(7)).toEqual(picks(7));
  expect(picks(7)).not.toEqual(picks(8));
  expect(new Set(picks(7))).toEqual(new Set('abcdefgh'));
});

test('invalid flags are rejected by name', () => {
  expect(() => parseChaosFlags(['--only', 'master-kil'])).toThrow('There is no scenario "master-kil"');
  expect(() => parseChaosFlags(['--control', 'acks-2'])).toThrow('--control must be one of acks-0');
  expect(() => parseChaosFlags(['--rate', '5'])).toThrow('--rate must be a whole number from 10');
  expect(() => parseChaosFlags(['--part', '3/2'])).toThrow('--part must be like 1/2');
  expect(parseChaosFlags(['--only', 'master-kill, minority']).only).toEqual(['master-kill', 'minority']);
});

test('the table shows skipped scenarios and the reason', () => {
  expect(renderTable(tableRows([], [{ name: 'minority', why: 'needs more' }]))).toContain('not run: needs more');
});

function namesWith(...args: string[]): string[] {
  const { scenarios, controls } = select(parseChaosFlags(['--with-controls', ...args]), { of: () => null });
  return [...scenarios.map(({ name }) => name), ...controls];
}

test.each(['1', '3'])('with %s masters, two halves have each scenario and control once', (shards) => {
  const halves = ['1/2', '2/2'].map((part) => namesWith('--shards', shards, '--part', part));
  expect(halves.flat().toSorted()).toEqual(namesWith('--shards', shards).toSorted());
  for (const half of halves) expect(half.length).toBeGreaterThan(10);
});

test('the long run needs its name, and runs alone', () => {
  expect(namesWith()).not.toContain('mixed');
  expect(namesWith('--only', 'mixed')).toContain('mixed');
  expect(parseChaosFlags(['--only', 'mixed']).minutes).toBe(60);
  expect(() => parseChaosFlags(['--only', 'mixed,master-kill'])).toThrow('runs alone');
});

test('memory is level after a warm-up and with peaks, but not if it grows or was not measured', () => {
  const curves: Record<string, (n: number) => number> = {
    warming: (n) => Math.min(200, 100 + 3 * n),
    peaking: (n) => (n % 5 === 0 ? 10 * n : 100),
    leaking: (n) => 100 + n,
  };
  const samples = Object.entries(curves).flatMap(([name, curve]) =>
    Array.from({ length: 100 }, (_, n) => ({ name, at: n / 100, megabytes: curve(n) })),
  );
  const ended = { name: 'ended', at: 0.6, megabytes: 100 };
  expect(renderMemory([...samples, ended]).at(-1)).toBe('Memory is NOT level: leaking, ended.');
});

const of = (name: string) =>
  name === 'chaos master-kill --shards 1 --rate 50' ? ({ verdict: 'dead' } as Result) : null;

const chosen = (...args: string[]) => {
  const { scenarios, decided } = select(parseChaosFlags(['--only', 'master-kill,instance-kill', ...args]), { of });
  return [...scenarios.map(({ name }) => name), ...decided.map(({ verdict }) => verdict)];
};

test('what has a verdict runs only with --again, and stays in its part', () => {
  expect(chosen()).toEqual(['instance-kill', 'dead']);
  expect(chosen('--part', '1/2')).toEqual(['dead']);
  expect(chosen('--again')).toEqual(['master-kill', 'instance-kill', 'dead']);
  expect(chosen('--instances', '4')).toEqual(['master-kill', 'instance-kill']);
  expect(chosen('--shards', '3')).toEqual(['master-kill', 'instance-kill']);
});

test('archivers are killed and frozen at each of their fault points', () => {
  expect(POINTS).toEqual(expect.arrayContaining([...FAULT_POINTS]));
});
