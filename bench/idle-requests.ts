// Counts the requests that idle services make to a bucket, and scales them to 30 days: node bench/idle-requests.ts
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, request as send } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startGarage } from '../chaos/system/garage.ts';
import { addSetupKey } from '../src/features/auth/setup-key.ts';
import { openFileStore } from '../src/lib/object-store/open-file-store.ts';
import { parseLocation } from '../src/lib/object-store/location.ts';
import { newHeldFile } from '../src/features/holding/held-file.ts';
import { ANYBODY } from '../src/features/holding/label.ts';
import { startSmallStack } from '../stack/small-stack.ts';

/** The longest interval but those of an hour, so that each kind of request counts once. */
const WINDOW_MS = 300_000;
/** An archiver first sweeps after a minute, and then only every hour. */
const WARM_UP_MS = 80_000;
const MONTH_MS = 30 * 86_400_000;

await using cleanup = new AsyncDisposableStack();
const dir = cleanup.adopt(mkdtempSync(join(tmpdir(), 'items-idle-')), (path) => rmSync(path, { recursive: true }));
const { endpoint, name, region, credentials } = await startGarage(join(dir, 'garage'), cleanup);
const SETUP_KEY_FILE = join(dir, 'setup.key');
addSetupKey(SETUP_KEY_FILE);
const counts = new Map<string, Record<string, number>>();

/** Returns the URL of the bucket behind a proxy that counts into this row. */
async function countedAs(row: string): Promise<string> {
  const server = createServer((request, response) => {
    const { method = '', url = '', headers } = request;
    const kind = url.includes('prefix=') ? 'listings' : ({ GET: 'reads', PUT: 'writes' }[method] ?? 'deletions');
    counts.set(row, { ...counts.get(row), [kind]: (counts.get(row)?.[kind] ?? 0) + 1 });
    const onward = send(endpoint + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(onward.on('error', () => response.destroy()));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  cleanup.defer(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`;
}

async function start(folder: string, settings: Readonly<Record<string, string>>): Promise<void> {
  const { accessKeyId, secretAccessKey } = credentials;
  const access = {
    ARCHIVE_REGION: region,
    ARCHIVE_ACCESS_KEY_ID: accessKeyId,
    ARCHIVE_SECRET_ACCESS_KEY: secretAccessKey,
  };
  cleanup.use(await startSmallStack({ dir: join(dir, folder), env: { SETUP_KEY_FILE, ...access, ...settings } }));
}

const [atA, atB] = [await countedAs('active site'), await countedAs('standby')];
await start('a', { SITE: 'a', HOLD_URL: `${atA}/holding`, ARCHIVE_URL: `${atA}/a` });
await start('b', { SITE: 'b', HOLD_URL: `${atB}/holding`, ARCHIVE_URL: `${atB}/b`, STANDBY_OF: `${atB}/a` });
await start('empty', { HOLD_URL: `${await countedAs('only a holding location')}/empty` });
const stuck = `${await countedAs('the same with a damaged file')}/stuck`;
const files = await openFileStore(parseLocation(stuck)!, { region, credentials });
const { file, bytes } = newHeldFile([{ receivedMs: Date.now(), bytes: Buffer.from('{}\n') }], ANYBODY);
await files.write(file.name, bytes.fill(0));
files.close();
await start('stuck', { HOLD_URL: stuck });

await sleep(WARM_UP_MS);
counts.clear();
await sleep(WINDOW_MS);
const perMonth = (row: Record<string, number>) =>
  Object.fromEntries(Object.entries(row).map(([kind, count]) => [kind, (count * MONTH_MS) / WINDOW_MS]));
console.table(Object.fromEntries([...counts].map(([row, found]) => [row, perMonth(found)])));
