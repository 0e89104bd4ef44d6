// Sites whose archives and holding location are in memory, for tests that move the clock.
import { vi } from 'vitest';
import { FileWriter } from '../../src/features/archive/format/file-writer.ts';
import { storeJournal } from '../../src/features/archive/format/journal-file.ts';
import { writeLabel } from '../../src/features/archive/format/label.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { writeLabel as writeHoldingLabel } from '../../src/features/holding/label.ts';
import { NO_ID } from '../../src/model/log-id.ts';
import { encryptSecrets } from '../../src/features/setup/encryption.ts';
import { NO_SECRETS, stateOfSecrets, type StoredEntry } from '../../src/features/setup/stored-entry.ts';
import { MemoryFiles } from './memory-files.ts';

export const FIRST = 'aaaa';

export const filesNamed = (location: string): MemoryFiles => Object.assign(new MemoryFiles(), { location });

export async function newHoldingLocation(): Promise<MemoryFiles> {
  const holding = filesNamed('holding');
  await writeHoldingLabel(holding, 'ours');
  return holding;
}

/** Adds a journal file without items. `notes` are those of its site. */
export async function addJournal(
  files: FileStore,
  round: number,
  notes: readonly string[] = [],
  sweptMs = 0,
): Promise<void> {
  const counts = { saved: 0, deleted: 0, duplicates: 0, replayed: 0, expired: 0 };
  const meta = { partitions: '1', ...Object.fromEntries(notes.map((note) => [note, '1'])) };
  const ids = { after: NO_ID, last: NO_ID, sealed: NO_ID, expired: NO_ID };
  const parts = [{ partition: 0, round, ...ids, counts, meta, subscriptions: {}, ...(sweptMs > 0 && { sweptMs }) }];
  await storeJournal(files, new FileWriter({ hasFilter: false }), { parts });
}

export async function newArchive(location: string, id = FIRST): Promise<MemoryFiles> {
  const files = filesNamed(location);
  await writeLabel(files, id);
  await addJournal(files, 1);
  return files;
}

export const [OLD_KEY, NEW_KEY] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

/** Stored entries, of which `signed` and `pushed` need the key. */
export function entriesWith(key: Buffer): StoredEntry[] {
  const record = (subject: Pick<StoredEntry, 'kind' | 'name' | 'entry'>, ...secrets: string[]): StoredEntry => ({
    ...subject,
    sealed: encryptSecrets(key, subject, { ...NO_SECRETS, secrets }),
    secrets: stateOfSecrets({ ...NO_SECRETS, secrets }),
    revision: '1',
    atMs: 0,
    by: 'test',
    action: 'created',
    token: '',
    isGenerated: false,
  });
  return [
    record({ kind: 'sources', name: 'signed', entry: { verify: { scheme: 'github' } } }, 'a-secret'),
    record({ kind: 'sources', name: 'open', entry: { verify: 'none' } }),
    record({ kind: 'subscriptions', name: 'pushed', entry: { push: { url: 'https://example.com/hook' } } }),
    record({ kind: 'subscriptions', name: 'pulled', entry: {} }),
  ];
}

/** Moves the fake clock until the work has ended. */
export async function untilEnded<T>(work: Promise<T>): Promise<T> {
  let hasEnded = false;
  const ended = work.finally(() => (hasEnded = true));
  ended.catch(() => {});
  for (;;) {
    await vi.advanceTimersByTimeAsync(250);
    if (hasEnded) return ended;
  }
}
