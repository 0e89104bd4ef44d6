// The commands for single items, and what keeps `delete` and `undo` from erasing the wrong ones.
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { savedIdsPath } from '../../client/cli/import-state.ts';
import { runItems } from '../../client/cli/run-items.ts';
import { items, startItems } from '../support/items-command.ts';
import { ScriptedService } from '../support/scripted-service.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('item-commands');
const service = await ScriptedService.start();

const has = (content: string): boolean => service.stored.has(JSON.stringify(content));
const idOf = (content: string): string => (service.save(JSON.stringify({ content }), 'test').item as { id: string }).id;

async function fileOf(name: string, bytes: string | Buffer): Promise<string> {
  await writeFile(join(dir, name), bytes);
  return join(dir, name);
}

describe('post', () => {
  test('sends a file and standard input byte for byte', async () => {
    await items(service.url, 'post', '--file', await fileOf('text', ' of a file ä\r\n'));
    await startItems(service.url, ['post', '-'], ' of a pipe\n').ended;
    expect([has(' of a file ä\r\n'), has(' of a pipe\n')]).toEqual([true, true]);
  });

  test('sends its keys, and says if the item has another content', async () => {
    await items(service.url, 'post', '--json-content', '{"n":1}', '--dedup-key', 'order "17"', '--key', 'first-call');
    expect(service.stored.get('key order "17"')).toMatchObject({ item: { content: { n: 1 } } });
    expect(service.requests.at(-1)?.headers['idempotency-key']).toContain('first-call');
    expect(await items(service.url, 'post', 'other', '--dedup-key', 'order "17"')).toMatchObject({
      code: 0,
      stderr: 'duplicate, with another content\n',
    });
  });

  test.each<[string, () => Promise<string[]> | string[]]>([
    ['a file that is not UTF-8', async () => ['--file', await fileOf('latin1', Buffer.from([0x4d, 0xfc]))]],
    ['two words without quotes', () => ['two', 'words']],
    ['JSON that would add members to the request', () => ['--json-content', '1,"dedupKey":"other"']],
  ])('sends nothing for %s', async (_, argsOf) => {
    const before = service.requests.length;
    expect(await items(service.url, 'post', ...(await argsOf()))).toMatchObject({ code: 2 });
    expect(service.requests).toHaveLength(before);
  });
});

test('the API key of the environment is sent', async () => {
  const around = { env: { ITEMS_URL: service.url, ITEMS_API_KEY: 'the-key' }, signal: new AbortController().signal };
  await runItems(['get', '1-0-0'], around);
  expect(service.requests.at(-1)?.headers.authorization).toBe('Bearer the-key');
});

test.each([['get'], ['delete', '--yes']])('%s ends with 4 for an unknown id', async (...args) => {
  expect(await items(service.url, ...args, '1-0-0')).toMatchObject({ code: 4, stdout: '' });
});

test('delete erases nothing without --yes, and with it also the items after an unknown id', async () => {
  const [one, two] = [idOf('stays'), idOf('stays too')];
  expect(await items(service.url, 'delete', one)).toMatchObject({ code: 2 });
  expect([has('stays'), has('stays too')]).toEqual([true, true]);
  expect(await items(service.url, 'delete', one, '1-0-0', two, one, '--yes')).toMatchObject({
    code: 4,
    stderr: `Erased ${one}.\nThere is no item 1-0-0.\nErased ${two}.\n`,
  });
  expect([has('stays'), has('stays too')]).toEqual([false, false]);
});

test('undo erases at the service of the import only, and only what the import has recorded', async () => {
  const texts = Array.from({ length: 40 }, (_, n) => `imported ${n}`);
  const path = await fileOf('lines.ndjson', texts.map((content) => `${JSON.stringify({ content })}\n`).join(''));
  await items(service.url, 'import', path);
  await appendFile(savedIdsPath(`${path}.items-import.json`), `${idOf('not recorded')}\n`);
  const other = await ScriptedService.start();
  expect(await items(other.url, 'undo', path, '--yes')).toMatchObject({ code: 2 });
  expect(other.requests).toEqual([]);

  service.stored.delete('"imported 7"');
  expect((await items(service.url, 'undo', path, '--yes', '--json')).stdout).toBe('{"erased":39,"absent":1}\n');
  expect([texts.some(has), has('not recorded')]).toEqual([false, true]);
  expect(await items(service.url, 'undo', path, '--yes')).toMatchObject({ code: 2 });
});

test('export replaces an earlier file, and --content-only keeps the key of an item', async () => {
  const own = await ScriptedService.start();
  own.save('{"content":"a","dedupKey":"k"}', 'test');
  const path = await fileOf('export.ndjson', 'earlier\n');
  await items(own.url, 'export', '--content-only', '--out', path);
  expect(await readFile(path, 'utf8')).toBe('{"content":"a","dedupKey":"k"}\n');
});

test('tail --from-start asks for everything', async () => {
  service.faults.push({ status: 422 });
  await items(service.url, 'tail', '--from-start');
  expect(service.requests.at(-1)?.line).toBe('GET /v1/items/feed');
});
