// The pages of docs/reference that are generated from the code: up to date, and complete.
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandsPage } from '../../../docs/generate/commands.ts';
import { fieldsPage } from '../../../docs/generate/fields.ts';
import { BODY_LIMIT_KINDS } from '../../../docs/generate/limits/limit.ts';
import { LIMIT_GROUPS, limitsPage } from '../../../docs/generate/limits/page.ts';
import { readProjectFile } from '../../../docs/generate/markdown.ts';
import { metricsPage } from '../../../docs/generate/metrics.ts';
import { sendersPage } from '../../../docs/generate/senders.ts';
import { settingsPage } from '../../../docs/generate/settings.ts';

const PAGES = {
  settings: settingsPage(),
  senders: sendersPage(),
  fields: fieldsPage(),
  commands: commandsPage(),
  metrics: metricsPage(),
  limits: limitsPage(),
};

test.each(Object.entries(PAGES))(
  'docs/reference/%s.md is up to date ("npm run docs" updates it)',
  async (name, text) => {
    await expect(text).toMatchFileSnapshot(`../../../docs/reference/${name}.md`);
  },
);

test.each(['settings', 'fields'] as const)('each of the %s has a description of its own', (name) => {
  const rows = PAGES[name].match(/^\| \[?`\w+`.*/gm) ?? [];
  expect(rows.length).toBeGreaterThan(50);
  // `readBy` describes only the form of a value, with "Must be".
  expect(rows.filter((row) => !row.endsWith('. |') || row.includes('| Must be '))).toEqual([]);
});

test('the metrics include every one that the code creates', () => {
  const names = globSync('src/**/*.ts', { exclude: ['**/node_modules'] }).flatMap(
    (path) => readProjectFile(path).match(/(?<=\b(?:gauge|counter|counterOf|histogram)(?:<'\w+'>)?\(\s*')\w+/g) ?? [],
  );
  expect(names).toEqual(expect.arrayContaining(['push_attempts_total', 'archive_lag_seconds', 'keeper_nodes']));
  expect(names.filter((name) => !PAGES.metrics.includes(`\`${name}\``))).toEqual([]);
});

test('the settings include every variable that a Compose file or the small deployment reads', () => {
  const compose = globSync(['docker-compose*.yml', 'ops/compose/*.yml']).filter((path) => !path.includes('.own.'));
  const names = [
    ...compose.flatMap((path) => readProjectFile(path).match(/(?<=(?<!\$)\$\{)\w+/g) ?? []),
    ...(readProjectFile('src/small/small-config.ts').match(/(?<=env\[')\w+/g) ?? []),
  ];
  expect(names).toEqual(expect.arrayContaining(['INSTANCES', 'HOST_1', 'PUSH_PORT']));
  expect(names.filter((name) => !PAGES.settings.includes(`| \`${name}\``))).toEqual([]);
});

test('the commands include every program of the package, and no help text is empty', () => {
  const names = [
    ...(readProjectFile('release/command.mjs').match(/(?<=^ {2}'?)[\w-]+(?='?: ')/gm) ?? []),
    ...(readProjectFile('ops/items/commands.txt').match(/^[\w-]+(?= .* src\/)/gm) ?? []),
  ];
  expect(
    names.filter((name) => !new RegExp(`(\`|^)(npm run )?${name}(\`| COMMAND)`, 'm').test(PAGES.commands)),
  ).toEqual([]);
  expect(PAGES.commands).not.toContain('```text\n\n');
});

test('the body of every operation has a stated limit of size and fields, and of nesting if it can be JSON', () => {
  type Operation = { operationId: string; requestBody?: { content: object } };
  const { paths } = JSON.parse(readProjectFile('docs/openapi.json')) as {
    paths: Record<string, Record<string, Operation>>;
  };
  const operations = Object.values(paths).flatMap((methods) => Object.values(methods));
  const stated = LIMIT_GROUPS.flatMap(({ limits }) => limits).flatMap(({ body }) =>
    body === undefined ? [] : body.operationIds.map((id) => `${id}: ${body.kind}`),
  );
  const needed = operations.flatMap(({ operationId, requestBody }) => {
    if (requestBody === undefined) return [];
    const isFlat = Object.keys(requestBody.content).join() === 'application/x-www-form-urlencoded';
    return BODY_LIMIT_KINDS.filter((kind) => !isFlat || kind !== 'nesting').map((kind) => `${operationId}: ${kind}`);
  });
  expect(new Set(stated)).toEqual(new Set(needed));
});
