// A backup of `./items backup` in its first format restores with this version.
import { execFile, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { FOLDER } from '../support/released/archive.ts';
import { postJson } from '../support/steady-senders.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

const SAMPLE = join(FOLDER, 'backup-format-1');
const { apiKey, token, erased, items } = JSON.parse(String(gunzipSync(readFileSync(join(SAMPLE, 'sent.json.gz'))))) as {
  apiKey: string;
  token: string;
  erased: string;
  items: { id: string; raw: string }[];
};

test('it brings back the items, the API key, the source with its secret, and the subscription', async () => {
  const cwd = temporaryFolder('released-backup');
  execFileSync('tar', ['-xzf', join(SAMPLE, 'backups.tgz'), '--no-same-owner', '-C', cwd]);
  const { stdout } = await promisify(execFile)(join(ROOT, 'items'), ['restore', 'backups', '--data', 'data'], { cwd });
  expect(stdout).toContain(`Restored ${items.length} items`);

  const { url, said } = await startUp(cwd, ['--keep', 'data', '--small']);
  await said('Ctrl-C');
  const get = (path: string) => fetch(`${url}/v1/${path}`, { headers: { authorization: `Bearer ${apiKey}` } });
  for (const { id, raw } of items) {
    expect(await (await get(`items/${id}`)).json()).toMatchObject({ content: JSON.parse(raw) });
    const again = async () => (await postJson(`${url}/v1/sources/shop`, raw, { 'x-token': token })).body;
    await expect.poll(again).toEqual({ id, isDuplicate: true });
  }
  expect((await get(`items/${erased}`)).status).toBe(404);
  expect((await get('subscriptions/worker')).status).toBe(200);
});
