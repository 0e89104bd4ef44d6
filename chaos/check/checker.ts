// Decides whether a run was correct. Compares the journal of the clients with the stored data.
import type { Attempt } from '../journal/attempt.ts';
import type { DeliveryJournal } from '../journal/delivery-journal.ts';
import { checkAnswers, collectAnswers } from './check-answers.ts';
import { checkBodies } from './check-bodies.ts';
import { compareCopies, compareListing } from './check-copies.ts';
import { checkDeliveries } from './check-deliveries.ts';
import { checkIndexes } from './check-index.ts';
import { FactBook } from './content-facts.ts';
import type { Copy, Listing } from './copy.ts';
import { FindingList, type Findings } from './findings.ts';

export type History = {
  /** Read several times, in the order of sending. */
  readonly attempts: Iterable<Attempt>;
  /** The data of each Redis node, read after the last save when all replicas were in sync. */
  readonly copies: readonly Copy[];
  /** The listing of the API, or null. */
  readonly listing: Listing | null;
  /** What consumers saw. By default, there were none. */
  readonly deliveries?: DeliveryJournal;
};

const LISTING = 'listing';

/**
 * Finds everything that a correct service cannot do. Assumes that nobody else wrote to the store. After an unknown
 * outcome, the item may or may not exist. Throws if there is no data to compare.
 */
export function check({ attempts, copies, listing, deliveries }: History): Findings {
  const places = [
    ...copies.map(({ node, entries }) => ({ name: node, items: entries })),
    ...(listing === null ? [] : [{ name: LISTING, items: listing.items }]),
  ];
  if (places.length === 0) throw new Error('There is no data to compare with the journal.');
  const found = new FindingList();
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
  const comparedBodies = checkBodies(places, found);
  const [first] = copies;
  if (first !== undefined && listing !== null) compareListing(first, listing, found);
  if (deliveries !== undefined) {
    const present = new Set((first?.entries ?? []).map(({ id }) => id));
    checkDeliveries(deliveries, savedIds(attempts), present, found);
  }
  const stored = Object.fromEntries(places.map(({ name, items }) => [name, items.length]));
  return {
    clean: found.clean,
    counts: found.counts,
    examples: found.examples,
    attempts: pick(attempts, found.attemptNumbers()),
    totals: { ...answers, contents: sentContents, comparedBodies, stored },
  };
}

/** The ids of all acknowledged items. */
export function savedIds(attempts: Iterable<Attempt>): Set<string> {
  const ids = new Set<string>();
  for (const { outcome } of attempts) if (outcome.kind === 'saved' || outcome.kind === 'duplicate') ids.add(outcome.id);
  return ids;
}

/** Acknowledged items must be on every node, and unsent ones on none. */
function checkPresence(places: readonly string[], book: FactBook, found: FindingList): void {
  for (const facts of book) {
    const { content, ids, firstSave, firstDuplicate } = facts;
    if (!facts.sent) {
      const where = places.filter((_, place) => ids[place] !== null);
      const what = `stored on ${where.join(', ')} as ${ids.find((id) => id !== null) ?? ''}`;
      found.add('phantom', () => ({ what, content }));
    }
    if (!facts.isAcknowledged || !ids.includes(null)) continue;
    const missing = places.filter((_, place) => ids[place] === null);
    const attempts = [firstSave?.n ?? null, firstDuplicate].filter((n) => n !== null);
    found.add('lost', () => ({ what: `absent from ${missing.join(', ')}`, content, attempts }));
  }
}

function pick(attempts: Iterable<Attempt>, numbers: ReadonlySet<number>): Map<number, Attempt> {
  const picked = new Map<number, Attempt>();
  if (numbers.size === 0) return picked;
  for (const attempt of attempts) if (numbers.has(attempt.n)) picked.set(attempt.n, attempt);
  return picked;
}
