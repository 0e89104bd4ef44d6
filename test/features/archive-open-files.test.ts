// The commands of docs/reference/file-formats.md read the files without any code of the service.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { event } from '../../stack/events.ts';
import { optionalProgram } from '../../stack/optional-program.ts';
import { ROOT } from '../../stack/root.ts';
import { listAll, newArchiveStorage, openArchiver, openStoreAt, webhooks } from '../support/archive.ts';
import { command, saved } from '../support/open-store.ts';

const page = readFileSync(join(ROOT, 'docs/reference/file-formats.md'), 'utf8');
const [withJq = '', withDuckDb = ''] = /```sh\n([^]*?)```/.exec(page)?.[1]?.split('\n\n') ?? [];
const duckdb = optionalProgram('duckdb');
const isOfShop = (n: number): boolean => event(n).source === 'shop';
const ofShop = Array.from({ length: 120 }, (_, n) => n).filter(isOfShop);
const orderOf = (n: number) => JSON.parse(event(n).body) as { order_number: number };

/** Has segments and journal files, and items that are in both, in one, or no JSON. */
async function filled() {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  await saved(store, ...webhooks(0, 100), command('no JSON,\n"ü" \u2028 \0'));
  const { journal, writeAllSegments } = await openArchiver(storage);
  await journal();
  await writeAllSegments();
  await saved(store, ...webhooks(100, 20));
  await journal();
  const env = { PATH: [dirname(duckdb ?? ''), process.env['PATH']].join(delimiter) };
  const run = async (script: string): Promise<string> =>
    (await promisify(execFile)('sh', ['-ec', script], { cwd: storage.files.location, env, maxBuffer: 2 ** 26 })).stdout;
  return { run, items: await listAll(store) };
}

const hasJq = ['zstdcat', 'jq'].every((name) => optionalProgram(name) !== undefined);

test.skipIf(!hasJq)('zstdcat and jq find an order (needs zstdcat and jq)', async () => {
  const { run } = await filled();
  const order = orderOf(ofShop.at(-1)!);
  const output = await run(`${withJq.replace(/\d{7}/, `${order.order_number}`)} --compact-output`);
  expect(
    output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown),
  ).toContainEqual(order);
  expect(await run(withJq.replace(/\d{7}/, "'no JSON'"))).toContain('"no JSON,');
});

test.skipIf(duckdb === undefined)(
  'DuckDB finds all orders, and reads each content as it was sent (needs DuckDB)',
  async () => {
    const { run, items } = await filled();
    const query = async (script: string) =>
      JSON.parse(await run(script.replace('duckdb', 'duckdb -json'))) as Record<string, string>[];
    const orders = (await query(withDuckDb)).map(({ order_number: number }) => Number(number));
    expect(orders.toSorted((a, b) => a - b)).toEqual(
      ofShop.map((n) => orderOf(n).order_number).toSorted((a, b) => a - b),
    );
    expect(await query(withDuckDb.replace("= 'shop'", 'is not null'))).toHaveLength(items.length);

    const all = `duckdb -c "select distinct id, hex(content) as hex from read_ndjson('**/*.zst')"`;
    const contents = (await query(all)).map(({ id, hex = '' }) => [id, Buffer.from(hex, 'hex').toString()] as const);
    expect(new Map(contents)).toEqual(new Map(items.map(({ id, content }) => [id, content.text])));
  },
);
