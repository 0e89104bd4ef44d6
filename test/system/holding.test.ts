// Webhooks of a sender that never repeats, while a real Redis cannot save them.
import { randomUUID } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, test } from 'vitest';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { listHeld } from '../../src/features/holding/holding-location.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { event, SOURCES } from '../../stack/events.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { ownSentinelDeployment, pauseAll, resumeAll } from '../support/own-redis.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const dir = temporaryFolder('holding');
const sources = Object.entries({ ...SOURCES, doors: { verify: 'none', dedupKey: 'delivery' } });
// A busy machine must not turn a slow write into a 503.
const held = sources.map(([name, entry]) => [name, { ...entry, hold: true, timeout: '100s' }]);
writeFileSync(join(dir, 'sources.json'), JSON.stringify({ sources: Object.fromEntries(held) }));
const redis = await ownSentinelDeployment({ downAfterMs: 600_000 });
const setMaxMemory = async (limit: string) =>
  askRedis(await redis.masterNode(), ['CONFIG', 'SET', 'maxmemory', limit], LONGEST_MS);

type Listed = { id: string; createdAt: string };

function installation(location: Record<string, string> = { HOLD_URL: join(dir, randomUUID()) }, store?: FileStore) {
  const settings = {
    REDIS_SENTINELS: redis.sentinels,
    ...loginSettings(inject('secrets'), 'service'),
    REDIS_KEY_PREFIX: `test-${randomUUID()}:`,
    SOURCES_FILE: join(dir, 'sources.json'),
    ...location,
  };
  const folder = location['HOLD_URL']!;
  const files = store ?? new FolderStore(folder);
  atEnd(async () => {
    await resumeAll(...redis.nodes);
    await setMaxMemory('0');
  });
  const allSaved = async () => {
    await expect.poll(() => listHeld(files)).toEqual([]);
  };
  return { settings, folder, allSaved, start: (more = {}) => new ServiceProcess({ ...settings, ...more }) };
}

async function send(url: string, source: string, body: string | Buffer, headers = {}): Promise<unknown> {
  const init = { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } };
  const answer = await fetch(`${url}/v1/sources/${source}`, init);
  return answer.ok ? answer.json() : answer.status;
}
const sendEvent = (url: string, n: number) => send(url, event(n).source, event(n).body, event(n).headers);
const read = async <T>(url: string, path: string): Promise<T> => (await fetch(url + path)).json() as T;
const itemsAt = async (url: string) => (await read<{ items: Listed[] }>(url, '/v1/items?order=asc&limit=100')).items;
const bodyOf = async (url: string, { id }: Listed) =>
  Buffer.from(await (await fetch(`${url}/v1/items/${id}/original`)).arrayBuffer());
const metricsAt = async (url: string) => (await fetch(`${url}/metrics`)).text();
const HELD = { isHeld: true };

const garage = HAS_GARAGE ? await openGarage() : null;

describe.each(['folder', 'bucket'])('in a %s', (kind) => {
  test.skipIf(kind === 'bucket' && garage === null)(
    'what comes while Redis is frozen is saved once, in order and byte for byte, also if its instance is gone',
    async () => {
      const { ARCHIVE_URL: bucket = '', ...access } = garage?.settingsFor('held') ?? {};
      const { start, allSaved } =
        kind === 'folder' ? installation() : installation({ ...access, HOLD_URL: bucket }, await garage!.open('held'));
      const first = start();
      const firstUrl = await first.ready();
      await pauseAll(...redis.nodes);
      expect(await sendEvent(firstUrl, 0)).toEqual(HELD);
      first.kill('SIGKILL');
      const url = await start().url();
      const binary = Buffer.from([0xff, 0, 0xc3, 0x28, 10]);
      const answers = [await sendEvent(url, 1), await send(url, 'doors', binary), await send(url, 'doors', binary)];
      expect([...answers, await sendEvent(url, 2)]).toEqual([HELD, HELD, HELD, HELD]);
      await expect.poll(() => metricsAt(url)).toContain('\nheld_webhooks 5\n');

      await resumeAll(...redis.nodes);
      await allSaved();
      const bodies = await Promise.all((await itemsAt(url)).map((item) => bodyOf(url, item)));
      expect(bodies).toEqual(
        [event(0).body, event(1).body, binary, binary, event(2).body].map((body) => Buffer.from(body)),
      );
    },
  );
});

