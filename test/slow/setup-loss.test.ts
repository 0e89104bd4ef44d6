// The master is killed during changes of the configuration, and then Redis is deleted and rebuilt. No secret may be found anywhere.
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Stripe } from 'stripe';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { listOurs } from '../../src/features/archive/format/names.ts';
import { readSetupFile, SETUP } from '../../src/features/archive/format/setup-file.ts';
import { holdingLocation } from '../../stack/holding-location.ts';
import { setupSettings } from '../../stack/up-setup.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { archiveCommand, consume, loseAllData, type Taken } from '../support/archive-stack.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const NAMES = Array.from({ length: 8 }, (_, n) => `shop-${n}`);
const SECRET = 'whsec_never_in_the_clear';

const aof = (when: string): unknown => expect.stringMatching(new RegExp(`^${when} redis/.*/appendonly\\.aof\\.`));

test('entries, secrets, a position and a parked item outlast both, and no webhook is turned away', async () => {
  const dir = temporaryFolder('setup-loss');
  // With its own folder, the stack would tell the archiver to rebuild.
  const archive = new FolderStore(join(dir, 'named'));
  const locations = { ARCHIVE_URL: archive.location, HOLD_URL: holdingLocation(dir, undefined) };
  const env = { ...setupSettings(dir, dir, {}), ...locations, LOG_LEVEL: 'debug' };
  // After a full sync, the data is only in snapshots, and compression would hide a secret in them.
  const stack = await openStack({ dir, env, archivers: 1, redisArgs: ['--rdbcompression', 'no'] });
  const responses: string[] = [];
  const recorded: typeof fetch = async (...args) => {
    const response = await fetch(...args);
    responses.push(await response.clone().text());
    return response;
  };
  const client = new ItemsClient({ baseUrl: stack.url, retry: { deadlineMs: LONGEST_MS }, fetch: recorded });
  const { setup } = client;
  const send = async (name: string, id: string, url = stack.url): Promise<string> => {
    const body = JSON.stringify({ id, object: 'event' });
    const signature = Stripe.webhooks.generateTestHeaderString({ payload: body, secret: `${SECRET}_${name}` });
    const init = { method: 'POST', headers: { 'stripe-signature': signature }, body };
    const response = await recorded(`${url}/v1/sources/${name}`, init);
    expect(response.ok, `${id}: ${response.status}`).toBe(true);
    return response.text();
  };
  const post = async (action: string, body: object): Promise<unknown> => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    return (await recorded(`${stack.url}/v1/subscriptions/all/${action}`, init)).json();
  };

  await stack.redis.settled();
  const master = await stack.redis.masterNode();
  let killed: Promise<void> | undefined;
  await Promise.all(
    [...NAMES, 'deleted'].map(async (name) => {
      await setup.put('sources', name, { verify: { scheme: 'stripe' } }, { ifNew: true });
      killed ??= master.kill();
      await setup.setSecrets('sources', name, { secrets: [`${SECRET}_${name}`] });
    }),
  );
  await killed;
  await master.start();
  await stack.redis.settled();
  await setup.put('subscriptions', 'all', {});
  await setup.delete('sources', 'deleted');
  for (const name of NAMES) await send(name, 'evt_before');
  const done = await consume(stack.url, 'all', 3);
  const { deliveries } = (await post('pull', { max: 1, waitSeconds: 5 })) as { deliveries: [Taken] };
  const [{ receipt, item: parked }] = deliveries;
  await post('settle', { park: [{ receipt, error: 'wrong' }] });
  const before = await setup.list();
  const hasParked = async () => (await readNewestParts(archive)).some((part) => part.subscriptions['all']?.['parked']);
  await waitFor(hasParked, { what: 'the archive has the parked item' });

  const texts = new Map<string, string>();
  const readFiles = (when: string): void => {
    for (const path of globSync('**', { cwd: dir }))
      if (statSync(join(dir, path), { throwIfNoEntry: false })?.isFile())
        texts.set(`${when} ${path}`, readFileSync(join(dir, path), 'latin1'));
  };
  const parts = [...stack.archivers, ...stack.instances];
  for (const part of parts) await part.kill();
  readFiles('before');
  await loseAllData(stack.redis);
  for (const part of parts) await part.start();
  for (const [i, { url }] of stack.instances.entries()) {
    await expect.poll(async () => (await fetch(`${url}/readyz`).catch(() => null))?.text()).toContain('Rebuild Redis');
    expect(await send('shop-0', `evt_held_${i}`, url)).toBe('{"isHeld":true}');
  }
  await stack.redis.settled();
  const said = await archiveCommand(stack.archivers[0]!.settings, 'rebuild');
  expect(said).toMatch(/subscriptions again: 9\. .*without it, all secrets must be entered again/);

  const listed = async () => (await Array.fromAsync(client.list())).flatMap(({ items }) => items.map(({ id }) => id));
  await expect.poll(listed).toHaveLength(NAMES.length + stack.instances.length);
  // A Redis without the entries would be a problem in this list.
  expect(await setup.list()).toEqual(before);
  for (const name of NAMES) await send(name, 'evt_after');
  const open = (await listed()).filter((id) => !done.includes(id) && id !== parked.id);
  expect((await consume(stack.url, 'all', open.length)).toSorted()).toEqual(open.toSorted());
  expect(await (await recorded(`${stack.url}/v1/subscriptions/all/parked`)).text()).toContain(parked.id);
  expect((await recorded(`${stack.url}/v1/sources/deleted`, { method: 'POST', body: '{}' })).status).toBe(404);

  await stack.stop();
  readFiles('after');
  for (const file of await listOurs(archive, SETUP))
    texts.set(
      'unpacked archive',
      `${texts.get('unpacked archive')}${JSON.stringify(await readSetupFile(archive, file))}`,
    );
  texts.set('responses', said + responses.join());
  const having = (text: string): string[] => [...texts.keys()].filter((place) => texts.get(place)?.includes(text));
  // The search does see the stored entries.
  expect(having('sources/shop-0')).toEqual(
    expect.arrayContaining([aof('before'), aof('after'), 'after holding/setup.json', 'unpacked archive']),
  );
  expect(having(SECRET)).toEqual([]);
});
