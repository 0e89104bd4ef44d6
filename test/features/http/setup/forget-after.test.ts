// Saving a source's forgetAfter: who may, what they are told first, and how it is stored.
import { expect, test, vi } from 'vitest';
import { createKey, EMPTY_KEY_FILE } from '../../../../src/features/auth/key-file.ts';
import { Keyring } from '../../../../src/features/auth/keyring.ts';
import type { ForgetAfterDeps } from '../../../../src/features/setup/forget-after.ts';
import { decryptSecrets } from '../../../../src/features/setup/encryption.ts';
import type { StoredEntry } from '../../../../src/features/setup/stored-entry.ts';
import { openSetupApp } from '../../../support/setup-app.ts';

const DAY_MS = 86_400_000;
const PLAIN = { verify: { scheme: 'stripe' } };
const after = (forgetAfter: unknown, more = {}) => ({ ...PLAIN, forgetAfter, ...more });

async function warningsFor(before: object, next: object | undefined, due: Partial<ForgetAfterDeps> = {}) {
  const { put, send } = await openSetupApp({ due });
  await put('/sources/health', before);
  const { body } = await send(next ? 'PUT' : 'DELETE', '/sources/health?dryRun=true', next);
  return (body['warnings'] as string[]).join('\n');
}

test.each([
  ['creating it', undefined, after('30d'), 403],
  ['setting it', PLAIN, after('30d'), 403],
  ['shortening it', after('30d'), after('29d'), 403],
  ['moving it into a space', after('30d'), after('90d', { space: 'acme' }), 403],
  ['raising it', after('30d'), after('31d'), 200],
  ['removing it', after('30d'), PLAIN, 200],
  ['keeping it', after('30d'), after('720h', { expectEvery: '1d' }), 200],
])('without items:delete, %s', async (_, before, next, status) => {
  const given = { client: 'admin', expiresAt: null };
  const editor = createKey(EMPTY_KEY_FILE, { ...given, scopes: ['setup'] }, new Date());
  const eraser = createKey(editor.file, { ...given, scopes: ['setup', 'items:delete'] }, new Date());
  const keyring = new Keyring(eraser.file);
  const callerOf = (authorization?: string) => keyring.callerOf(authorization, Date.now());
  const { put, store } = await openSetupApp({
    deps: { keys: { areRequired: () => true, isStillValid: () => true, callerOf } },
  });
  const as = ({ key }: typeof editor) => ({ authorization: `Bearer ${key}` });
  expect(before ? (await put('/sources/health', before, as(eraser))).status : 201).toBe(201);
  const { stamp } = store.snapshot;
  expect((await put('/sources/health', next, as(editor))).status).toBe(status);
  expect(store.snapshot.stamp === stamp).toBe(status === 403);
});

test.each([
  [1_200, true, 'That erases 1,200 saved events at once.'],
  [1, false, 'That erases at least 1 saved event at once.'],
  [0, true, 'No saved event is that old by then.'],
  [0, false, 'The saved events could not be counted now.'],
])('a dry run names %i events of the source in its space', async (events, isComplete, text) => {
  const countDue = vi.fn<ForgetAfterDeps['countDue']>(async () => ({ events, isComplete }));
  const warnings = await warningsFor(PLAIN, after('30d', { space: 'acme' }), { countDue });
  expect(warnings).toContain(`older than 30 days, also undelivered ones. ${text}`);
  expect(countDue.mock.calls).toEqual([[{ source: 'acme/health', periodMs: 30 * DAY_MS }]]);
});

test('it warns of a short period, of one without effect, and of events that stay', async () => {
  expect(await warningsFor(PLAIN, after('29d'))).toContain('as a new one');
  expect(await warningsFor(PLAIN, after('30d'))).not.toMatch(/as a new one|only if it is shorter/);
  expect(await warningsFor(PLAIN, after('30d'), { contentRetentionMs: 30 * DAY_MS })).toContain(
    'only if it is shorter',
  );
  expect(await warningsFor(after('30d'), undefined)).toContain('so they are not erased');
  expect(await warningsFor(after('30d'), after('30d', { space: 'acme' }))).toContain('so they are not erased');
  expect(await warningsFor(after('30d'), after('90d'))).toBe('');
});

test.each(['6d', '167h', '30m', '1y', '0d', '30', '', 30])('%j is refused', async (period) => {
  const { status, body } = await (await openSetupApp()).put('/sources/health', after(period));
  expect([status, body['errors']]).toMatchObject([422, [{ pointer: '/forgetAfter' }]]);
});

test('it is stored beside the entry, where the previous release reads it', async () => {
  const { put, send, store, setup, service } = await openSetupApp();
  await put('/sources/health', after('7d'));
  await put('/sources/health/secrets', { secrets: ['whsec_0123456789abcdef0123'] });
  const record = JSON.parse(store.snapshot.records['sources/health'] ?? '') as StoredEntry;
  expect(record.entry).toEqual(PLAIN);
  expect(decryptSecrets(setup.known.keys, record)?.secrets).toHaveLength(1);

  expect((await send('GET', '/sources/health')).body['entry']).toEqual(after('7d'));
  expect((await service.get('/v1/sources')).json()).toMatchObject({
    sources: [{ retention: { forgetAfterSeconds: 604_800 } }],
  });
  expect((await put('/sources/health', after('7d'))).body['outcome']).toBe('unchanged');
  expect((await put('/sources/health', PLAIN)).body['outcome']).toBe('changed');
  expect((await send('GET', '/history?limit=1')).body['changes']).toEqual([
    expect.objectContaining({ before: after('7d'), after: PLAIN }),
  ]);
});

test('a subscription cannot have it', async () => {
  expect((await (await openSetupApp()).put('/subscriptions/shop', { forgetAfter: '30d' })).status).toBe(422);
});

test('a subscription that waits for longer than its events are kept gets a warning, whichever is saved last', async () => {
  const { put } = await openSetupApp({ due: { contentRetentionMs: 20 * DAY_MS } });
  const said = async (path: string, entry: object) =>
    ((await put(path, entry)).body['warnings'] as string[]).filter((text) => text.includes('never')).join();
  const ofSource = /"delay" of late.*"forgetAfter" of the source health/;
  expect(await said('/subscriptions/late', { delay: '21d' })).toMatch(/never delivered.*FORGET_AFTER/);
  expect(await said('/subscriptions/late', { delay: '19d', retryAfter: ['1d'] })).toContain('never retried');
  expect(await said('/subscriptions/late', { delay: '14d' })).toBe('');
  expect(await said('/sources/health', after('7d'))).toMatch(ofSource);
  expect(await said('/subscriptions/late', { delay: '7d' })).toMatch(ofSource);
  expect(await said('/subscriptions/late', { delay: '7d', sources: ['other'] })).toBe('');
});
