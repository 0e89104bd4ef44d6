// A short run of the simulations beside that of saves. The gate runs many more seeds.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { expectFirstSeedsRight, simulate, SIMULATION_TIMEOUT_MS } from '../support/simulate.ts';

vi.setConfig({ testTimeout: SIMULATION_TIMEOUT_MS });

const DIRECTED = 'test/simulation/directed.json';
const SEEDS = { archive: '8', sites: '5', moves: '5', 'saved-versions': '10', 'archived-versions': '3' };

test.concurrent.each(Object.entries(SEEDS))('the first seeds of the simulation %s keep all invariants', (name, seeds) =>
  expectFirstSeedsRight(name, seeds),
);

test.concurrent('the plans that have found defects keep all invariants', async () => {
  const { length } = JSON.parse(readFileSync(join(ROOT, DIRECTED), 'utf8'));
  const { code, output } = await simulate('--plan', DIRECTED);
  expect(output.match(/(?<=fingerprint \d+: ).*/g)).toEqual(Array.from({ length }, () => 'right'));
  expect(code).toBe(0);
});

test.concurrent('two runs of a seed are equal in every call', async () => {
  const [first, second] = await Promise.all([simulate('--seed', '25', '--all'), simulate('--seed', '25', '--all')]);
  expect(first.output).toMatch(/step:seal[^]*fingerprint[^]*sites 25, fingerprint[^]*moves 25, fingerprint/);
  expect(second).toEqual(first);
});
