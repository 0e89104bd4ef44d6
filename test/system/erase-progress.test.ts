// What `items erase` reads, and how it continues: each event once, and none is missed.
import { readdirSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Receipt } from '../../client/erase-person.ts';
import { ItemsClient } from '../../client/index.ts';
import { findHits } from '../../client/person-search.ts';
import { Query } from '../../src/features/search/query.ts';
import { webhooks } from '../support/archive.ts';
import { keyOf, NO_TIME, openEvents } from '../support/event-service.ts';
import { historyService } from '../support/history-service.ts';
import { itemsInProcess, startInProcess } from '../support/items-in-process.ts';
import { command } from '../support/open-store.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const { url, client, redis } = await historyService({ sources: {} });
const { signal } = new AbortController();

beforeEach(() => {
  const former = process.cwd();
  process.chdir(temporaryFolder('erase'));
  return () => process.chdir(former);
});

const erase = (...args: string[]) => itemsInProcess(url, 'erase', ...args);
const save = async (content: object): Promise<string> => (await client.save({ ...content })).item.id;
const listedIn = ({ stdout }: { stdout: string }): string[] => stdout.match(/^\d+-\d+-\d+/gm)?.toSorted() ?? [];
const sentBytes = async () => Number(/total_net_output_bytes:(\d+)/.exec(await redis.info('stats'))?.[1]);
const receipt = () => JSON.parse(readFileSync('receipt.json', 'utf8')) as Receipt;

async function saveMany(count: number, contentOf: (n: number) => object): Promise<void> {
  for (let first = 0; first < count; first += 50)
    await Promise.all(Array.from({ length: 50 }, (_, n) => save(contentOf(first + n))));
}

/** Sends each search through `change`. */
function changeSearches(change: (body: Record<string, unknown>) => object): Disposable {
  const { fetch } = globalThis;
  return vi.spyOn(globalThis, 'fetch').mockImplementation((input, init) => {
    if (!(input instanceof Request ? input.url : input.toString()).endsWith('/search')) return fetch(input, init);
    return fetch(input, { ...init, body: JSON.stringify(change(JSON.parse(init?.body as string))) });
  });
}

/** A service in this process, so that its reads can be counted. By default, each page ends after the first reads. */
async function inProcess(times = NO_TIME) {
  const events = await openEvents(times);
  const baseUrl = await events.service.app.listen({ host: '127.0.0.1', port: 0 });
  const compared = vi.spyOn(Query.prototype, 'findIn');
  onTestFinished(() => compared.mockRestore());
  return { ...events, compared, reader: new ItemsClient({ baseUrl, apiKey: 'none' }) };
}

const TEXTS = ['ann@example.com', '"Ann Adler"', 'cus_ann'];

test.each([20, 200])(
  'three texts cost one look at each of %i events, and then only at hits and new ones',
  async (count) => {
    const { save: add, archiver, compared, reader } = await inProcess({ emptyMs: Infinity, startedMs: Infinity });
    const old = await add([command('to ann@example.com'), command('Ann Adler'), ...webhooks(0, count - 2)]);
    await archiver.trimAll();
    const first = await findHits(reader, TEXTS, { signal });
    expect(first.events.map(({ id }) => id).toSorted()).toEqual(old.slice(0, 2).toSorted());
    expect(compared).toHaveBeenCalledTimes(count + first.events.length);

    const fresh = await add([command('cus_ann'), command('somebody else')]);
    compared.mockClear();
    const second = await findHits(reader, TEXTS, { signal, from: first.progress });
    expect(second.events.map(({ id }) => id).toSorted()).toEqual([...old.slice(0, 2), fresh[0]!].toSorted());
    expect(new Set(compared.mock.calls.map(([item]) => (item as unknown as { id: string }).id))).toEqual(
      new Set([...old.slice(0, 2), ...fresh]),
    );
  },
);

test('a search that is interrupted after each page finds every event, also those that come meanwhile', async () => {
  const { save: add, archiver, reader } = await inProcess();
  const wanted = await add(Array.from({ length: 150 }, (_, n) => command(`${TEXTS[n % 3]} ${n}`)));
  await archiver.trimAll();
  wanted.push(...(await add(Array.from({ length: 150 }, (_, n) => command(`cus_ann in Redis ${n}`)))));
  let from = null as Parameters<typeof findHits>[2]['from'];
  for (let pages = 1; ; pages++) {
    let left = pages;
    const onProgress = async (progress: NonNullable<typeof from>): Promise<void> => {
      from = JSON.parse(JSON.stringify(progress)) as typeof from;
      if (--left === 0) throw new Error('interrupted');
    };
    const hits = await findHits(reader, TEXTS, { signal, from, onProgress }).catch((error: Error) =>
      error.message === 'interrupted' ? null : Promise.reject(error),
    );
    if (hits === null) {
      wanted.push(...(await add([command(`Ann Adler, meanwhile ${pages}`)])));
      continue;
    }
    expect(pages).toBeGreaterThan(3);
    return expect(hits.events.map(({ id }) => id).toSorted()).toEqual(wanted.toSorted());
  }
});

