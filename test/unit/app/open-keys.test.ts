// When API keys are required. A missing or broken file must never turn authentication off.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE } from '../../../src/features/auth/key-file.ts';
import { isPushKey, PUSH_CALLER } from '../../../src/features/auth/keyring.ts';
import type { OpenStore } from '../../../src/model/ports.ts';
import { findLostFile } from '../../../src/app/open-file.ts';
import { clientsPathFor } from '../../../src/features/auth/client-rules.ts';
import { openKeys } from '../../../src/app/open-keys.ts';
import { atEnd } from '../../support/ending.ts';
import { type Env, load, SENTINELS } from '../../support/load-config.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const PUSH_KEY = 'p'.repeat(32);
const { file, key } = createKey(
  EMPTY_KEY_FILE,
  { client: 'shop', space: 'acme', scopes: ['items:read'], expiresAt: null },
  new Date(),
);
const BEARER = `Bearer ${key}`;

let path = '';
beforeEach(() => {
  path = join(temporaryFolder('keys'), 'keys.json');
});

function open(env: Env = {}, readiness = { hasStarted: true }) {
  const reporting = recordedReporting();
  const keys = openKeys(load({ ...SENTINELS, API_KEYS_FILE: path, ...env }), readiness, reporting);
  atEnd(keys.stop);
  const isInvalid = async () => Object.values(await reporting.series('file_invalid{file="API_KEYS_FILE"}'));
  return { ...keys, ...reporting, isInvalid };
}

test('without the setting, no key is required', () => {
  const { check, lines } = open({ API_KEYS_FILE: undefined });
  expect([check.areRequired(), check.isStillValid(null), lines]).toEqual([false, true, []]);
});

test('with the file, its keys are required, also with AUTH=off', async () => {
  writeFileSync(path, JSON.stringify(file));
  const { check, clients, lines, series } = open({ AUTH: 'off' });
  expect([check.areRequired(), check.hasSpaces?.(), check.isStillValid(null)]).toEqual([true, true, false]);
  expect([check.callerOf(BEARER)?.client, [...clients()]]).toEqual(['acme/shop', ['acme/shop']]);
  expect([await series('api_keys'), lines]).toEqual([{ api_keys: 1 }, []]);
});

test.each([
  [{}, /does not exist: restore it/],
  [{ HOST: '0.0.0.0' }, /does not exist and HOST \(0\.0\.0\.0\) can be reached by other machines/],
  [{ PUBLISH: '0.0.0.0' }, /does not exist and PUBLISH \(0\.0\.0\.0\) can be reached by other machines/],
])('a missing file prevents the start with the settings %o', (env, message) => {
  expect(() => open(env)).toThrow(message);
});

test.each([{ AUTH: 'off' }, { HOST: '0.0.0.0', PUBLISH: '127.0.0.1' }])(
  'a missing file is only a warning with %o',
  (env) => {
    const { check, lines } = open(env);
    expect([check.areRequired(), lines]).toMatchObject([false, [{ level: 'warn', path }]]);
  },
);

test('an invalid file prevents the start, also with AUTH=off', () => {
  writeFileSync(path, '{');
  expect(() => open({ AUTH: 'off' })).toThrow(/^API_KEYS_FILE: /);
});

test('a file that appears turns authentication on, even an invalid one, and for good', async () => {
  const { check, isInvalid } = open({ AUTH: 'off' });
  writeFileSync(path, '{');
  await expect.poll(isInvalid).toEqual([1]);
  expect(check.areRequired()).toBe(true);

  writeFileSync(path, JSON.stringify(file));
  await expect.poll(isInvalid).toEqual([0]);
  rmSync(path);
  await expect.poll(isInvalid).toEqual([1]);
  expect([check.areRequired(), check.callerOf(BEARER)?.client]).toEqual([true, 'acme/shop']);
});

test('a revoked key is no longer valid for running requests, and that of the push workers stays so', async () => {
  writeFileSync(path, JSON.stringify(file));
  const { check } = open({ PUSH_KEY });
  const callers = [check.callerOf(BEARER), check.callerOf(`Bearer ${PUSH_KEY}`)];
  const areValid = (): boolean[] => callers.map((caller) => check.isStillValid(caller));
  expect([callers[1], areValid()]).toEqual([PUSH_CALLER, [true, true]]);
  writeFileSync(path, JSON.stringify(EMPTY_KEY_FILE));
  await expect.poll(areValid).toEqual([false, true]);
});

