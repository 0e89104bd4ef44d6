// What items export writes can be imported, whatever contents there are.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { Identity } from '../../../src/model/content.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';
import { choices, jsonValues, spell } from '../../support/json-spelling.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sharedTestApp, type TestApp } from '../../support/test-app.ts';

const file = join(temporaryFolder('export'), 'items.ndjson');
const [from, to] = [await sharedTestApp(), await sharedTestApp()];
for (const { app } of [from, to]) await app.listen({ host: '127.0.0.1', port: 0 });

async function run({ app }: TestApp, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await itemsInProcess(urlOf(app), ...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Without the line breaks between values, because a file of lines cannot have them. */
const itemsOf = async ({ items }: TestApp): Promise<unknown[]> =>
  (await items.store.list('asc', 1_000)).items.map(({ content: { kind, text }, details }) => ({
    kind,
    text: kind === 'json' ? text.replaceAll(/[\r\n]\s*/g, '') : text,
    ...details,
  }));

const ODD = [
  '{"a":1,"a":2}',
  '{"__proto__":{"x":1},"content":{"content":[]}}',
  '"\\ud800"',
  '["\\u0000","\u2028\u0085","\\\\\\"content\\":1"]',
  '[1.0000000000000000001,1e400,-0,12345678901234567890]',
];
const texts = fc.oneof(
  fc.constantFrom(...ODD),
  fc.tuple(jsonValues, choices).map(([value, choose]) => spell(value, choose).trim()),
);

test('an export that is imported into an empty service gives the same items', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.tuple(texts, fc.option(fc.string({ minLength: 1 }))), { minLength: 20, maxLength: 60 }),
      async (all) => {
        for (const service of [from, to]) service.reset();
        for (const [text, key] of all) {
          const dedupKey = key === null ? '' : `,"dedupKey":${JSON.stringify(key)}`;
          expect([201, 409]).toContain((await from.post(`{"content":${text}${dedupKey}}`)).statusCode);
        }
        await run(from, 'export', '--out', file);
        await run(to, 'import', file, '--quiet', '--restart');
        expect(await itemsOf(to)).toEqual(await itemsOf(from));
      },
    ),
    { numRuns: 10 },
  );
});

test('CSV has a row for each item, and the columns of all pages', async () => {
  const contents = [
    ...Array.from({ length: 1_001 }, (_, n) => ({ n })),
    { note: '=1+1\u2028ü', long: 'x'.repeat(65_400) },
  ];
  writeFileSync(file, contents.map((content) => JSON.stringify({ content })).join('\n'));
  await run(from, 'import', file);
  const csv = await run(from, 'export', '--format', 'csv');
  const rows = parse<Record<string, string>>(csv, { bom: true, columns: true });
  expect(rows).toHaveLength(contents.length);
  expect(rows.find((row) => row['content.n'] === '')).toMatchObject({ 'content.note': "'=1+1\u2028ü" });

  const exported = (...args: string[]) => itemsInProcess(urlOf(from.app), 'export', ...args);
  expect((await exported('--out', `${file}.csv`)).stderr).toMatch(/cut at 32,000 characters.*: 1\./);
  expect(readFileSync(`${file}.csv`, 'utf8')).toBe(csv);
  for (const wrong of [
    ['--format', 'xml'],
    ['--out', `${file}.csv`, '--after', 'a'],
  ])
    expect((await exported(...wrong)).code).toBe(2);
  expect(readFileSync(`${file}.csv`, 'utf8')).toBe(csv);
});

test('a content with thousands of levels can be exported and printed', async () => {
  const text = `${'['.repeat(100_000)}1.0${']'.repeat(100_000)}`;
  // Earlier versions accepted it.
  await from.items.save({
    identity: new Identity('0'),
    item: { content: { kind: 'json', text }, details: {} },
    source: 'anonymous',
    token: '',
    tokenKind: 'random',
    deadlineMs: Infinity,
  });
  await run(from, 'export', '--out', file);
  expect(readFileSync(file, 'utf8')).toContain(`"content":${text},`);
  const [item] = (await from.items.store.list('asc', 1)).items;
  expect(await run(from, 'get', item?.id ?? '')).toContain(text);
});