test('what the archive could not give is searched by the next search', async () => {
  const { save: add, archiver, storage, reader } = await inProcess();
  const wanted = await add(Array.from({ length: 30 }, (_, n) => command(`cus_ann ${n}`)));
  await archiver.trimAll();
  const folder = `${storage.files.location}/items`;
  renameSync(folder, `${folder}.away`);
  const first = await findHits(reader, TEXTS, { signal });
  const second = await findHits(reader, TEXTS, { signal, from: first.progress });
  for (const hits of [first, second])
    expect(hits).toMatchObject({ events: [], unsearched: [expect.stringContaining('missing')] });
  renameSync(`${folder}.away`, folder);
  const third = await findHits(reader, TEXTS, { signal, from: second.progress });
  expect([third.events.map(({ id }) => id).toSorted(), third.unsearched]).toEqual([wanted.toSorted(), []]);
});

test('each text can be an id, and neither ids nor a cursor reach another space', async () => {
  const { save: add, search, searchPage, service } = await inProcess();
  const ids = await add([command('one'), command('two')]);
  const asked = { text: ids[0], or: [ids[1]], match: 'anywhere' } as never;
  expect((await search(asked)).ids.toSorted()).toEqual(ids.toSorted());
  expect((await search({ text: 'one', ids } as never, 'acme')).ids).toEqual([]);
  const { newerCursor: after } = await searchPage({ text: 'one', after: 'beginning' });
  expect((await search({ text: ids[0], after })).ids).toEqual([]);
  for (const [more, space] of [
    [{ after }, 'acme'],
    [{ or: ['two'] }, ''],
    [{ or: [' '], match: 'whole' }, ''],
    [{ or: ['two'], match: 'whole', limit: 1 }, ''],
    [{ ids: ['two'] }, ''],
  ] as const) {
    const response = await service.post(JSON.stringify({ text: 'one', ...more }), keyOf(space), '/v1/events/search');
    expect(response.statusCode, JSON.stringify(more)).toBe(422);
  }
});

test('a list and the erasure after it read the events once, and leave only the receipt', async () => {
  const id = await save({ mail: 'bo@example.com' });
  await saveMany(100, (n) => ({ n, text: Array.from({ length: 500 }, () => Math.random()).join() }));
  const texts = ['bo@example.com', '"Bo Berg"', 'cus_bo'];
  const marks = [await sentBytes()];
  await itemsInProcess(url, 'search', 'bo@example.com', '--anywhere');
  marks.push(await sentBytes());
  expect(listedIn(await erase(...texts))).toEqual([id]);
  expect((await erase(...texts.toReversed(), '--only', id, '--yes', '--receipt', 'receipt.json')).code).toBe(0);
  expect(((await sentBytes()) - marks[1]!) / (marks[1]! - marks[0]!)).toBeLessThan(1.9);
  expect([readdirSync('.'), receipt().erased]).toEqual([['receipt.json'], [id]]);
});

test('an interrupted command has shown its progress, keeps no text, and continues', async () => {
  await saveMany(250, (n) => ({ n, mail: 'cy@example.com' }));
  const stop = new AbortController();
  const cursors: unknown[] = [];
  using _ = changeSearches((body) => {
    if (cursors.push(body['cursor']) === 2) stop.abort(new Error('stopped'));
    return body;
  });
  const { ended, written } = startInProcess(url, ['erase', 'cy@example.com'], stop.signal);
  expect(await ended).toBe(1);
  const [name = ''] = readdirSync('.');
  expect(written.stderr).toMatch(new RegExp(`^Searching: \\d+ %, back to 2[^]*continues from ${name}`));
  expect(name + readFileSync(name, 'utf8')).not.toContain('cy@');

  await save({ mail: 'cy@example.com', isLate: true });
  expect(listedIn(await erase('cy@example.com'))).toHaveLength(251);
  expect(cursors.slice(2)).toContain(cursors[1]);
});

test.each([
  ['is damaged', (name: string) => writeFileSync(name, '{"format":1')],
  ['is old', (name: string) => utimesSync(name, 0, 0)],
  [
    'has a cursor of another installation',
    (name: string, known: object) => writeFileSync(name, JSON.stringify({ ...known, newer: 'A'.repeat(231) })),
  ],
])('the search begins again if the file %s', async (how, spoil) => {
  const text = `"dan ${how}"`;
  const id = await save({ text });
  await erase(text);
  const [name = ''] = readdirSync('.');
  const known = { ...(JSON.parse(readFileSync(name, 'utf8')) as object), ids: [] };
  writeFileSync(name, JSON.stringify(known));
  spoil(name, known);
  expect(listedIn(await erase(text))).toEqual([id]);
});

test('a further text begins a search of its own', async () => {
  const ids = [await save({ mail: 'eve@example.com' }), await save({ customer: 'cus_eve' })];
  await erase('eve@example.com');
  expect(listedIn(await erase('eve@example.com', 'cus_eve'))).toEqual(ids.toSorted());
});

test('a kept event counts as remaining if only its second text is exact', async () => {
  const [mail, customer] = ['fay@example.com', 'cus_fay'];
  const id = await save({ mail: `mo${mail}`, customer });
  await save({ mail: `mo${mail}` });
  // As a command that was killed leaves it.
  writeFileSync('receipt.json', '');
  expect((await erase(mail, customer, '--only', 'none', '--yes', '--receipt', 'receipt.json')).code).toBe(0);
  expect(receipt()).toMatchObject({ remaining: [id], unsearched: [] });
});
