// The checker finds every kind of harm to held webhooks.
import { expect, test } from 'vitest';
import { digestOf } from '../../../chaos/check/check-index.ts';
import { check } from '../../../chaos/check/checker.ts';
import { type Entry, entryOf } from '../../../chaos/check/copy.ts';
import { newDeliveryJournal, PLAIN, seenOf } from '../../../chaos/journal/delivery-journal.ts';
import { Journal } from '../../../chaos/journal/journal.ts';
import { asWebhook, eventOf, webhookOf } from '../../../chaos/journal/webhooks.ts';

const KEPT = asWebhook(1, 0, 'deliveries');
const ERASED = asWebhook(1, 4, 'deliveries');

/** As the service stores it, under a key of its own. */
function stored(id: string, sent: string, content = eventOf(sent)): Entry {
  const details = JSON.stringify({ dedupKey: `made up for ${id}`, headers: webhookOf(sent).headers });
  return entryOf({ id, isJson: true, content, details, original: null, rest: '' });
}

/** A correct run, which a test can spoil. */
function example() {
  const attempts = new Journal();
  for (const content of [KEPT, ERASED])
    attempts.answered(attempts.sent({ client: 0, content, idempotencyKey: null, sentAtMs: 1 }), { kind: 'held' }, 2);
  const deliveries = newDeliveryJournal([PLAIN]);
  const delivered = Object.assign(seenOf(deliveries.seen.get(PLAIN)!, '1-0-0'), { doneAtMs: 5 });
  return { attempts, deliveries, delivered, entries: [stored('1-0-0', KEPT)], left: [] as string[] };
}
type Example = ReturnType<typeof example>;

function kindsIn({ attempts, deliveries, entries, left }: Example): string[] {
  const node = {
    node: 'a:1',
    entries,
    index: new Map(entries.map(({ id, content, dedupKey }) => [digestOf(content, dedupKey), id])),
    indexedTwice: [],
    counts: new Map([['0.saved', entries.length]]),
    expired: new Map<string, string>(),
  };
  const { counts } = check({
    attempts,
    deliveries,
    copies: [node],
    listing: null,
    erased: new Map([['2-0-0', 3]]),
    holding: { files: left, erased: new Set([ERASED]) },
  });
  return Object.entries(counts).flatMap(([kind, count]) => (count > 0 ? [kind] : []));
}

test('a run with a saved and an erased held webhook is clean', () => {
  expect(kindsIn(example())).toEqual([]);
});

test.each<[string, (run: Example) => unknown, string]>([
  ['was never saved', (run) => run.entries.pop(), 'lost'],
  ['was saved twice, under two keys', (run) => run.entries.push(stored('3-0-0', KEPT)), 'duplicate'],
  ['has other bytes', (run) => (run.entries = [stored('1-0-0', KEPT, `${eventOf(KEPT)} `)]), 'altered'],
  ['is back after its erasure, with a new id', (run) => run.entries.push(stored('3-0-0', ERASED)), 'revived'],
  ['was never delivered', (run) => (run.delivered.doneAtMs = Infinity), 'undelivered'],
  ['remains in its file', (run) => run.left.push('held/a'), 'stranded'],
])('the checker finds a held webhook that %s', (_name, spoil, kind) => {
  const run = example();
  spoil(run);
  expect(kindsIn(run)).toContain(kind);
});
