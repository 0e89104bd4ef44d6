// The checker finds every kind of harm to archived and erased items, and the power cut takes all that was not synced.
import { describe, expect, test } from 'vitest';
import { digestOf } from '../../../chaos/check/check-index.ts';
import { check } from '../../../chaos/check/checker.ts';
import type { Entry } from '../../../chaos/check/copy.ts';
import { withArchived } from '../../../chaos/check/read-archive.ts';
import type { Attempt } from '../../../chaos/journal/attempt.ts';
import { dedupKeyIn } from '../../../chaos/journal/content-form.ts';
import { LATE, newDeliveryJournal, seenOf } from '../../../chaos/journal/delivery-journal.ts';
import type { Read } from '../../../chaos/journal/journal.ts';
import { itemsShownIn } from '../../../chaos/journal/shown-items.ts';
import { asWebhook, eventOf } from '../../../chaos/journal/webhooks.ts';
import { unsyncedIn } from '../../../chaos/system/archiver/archive-disk.ts';
import type { DiskEvent } from '../../../chaos/system/archiver/signals.ts';

const TRIMMED: Entry = { id: '1-0-0', content: 'apple', rest: '' };
const ERASED: Entry = { id: '2-0-0', content: 'pear', rest: '' };
const SAVED_AGAIN: Entry = { id: '3-0-0', content: 'pear', rest: '' };
const ERASED_AT_MS = 15;

function attemptFor({ id, content }: Entry, n: number): Attempt {
  const outcome = { kind: 'saved', id, replayed: false } as const;
  return { n, client: n, content, idempotencyKey: null, sentAtMs: 10 * n, answeredAtMs: 10 * n + 1, outcome };
}

/** A correct run, which a test can spoil. */
function example() {
  const deliveries = newDeliveryJournal([LATE]);
  const delivered = [TRIMMED, ERASED, SAVED_AGAIN].map((item) =>
    Object.assign(seenOf(deliveries.seen.get(LATE)!, item.id), { doneAtMs: 50, shown: [item] }),
  );
  return {
    attempts: [TRIMMED, ERASED, SAVED_AGAIN].map(attemptFor),
    segment: [TRIMMED],
    journalFile: [SAVED_AGAIN],
    feed: [TRIMMED, SAVED_AGAIN],
    reads: [
      { ...TRIMMED, shown: TRIMMED },
      { ...ERASED, shown: null },
    ] as Read[],
    unreadable: [] as string[],
    deliveries,
    delivered,
  };
}
type Example = ReturnType<typeof example>;

function kindsIn({ segment, journalFile, feed, ...rest }: Example): string[] {
  const files = [
    { name: 'items/000/a', entries: segment },
    { name: 'journal/b', entries: journalFile },
  ];
  const node = {
    node: 'a:1',
    entries: [SAVED_AGAIN],
    index: new Map([TRIMMED, SAVED_AGAIN].map(({ id, content }) => [digestOf(content), id])),
    indexedTwice: [],
    counts: new Map(Object.entries({ '0.saved': 3, '0.deleted': 1 })),
    expired: new Map<string, string>(),
  };
  const { counts } = check({
    ...rest,
    files,
    copies: [withArchived(node, files)],
    listing: null,
    otherListings: new Map([['the feed', { items: feed }]]),
    erased: new Map([[ERASED.id, ERASED_AT_MS]]),
  });
  return Object.entries(counts).flatMap(([kind, count]) => (count > 0 ? [kind] : []));
}

test('a run with trimmed, erased and again saved items is clean', () => {
  expect(kindsIn(example())).toEqual([]);
});

const laterDuplicate: Attempt = { ...attemptFor(ERASED, 3), outcome: { kind: 'duplicate', id: ERASED.id } };

test.each<[string, (run: Example) => unknown, string]>([
  ['a trimmed item that no file has', (run) => run.segment.pop(), 'lost'],
  ['a trimmed item that only the journal has', (run) => run.journalFile.push(run.segment.pop()!), 'lost'],
  ['an item in Redis that the archive lacks', (run) => run.journalFile.pop(), 'lost'],
  ['an item that the feed skips', (run) => run.feed.shift(), 'lost'],
  ['an item that the feed repeats', (run) => run.feed.push(TRIMMED), 'duplicate'],
  ['an archived item that Redis never had', (run) => run.journalFile.push({ ...TRIMMED, id: '9-0-0' }), 'stray'],
  ['two files that differ in an item', (run) => run.journalFile.push({ ...TRIMMED, rest: 'other' }), 'altered'],
  ['an erased item in a file', (run) => run.journalFile.push(ERASED), 'revived'],
  ['an erased item in the feed', (run) => run.feed.push(ERASED), 'revived'],
  ['an erased item as the original of a duplicate', (run) => run.attempts.push(laterDuplicate), 'revived'],
  ['a 404 for an archived item', (run) => run.reads.push({ ...TRIMMED, shown: null }), 'hidden'],
  ['a GET with another content', (run) => run.reads.push({ ...TRIMMED, shown: ERASED }), 'altered'],
  ['a delivery with another content', (run) => run.delivered[0]!.shown.push(ERASED), 'altered'],
  ['a listing that fails', (run) => run.unreadable.push('503'), 'unreadable'],
])('the checker finds %s', (_name, spoil, kind) => {
  const run = example();
  spoil(run);
  expect(kindsIn(run)).toContain(kind);
});

test('a response must have an event in the notation in which it was sent', () => {
  const content = asWebhook(1, 2);
  const isAltered = (event: string) => {
    const item = { id: '1-0-0', content: {}, dedupKey: dedupKeyIn(content)! };
    return itemsShownIn(`{"id":"1-0-0","content":${event},"source":"events"}`, [item])[0]?.isAltered;
  };
  const event = eventOf(content);
  expect([event, event.replace(':', ' :')].map(isAltered)).toEqual([false, true]);
});

describe('a power cut', () => {
  const WRITE: readonly DiskEvent[] = [
    { kind: 'folder-created', path: '/a/items' },
    { kind: 'synced', path: '/a' },
    { kind: 'created', path: '/a/unfinished/1' },
    { kind: 'synced', path: '/a/unfinished/1' },
    { kind: 'renamed', path: '/a/items/1', from: '/a/unfinished/1' },
    { kind: 'synced', path: '/a/items' },
  ];
  const NOTHING = { contents: new Set(), names: new Set(), removals: new Map() };

  test('keeps a file whose bytes, name and folder are synced', () => {
    expect(unsyncedIn(WRITE)).toEqual(NOTHING);
  });

  test.each([
    ['/a', { names: new Set(['/a/items']) }],
    ['/a/unfinished/1', { contents: new Set(['/a/items/1']) }],
    ['/a/items', { names: new Set(['/a/items/1']) }],
  ])('takes something without a sync of %s', (skipped, lost) => {
    const events = WRITE.filter(({ kind, path }) => kind !== 'synced' || path !== skipped);
    expect(unsyncedIn(events)).toEqual({ ...NOTHING, ...lost });
  });

  test('brings a removed file back until its folder is synced', () => {
    const events: DiskEvent[] = [...WRITE, { kind: 'removed', path: '/a/items/1', copy: '/copy' }];
    expect(unsyncedIn(events).removals).toEqual(new Map([['/a/items/1', '/copy']]));
    expect(unsyncedIn([...events, { kind: 'synced', path: '/a/items' }])).toEqual(NOTHING);
  });
});
