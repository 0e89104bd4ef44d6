// The model of the fence, with a few seeds. The gate plays thousands.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { CONTROLS } from '../fence-model/controls.ts';

async function model(...args: string[]): Promise<string> {
  const running = promisify(execFile)(process.execPath, [join(import.meta.dirname, '../fence-model/main.ts'), ...args]);
  return (await running.catch((error: { stdout: string; stderr: string }) => ({ stdout: error.stdout + error.stderr })))
    .stdout;
}

test('no order of faults makes a master acknowledge a save while it lacks an earlier one', async () => {
  expect(await model('--seeds', '150', '--from', '1')).toMatch(/^150 seeds from 1: \d{3,} levels, \d{4,} saves\n$/);
});

test('without any one of its rules, it loses an item', async () => {
  const lines = (await model('--control', 'all', '--from', '1')).trim().split('\n');
  expect(lines.map((line) => line.replace(/: red .*/, ''))).toEqual(Object.keys(CONTROLS));
});