test('a full Redis: the timeline has both times, and only a repeat of the sender counts as one', async () => {
  const { start, allSaved, folder } = installation();
  const audit = join(dir, `${randomUUID()}.log`);
  const url = await start({ AUDIT_LOG: audit }).ready();
  await setMaxMemory('1');
  const beforeMs = Date.now();
  expect([await sendEvent(url, 0), await sendEvent(url, 0)]).toEqual([HELD, HELD]);
  const afterMs = Date.now();
  // Not the whole folder, in which the instance writes and deletes probes.
  const files = new FolderStore(folder);
  const copies = (await listHeld(files)).map(({ name }) => [name, readFileSync(join(folder, name))] as const);
  expect(copies).not.toEqual([]);
  await setMaxMemory('0');
  await allSaved();
  const [item, ...others] = await itemsAt(url);
  expect(others).toEqual([]);
  const { entries } = await read<{ entries: { at: string }[] }>(url, `/v1/items/${item!.id}/timeline`);
  expect(entries[0]).toEqual({ kind: 'received', at: expect.any(String), savedAt: item!.createdAt });
  expect(Date.parse(entries[0]!.at)).toSatisfy((atMs: number) => atMs >= beforeMs && atMs <= afterMs);
  await expect.poll(() => read(url, '/v1/stats')).toMatchObject({ saved: 1, duplicates: 1, replayed: 0 });
  await expect.poll(() => readFileSync(audit, 'utf8')).toMatch(new RegExp(`"outcome":"saved".*"itemId":"${item!.id}"`));

  // As after a crash between the save and the deletion, with an erasure in between.
  expect((await fetch(`${url}/v1/items/${item!.id}`, { method: 'DELETE' })).status).toBe(204);
  for (const [name, bytes] of copies) await files.write(name, bytes);
  await allSaved();
  expect(await itemsAt(url)).toEqual([]);
  expect(await read(url, '/v1/stats')).toMatchObject({ saved: 1, duplicates: 1, replayed: 0 });
});

test('a save that succeeded after all is neither doubled nor counted as a repeat', async () => {
  const { start, allSaved } = installation();
  const url = await start().ready();
  const master = await redis.masterNode();
  const replicas = redis.nodes.filter((node) => node !== master);
  await pauseAll(...replicas);
  expect(await send(url, 'doors', 'opened')).toEqual(HELD);
  await resumeAll(...replicas);
  await allSaved();
  // The counter of this repeat is written after any that saving the held webhooks has caused.
  for (const _ of [1, 2])
    await fetch(`${url}/v1/items`, {
      method: 'POST',
      body: '{"content":1}',
      headers: { 'content-type': 'application/json' },
    });
  await expect.poll(() => read(url, '/v1/stats')).toMatchObject({ saved: 2, duplicates: 1, replayed: 0 });
});

test('an unmounted location takes nothing, and is named', async () => {
  const { start, folder } = installation();
  const service = start();
  const url = await service.ready();
  await expect.poll(() => readFileSync(join(folder, 'holding.json'), 'utf8')).toContain('owner');
  renameSync(folder, `${folder}.away`);
  mkdirSync(folder, { recursive: true });
  await setMaxMemory('1');
  expect(await sendEvent(url, 0)).toBe(507);
  await expect.poll(() => service.stdout).toContain('has no holding.json');
  expect(await metricsAt(url)).toContain('\nholding_problems 1\n');
  rmSync(folder, { recursive: true });
  renameSync(`${folder}.away`, folder);
  expect(await sendEvent(url, 0)).toEqual(HELD);
});

test('files of format 1 are saved', async () => {
  const { start, folder, allSaved } = installation();
  const sample = join(ROOT, 'test/released/held-format-1');
  cpSync(join(sample, 'place'), folder, { recursive: true });
  // They belong to another Redis.
  writeFileSync(join(folder, 'holding.json'), '');
  const url = await start().ready();
  await allSaved();
  const bodies = await Promise.all(
    (await itemsAt(url)).map(async (item) => (await bodyOf(url, item)).toString('base64')),
  );
  expect(bodies).toEqual(JSON.parse(readFileSync(join(sample, 'bodies.json'), 'utf8')));
});
