// `./items --data DIR` by docs/install.md: a service without Docker is backed up, lost and restored.
import { execFile } from 'node:child_process';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { ledgerSender } from '../support/ledger-sender.ts';
import { startEndpoint } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

const CASES = [
  { name: 'the small deployment with a folder', flags: ['--small'], hasBucket: false },
  { name: 'a Sentinel deployment with a bucket', flags: ['--instances', '1'], hasBucket: true },
].filter(({ hasBucket }) => HAS_GARAGE || !hasBucket);

test.each(CASES)('$name', { timeout: 1_800_000 }, async ({ flags, hasBucket }) => {
  const cwd = temporaryFolder('items-data');
  const settings = hasBucket ? (await openGarage()).settingsFor('archive') : {};
  const attempt = (line: string, env = {}) =>
    new Promise<{ code: unknown; output: string }>((resolve) => {
      const options = { cwd, env: { ...process.env, ...settings, ...env } };
      execFile(join(ROOT, 'items'), [...line.split(' '), '--data', 'data'], options, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, output: stdout + stderr }),
      );
    });
  const items = async (line: string, env = {}): Promise<string> => {
    const { code, output } = await attempt(line, env);
    expect(code, output).toBe(0);
    return output;
  };
  const start = async () => {
    const up = await startUp(cwd, ['--keep', 'data', ...flags], settings);
    await up.said('Ctrl-C');
    return up;
  };
  using endpoint = await startEndpoint();
  const [apiKey = ''] = (await items('key create admin --scopes setup,items:read')).split('\n');
  const first = await start();
  const sender = ledgerSender(first.url, apiKey);
  await sender.connect(endpoint.url);
  expect((await attempt('status')).output).toMatch(/^Backup +none yet: run "\/.*items backup DIR --data \/.*data"$/m);
  expect((await attempt('doctor')).output).toMatch(
    /Problem: No backup has been made.* backup DIR --data \/.*data", and/,
  );
  await items('backup backups');
  expect((await attempt('doctor')).output).toContain('Problem: No drill has proved a backup yet.');
  const nightly = 'backup backups --keep 1 --drill-every 7';
  expect(await items(nightly)).toMatch(/The drill passed[^]*Deleted the older backup/);
  await expect.poll(async () => (await attempt('doctor')).output).not.toContain('No drill');
  await sender.during(async () => expect(await items(nightly)).not.toContain('The drill passed'));
  if (!hasBucket) await items('backup backups --keep 1');
  expect(await items('restore backups --drill')).toContain('The drill passed');
  expect((await attempt('restore backups')).output).toContain('never overwrites data');
  await expect
    .poll(async () => (await attempt('status')).output)
    .toMatch(/^Backup +\d+ \w+ ago; last drill \d+ \w+ ago$/m);
  writeFileSync(join(cwd, 'keys/later.secret'), 'written after the backup');
  expect((await attempt('doctor')).output).toContain('Problem: The last backup lacks keys/later.secret.');

  await first.stop();
  expect((await attempt('status')).code).toBe(3);
  expect((await attempt('backup backups --keep 1')).code).toBe(1);
  expect(readdirSync(join(cwd, 'backups'))).toHaveLength(1);
  for (const lost of ['data', 'keys']) rmSync(join(cwd, lost), { recursive: true });

  expect(await items('restore backups')).toContain(`Restored ${sender.acknowledged.size.toLocaleString('en')} items`);
  await start();
  await sender.send();
  await sender.expectAllKept();
  expect((await attempt('status')).output).toMatch(/^Backup +\d+ \w+ ago/m);
  const delivered = () => new Set(endpoint.received.map(({ body }) => (JSON.parse(String(body)) as { n: number }).n));
  await expect.poll(delivered).toEqual(new Set(sender.acknowledged.keys()));
  expect(JSON.parse(await items('stats --json', { ITEMS_API_KEY: apiKey }))).toMatchObject({
    stored: sender.acknowledged.size,
  });
});
