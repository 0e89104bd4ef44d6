// What each site has told its clients, and what docs/second-site.md makes of it. It knows the product only by its responses
// and by the bytes of its files.
import { type Disk, rankOf } from '../archive/disk.ts';
import type { Story } from '../story.ts';
import { wallMs } from '../virtual-time.ts';

export type Listing = readonly (readonly [id: string, text: string])[];

type Fact = {
  readonly site: string;
  readonly kind: 'saved' | 'duplicate' | 'erased';
  readonly id: string;
  readonly atMs: number;
  /** A recovery that has run to its end has brought this item. */
  isRecovered?: boolean;
};

/** `either`: the manual allows both, because the sites have changed the content without knowing of each other. */
type Expected = 'present' | 'absent' | 'either';

const partitionOf = (id: string): number => Number(id.split('-')[2]);
const isErasure = ({ kind }: Fact): boolean => kind === 'erased';
const isChange = ({ kind }: Fact): boolean => kind !== 'duplicate';
const after = (facts: readonly Fact[]): Expected => (facts.at(-1)?.kind === 'erased' ? 'absent' : 'present');

export class Ledger {
  /** The last shared id of each partition, as the new site has noted it. Null before the takeover. */
  cut: readonly string[] | null = null;
  /** The site that a command has called complete, so that its operator empties it. */
  finished: string | null = null;
  /** A recovery was interrupted, so it may have saved items that the next one does not know. */
  hasUnlistedRecoveries = false;
  /** A list of erasures has reached a copy after its cutover point. */
  hasLateList = false;
  /** By content, in the order of time. */
  readonly #facts = new Map<string, Fact[]>();
  /** Erased items whose list has reached the copy after its rebuild. The next rebuild erases them. */
  readonly #returned = new Set<string>();
  /** Also before the last switch. A copy can have their former selves, so they keep neither id nor order. */
  readonly #onceErased = new Set<string>();
  /** By recovered content: the ids that the old archive had when its recovery began. */
  readonly #archivedAtRecovery = new Map<string, ReadonlySet<string>>();
  /** Ids with their contents. */
  readonly #confirmed = new Set<string>();
  /** The journal files of the site that is copied. */
  #journal: Disk = new Map();
  readonly #story: Story;
  /** The site that had all items before the cutover point. */
  #parent: string;

  constructor(story: Story, parent: string) {
    this.#story = story;
    this.#parent = parent;
  }

  acknowledged(site: string, text: string, kind: Fact['kind'], id: string): void {
    if (site === this.finished && kind !== 'duplicate')
      this.#story.violate('after-hand-over', `${site} can be emptied, and has ${kind} ${text} afterwards`);
    if (kind === 'erased') this.#onceErased.add(text);
    this.#facts.set(text, [...(this.#facts.get(text) ?? []), { site, kind, id, atMs: wallMs() }]);
  }

  confirmed(items: Listing): void {
    for (const item of items) this.#confirmed.add(item.join());
  }

