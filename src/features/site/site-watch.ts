// Finds out whether this site is active. A holding location that is away changes nothing: the site keeps its role.
import { explain } from '../../lib/object-store/errors.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { inTime } from '../../lib/object-store/in-time.ts';
import { type ListingTurn, SLOW_LIST_MS } from '../../lib/object-store/listing-turn.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import { type Claim, claimIn, FOLDER, listSites, newestOf, type RecoveryMark, type SiteListing } from './site-files.ts';

/** With the second that a claim needs to reach the other processes through the store, a site steps down within five. */
const LIST_MS = 4_000;
const STORE_MS = 1_000;
/** So many calls of `confirm` share one listing. */
const FRESH_MS = 1_000;
/** For so long after a look that has found no newer claim, a process may use the store. A hand-over waits longer. */
export const LEASE_MS = 4_000;

export const ROLES = ['active', 'standby', 'taking-over', 'stepped-down', 'undecided'] as const;
/** `undecided`: the process has just started, or has never reached Redis. */
export type Role = (typeof ROLES)[number];

export type Site = { readonly name: string; readonly isStandby: boolean };

/** The notes are part of the data, so journal files have them, too. Its methods throw if the store does not respond. */
export interface SiteStore {
  /** `archive`: the id of the archive that the data belongs to. */
  read(): Promise<{ readonly archive: string | null; readonly notes: readonly string[] }>;
  /** The fields that describe each partition. */
  readMetas(): Promise<Readonly<Record<string, string>>[]>;
  note(text: string): Promise<void>;
  listingTurn(folder: string): ListingTurn;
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
  /** Null until the location was listed. */
  listing: SiteListing | null = null;
  /** Why the last listing failed, or null. */
  failure: string | null = null;
  /** See `roleOf`. It stays if the store loses its data, because the archive then brings it back. */
  archive: string | null | undefined;
  /** The notes of the store. */
  notes: readonly string[] = [];
  readonly #site: Site;
  readonly #holding: FileStore;
  readonly #store: SiteStore;
  readonly #onChange: (role: Role) => void;
  /** None is forgotten, so an emptied or unmounted location starts no old site again. */
  readonly #claims = new Map<string, Claim>();
  readonly #marks = new Map<string, RecoveryMark>();
  /** Null for a folder. There listings cost nothing, and one of an unmounted volume would hide the claims from all. */
  readonly #turn: ListingTurn | null;
  readonly #listings: PollLoop;
  readonly #reads: PollLoop;
  /** Until then, another process lists, and would pass a new claim on through the store. */
  #reliesUntilMs = 0;
  /** When the last read of the store or listing began that has succeeded. */
  #lookedMs = -Infinity;
  #role: Role = 'undecided';
  #look = { startedMs: -Infinity, done: Promise.resolve() };

  constructor(site: Site, holding: FileStore, store: SiteStore, onChange: (role: Role) => void) {
    this.#site = site;
    this.#holding = holding;
    this.#store = store;
    this.#onChange = onChange;
    this.#turn = holding.isBucket === true ? store.listingTurn(`${holding.location}/${FOLDER}`) : null;
    this.#reads = new PollLoop((nowMs) => this.#readStore(nowMs), STORE_MS);
    this.#listings = new PollLoop((nowMs) => this.#listIfDue(nowMs), STORE_MS);
  }

  get role(): Role {
    return this.#role;
  }

  /** A process that was paused, or had neither the store nor the location, may have missed a whole hand-over. */
  get isActive(): boolean {
    return this.#role === 'active' && performance.now() - this.#lookedMs < LEASE_MS;
  }

  get claims(): Claim[] {
    return [...this.#claims.values()];
  }

  get marks(): RecoveryMark[] {
    return [...this.#marks.values()];
  }

  get newest(): Claim | null {
    return newestOf(this.#claims.values());
  }

  /** Before a change in a shared location. Throws unless a listing of the last second shows this role. */
  async confirm(role: Role): Promise<void> {
    await this.refresh();
    if (this.failure !== null)
      throw new Error(`the claims in ${this.#holding.location} cannot be read: ${this.failure}`);
    if (this.#role !== role) throw new Error(`this site is no longer ${role}`);
  }

  close(): void {
    this.#listings.close();
    this.#reads.close();
  }

  /** Resolves after a listing of the last second. Never rejects. */
  refresh(): Promise<void> {
    const startedMs = performance.now();
    if (startedMs - this.#look.startedMs >= FRESH_MS) this.#look = { startedMs, done: this.#listNow() };
    return this.#look.done;
  }

  async #listIfDue(nowMs: number): Promise<void> {
    // A standby needs no haste: it asks before each change, and when a takeover has filled its store.
    const mayWait =
      this.#turn !== null && this.failure === null && (this.#role === 'standby' || nowMs < this.#reliesUntilMs);
    // While the store is slow or away, listings keep the lease.
    const isUrgent = this.#role === 'active' && nowMs - this.#lookedMs > LEASE_MS - 1.5 * STORE_MS;
    if (!isUrgent && nowMs - this.#look.startedMs < (mayWait ? SLOW_LIST_MS : LIST_MS) - STORE_MS / 2) return;
    await this.refresh();
    if (this.failure === null && typeof this.archive === 'string') void this.#turn?.take(LIST_MS);
  }

  async #listNow(): Promise<void> {
    const startedMs = performance.now();
    try {
      this.listing = await inTime(() => listSites(this.#holding), this.#holding.noun);
      this.#lookedMs = Math.max(this.#lookedMs, startedMs);
      this.failure = null;
    } catch (error) {
      this.failure = explain(error as Error);
    }
    for (const mark of this.listing?.marks ?? []) this.#marks.set(JSON.stringify(mark), mark);
    const known = this.#claims.size;
    this.#learn(this.listing?.claims ?? []);
    if (this.#claims.size > known) void this.#reads.now();
  }

  /** Through the store, a claim reaches processes that cannot read the location, also after a restart. */
  async #readStore(startedMs: number): Promise<number> {
    const [found, isTaken] = await Promise.all([this.#store.read().catch(() => null), this.#turn?.isTaken()]);
    this.#reliesUntilMs = isTaken === true && typeof found?.archive === 'string' ? performance.now() + 2 * STORE_MS : 0;
    if (found !== null) {
      if (this.#role === 'standby' && found.archive !== null && found.archive !== this.archive) await this.refresh();
      this.archive = found.archive ?? this.archive ?? null;
      this.notes = found.notes;
      this.#learn(claimsIn(found.notes));
      this.#lookedMs = Math.max(this.#lookedMs, startedMs);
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
