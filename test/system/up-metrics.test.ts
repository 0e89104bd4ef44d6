// Without Docker, too, one port has the metrics of all processes.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { readSeries } from '../support/metrics-text.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

test.each([
  { flags: ['--small'], jobs: ['archiver', 'items', 'push'] },
  { flags: ['--instances', '2'], jobs: ['archiver', 'items', 'items', 'keeper', 'push', 'push'] },
])('npm run up $flags serves the metrics of $jobs beside its status page', async ({ flags, jobs }) => {
  const cwd = temporaryFolder('metrics');
  mkdirSync(join(cwd, 'keys'));
  execFileSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), 'create', '--client', 'acme'], { cwd });
  const { said } = await startUp(cwd, flags);
  const [statusUrl] = /http:\S+(?=\/status$)/m.exec(await said('Ctrl-C')) ?? [];
  const responding = async () =>
    (await (await fetch(`${statusUrl}/metrics`)).text()).match(/(?<=^build_info\{job=")\w+/gm)?.toSorted();
  await expect.poll(responding).toEqual(jobs);

  const response = await fetch(`${statusUrl}/metrics`);
  expect(response.headers.get('content-encoding')).toBe('gzip');
  const series = readSeries(await response.text()).keys();
  const byProcess = Map.groupBy(series, (name) => /instance="[^"]*"/.exec(name)?.[0]);
  expect(byProcess.size).toBe(jobs.length);
  for (const own of byProcess.values()) expect(own.length).toBeLessThan(1_500);
});
