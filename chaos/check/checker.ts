// Decides whether a run was correct. Compares the journal of the clients with the stored data.
import type { Attempt } from '../journal/attempt.ts';
import type { DeliveryJournal } from '../journal/delivery-journal.ts';
import type { Erasures, Read } from '../journal/journal.ts';
import type { VersionJournal } from '../journal/version-journal.ts';
import { checkAnswers, collectAnswers } from './check-answers.ts';
import { checkErasures, checkFiles, checkReads, forgetErased } from './check-archive.ts';
import { checkBodies, checkDelivered } from './check-bodies.ts';
import { compareCopies, compareListing } from './check-copies.ts';
import { checkDeliveries } from './check-deliveries.ts';
import { checkHolding, type Holding } from './check-held.ts';
import { checkIndexes } from './check-index.ts';
import { checkObjects } from './check-objects.ts';
import { checkVersions } from './check-versions.ts';
import { FactBook } from './content-facts.ts';
import type { Copy, Listing, NamedListing } from './copy.ts';
import { FindingList, type Findings } from './findings.ts';
import type { ArchiveFile } from './read-archive.ts';

/** What was read back after the last save, when all replicas were in sync. */
export type Stored = {
  /** The data of each Redis node, with its items in the archive. */
  readonly copies: readonly Copy[];
  /** The listing of the API, or null. */
  readonly listing: Listing | null;
  /** Other ways to read all items, by name. */
  readonly otherListings?: ReadonlyMap<string, Listing>;
  /** Why listings could not be read. */
  readonly unreadable?: readonly string[];
  /** Of the archive, which must have all items. */
  readonly files?: readonly ArchiveFile[] | null;
};

export type History = Stored & {
  /** Read several times, in the order of sending. */
  readonly attempts: Iterable<Attempt>;
  /** What consumers saw. By default, there were none. */
  readonly deliveries?: DeliveryJournal;
  readonly versions?: VersionJournal | undefined;
  readonly erased?: Erasures;
  readonly reads?: readonly Read[];
  readonly holding?: Holding | undefined;
};

/**
 * Finds everything that a correct service cannot do. Assumes that nobody else wrote to the store. After an unknown
 * outcome, the item may or may not exist. Throws if there is no data to compare.
 */
export function check(history: History): Findings {
  const { copies, deliveries, files = null, erased = new Map<string, number>(), reads = [], unreadable = [] } = history;
  const found = new FindingList();
  const [first] = copies;
  const indexed = new Set(first?.index.values());
  const listings = listingsIn(history);
  // The nodes come first, because `checkIndexes` finds them by their position.
  const places: NamedListing[] = [
    ...copies.map(({ node, entries }) => ({ name: node, items: entries })),
    ...listings,
    ...(files === null ? [] : [{ name: 'the archive', items: checkFiles(files, indexed, erased, found) }]),
  ];
  if (places.length === 0) throw new Error('There is no data to compare with the journal.');
  for (const what of unreadable) found.add('unreadable', () => ({ what }));
  checkErasures(erased, places, history.attempts, found);
  checkReads(reads, erased, found);
  if (history.holding !== undefined) checkHolding(history.holding, places, erased, found);
  const attempts = forgetErased(history.attempts, erased, history.holding?.erased);
  const book = new FactBook(places.length);
  places.forEach(({ name, items }, place) => {
    for (const { id, content } of items) {
      const facts = book.of(content);
      if (facts.store(place, id)) continue;
      found.add('duplicate', () => ({ what: `${name} has ${facts.idsAt(place).join(' and ')}`, content }));
    }
  });
  const { sentContents, ...answers } = collectAnswers(attempts, book, found);
  checkAnswers(attempts, book, found);
  const names = places.map(({ name }) => name);
  checkPresence(names, book, found);
  checkIndexes(copies, book, found);
  compareCopies(copies, found);
  const versions = checkObjects(copies, attempts, found);
  const comparedBodies = checkBodies(places, found);
  if (first !== undefined) for (const listing of listings) compareListing(first, listing, found);
  if (deliveries !== undefined) {
    const entries = first?.entries ?? [];
    const present = new Set([...entries.map(({ id }) => id), ...erased.keys()]);
    checkDeliveries(deliveries, savedIds(attempts, entries), present, found);
    checkDelivered(deliveries, entries, found);
  }
  if (history.versions !== undefined) checkVersions(history.versions, found);
  const stored = Object.fromEntries(places.map(({ name, items }) => [name, items.length]));
  return {
    clean: found.clean,
    counts: found.counts,
    examples: found.examples,
    attempts: pick(attempts, found.attemptNumbers()),
    totals: { ...answers, contents: sentContents, comparedBodies, versions, stored },
  };
}

function listingsIn({ listing, otherListings = new Map() }: Stored): NamedListing[] {
  const others = [...otherListings].map(([name, { items }]) => ({ name, items }));
  return listing === null ? others : [{ name: 'listing', items: listing.items }, ...others];
}

/** The ids of all acknowledged items. Those of held webhooks are taken from `stored`. */
export function savedIds(attempts: Iterable<Attempt>, stored: Listing['items']): Set<string> {
  const [ids, held] = [new Set<string>(), new Set<string>()];
  for (const { outcome, content } of attempts) {
    if ('id' in outcome) ids.add(outcome.id);
    if (outcome.kind === 'held') held.add(content);
  }
  for (const { id, content } of stored) if (held.has(content)) ids.add(id);
  return ids;
}

/** Acknowledged items must be on every node, and unsent ones on none. */
function checkPresence(places: readonly string[], book: FactBook, found: FindingList): void {
  for (const facts of book) {
    const { content, ids, firstSave, firstDuplicate, firstHeld } = facts;
    if (!facts.sent) {
      const where = places.filter((_, place) => ids[place] !== null);
      const what = `stored on ${where.join(', ')} as ${ids.find((id) => id !== null) ?? ''}`;
      found.add('phantom', () => ({ what, content }));
    }
    if (!facts.isAcknowledged || !ids.includes(null)) continue;
    const missing = places.filter((_, place) => ids[place] === null);
    const attempts = [firstSave?.n ?? null, firstDuplicate, firstHeld].filter((n) => n !== null);
    found.add('lost', () => ({ what: `absent from ${missing.join(', ')}`, content, attempts }));
  }
}

function pick(attempts: Iterable<Attempt>, numbers: ReadonlySet<number>): Map<number, Attempt> {
  const picked = new Map<number, Attempt>();
  if (numbers.size === 0) return picked;
  for (const attempt of attempts) if (numbers.has(attempt.n)) picked.set(attempt.n, attempt);
  return picked;
}
