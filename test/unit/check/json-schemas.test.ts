// The JSON Schemas for editors accept what the service accepts, and know its fields.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { createKey, EMPTY_KEY_FILE } from '../../../src/features/auth/key-file.ts';
import { jsonSchemas } from '../../../src/operator/check/json-schemas.ts';
import { jsonIn } from '../../../src/lib/json-file/json-file.ts';
import { SENDER_NAMES } from '../../../src/features/sources/known-entries.ts';

const ROOT = join(import.meta.dirname, '../../..');
const schemas = jsonSchemas();
const ajv = new Ajv({ strict: false, validateFormats: false });

const isValid = (name: 'sources' | 'subscriptions', entry: unknown): boolean =>
  ajv.validate(schemas[name], { $schema: 'x', [name]: { one: entry } });

test.each(['sources', 'subscriptions'] as const)('the examples of %s in the documentation are valid', (name) => {
  const pages = globSync('docs/*.md', { cwd: ROOT }).map((page) => readFileSync(join(ROOT, page), 'utf8'));
  const blocks = [...pages.join('\n').matchAll(/```jsonc?\n(.*?)```/gs)].map(([, text = '']) => text);
  const examples = blocks.filter((text) => new RegExp(`^(\\{\\s*| {2})"${name}": \\{`, 'm').test(text));
  expect(examples.length).toBeGreaterThan(0);
  for (const text of examples) expect(ajv.validate(schemas[name], jsonIn(text)), text).toBe(true);
});

test('a file of the key command is valid', () => {
  const { file } = createKey(EMPTY_KEY_FILE, { client: 'acme', scopes: ['items:read'], expiresAt: null }, new Date());
  expect(ajv.validate(schemas['api-keys'], file)).toBe(true);
});

test('every well-known sender is valid', () => {
  expect(SENDER_NAMES.filter((scheme) => !isValid('sources', { verify: { scheme, secretFile: 'a' } }))).toEqual([]);
});

test.each<['sources' | 'subscriptions', object, boolean]>([
  ['sources', { verify: 'none', dedupKey: ['body:/a', 'body:/b'] }, true],
  ['sources', { verify: { scheme: 'twitch', secretFile: 'a', tolerance: '10m' } }, true],
  ['sources', { verify: { scheme: 'strype', secretFile: 'a' } }, false],
  ['sources', { verify: { scheme: 'stripe' } }, false],
  ['sources', { dedupkey: 'body:/a' }, false],
  ['sources', { preset: {} }, false],
  ['subscriptions', { where: { '/a': 'x', '/b': [1, { prefix: 'y' }], '/c': { not: { gt: 1 } } } }, true],
  ['subscriptions', { where: { '/a': { prefx: 'y' } } }, false],
  ['subscriptions', { leaseSeconds: 0 }, false],
])('in %s, %j is valid: %s', (name, entry, expected) => {
  expect(isValid(name, entry)).toBe(expected);
});
