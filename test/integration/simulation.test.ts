// A short run of the simulations. Each needs a process of its own, because it replaces the clock. The gate runs many more seeds.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { CONTROLS, edited } from '../simulation/controls.ts';
import CATCHERS from '../simulation/guards/catchers.json' with { type: 'json' };
import { NO_GUARDS } from '../simulation/guards/exclusions.ts';
import { candidatesIn, guardsIn } from '../simulation/guards/find.ts';
import { SURVIVORS } from '../simulation/guards/survivors.ts';

// They only compute, so on a busy machine they take longer than any wait.
vi.setConfig({ testTimeout: 900_000 });

const DIRECTED = 'test/simulation/directed.json';

/** The server of `REDIS_SERVER`, or else the one in the PATH. */
const simulate = (...args: string[]): Promise<{ code: unknown; output: string }> =>
  new Promise((resolve) => {
    const options = { cwd: ROOT, maxBuffer: 64 * 1024 * 1024 };
    execFile(process.execPath, ['test/simulation/main.ts', ...args], options, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (error.code ?? error.signal), output: stdout + stderr }),
    );
  });

test.concurrent.each(
  Object.entries({
    archive: '8',
    saves: '20',
    sites: '5',
    moves: '5',
    'saved-versions': '10',
    'archived-versions': '3',
  }),
)('the first seeds of the simulation %s keep all invariants', async (name, seeds) => {
  const { code, output } = await simulate('--only', name, '--from', '1', '--seeds', seeds);
  expect({ code, output }).toEqual({ code: 0, output: expect.stringContaining(`${name}: 0 of ${seeds} seeds`) });
});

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

test.each(Object.entries(CONTROLS))('the control %s still fits the product', (_, { edits }) => {
  for (const edit of edits) expect(edited(ROOT, edit)).not.toBe(readFileSync(join(ROOT, edit.file), 'utf8'));
});

test('the lists of excluded, surviving and caught guards still fit the product', () => {
  const [candidates, guards] = [candidatesIn(ROOT), guardsIn(ROOT)].map((all) => all.map(({ name }) => name));
  const [excluded, surviving] = [NO_GUARDS, SURVIVORS].map((byReason) => Object.values(byReason).flat());
  expect(excluded?.filter((start) => !candidates?.some((name) => name.startsWith(start)))).toEqual([]);
  expect(surviving?.filter((name) => !guards?.includes(name))).toEqual([]);
  expect(Object.keys(CATCHERS).toSorted(), 'run npm run simulate:guards -- --remember').toEqual(guards?.toSorted());
});
