// Stored subscriptions can have the field "needsReleaseAfter", which the schema rejects.
import { expect, test } from 'vitest';
import { setupKeysIn } from '../../../../src/features/auth/setup-key.ts';
import { readTextFile } from '../../../../src/lib/json-file/json-file.ts';
import { encryptSecrets } from '../../../../src/features/setup/encryption.ts';
import { NO_SECRETS, type StoredEntry } from '../../../../src/features/setup/stored-entry.ts';
import { MemorySetupStore, newKeyFile, openSetupApp } from '../../../support/setup-app.ts';

const [PATH, FIELD] = ['/subscriptions/erp', 'subscriptions/erp'];
const push = { url: 'https://erp.example/{id}', as: 'original' };

test('a stored subscription with the mark works, can be changed, and no response shows the mark', async () => {
  const [store, env] = [new MemorySetupStore(), { SETUP_KEY_FILE: newKeyFile() }];
  await (await openSetupApp({ store, env })).put(PATH, { push });
  const stored = JSON.parse(store.snapshot.records[FIELD] ?? '') as StoredEntry;
  expect(stored.entry).toEqual({ push });
  const marked = { ...stored, entry: { push, needsReleaseAfter: '1.0.0' }, revision: 'marked' };
  const sealed = encryptSecrets(setupKeysIn(readTextFile(env.SETUP_KEY_FILE))[0]!, marked, NO_SECRETS);
  store.snapshot = { stamp: 'marked', records: { [FIELD]: JSON.stringify({ ...marked, sealed }) } };

  const { put, send } = await openSetupApp({ store, env });
  const unchanged = await put(PATH, { push });
  expect(unchanged.body).toMatchObject({ outcome: 'unchanged', problem: null });
  const changed = await put(`${PATH}/secrets`, { authorization: 'Bearer made-up' });
  expect(changed.body).toMatchObject({ problem: null });
  expect(JSON.stringify([unchanged, changed, await send('GET', '/history')])).not.toContain('needsReleaseAfter');
});
