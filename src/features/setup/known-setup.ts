// The stored entries as one instance knows them. They stay in force while the store is away, and a copy outlives a restart.
import type { SetupKeys } from '../auth/setup-key.ts';
import { LOST_KEY, type OpenEntry, openEntry } from './open-entry.ts';
import {
  fieldOf,
  type Kind,
  type SetupSnapshot,
  type SetupStore,
  type StoredEntry,
  storedEntryIn,
} from './stored-entry.ts';

type KnownDeps = {
  readonly store: Pick<SetupStore, 'read'>;
  readonly supportsOrderKeys: boolean;
  /** Called when other entries are in force. */
  readonly changed: () => void;
};

const MAX_NAMED = 5;
const FORGOTTEN =
  'Redis has lost the stored sources and subscriptions, and the service goes on with those that it knew. Restore or rebuild Redis, or save any one of them again, which writes all of them back.';

export class KnownSetup {
  readonly #deps: KnownDeps;
  #keys: SetupKeys = [];
  #snapshot: SetupSnapshot = { stamp: '', records: {} };
  /** The stamp of the store at its last reply. */
  #storeStamp: string | null = null;
  /** By the text of the record, so that an unchanged entry stays the same object. */
  #opened = new Map<string, OpenEntry>();
  #entries = new Map<string, OpenEntry>();
  #deleted = new Map<string, StoredEntry>();
  #damaged: readonly string[] = [];
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | null = null;

  constructor(deps: KnownDeps) {
    this.#deps = deps;
  }

  get keys(): SetupKeys {
    return this.#keys;
  }

  /** What is in force, with its secrets still encrypted. */
  get snapshot(): SetupSnapshot {
    return this.#snapshot;
  }

  /** Null until the store has replied. */
  get storeStamp(): string | null {
    return this.#storeStamp;
  }

  /** Whether the store came back without any configuration. */
  get isForgotten(): boolean {
    return this.#storeStamp === '' && this.#snapshot.stamp !== '';
  }

  get entries(): OpenEntry[] {
    return [...this.#entries.values()];
  }

  /** Oldest first. */
  get deleted(): StoredEntry[] {
    return [...this.#deleted.values()].toSorted((a, b) => a.atMs - b.atMs);
  }

  find(kind: Kind, name: string): OpenEntry | undefined {
    return this.#entries.get(fieldOf({ kind, name }));
  }

  /** The last record under this name, also of a deleted entry. */
  lastRecord(kind: Kind, name: string): StoredEntry | undefined {
    return this.find(kind, name)?.record ?? this.#deleted.get(fieldOf({ kind, name }));
  }

  /** What needs a person, one sentence each. */
  get problems(): string[] {
    const withProblem = (code: string): string[] =>
      this.entries.flatMap(({ record, problem }) => (problem?.code === code ? [fieldOf(record)] : []));
    const locked = withProblem('secrets-locked');
    const unread = [...withProblem('invalid'), ...this.#damaged];
    return [
      locked.length > 0 &&
        `The encryption key is missing or wrong, so the secrets of ${listOf(locked)} cannot be decrypted. ${LOST_KEY} Until then, these sources answer 503 and these pushes wait.`,
      unread.length > 0 && `This instance cannot read the stored ${listOf(unread)}. Update it, or save them again.`,
      this.isForgotten && this.#entries.size > 0 && FORGOTTEN,
    ].filter((text) => text !== false);
  }

  useKeys(keys: SetupKeys): void {
    this.#keys = keys;
    this.#opened = new Map();
    this.#use(this.#snapshot);
  }

  /** Counts only while the store has shown no configuration. */
  useCopy(copy: SetupSnapshot): void {
    if (this.#snapshot.stamp === '') this.#use(copy);
  }

  /** While another site is the active one. The store counts again from its next reply on. */
  followCopy(copy: SetupSnapshot): void {
    this.#storeStamp = null;
    if (copy.stamp !== this.#snapshot.stamp) this.#use(copy);
  }

  /** Resolves when all changes from before this call are in force. Concurrent calls share a read. Throws `ServiceFailure`. */
  refresh(): Promise<void> {
    if (this.#next !== null) return this.#next;
    const next = this.#running.then(() => this.#read());
    this.#running = next.catch(() => {});
    return (this.#next = next);
  }

  async #read(): Promise<void> {
    this.#next = null;
    const found = await this.#deps.store.read(this.#storeStamp);
    if (found === null) return;
    this.#storeStamp = found.stamp;
    // A deletion leaves a stamp. Without one, Redis has lost its data, and senders must not get 404 for that.
    if (found.stamp !== '') this.#use(found);
  }

  #use(snapshot: SetupSnapshot): void {
    const [before, hadEntries] = [this.#opened, this.#entries.size > 0];
    this.#snapshot = snapshot;
    [this.#opened, this.#entries, this.#deleted, this.#damaged] = [new Map(), new Map(), new Map(), []];
    for (const [field, text] of Object.entries(snapshot.records)) {
      const record = before.get(text)?.record ?? storedEntryIn(text);
      if (record === null || fieldOf(record) !== field) this.#damaged = [...this.#damaged, field];
      else if (record.action === 'deleted') this.#deleted.set(field, record);
      else {
        const opened = before.get(text) ?? openEntry(record, this.#keys, this.#deps.supportsOrderKeys);
        this.#opened.set(text, opened);
        this.#entries.set(field, opened);
      }
    }
    if (hadEntries || this.#entries.size > 0) this.#deps.changed();
  }
}

export function listOf(fields: readonly string[]): string {
  const named = fields.toSorted().slice(0, MAX_NAMED).join(', ');
  return fields.length > MAX_NAMED ? `${named} and ${fields.length - MAX_NAMED} more` : named;
}
