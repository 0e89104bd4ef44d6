// The package runs on Node 20.12, so it must bring each newer built-in that its sources use. `slow/packages` starts it for real.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');

const SET_METHODS = 'union intersection difference symmetricDifference isSubsetOf isSupersetOf isDisjointFrom';
/** What Node 24 has and Node 20.12 lacks. */
const NEWER = [
  ...'AsyncDisposableStack DisposableStack Float16Array URLPattern'.split(' '),
  ...'Array.fromAsync Error.isError Iterator.from Map.groupBy Object.groupBy RegExp.escape URL.parse'.split(' '),
  ...'JSON.rawJSON JSON.isRawJSON Promise.try Promise.withResolvers Iterator.prototype.toArray'.split(' '),
  ...SET_METHODS.split(' ').map((name) => `Set.prototype.${name}`),
];

test('the package adds every built-in that its sources use and an older Node lacks', () => {
  const sources = globSync('{src,stack}/**/*.ts', { cwd: ROOT })
    .map((path) => readFileSync(join(ROOT, path), 'utf8'))
    .join('\n');
  const used = NEWER.filter((name) => new RegExp(`${name.replace(/^.*\.prototype/, '\\')}\\(`).test(sources));
  expect(used).toContain('AsyncDisposableStack');
  const program = `
    ${NEWER.map((name) => `delete globalThis.${name};`).join('\n')}
    require('./release/older-node.cjs');
    JSON.stringify({ ${used.map((name) => `'${name}': typeof globalThis.${name}`).join()} })`;
  const types = JSON.parse(execFileSync(process.execPath, ['--print', program], { cwd: ROOT, encoding: 'utf8' }));
  expect(used.filter((name) => types[name] !== 'function')).toEqual([]);
});