  /** A recovery has read the whole archive, so the next one knows the items that it has brought. */
  recovered(listing: Listing): void {
    for (const [, text] of listing) {
      const [fact, ...more] = this.#facts.get(text)?.filter(isChange) ?? [];
      if (fact?.kind !== 'saved' || more.length > 0) continue;
      if (fact.site === this.#parent && !this.#isShared(fact)) fact.isRecovered = true;
    }
  }

  /** The parent goes on with its own data. `other` may have recovered some of its items under ids of its own. */
  wentBack(other: string): void {
    this.finished = null;
    this.#archivedAtRecovery.clear();
    for (const facts of this.#facts.values()) {
      for (const fact of facts) fact.isRecovered = false;
      const late = facts.find((fact) => fact.site === this.#parent && fact.kind === 'saved' && !this.#isShared(fact));
      if (late !== undefined) facts.unshift({ ...late, site: other, id: '' });
    }
  }

  /** After the recovery, this site is the only one. The next takeover must keep what it has now. */
  beginAt(site: string, listing: Listing): void {
    const ids = new Map(listing.map(([id, text]) => [text, id]));
    for (const [text, facts] of this.#facts) {
      const id = ids.get(text);
      if (facts.some((fact) => isErasure(fact) && fact.id === id)) this.#returned.add(text);
      this.#facts.set(text, [{ site, kind: id === undefined ? 'erased' : 'saved', id: id ?? '', atMs: wallMs() }]);
    }
    [this.#parent, this.cut, this.finished, this.#journal] = [site, null, null, new Map()];
    this.hasUnlistedRecoveries = false;
    this.#archivedAtRecovery.clear();
  }

  /** `isWhole`: a command has said that this site has all that the other one has acknowledged. */
  compare(site: string, listing: Listing, isWhole: boolean, where: string): void {
    const ids = new Map(listing.map(([id, text]) => [text, id]));
    if (ids.size < listing.length) this.#story.violate('duplicate', `${where}, ${site} has a content twice`);
    for (const [text, facts] of this.#facts) {
      if (this.#returned.has(text)) continue;
      const [expected, id] = [this.#expectedAt(site, facts, isWhole), ids.get(text)];
      if (expected === 'present' && id === undefined) this.#story.violate('lost', `${where}, ${site} lacks ${text}`);
      if (expected === 'absent' && id !== undefined)
        this.#story.violate('erased-returns', `${where}, ${site} has the erased ${text} as ${id}`);
      const known = facts.find((fact) => fact.site === site || this.#isShared(fact));
      if (id !== undefined && known !== undefined && known.id !== id && !this.#onceErased.has(text))
        this.#story.violate('id-changed', `${where}, ${text} is ${id} at ${site}, and was ${known.id}`);
    }
  }

  /** What a rebuild must have. A late list can make it repeat erasures that the other site has acknowledged. */
  expectedIn(rebuilt: Listing, listing: Listing): Listing {
    const rebuiltIds = new Set(rebuilt.map(([id]) => id));
    const isErased = (id: string, text: string): boolean =>
      this.#returned.has(text) || this.#facts.get(text)?.some((fact) => isErasure(fact) && fact.id === id) === true;
    return listing.filter(([id, text]) => rebuiltIds.has(id) || !(this.hasLateList && isErased(id, text)));
  }

  /** After a hand-over, all ids stay. */
  checkAllShared(): void {
    for (const [text, facts] of this.#facts) {
      const late = facts.find((fact) => fact.site === this.#parent && fact.kind === 'saved' && !this.#isShared(fact));
      if (late !== undefined) this.#story.violate('early-cut', `the hand-over leaves ${text} behind the cutover point`);
    }
  }

  /**
   * Recovered items keep their order among themselves, unless the older one reached the old archive only after the recovery of
   * the newer one had begun. `archived` has the ids of that archive at the start of the recovery that has just ended.
   */
  checkOrder(site: string, listing: Listing, archived: ReadonlySet<string>): void {
    const recovered = listing.flatMap(([, text]) => {
      const facts = this.#facts.get(text) ?? [];
      const [first] = facts;
      const isOnlyThere = !this.#onceErased.has(text) && facts.every((fact) => fact.site !== site);
      if (first === undefined || !isOnlyThere || this.#isShared(first)) return [];
      if (!this.#archivedAtRecovery.has(text)) this.#archivedAtRecovery.set(text, archived);
      return [{ text, id: first.id, run: this.#archivedAtRecovery.get(text) as ReadonlySet<string> }];
    });
    for (const [i, { text, id, run }] of recovered.entries()) {
      const older = recovered.slice(i).filter((later) => rankOf(later.id) < rankOf(id));
      if (older.some((one) => one.run === run || run.has(one.id)))
        return this.#story.violate('order', `${text} is recovered before an older item`);
    }
  }

  /** Also a recovered item comes under its new id. */
  checkDelivered(listing: Listing): void {
    for (const item of listing.filter((one) => !this.#confirmed.has(one.join())))
      this.#story.violate('skipped', `the subscription never gets ${item.join(' ')}`);
  }

  /** No file has an item that was erased before this time, unless its id names another item at this site. */
  checkSwept(disk: Disk, sweptMs: number, listing: Listing, kind: string): void {
    const erasures = [...this.#facts.values()].flat().filter((fact) => isErasure(fact) && fact.atMs < sweptMs);
    for (const { id } of erasures.filter((fact) => !listing.some(([one]) => one === fact.id))) {
      for (const [name, { ids }] of disk) if (ids.has(id)) this.#story.violate(kind, `${name} has the erased ${id}`);
    }
  }

  /** Remembers a journal file of the site that is copied, because a sweep deletes it. */
  journaled(name: string, disk: Disk): void {
    const file = disk.get(name);
    if (file !== undefined) this.#journal.set(name, file);
  }

  /** The standby has reported a complete copy that began at this time. */
  checkCopy(copy: Disk, startedMs: number): void {
    const parts = [...this.#journal.values()].flatMap((file) => (file.arrivedMs < startedMs ? file.parts : []));
    for (const [text, facts] of this.#facts) {
      const id = facts.at(-1)?.kind === 'saved' ? (facts.at(-1) as Fact).id : null;
      if (id === null || !parts.some((part) => part.partition === partitionOf(id) && rankOf(id) <= rankOf(part.last)))
        continue;
      if (!copy.values().some(({ ids }) => ids.has(id)))
        this.#story.violate('report-wrong', `the standby reports a complete copy, which lacks ${text}`);
    }
  }

  #isShared({ site, kind, id }: Fact): boolean {
    if (site !== this.#parent || kind !== 'saved') return false;
    return this.cut === null || rankOf(id) <= rankOf(this.cut[partitionOf(id)] ?? '0-0');
  }

  #expectedAt(site: string, facts: readonly Fact[], isWhole: boolean): Expected {
    const base = facts.findLastIndex((fact) => this.#isShared(fact) || fact.isRecovered === true);
    const apart = facts.filter((fact, i) => i > base || fact.site !== this.#parent);
    const here = apart.filter((fact) => fact.site === site);
    const there = apart.filter((fact) => fact.site !== site && isChange(fact));
    if (!apart.some(isErasure)) return base >= 0 || here.length > 0 || isWhole ? 'present' : 'either';
    if (there.length === 0) return after(here);
    if (there.every(isErasure) && here.length > 0 && here.at(-1)?.kind !== 'duplicate') return after(here);
    if (!isWhole) return 'either';
    const isUnlisted = this.hasUnlistedRecoveries && !there.every(isErasure) && after(there) === 'absent';
    if (here.length === 0) return isUnlisted ? 'either' : after(there);
    return !here.some(isErasure) && after(there) === 'present' ? 'present' : 'either';
  }
}
