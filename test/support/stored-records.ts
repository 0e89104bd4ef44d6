// Records of the stored configuration, for tests of what only carries them.
import { randomUUID } from 'node:crypto';
import { type Action, NO_SECRETS, type SetupStore, stateOfSecrets } from '../../src/features/setup/stored-entry.ts';
import { waitFor } from '../../stack/wait.ts';

/** The field and the record of a source. */
export function recordOf(name: string, atMs: number, action: Action = 'changed'): Record<string, string> {
  const secrets = stateOfSecrets(NO_SECRETS);
  const record = { kind: 'sources', name, entry: {}, sealed: `sealed at ${atMs}`, secrets, atMs, action };
  return { [`sources/${name}`]: JSON.stringify(record) };
}

/** With a line in the history. */
export async function storeRecords(store: SetupStore, records: Record<string, string>): Promise<void> {
  const change = { kind: 'sources', name: 'any', atMs: 1, by: 'test', keyId: null, action: 'changed' } as const;
  const changes = [{ ...change, before: null, after: {} }];
  const commit = async (): Promise<boolean> => {
    const base = (await store.read(null))?.stamp ?? '';
    return store.commit({ base, stamp: randomUUID(), records, removed: [], changes });
  };
  await waitFor(commit, { what: 'the configuration was not stored' });
}
