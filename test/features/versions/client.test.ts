// Versions of objects with the client library and the items command, on a real Redis.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ItemsClient } from '../../../client/index.ts';
import { historyService } from '../../support/history-service.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';
import { collect } from '../../support/scripted-service.ts';
import { contentsOf, expectChain, versionsAt } from '../../support/versions.ts';

const sources = { shop: { verify: 'none' } };
const [{ url, client, folder }, second] = await Promise.all([historyService({ sources }), historyService({ sources })]);
const api = versionsAt(url);
const items = (...args: string[]) => itemsInProcess(url, ...args);
const linesIn = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
const historyOf = async (sku: string, at = api) => contentsOf(await at.history(sku)).toReversed();

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function imported(path: string, ...options: string[]) {
  const { stdout, code } = await items('import', path, '--json', ...options);
  return { code, ...linesIn(stdout).at(-1) };
}

describe('the client', () => {
  type Row = { sku: string; at?: number; price: number };
  const call = { versionOf: (row: Row) => row.sku, version: (row: Row) => row.at };

  test('saves versions, and reads the newest, the history and all objects', async () => {
    const versionOf = 820982911946154508n;
    const first = await client.save(10, { versionOf, version: new Date('2020-01-01') });
    const newest = await client.save(12, { versionOf, version: '2025-01-01T00:00:00Z' });
    expect(await client.save(11, { versionOf, version: '2024-01-01T00:00:00Z' })).toEqual({
      kind: 'duplicate',
      outdated: true,
      contentDiffers: true,
      item: newest.item,
    });
    expect(await client.newest('820982911946154508')).toEqual(newest.item);
    expect(await client.newest('820982911946154508', { source: 'shop' })).toBeNull();
    const pages = await collect(client.history(versionOf, { limit: 1 }));
    expect(pages.flatMap((page) => page.items)).toEqual([newest.item, first.item]);
    expect((await collect(client.objects({ limit: 1 }))).flatMap((page) => page.items)).toContainEqual(newest.item);
  });

  test.each(['batch', 'stream'])('whose %s loses its response undoes no newer version', async (way) => {
    const [a, b] = [`${way} a`, `${way} b`];
    await client.save({ sku: b, price: 5 }, { versionOf: b });
    let attempts = 0;
    const fetch: typeof globalThis.fetch = async (...args) => {
      const response = await globalThis.fetch(...args);
      if (attempts++ > 0) return response;
      await response.text();
      await api.batch([a, b].map((versionOf) => ({ versionOf, content: 'newer' })));
      throw new TypeError('fetch failed');
    };
    const unlucky = new ItemsClient({ baseUrl: url, fetch });
    const rows = [{ sku: b, price: 5 }, { sku: a, price: 1 }, { price: 0 } as Row];
    const results =
      way === 'batch' ? (await unlucky.saveBatch(rows, call)).results : await collect(unlucky.saveStream(rows, call));
    expect(results).toMatchObject([{ outdated: true }, { kind: 'replayed', versionNumber: 1 }, { status: 422 }]);
    expect([await historyOf(b), await historyOf(a)]).toEqual(rows.slice(0, 2).map((row) => [row, 'newer']));
  });
});

