// The checker finds every kind of wrong delivery, and none in a correct run.
import { expect, test } from 'vitest';
import { checkDeliveries } from '../../../chaos/check/check-deliveries.ts';
import {
  newDeliveryJournal,
  ORDERED,
  PLAIN,
  PUSHED,
  type Seen,
  seenOf,
} from '../../../chaos/journal/delivery-journal.ts';
import { type FindingKind, FindingList } from '../../../chaos/check/findings.ts';

const IDS = ['1-0-0', '1-1-3', '1-2-0'];

/** Every subscription got each item and finished it, one after the other. The first one failed once. */
function kindsAfter(spoil: (seen: (subscription: string, item: number) => Seen) => void): FindingKind[] {
  const journal = newDeliveryJournal([PLAIN, ORDERED], new Map());
  journal.orders.push(IDS);
  const of = (name: string) => (name === PUSHED ? (journal.pushed as Map<string, Seen>) : journal.seen.get(name)!);
  for (const items of [PLAIN, ORDERED, PUSHED].map(of)) {
    IDS.forEach((id, i) => {
      const seen = seenOf(items, id);
      if (i === 0) seen.deliveries.push({ askedAtMs: 1, atMs: 2 });
      seen.deliveries.push({ askedAtMs: 10 * i + 3, atMs: 10 * i + 4 });
      Object.assign(seen, { toldAtMs: 10 * i + 5, doneAtMs: 10 * i + 6 });
    });
  }
  spoil((name, item) => seenOf(of(name), IDS[item]!));
  const found = new FindingList();
  checkDeliveries(journal, new Set(IDS), new Set(IDS), found);
  const counts = Object.entries(found.counts) as [FindingKind, number][];
  return counts.filter(([, count]) => count > 0).map(([kind]) => kind);
}

const again = (atMs: number) => ({ askedAtMs: atMs, atMs: atMs + 1 });

test.each<[string, Parameters<typeof kindsAfter>[0], FindingKind[]]>([
  ['a correct run', () => {}, []],
  ['a repetition that was asked for before the acknowledgement', (of) => of(PLAIN, 2).deliveries.push(again(25)), []],
  ['an item that was never finished', (of) => (of(PLAIN, 1).doneAtMs = Infinity), ['undelivered']],
  ['an item that came after its acknowledgement', (of) => of(PLAIN, 2).deliveries.push(again(30)), ['redelivered']],
  ['an item that was never pushed', (of) => (of(PUSHED, 1).doneAtMs = Infinity), ['undelivered']],
  ['an item that was pushed again after all', (of) => of(PUSHED, 2).deliveries.push(again(30)), ['redelivered']],
  ['an item that came before the last one was done', (of) => (of(ORDERED, 1).toldAtMs = 25), ['disordered']],
  ['an item that was pushed before the last one was done', (of) => (of(PUSHED, 1).toldAtMs = 25), ['disordered']],
])('%s', (_name, spoil, kinds) => {
  expect(kindsAfter(spoil)).toEqual(kinds);
});

test('an item that no node has', () => {
  const journal = newDeliveryJournal([PLAIN]);
  seenOf(journal.seen.get(PLAIN)!, '9-9-9').deliveries.push(again(1));
  const found = new FindingList();
  checkDeliveries(journal, new Set(), new Set(IDS), found);
  expect(found.counts.vanished).toBe(1);
});
