// Sections of the runbook, backup.md and operations.md word for word, one after the other on one real compose stack.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { SOURCES } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import { needDocker } from '../support/compose.ts';
import { commandsOf, operatorsClone } from '../support/operator.ts';
import { postJson } from '../support/steady-senders.ts';

needDocker();

const KEY_COMMAND = `'${process.execPath}' '${join(import.meta.dirname, '../../src/operator/keys/main.ts')}'`;
const ITEMS_COMMAND = `'${process.execPath}' '${join(import.meta.dirname, '../../client/cli/main.ts')}'`;
const SLOW = { timeout: 1_800_000 };

const { run, attempt, write, url, dir, env } = await operatorsClone({ MONITORING: '0', INSTANCES: '1' });
const follow = (page: string, heading: string): Promise<string> => run(commandsOf(`${page}.md`, heading));
const becomes = (condition: () => Promise<boolean>, what: string) => waitFor(condition, { what, everyMs: 500 });
const answers = (status: number, headers = {}) =>
  becomes(async () => (await fetch(`${url}/v1/items`, { headers })).status === status, `no ${status}`);
const certificate = (name: string): string => readFileSync(join(dir, 'tls', name), 'utf8');
const client = new ItemsClient({ baseUrl: url });
const writeLastJournalFile = (): Promise<string> => run('docker compose stop archiver');
const secret = (file: string): Promise<string> => run(`docker compose exec -T api cksum /run/secrets/${file}`);

/** Takes and confirms everything that the subscription has. */
async function consume(count: number): Promise<string[]> {
  const ids: string[] = [];
  const done: string[] = [];
  await becomes(async () => {
    const { deliveries = [] } = (await postJson(`${url}/v1/subscriptions/all/pull`, '{"max":100}')).body ?? {};
    ids.push(...deliveries.map(({ item }) => item.id));
    done.push(...deliveries.map(({ receipt }) => receipt));
    return ids.length >= count;
  }, 'the items were not delivered');
  const settle = () => postJson(`${url}/v1/subscriptions/all/settle`, JSON.stringify({ done }));
  await becomes(async () => (await settle()).status === 200, 'they were not confirmed');
  return ids;
}

test('a restore after the loss of the volumes returns the backup, and what the archive has since', SLOW, async () => {
  write('keys/sources.json', { sources: SOURCES });
  write('keys/subscriptions.json', { subscriptions: { all: { from: 'beginning', leaseSeconds: 600 } } });
  await run('docker compose up --wait');
  const confirmed = (await client.save('confirmed before the backup')).item;
  await consume(1);
  const open = (await client.save('confirmed after the backup')).item;
  await run('docker compose run --rm -T operator sh /ops/redis/settled.sh 2');
  expect(await follow('backup', 'Back up by hand')).toMatch(/backup: redis-2:6379, (master|replica)/);
  const late = (await client.save('saved after the backup')).item;
  await consume(2);
  await writeLastJournalFile();

  await follow('backup', 'Restore Redis by hand');
  const found = await Promise.all([confirmed, open, late].map(({ id }) => client.get(id)));
  expect(found).toEqual([confirmed, open, late]);
  const next = (await client.save('saved after the restore')).item;
  expect(await consume(1)).toEqual([next.id]);
});

test('a rebuild after the loss of the volumes returns items and subscriptions from the archive', SLOW, async () => {
  const { item } = await client.save('saved before the loss');
  await writeLastJournalFile();
  expect(await run(commandsOf('backup.md', 'Rebuild Redis'))).toContain('Redis has all that the archive has');
  await answers(200);
  expect(await client.save('saved before the loss')).toMatchObject({ kind: 'duplicate', item });
  expect(await consume(1)).toEqual([item.id]);
});

/** These need monitoring, a cluster, a public name or a folder that this stack does not have. */
const FOR_OTHER_STACKS = /alertmanager|alert-log|redis-1-1|YOUR-HOST|^df -h audit|^du -sh backups|^vmstat/;

