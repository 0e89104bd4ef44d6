// A file of 100,000 lines with duplicates goes through the whole system, while the import is killed again and again.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readState } from '../../client/cli/import-state.ts';
import { waitFor } from '../../stack/wait.ts';
import { listAll } from '../support/http-load.ts';
import { startItems } from '../support/items-command.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const LINES = 100_000;
const DIFFERENT = 80_000;
/** Invalid lines, one in a thousand. */
const isBad = (n: number): boolean => n % 1_000 === 500;
const BAD = LINES / 1_000;

const path = join(temporaryFolder('import'), 'dump.ndjson');
const lines = Array.from({ length: LINES }, (_, n) =>
  isBad(n) ? `{"contents":${n}}` : JSON.stringify({ content: `line ${n % DIFFERENT}` }),
);
await writeFile(path, `${lines.join('\n')}\n`);
const stack = await openStack({ instances: 2, downAfterMs: 1_000 });

/** The number of lines with a result, according to the state file. */
async function linesDone(): Promise<number> {
  return (await readState(`${path}.items-import.json`))?.lines ?? 0;
}

test('an import that is killed, and loses an instance and the master, ends with the right totals', async () => {
  for (const share of [0.2, 0.5]) {
    const { process: command, ended } = startItems(stack.url, ['import', path, '--quiet']);
    await waitFor(async () => (await linesDone()) > LINES * share, { what: `${share} imported` });
    command.kill('SIGKILL');
    expect(await ended).toMatchObject({ signal: 'SIGKILL' });
    expect(await linesDone()).toBeLessThan(LINES);
  }
  const { ended } = startItems(stack.url, ['import', path, '--json']);
  await waitFor(async () => (await linesDone()) > LINES * 0.6, { what: '0.6 imported' });
  const [first] = stack.instances;
  const master = await stack.redis.masterNode();
  await Promise.all([first?.kill(), master.kill()]);
  await waitFor(async () => (await stack.redis.masterNode()) !== master, { what: 'there was no failover' });
  await Promise.all([first?.start(), master.start()]);
  const { code, stdout, stderr } = await ended;
  expect({ code, stderr }).toMatchObject({ code: 1 });
  const { saved, replayed, ...totals } = JSON.parse(stdout) as Record<string, number>;
  const bad = Array.from({ length: DIFFERENT }, (_, n) => n).filter(isBad);
  // Both lines of a content are invalid or none, because 80,000 is a multiple of 1,000.
  const stored = DIFFERENT - bad.length;
  expect((saved ?? 0) + (replayed ?? 0)).toBe(stored);
  expect(totals).toMatchObject({ finished: true, lines: LINES, duplicates: LINES - BAD - stored, failed: BAD });
  // Earlier runs had not reported all saved items.
  expect(replayed).toBeGreaterThan(0);

  const items = await listAll(stack.url);
  expect(items.length).toBe(stored);
  expect(new Set(items.map(({ content }) => content)).size).toBe(stored);
});