describe('items import --version-of', () => {
  const bySku = ['--version-of', '/sku'];

  test('of file A, then B, then A again ends at A, and says what has changed', async () => {
    const a = fileWith('a.csv', 'sku,price\nA1,10\nA2,20\n,7\nA0,1\n');
    const b = fileWith('b.csv', 'sku,price\nA1,12\nA2,20\nA3,5\n');
    expect(await imported(a, ...bySku)).toMatchObject({ code: 1, new: 3, changed: 0, unchanged: 0, failed: 1 });
    expect(linesIn(readFileSync(`${a}.failed.ndjson`, 'utf8'))).toMatchObject([{ line: 4, code: 'no-version-of' }]);
    const changes = { code: 0, new: 1, changed: 1, unchanged: 1, outdated: 0 };
    expect(await imported(b, ...bySku, '--dry-run')).toMatchObject(changes);
    expect(await imported(b, ...bySku)).toMatchObject(changes);
    expect((await items('import', a, ...bySku)).stderr).toContain('new 0  changed 1  unchanged 2  failed 1');
    expect(await historyOf('A1')).toEqual(['10', '12', '10'].map((price) => ({ sku: 'A1', price })));
  });

  test('keeps the digits of a number, and lists an outdated row without failing', async () => {
    const sku = '820982911946154509';
    const byTime = [...bySku, '--version', '/at'];
    await imported(fileWith('new.ndjson', `{"sku":${sku},"at":9007199254740993}\n`), ...byTime);
    const old = fileWith('old.ndjson', `{"sku":${sku},"at":9007199254740992}\n`);
    expect(await imported(old, ...byTime)).toMatchObject({ code: 0, outdated: 1, unchanged: 0, failed: 0 });
    expect(linesIn(readFileSync(`${old}.failed.ndjson`, 'utf8'))).toMatchObject([{ code: 'outdated' }]);
    expect(await api.history(sku)).toMatchObject([{ version: '9007199254740993' }]);
    const days = fileWith('days.csv', 'sku,at\nD,2026-02-01\nD,2026-01-31\nE,\n');
    expect(await imported(days, ...byTime)).toMatchObject({ new: 1, outdated: 1, failed: 1 });
  });

  test('takes a repeated key in order over many requests, and says so', async () => {
    const rows = Array.from({ length: 150 }, (_, n) => ({ sku: `R${n % 2}`, n }));
    const { stderr } = await items('import', fileWith('repeated.json', JSON.stringify(rows)), ...bySku);
    expect(stderr).toContain('Line 3 has the same key as line 1.');
    expect(stderr).toContain('Lines with the key of an earlier one: 148.');
    expect(await historyOf('R1')).toEqual(rows.filter(({ sku }) => sku === 'R1'));
  });

  test('continues with its idempotency key, but not once the service has forgotten that', async () => {
    const path = fileWith('resumed.ndjson', '{"sku":"C","price":1}\n');
    const statePath = `${path}.items-import.json`;
    await imported(path, ...bySku);
    await api.post('C', 'newer');
    const counts = { saved: 0, replayed: 0, duplicates: 0, failed: 0, blank: 0 };
    const state = JSON.parse(readFileSync(statePath, 'utf8')) as object;
    const killed = { ...state, lines: 0, nextNumber: 1, counts, isFinished: false };
    writeFileSync(statePath, JSON.stringify({ ...killed, startedMs: Date.now() - 86_400_000 }));
    expect(await items('import', path, ...bySku)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('23 hours') as string,
    });
    writeFileSync(statePath, JSON.stringify(killed));
    expect(await imported(path, ...bySku)).toMatchObject({ replayed: 1, new: 1 });
    expect(await historyOf('C')).toEqual([{ sku: 'C', price: 1 }, 'newer']);
  });

  test('is undone without the versions of earlier nights', async () => {
    await imported(fileWith('nightly.csv', 'sku,price\nN1,1\nN2,1\n'), ...bySku);
    const path = fileWith('nightly.csv', 'sku,price\nN1,999\nN2,1\n');
    await imported(path, ...bySku);
    expect((await items('undo', path, '--yes')).code).toBe(0);
    expect([await historyOf('N1'), await historyOf('N2')]).toEqual(['N1', 'N2'].map((sku) => [{ sku, price: '1' }]));
  });

  test('saves events of a source', async () => {
    const path = fileWith('events.ndjson', [1, 2, 1].map((price) => `{"sku":"S","price":${price}}\n`).join(''));
    expect(await imported(path, ...bySku, '--source', 'shop')).toMatchObject({ new: 1, changed: 2 });
    expect(await client.newest('S', { source: 'shop' })).toMatchObject({ versionNumber: 3 });
  });

  test('is what an import with --dedup-key suggests for a changed row', async () => {
    const path = fileWith('keyed.csv', 'sku,price\nK,1\nK,2\n');
    expect((await items('import', path, '--dedup-key', '/sku')).stderr).toContain('use --version-of');
  });
});

