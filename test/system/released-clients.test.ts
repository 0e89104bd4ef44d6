// The client and the alerts of the last release work with the service of today.
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { opened } from '../support/ending.ts';
import { items as runToday } from '../support/items-command.ts';
import { FOLDER, LAST_RELEASE } from '../support/released/archive.ts';
import { unexplained } from '../support/released/changes.ts';
import { releasedClient } from '../support/released/client.ts';
import { seriesIn } from '../support/released/lists.ts';
import { startSharedStack } from '../support/shared-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const stack = await opened(startSharedStack(temporaryFolder('stack')));
const { url } = stack;
const dir = temporaryFolder('released');

const old = await releasedClient(dir);
const client = new old.ItemsClient({ baseUrl: url });

/** Runs its `items` command. */
const items = (...args: string[]) =>
  new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const options = { cwd: dir, env: { ITEMS_URL: url } };
    execFile(process.execPath, ['dist/cli.js', ...args], options, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });

test('the client has no function or method that is missing today', async () => {
  const today = (await import('../../client/index.ts')) as Readonly<Record<string, unknown>>;
  expect(unexplained(Object.keys(old).filter((name) => !(name in today)))).toEqual([]);
  const methods = Object.getOwnPropertyNames(old.ItemsClient.prototype);
  expect(unexplained(methods.filter((name) => !(name in ItemsClient.prototype)))).toEqual([]);
});

test('it saves, finds, lists and deletes items, and follows the feed', async () => {
  const contents = [{ one: 1 }, 'two', ['three']];
  const [content = ''] = contents;
  const saved = await client.save(content);
  expect(saved).toMatchObject({ kind: 'saved', item: { content } });
  expect(await client.save(content)).toEqual({ kind: 'duplicate', item: saved.item });
  expect(await client.saveBatch(contents)).toMatchObject({ saved: 2, duplicates: 1, failed: 0 });
  for (const minimal of [false, true]) {
    const kinds: string[] = [];
    for await (const { kind } of client.saveStream(contents, { minimal })) kinds.push(kind);
    expect(kinds).toEqual(['duplicate', 'duplicate', 'duplicate']);
  }
  const id = saved.item.id;
  expect(await client.get(id)).toEqual(saved.item);
  expect(await client.lookup(content)).toMatchObject({ item: { id }, kind: 'json' });
  expect((await client.list({ limit: 1 }).next()).value).toMatchObject({ items: [expect.anything()] });
  expect((await client.stats()).saved).toBeGreaterThan(0);
  expect(await client.delete(id)).toBe(true);
  for await (const entry of client.feed()) {
    expect(entry).toEqual({ cursor: expect.any(String) as string, item: await client.get(entry.item.id) });
    break;
  }
});

test('its command imports and exports', async () => {
  const contents = Array.from({ length: 500 }, (_, n) => ({ imported: n }));
  const lines = [...contents, contents[0], undefined].map((content) => JSON.stringify({ content }));
  writeFileSync(join(dir, 'in.ndjson'), lines.join('\n'));
  const { code, stdout, stderr } = await items('import', 'in.ndjson', '--json', '--quiet');
  expect({ code, stderr }).toEqual({ code: 1, stderr: '' });
  expect(JSON.parse(stdout)).toMatchObject({ finished: true, saved: 500, duplicates: 1, failed: 1 });
  expect(await items('export', '--content-only', '--out', 'out.ndjson')).toMatchObject({ code: 0 });
  const exported = new Set(readFileSync(join(dir, 'out.ndjson'), 'utf8').split('\n'));
  expect(lines.slice(0, 500).filter((line) => !exported.has(line))).toEqual([]);
});

test("today's command finishes an import that it began", async () => {
  const path = join(dir, 'in.ndjson');
  const state = JSON.parse(readFileSync(`${path}.items-import.json`, 'utf8')) as object;
  const counts = { saved: 400, replayed: 0, duplicates: 0, failed: 0, blank: 0 };
  const begun = { ...state, lines: 400, nextNumber: 401, failedBytes: 0, counts, isFinished: false };
  writeFileSync(`${path}.items-import.json`, JSON.stringify(begun));
  const { stdout, stderr } = await runToday(url, 'import', path, '--json');
  expect(stderr).toContain('Continuing after line 400.');
  expect(JSON.parse(stdout)).toMatchObject({ finished: true, saved: 400, replayed: 100, duplicates: 1, failed: 1 });
});

test('all series of the last release exist', async () => {
  const parts = [stack.instances[0], stack.redis.keepers[0]];
  const text = await Promise.all(parts.map(async (part) => (await fetch(`${part?.url}/metrics`)).text()));
  const today = new Set(seriesIn(text.join('')));
  const { metrics } = JSON.parse(readFileSync(join(FOLDER, LAST_RELEASE, 'lists.json'), 'utf8')) as {
    metrics: string[];
  };
  expect(metrics.length).toBeGreaterThan(100);
  expect(unexplained(metrics.filter((series) => !today.has(series)))).toEqual([]);
});
