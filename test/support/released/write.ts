// npm run release-archive -- VERSION: writes what this version offers to test/released/VERSION, for the tests of later
// ones. Of the releases before it, only the stored data stays, which is never changed.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type * as stacks from '../../../stack/stack.ts';
import { Caller } from './caller.ts';
import { keepInterfacesOf } from './interfaces.ts';
import { settingsFor, SPACES, writeKeysFolder } from './keys-folder.ts';
import { FILES, itemsOfWebhooks, type Ledger, type SavedSpace } from './ledger.ts';
import { readFlags, readLists, seriesIn } from './lists.ts';
import { recordResponses, responsesText } from './responses/record.ts';
import { saveObjects } from './sample-objects.ts';
import { workSubscriptions } from './sample-subscriptions.ts';
import { sendWebhooks } from './sample-webhooks.ts';
import { saveInSpace, saveSamples } from './samples.ts';

const root = process.cwd();
const [version = ''] = process.argv.slice(2);
const released = join(import.meta.dirname, '../../released');
const target = join(released, version);
if (!/^[\w.-]+$/.test(version) || existsSync(target)) {
  console.error('Name a version that has no archive yet: npm run release-archive -- VERSION');
  process.exit(2);
}
const work = mkdtempSync(join(tmpdir(), 'release-'));
try {
  const stack = join(work, 'data');
  const { metrics, ledger } = await run(stack, join(work, 'keys'));
  const lists = { ...(await readLists(root)), flags: readFlags(root), metrics };
  const responses = await recordResponses(root);
  execFileSync('npm', ['pack', '--workspace', 'client', '--pack-destination', work], { cwd: root, stdio: 'ignore' });
  const [client = ''] = globSync(join(work, '*.tgz'));
  mkdirSync(target, { recursive: true });
  writeFileSync(join(target, 'client.tgz'), readFileSync(client));
  execFileSync('tar', ['-czf', join(target, 'data.tgz'), '-C', work, FILES]);
  cpSync(join(work, 'keys'), join(target, 'keys'), { recursive: true });
  writeFileSync(join(target, 'ledger.json.gz'), gzipSync(JSON.stringify(ledger)));
  writeFileSync(join(target, 'lists.json'), `${JSON.stringify(lists, null, 2)}\n`);
  writeFileSync(join(target, 'responses.json'), responsesText(responses));
  // On one line, which takes half the space.
  writeFileSync(
    join(target, 'openapi.json'),
    JSON.stringify(JSON.parse(readFileSync(join(root, 'docs/openapi.json'), 'utf8'))),
  );
  keepInterfacesOf(version, released);
} finally {
  rmSync(work, { recursive: true, force: true });
}
console.log(`Written: ${target}`);

/** The series of a new instance and keeper, and what was then saved. The data stays in `dir`. */
async function run(dir: string, keysDir: string): Promise<{ readonly metrics: string[]; readonly ledger: Ledger }> {
  const { startStack } = (await import(join(root, 'stack/stack.ts'))) as typeof stacks;
  // The tests also open the data with older versions of Redis, which cannot read a newer RDB format.
  const redisArgs = ['--aof-use-rdb-preamble', 'no'];
  // Without files, because sources and subscriptions would add series with their names.
  const metrics = await seriesOf(await startStack({ dir, instances: 1, redisArgs }));
  const apiKeys = writeKeysFolder(keysDir);
  await using stack = await startStack({ dir, instances: 1, redisArgs, env: settingsFor(keysDir) });
  return { metrics, ledger: await fill(stack.url, apiKeys) };
}

/** Also stops the stack. */
async function seriesOf(started: stacks.Stack): Promise<string[]> {
  await using stack = started;
  const parts = [...stack.instances, ...stack.redis.keepers];
  const texts = await Promise.all(parts.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
  return seriesIn(texts.join(''));
}

async function fill(url: string, apiKeys: Readonly<Record<string, string>>): Promise<Ledger> {
  const callerOf = (name: string): Caller => new Caller(url, apiKeys[name]);
  const samples = await saveSamples(url, apiKeys['main'] ?? '');
  const spaces: Record<string, SavedSpace> = {};
  for (const space of SPACES) spaces[space] = await saveInSpace(callerOf(space), space);
  const webhooks = await sendWebhooks(url, callerOf);
  const objects = await saveObjects(callerOf('initech'), callerOf('catalogue'));
  const { subscriptions, saved, erased } = await workSubscriptions(callerOf, { ...samples, spaces, webhooks });
  return {
    ...samples,
    items: [...samples.items, ...saved],
    erased: [...samples.erased, ...erased],
    extra: itemsOfWebhooks(webhooks).map(({ id }) => ({ id })),
    apiKeys,
    spaces,
    objects,
    webhooks,
    subscriptions,
    writtenAt: new Date().toISOString(),
  };
}