/** Each command once. A loop is one command. */
function commandsUnderAlerts(): string[] {
  const [, alerts = ''] = readFileSync(join(dir, 'docs/runbook.md'), 'utf8').split('\n## Alerts\n');
  const blocks = [...alerts.matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, block = '']) => block);
  const commands = blocks.flatMap((block) => block.match(/^for [^]*?^done$|^.+$/gm) ?? []);
  return [...new Set(commands)].filter((command) => !FOR_OTHER_STACKS.test(command));
}

test('the commands for finding faults work, also those under the alerts', SLOW, async () => {
  const { item } = await client.save('order 4711');
  const sections = ['An event is missing', 'Something is wrong', 'Redis is full'];
  const failures: string[] = [];
  for (const written of [...sections.map((one) => commandsOf('runbook.md', one)), ...commandsUnderAlerts()]) {
    const command = written
      .replace(/\d{13}-\d+-\d+/, item.id)
      .replaceAll('./items', `ITEMS_URL=${url} ${ITEMS_COMMAND}`)
      .replace(':8082', `:${env['STATUS_PORT']}`)
      .replace(' NAME', ' all')
      // A healthy stack has no such lines in its log.
      .replaceAll(/\| (grep [^#\n]*)/g, '| { $1 || [ $? = 1 ]; } ');
    const { isSuccess, output } = await attempt(command);
    if (!isSuccess) failures.push(`${written}\n${output}`);
  }
  expect(failures).toEqual([]);
  // The commands under StoredKeysLost have stopped nginx.
  await run('docker compose up --wait');
});

test('a repair of the layout finds the master, and refuses data that is not of the first release', SLOW, async () => {
  const { item } = await client.save('saved before the repair');
  await expect(follow('operations', 'Repair the layout')).rejects.toThrow(
    /repair: redis-\d:6379 has no data of the first release/,
  );
  await run('docker compose up --wait');
  await answers(200);
  expect(await client.save('saved before the repair')).toMatchObject({ kind: 'duplicate', item });
});

test('keys can be turned off and on again, and a revoked one stops working', SLOW, async () => {
  const [key = ''] = (await run(`${KEY_COMMAND} create --client acme`)).split('\n');
  const authorization = { authorization: `Bearer ${key}` };
  await answers(401);
  await follow('operations', 'Turn authentication off');
  await answers(200);
  await follow('operations', 'Turn authentication on again');
  await answers(401);
  await answers(200, authorization);
  expect(await run(`${KEY_COMMAND} revoke ${key.slice(6, 18)}`)).toContain('keys/api-keys.json');
  await answers(401, authorization);
});

test('the key of the push workers can be renewed', SLOW, async () => {
  const before = await secret('push-key');
  expect(await follow('operations', 'Renew the key of the push workers')).toContain('wrote /secrets/push/key');
  const after = await secret('push-key');
  expect(after).not.toBe(before);
  expect(await run('docker compose exec -T push cksum /run/secrets/key')).toContain(after.split(' ')[0]);
});

test('the passwords of Redis can be renewed', SLOW, async () => {
  const before = await secret('password');
  expect(await follow('operations', 'Renew passwords')).toContain('wrote /secrets/service/password');
  expect(await secret('password')).not.toBe(before);
  expect((await fetch(`${url}/readyz`)).status).toBe(200);
});

test('renewing the certificates keeps your own, and nginx and Redis serve the new ones', SLOW, async () => {
  const makeOwn = 'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -keyout tls/nginx.key -out tls/nginx.crt';
  await run(makeOwn);
  await follow('operations', 'Turn TLS on');
  const former = certificate('redis.crt');
  await run(makeOwn);
  const own = certificate('nginx.crt');
  expect(await follow('operations', 'Renew certificates')).toContain('kept your own tls/nginx.crt');
  expect(certificate('redis.crt')).not.toBe(former);
  expect(await run('docker compose exec -T redis-1 cat /run/secrets/redis.crt')).toContain(certificate('redis.crt'));
  const served = () => run(`openssl s_client -connect 127.0.0.1:${env['TLS_PORT']}`);
  await becomes(async () => (await served()).includes(own), 'nginx does not serve the new certificate');
});
