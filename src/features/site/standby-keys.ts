// Whether a standby can decrypt the stored secrets. Only instances have keys, so they write the ids of theirs into the holding
// location. The active site and a takeover compare these with the ids in the entries, also while those instances are down.
import { missing } from '../../lib/object-store/errors.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { LABEL as HOLDING_LABEL, readLabel as readHoldingLabel } from '../holding/label.ts';
import { listOf } from '../setup/known-setup.ts';
import { lockedWith } from '../setup/encryption.ts';
import { fieldOf, type StoredEntry } from '../setup/stored-entry.ts';
import { readKeyIds, writeKeyIds } from './site-files.ts';

/** While the instances of a standby have different keys, one that lacks none overwrites the others only so often. */
const REWRITE_MS = 120_000;

/** What is wrong, and what to do; null if these keys are enough. */
export function whyLocked(site: string, keyIds: readonly string[], records: readonly StoredEntry[]): string | null {
  const locked = [...new Set(lockedWith(keyIds, records).map(fieldOf))];
  if (locked.length === 0) return null;
  return `The standby ${site} lacks the encryption key of ${listOf(locked)}. Such sources answer 503 there, also after a takeover, and such pushes would wait. Copy the setup.key of the active site to ${site}, see "Rotate the encryption key" in docs/setup.md.`;
}

export class KeyReport {
  readonly #holding: FileStore;
  readonly #site: string;
  #written = { ids: '', atMs: -Infinity };

  constructor(holding: FileStore, site: string) {
    this.#holding = holding;
    this.#site = site;
  }

  /** Writes the ids unless the location has them. Throws `FileError`. */
  async keep(keyIds: readonly string[], records: readonly StoredEntry[]): Promise<void> {
    const ids = keyIds.join();
    if ((await readKeyIds(this.#holding, this.#site))?.join() === ids) return;
    const isRecent = ids === this.#written.ids && performance.now() - this.#written.atMs < REWRITE_MS;
    if (isRecent && lockedWith(keyIds, records).length === 0) return;
    // In the folder of a volume that is not mounted, it would be hidden later.
    if ((await readHoldingLabel(this.#holding)) === null) throw missing(HOLDING_LABEL, this.#holding.noun);
    await writeKeyIds(this.#holding, this.#site, keyIds);
    this.#written = { ids, atMs: performance.now() };
  }
}