test('items post saves versions, which items objects, search and deliveries find by their key', async () => {
  for (const price of ['10', '12']) await items('post', price, '--version-of', 'XQ-4711', '--version', price);
  expect((await items('post', '11', '--version-of', 'XQ-4711', '--version', '11')).stderr).toContain('outdated');
  const history = await api.history('XQ-4711');
  expect(linesIn((await items('objects', 'XQ-4711', '--history')).stdout)).toEqual(history);
  expect(JSON.parse((await items('objects', 'XQ-4711')).stdout)).toEqual(history[0]);
  expect(linesIn((await items('objects')).stdout)).toContainEqual(history[0]);
  expect((await items('objects', 'XQ-4712')).code).toBe(4);
  const found = (await collect(client.searchEvents('XQ-4711'))).flatMap((page) => page.events);
  expect(found.map(({ id }) => id)).toEqual(history.map(({ id }) => id));
  expect(await client.search('XQ-4711')).toMatchObject([{ id: history[0]!.id }]);
});

async function exported(name: string, sku: string, ...options: string[]): Promise<string> {
  const lines = (await items('export', ...options)).stdout.split('\n');
  return fileWith(name, lines.filter((line) => line.includes(`"versionOf":"${sku}"`)).join('\n'));
}

describe('an export', () => {
  const target = versionsAt(second.url);
  const load = async (path: string, ...options: string[]) =>
    linesIn((await itemsInProcess(second.url, 'import', path, '--json', ...options)).stdout).at(-1);

  test('rebuilds a chain elsewhere, where a second import adds nothing, and a later export continues it', async () => {
    await api.batch([10, 12, 10, 14].map((content) => ({ versionOf: 'moved', content })));
    const first = await exported('first.ndjson', 'moved', '--all');
    // It is older than the import of the first export.
    await api.post('moved', 12);
    const later = await exported('later.ndjson', 'moved', '--all');
    expect(await load(first)).toMatchObject({ new: 1, changed: 3 });
    expectChain(await target.history('moved'));
    expect(await load(first, '--dry-run')).toMatchObject({ new: 0, changed: 0, unchanged: 1, outdated: 3 });
    expect(await load(first)).toMatchObject({ saved: 0, unchanged: 1, outdated: 3, failed: 0 });
    await load(later);
    expect(await historyOf('moved', target)).toEqual([10, 12, 10, 14, 12]);
    await target.post('moved', 'newer');
    await load(later);
    expect(await historyOf('moved', target)).toEqual([10, 12, 10, 14, 12, 'newer']);
  });

  test('with events that have both keys and one time is not saved twice either', async () => {
    const event = { space: null, source: 'shop', versionOf: 'order', createdAt: '2026-01-01T00:00:00.000Z' };
    const request = { method: 'POST', query: '', headers: {}, body: 'paid' };
    const lines = [1, 2, 3].map((n) =>
      JSON.stringify({ id: `1-${n}-0`, ...event, dedupKey: `e${n}`, content: 'paid', request }),
    );
    const path = fileWith('tied.ndjson', lines.join('\n'));
    expect([await load(path), await load(path)]).toMatchObject([{ saved: 3 }, { saved: 0, failed: 0 }]);
    expect(await second.client.newest('order', { source: 'shop' })).toMatchObject({ dedupKey: 'e3', versionNumber: 3 });
  });

  test.each([[[]], [['--content-only']]])('with the options %j keeps the key and the version', async (options) => {
    const sku = `plain${options.length}`;
    await api.batch([1, 2].map((version) => ({ versionOf: sku, version, content: version })));
    await load(await exported(`${sku}.ndjson`, sku, ...options));
    expect(await target.history(sku)).toMatchObject([{ version: 2 }, { version: 1 }]);
  });

  test('as CSV has a column for each field', async () => {
    await api.batch([1, 2].map((version) => ({ versionOf: 'columns', version, content: version })));
    const [header = ''] = (await items('export', '--format', 'csv')).stdout.split('\r\n');
    expect(header.split(',')).toEqual(expect.arrayContaining(['versionOf', 'version', 'versionNumber', 'previousId']));
  });
});
