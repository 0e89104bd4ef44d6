// Finds out whether this site is active. A holding place that is away changes nothing: the site keeps its role.
import { explain } from '../files/errors.ts';
import type { FileStore } from '../files/file-store.ts';
import { inTime } from '../files/in-time.ts';
import { PollLoop } from '../poll-loop.ts';
import { type Claim, claimIn, listSites, newestOf, type SiteListing } from './site-files.ts';

/** A bucket charges for each listing. */
const LIST_MS = 3_000;
const STORE_MS = 1_000;
/** So many calls of `confirm` share one listing. */
const FRESH_MS = 1_000;

export const ROLES = ['active', 'standby', 'taking-over', 'stepped-down', 'undecided'] as const;
/** `undecided`: the process has just started, or has never reached Redis. */
export type Role = (typeof ROLES)[number];

export type Site = { readonly name: string; readonly isStandby: boolean };

/** The notes are part of the data, so journal files have them, too. Both methods throw if the store does not respond. */
export interface SiteStore {
  /** `archive`: the id of the archive that the data belongs to. */
  read(): Promise<{ readonly archive: string | null; readonly notes: readonly string[] }>;
  note(text: string): Promise<void>;
}

const KNOWN = 'claim ';
const HANDED_OVER = 'handed over ';
const noted = (start: string, notes: readonly string[]): Claim[] =>
  notes.flatMap((note) => (note.startsWith(start) ? (claimIn(note.slice(start.length)) ?? []) : []));

/** The claims that a site has seen. */
export const claimsIn = (notes: readonly string[]): Claim[] => noted(KNOWN, notes);
export const handOverNote = ({ key }: Claim): string => HANDED_OVER + key;

/** Whether these notes of an archive say that its site has stepped down, and has not been active since. */
export function isHandedOver(archive: string, notes: readonly string[], claims: readonly Claim[]): boolean {
  const own = newestOf([...claims, ...claimsIn(notes)].filter((claim) => claim.archive === archive));
  return noted(HANDED_OVER, notes).some(({ key }) => key > (own?.key ?? ''));
}

/** `archive` is that of the store, and undefined until it has responded. */
export function roleOf(site: Site, newest: Claim | null, archive: string | null | undefined): Role {
  if (newest === null) return site.isStandby ? 'standby' : archive === undefined ? 'undecided' : 'active';
  if (archive === newest.archive) return 'active';
  if (typeof archive === 'string') return 'stepped-down';
  if (newest.site === site.name) return archive === null ? 'taking-over' : 'undecided';
  return site.isStandby || archive === null ? 'standby' : 'stepped-down';
}

export class SiteWatch {
  /** Null until the place was listed. */
  listing: SiteListing | null = null;
  /** Why the last listing failed, or null. */
  failure: string | null = null;
  /** See `roleOf`. It stays if the store loses its data, because the archive then brings it back. */
  archive: string | null | undefined;
  /** The notes of the store. */
  notes: readonly string[] = [];
  readonly #site: Site;
  readonly #place: FileStore;
  readonly #store: SiteStore;
  readonly #onChange: (role: Role) => void;
  /** None is forgotten, so an emptied or unmounted place starts no old site again. */
  readonly #claims = new Map<string, Claim>();
  readonly #loops: readonly PollLoop[];
  #role: Role = 'undecided';
  #look = { startedMs: -Infinity, done: Promise.resolve() };

  constructor(site: Site, place: FileStore, store: SiteStore, onChange: (role: Role) => void) {
    this.#site = site;
    this.#place = place;
    this.#store = store;
    this.#onChange = onChange;
    this.#loops = [new PollLoop(() => this.#list(), LIST_MS), new PollLoop(() => this.#readStore(), STORE_MS)];
  }

  get role(): Role {
    return this.#role;
  }

  get claims(): Claim[] {
    return [...this.#claims.values()];
  }

  get newest(): Claim | null {
    return newestOf(this.#claims.values());
  }

  /** Before a change in a shared place. Throws unless a listing of the last second shows this role. */
  async confirm(role: Role): Promise<void> {
    await this.#list();
    if (this.failure !== null) throw new Error(`the claims in ${this.#place.place} cannot be read: ${this.failure}`);
    if (this.#role !== role) throw new Error(`this site is no longer ${role}`);
  }

  close(): void {
    for (const loop of this.#loops) loop.close();
  }

  #list(): Promise<void> {
    const startedMs = performance.now();
    if (startedMs - this.#look.startedMs >= FRESH_MS) this.#look = { startedMs, done: this.#listNow() };
    return this.#look.done;
  }

  async #listNow(): Promise<void> {
    try {
      this.listing = await inTime(() => listSites(this.#place), this.#place.noun);
      this.failure = null;
    } catch (error) {
      this.failure = explain(error as Error);
    }
    this.#learn(this.listing?.claims ?? []);
  }

  /** Through the store, a claim reaches processes that cannot read the place, also after a restart. */
  async #readStore(): Promise<number> {
    const found = await this.#store.read().catch(() => null);
    if (found !== null) {
      this.archive = found.archive ?? this.archive ?? null;
      this.notes = found.notes;
      this.#learn(claimsIn(found.notes));
      // The store of a standby stays empty.
      const unknown = found.archive === null ? [] : this.claims.filter(({ key }) => !found.notes.includes(KNOWN + key));
      await Promise.allSettled(unknown.map(({ key }) => this.#store.note(KNOWN + key)));
    }
    return this.#role === 'undecided' || this.#role === 'taking-over' ? STORE_MS / 4 : STORE_MS;
  }

  #learn(claims: readonly Claim[]): void {
    for (const claim of claims) this.#claims.set(claim.key, claim);
    if (this.listing === null && this.failure === null) return;
    const role = roleOf(this.#site, this.newest, this.archive);
    if (role === this.#role) return;
    this.#role = role;
    this.#onChange(role);
  }
}