test('a key that has expired is valid neither for new requests nor for running ones', () => {
  const expiresAt = new Date('2100-01-01');
  const expiring = createKey(EMPTY_KEY_FILE, { client: 'shop', scopes: ['items:read'], expiresAt }, new Date());
  writeFileSync(path, JSON.stringify(expiring.file));
  const { check } = open();
  const caller = check.callerOf(`Bearer ${expiring.key}`);
  expect(check.isStillValid(caller)).toBe(true);
  using _ = vi.spyOn(Date, 'now').mockReturnValue(expiresAt.getTime() + 1);
  expect([check.callerOf(`Bearer ${expiring.key}`), check.isStillValid(caller)]).toEqual([null, false]);
});

test.each([
  [`Bearer ${PUSH_KEY}`, PUSH_KEY, true],
  [`Bearer ${'q'.repeat(32)}`, PUSH_KEY, false],
  [undefined, PUSH_KEY, false],
  ['Bearer undefined', undefined, false],
])('whether %s has the push key %s', (authorization, pushKey, isIt) => {
  expect(isPushKey(authorization, pushKey)).toBe(isIt);
});

test.each([
  [undefined, false, true],
  [undefined, true, false],
  ['off', false, false],
])('with AUTH=%s and a finished start %s, it is undecided whether keys are required: %s', (AUTH, hasStarted, is) => {
  expect(open({ API_KEYS_FILE: undefined, AUTH }, { hasStarted }).check.isUndecided?.()).toBe(is);
});

/** Looks for lost files in a store that remembers `used`. */
async function findLost(env: Env, used: Set<string>, isFull = false, hasClientRules = false) {
  const { logger, lines } = recordedReporting();
  const usedFiles = {
    wasUsed: async (name: string) => used.has(name),
    remember: async (name: string) => (isFull ? Promise.reject(new Error('OOM')) : void used.add(name)),
  };
  const refusal = await findLostFile(
    load({ ...SENTINELS, ...env }),
    { usedFiles } as unknown as OpenStore,
    logger,
    hasClientRules,
  );
  return { refusal, errors: lines.map((line) => line['file']) };
}

test('a key file that was in use and is lost prevents the start, except with AUTH=off', async () => {
  const used = new Set<string>();
  const settings = { API_KEYS_FILE: path };
  expect((await findLost(settings, used)).refusal).toBeNull();
  writeFileSync(path, '');
  expect((await findLost(settings, used, true)).refusal).toBeNull();
  expect((await findLost(settings, used)).refusal).toBeNull();
  rmSync(path);
  expect((await findLost(settings, used)).refusal).toContain(`(${path}) does not exist, but the service had API keys`);
  expect((await findLost({}, used)).refusal).toContain('API_KEYS_FILE is not set');
  expect((await findLost({ AUTH: 'off' }, used)).refusal).toBeNull();
});

test.each(['SOURCES_FILE', 'SUBSCRIPTIONS_FILE'])('a lost %s is an error in the log', async (name) => {
  expect(await findLost({ [name]: path }, new Set([name]))).toEqual({ refusal: null, errors: [name] });
});

test('a lost clients.json that had rules prevents the start, because invalid items would be saved', async () => {
  const [used, rules, settings] = [new Set<string>(), clientsPathFor(path), { API_KEYS_FILE: path }];
  const refusal = async (env: Env = settings) => (await findLost(env, used)).refusal;
  writeFileSync(path, '');
  // The Helm chart always writes one.
  writeFileSync(rules, '{"clients":{}}');
  expect(await refusal()).toBeNull();
  rmSync(rules);
  expect(await refusal()).toBeNull();

  writeFileSync(rules, '{"clients":{"acme":{"schema":{}}}}');
  expect((await findLost(settings, used, false, true)).refusal).toBeNull();
  rmSync(rules);
  expect(await refusal()).toContain(`${rules} does not exist, but clients had`);
  expect(await refusal({ ...settings, AUTH: 'off' })).toContain(rules);
  expect(await refusal({ AUTH: 'off' })).toBeNull();
  writeFileSync(rules, '{"clients":{}}');
  expect(await refusal()).toBeNull();
});
