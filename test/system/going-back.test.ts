// The check of the stored data before a rollback.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { runKeyCommand } from '../../src/operator/keys/key-command.ts';
import { previousRelease } from '../../src/app/previous-release.ts';
import { startReleasedRedis } from '../support/released/archive.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const CHECK = join(import.meta.dirname, '../../src/app/check-going-back.ts');

async function check(settings: Record<string, string>, ...args: string[]) {
  const program = new ServiceProcess(settings, undefined, [CHECK, ...args]);
  const { code } = await program.ended();
  return `${code} ${program.stdout}${program.stderr}`;
}

async function releasedData() {
  const { url } = await startReleasedRedis(previousRelease());
  const redis = new Redis(url, { maxRetriesPerRequest: null }).on('error', () => {});
  onTestFinished(() => redis.disconnect());
  return { redis, REDIS_URL: url };
}

test('the previous release may have its data back, and the check removes no expired content', async () => {
  const { redis, REDIS_URL } = await releasedData();
  const before = await redis.xlen('items:{0}');
  expect(before).toBeGreaterThan(0);
  expect(await check({ REDIS_URL, CONTENT_RETENTION: '1d' })).toBe(`0 ${previousRelease()} can use the stored data.\n`);
  expect(await redis.xlen('items:{0}')).toBe(before);
});

test('data that has had a version of an object is named, with the fix', async () => {
  const { redis, REDIS_URL } = await releasedData();
  await redis.hset('counts:{1}', 'versions', 1);
  expect(await check({ REDIS_URL })).toMatch(/^1 Do not roll back[^]*saved with versionOf.*restore a backup/);
});

test('an API key that the previous release cannot read is named, with the fix', async () => {
  const { REDIS_URL } = await releasedData();
  const cwd = temporaryFolder('keys');
  const env = { API_KEYS_FILE: join(cwd, 'api-keys.json') };
  runKeyCommand(['create', '--client', 'acme'], new Date(), { cwd, env });
  runKeyCommand(['create', '--client', 'admin', '--scopes', 'setup,spaces:delete'], new Date(), { cwd, env });
  expect(await check({ REDIS_URL, ...env })).toMatch(
    /^1 Do not roll back[^]*items:read-own.*\(acme\)\. Remove the scope.*\n.*spaces:delete.*\(admin\)\. Remove/,
  );
});

test('a subscription that the previous release cannot read is named, with the fix', async () => {
  const { REDIS_URL } = await releasedData();
  const SUBSCRIPTIONS_FILE = join(temporaryFolder('keys'), 'subscriptions.json');
  const push = { url: 'https://a.example/{space}', secretFile: 'a.secret' };
  const subscriptions = { shop: { spaces: 'all' }, one: { space: 'acme', push }, plain: {} };
  writeFileSync(SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
  expect(await check({ REDIS_URL, SUBSCRIPTIONS_FILE })).toMatch(
    /^1 Do not roll back.*\n.*subscription shop.*"spaces"\. Create.*\n.*subscription one.*\{space\}\. Write.*\n$/,
  );
});

test('a rule about versions is named, in a source and in a subscription', async () => {
  const { REDIS_URL } = await releasedData();
  const folder = temporaryFolder('rules');
  const [SOURCES_FILE, SUBSCRIPTIONS_FILE] = [join(folder, 'sources.json'), join(folder, 'subscriptions.json')];
  writeFileSync(SOURCES_FILE, JSON.stringify({ sources: { shop: { versionOf: 'body:/sku' }, plain: {} } }));
  const subscriptions = { prices: { orderKey: 'versionOf' }, plain: { orderKey: '/versionOf' } };
  writeFileSync(SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
  expect(await check({ REDIS_URL, SOURCES_FILE, SUBSCRIPTIONS_FILE })).toMatch(
    /^1 Do not roll back.*\n.*source shop.*"versionOf".*\n.*subscription prices.*\n$/,
  );
});

test('an older release is refused with the fix, whatever the data is', async () => {
  expect(await check({}, '0.0.1')).toMatch(
    /^1 Do not roll back to 0\.0\.1:\n- .* only to the previous .* restore a backup/,
  );
});

test('data that cannot be checked is no reason to roll back', async () => {
  const { redis, REDIS_URL } = await releasedData();
  await redis.hset('meta:{0}', 'version', '99');
  expect(await check({ REDIS_URL }, previousRelease())).toMatch(
    /^1 Do not roll back[^]*could not be checked: .*format 99/,
  );
});
