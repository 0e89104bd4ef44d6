// docs/internals/architecture.md lists every kind of Redis key that the code names, and says whether a rebuild restores it.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as keys from '../../../src/redis/data/keys.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const ADD_ROW =
  'These Redis keys are missing in the table "State in Redis" of docs/internals/architecture.md; * stands for what varies. Add a row with the ' +
  'name, what it holds, and whether a rebuild restores it. If one is no Redis key, add it to NO_KEYS in this test';

/** Texts that are put together like the name of a key. */
const NO_KEYS = /\.(lua|json)$/;

const ROWS = (read('docs/internals/architecture.md').split('## State in Redis')[1] ?? '')
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) => line.split('|').map((cell) => cell.trim()));
/** Like `sub:{*}:*:state`. */
const LISTED = ROWS.flatMap(([, names = '']) =>
  [...names.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name.replaceAll(/[A-Z]+/g, '*')),
);

/** A whole name, its end, or a part of it that ends with a separator. */
type Named = { readonly text: string; readonly where: string; readonly isWhole: boolean };

const stringsIn = (value: unknown): string[] =>
  typeof value === 'object' && value !== null ? Object.values(value).flatMap(stringsIn) : [String(value)];

/** The names that the functions of keys.ts give. */
function builtNames(): Named[] {
  const keyspace = { prefix: 'prefix/', partitions: 1, buckets: 1 };
  const any = Object.assign(new String('0'.repeat(40)), { hex: '0000' });
  return Object.entries(keys).flatMap(([name, build]) => {
    if (typeof build !== 'function' || !/Key(s|Start|Prefix|sOf\w+|Of\d)?$/.test(name)) return [];
    const built = stringsIn((build as (...args: unknown[]) => unknown)(keyspace, any, any, any));
    return built
      .filter((text) => text.startsWith(keyspace.prefix))
      .map((text) => text.slice(keyspace.prefix.length).replaceAll(/\b(\d+|undefined)\b/g, '*'))
      .map((text) => ({ text, where: `${name} in keys.ts`, isWhole: true }));
  });
}

/** What any code that can reach Redis appends to the beginning of a name: `${start}stamp`, or `start .. 'stamp'` in Lua. */
function appendedNames(): Named[] {
  return globSync('src/{redis,features/*/redis,app/topology,operator/reshard}/**/*.{ts,lua}', { cwd: ROOT }).flatMap(
    (where) => {
      const source = read(where).replaceAll('\\n', ' ');
      const pattern = where.endsWith('.lua') ? /[\w\])] \.\. '([^'\n]*)'/g : /`\$\{[^{}`]*\}([^`\n]*)`/g;
      return [...source.matchAll(pattern)]
        .map(([, text = '']) => text.replaceAll(/\$\{[^{}]*\}/g, '*'))
        .filter((text) => /^[\w*{}:.-]+$/.test(text) && /[a-z]{2}/.test(text) && !NO_KEYS.test(text))
        .filter((text) => `prefix/${text}` !== keys.statusChannel({ prefix: 'prefix/' }))
        .map((text) => ({ text, where, isWhole: false }));
    },
  );
}

/** The keys that are deleted with a subscription. */
function namesOfSubscription(): Named[] {
  const where = 'src/features/delivery/redis/parts.lua';
  const [, list = ''] = /KEY_NAMES = \{([^}]*)\}/.exec(read(where)) ?? [];
  return [...list.matchAll(/'(\w+)'/g)].map(([, kind]) => ({ text: `sub:{*}:*:${kind}`, where, isWhole: true }));
}

function isIn(listed: string, { text, isWhole }: Named): boolean {
  const [start, end] = [isWhole ? '^' : /^\w/.test(text) ? '(^|[:.])' : '', /[:.]$/.test(text) ? '' : '$'];
  return new RegExp(start + text.replaceAll(/[*{}.]/g, '\\$&') + end).test(listed);
}

const FOUND = [builtNames(), appendedNames(), namesOfSubscription()];

test('every kind of Redis key in the code has a row', () => {
  for (const found of FOUND) expect(found.length).toBeGreaterThan(10);
  const missing = FOUND.flat().filter((named) => !LISTED.some((listed) => isIn(listed, named)));
  expect(
    missing.map(({ text, where }) => `${text} (${where})`),
    ADD_ROW,
  ).toEqual([]);
});

test('every row says whether a rebuild restores its keys', () => {
  expect(ROWS.filter(([, , , restored = '']) => !/^(Yes|No)\b/.test(restored))).toEqual([]);
});
