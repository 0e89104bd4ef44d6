// API keys: authentication, expiry and the key file. test/unit/http/access/authentication.test.ts tests their requests.
import { describe, expect, test } from 'vitest';
import {
  createKey,
  EMPTY_KEY_FILE,
  type KeyFile,
  parseKeyFile,
  revokeKey,
  SCOPES,
} from '../../../src/features/auth/key-file.ts';
import { isPushKey, Keyring, pushMarkOf } from '../../../src/features/auth/keyring.ts';
import { FileError } from '../../../src/lib/json-file/json-file.ts';

const NOW = new Date('2026-11-21T12:00:00Z');
const nowMs = NOW.getTime();
const SOON = new Date(nowMs + 1_000);

const create = (file: KeyFile = EMPTY_KEY_FILE, client = 'acme', expiresAt: Date | null = null) =>
  createKey(file, { client, scopes: ['items:write', 'items:read'], expiresAt }, NOW);

describe('a key', () => {
  test.each(['bearer', 'BEARER', 'Bearer  '])('is accepted after "%s"', (scheme) => {
    const { file, key } = create();
    expect(new Keyring(file).callerOf(`${scheme} ${key}`, nowMs)?.client).toBe('acme');
  });

  test('is rejected from the millisecond in which it expires', () => {
    const { file, key } = create(EMPTY_KEY_FILE, 'acme', SOON);
    const keyring = new Keyring(file);
    expect(keyring.callerOf(`Bearer ${key}`, SOON.getTime() - 1)?.client).toBe('acme');
    expect(keyring.callerOf(`Bearer ${key}`, SOON.getTime())).toBeNull();
  });

  test.each([
    ['a scope less', { scopes: ['items:write' as const] }, false],
    ['another client', { client: 'other' }, false],
    ['a space', { space: 'other' }, false],
    ['another id', { id: 'a'.repeat(12) }, false],
    ['a scope more', { scopes: [...SCOPES] }, true],
    ['a new expiry', { expiresAt: '2027-01-31T00:00:00.000Z' }, true],
  ])('that gets %s (%o) stays valid for running requests: %s', (_, change, isValid) => {
    const { file, key, record } = create();
    const keyring = new Keyring(file);
    const caller = keyring.callerOf(`Bearer ${key}`, nowMs);
    keyring.replace({ ...file, keys: [{ ...record, ...change }] });
    expect(keyring.isStillValid(caller!, nowMs)).toBe(isValid);
  });
});

test('a client can have two keys, and a third only after one is revoked or has expired', () => {
  const first = create(EMPTY_KEY_FILE, 'acme', SOON);
  const second = create(first.file);
  expect(() => create(second.file)).toThrow(/acme would have 3 valid keys/);
  expect(() => create(second.file, 'other')).not.toThrow();
  expect(() => createKey(second.file, { client: 'acme', scopes: SCOPES, expiresAt: null }, SOON)).not.toThrow();
  expect(() => create(revokeKey(second.file, first.record.id))).not.toThrow();
});

test.each(['', 'Acme', '-acme', 'a'.repeat(65), 'a b', 'ä'])('a client cannot have the name %j', (client) => {
  expect(() => create(EMPTY_KEY_FILE, client)).toThrow(/^keys\.0\.client: must be/);
});

describe('an invalid file is rejected', () => {
  const { file, record } = create();
  const withRecord = (change: object): string => JSON.stringify({ ...file, keys: [{ ...record, ...change }] });

  test.each([
    ['that is not JSON', '{"keys": secret-text', 'it is not valid JSON'],
    ['of another version', '{"version":2,"keys":[]}', 'version'],
    ['with no scope', withRecord({ scopes: [] }), 'keys.0.scopes'],
    ['with an unknown scope', withRecord({ scopes: ['items:all'] }), 'keys.0.scopes.0'],
    ['with no subscription', withRecord({ subscriptions: [] }), 'keys.0.subscriptions'],
    ['with a slash in a space', withRecord({ space: 'a/b' }), 'keys.0.space'],
    ['with a short hash', withRecord({ sha256: 'ab' }), 'keys.0.sha256'],
    ['with a key in place of a hash', withRecord({ key: 'items_x' }), 'keys.0'],
    ['with a time without zone', withRecord({ expiresAt: '2027-01-31' }), 'keys.0.expiresAt'],
    ['with an id twice', JSON.stringify({ ...file, keys: [record, record] }), `the id ${record.id} occurs twice`],
  ])('%s', (_, text, message) => {
    expect(() => parseKeyFile(text, nowMs)).toThrow(FileError);
    expect(() => parseKeyFile(text, nowMs)).toThrow(message);
    expect(() => parseKeyFile(text, nowMs)).not.toThrow('secret-text');
  });
});

test('a key that expires is no longer valid for running requests', () => {
  const { file, key } = create(EMPTY_KEY_FILE, 'acme', SOON);
  const keyring = new Keyring(file);
  const caller = keyring.callerOf(`Bearer ${key}`, nowMs);
  expect([-1, 0].map((ms) => keyring.isStillValid(caller!, SOON.getTime() + ms))).toEqual([true, false]);
});

test.each([
  [['a', 'b'], ['a'], false],
  [undefined, ['a'], false],
  [['a'], ['a', 'b'], true],
  [['a'], undefined, true],
])('a key for the subscriptions %j that gets %j stays valid for running requests: %s', (before, after, isValid) => {
  const { file, key, record } = create();
  const keyring = new Keyring({ ...file, keys: [{ ...record, subscriptions: before }] });
  const caller = keyring.callerOf(`Bearer ${key}`, nowMs);
  keyring.replace({ ...file, keys: [{ ...record, subscriptions: after }] });
  expect(keyring.isStillValid(caller!, nowMs)).toBe(isValid);
});

test('a client in a space has two keys of its own', () => {
  const { file } = create(create().file);
  const spaced = createKey(file, { client: 'acme', space: 'shop', scopes: SCOPES, expiresAt: null }, NOW).file;
  expect([new Keyring(file).hasSpaces, new Keyring(spaced).hasSpaces]).toEqual([false, true]);
  expect([...new Keyring(spaced).clients]).toEqual(['acme', 'shop/acme']);
});

test('without a key for the push workers, no header passes for theirs', () => {
  for (const header of [undefined, 'Bearer ', 'Bearer undefined']) expect(isPushKey(header, undefined)).toBe(false);
});

test('each service marks its pushes differently, and not with its key', () => {
  const [one, other] = ['a', 'b'].map((letter) => pushMarkOf(letter.repeat(32)));
  expect(one).not.toBe(other);
  expect(one).not.toContain('aaaaaaaa');
  expect(pushMarkOf(undefined)).toBeNull();
});

test('a file can have 10,000 keys, and a key 100 subscriptions', () => {
  const { record } = create();
  const parse = (count: number, more = {}) => {
    const keys = Array.from({ length: count }, (_, n) => ({
      ...record,
      id: `${n}`.padStart(12, '0'),
      client: `c${n}`,
      ...more,
    }));
    return parseKeyFile(JSON.stringify({ version: 1, keys }), nowMs).keys.length;
  };
  const subscriptions = Array.from({ length: 101 }, (_, n) => `s${n}`);
  expect([parse(10_000), parse(1, { subscriptions: subscriptions.slice(1) })]).toEqual([10_000, 1]);
  expect(() => parse(10_001)).toThrow('keys: can have at most 10000');
  expect(() => parse(1, { subscriptions })).toThrow('subscriptions: can have at most 100');
});
