// The dependencies of the routes, with stores that return items without the secrets of their sources. So no route can forget that.
import type { Note } from '../../../features/history/store.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import type { ItemPosition } from '../../../model/log-id.ts';
import type { FeedReader, ItemFeed, ItemStore } from '../../../model/ports.ts';
import { yieldIfDue } from '../../../lib/slices.ts';
import { changesWithoutSecrets } from '../../../features/sources/item-secrets.ts';
import { shownItem, sourceOfItem } from '../../../features/sources/shown-item.ts';
import type { EventFinder } from '../../../features/search/event-finder.ts';
import type { HistoryAccess } from '../../../features/history/recorder.ts';
import type { SourceLookup } from '../../../features/sources/source.ts';

export type WithholdingDeps = {
  readonly store: ItemStore;
  readonly feed: ItemFeed;
  readonly events: Pick<EventFinder, keyof EventFinder>;
  readonly history: HistoryAccess;
  readonly sources: SourceLookup;
};

/** For the routes that read items. */
export function withholdingSecrets<Deps extends WithholdingDeps>(deps: Deps): Deps {
  const { store, feed, events, history, sources } = deps;
  const shown = (item: Item): Item => shownItem(item, sources);
  const found = (item: Item | ExpiredItem | null) => (item === null || 'contentExpired' in item ? item : shown(item));
  const readerOf = (reader: FeedReader): FeedReader => ({
    start: reader.start,
    isAtEnd: (sinceMs) => reader.isAtEnd(sinceMs),
    async next(waitMs) {
      const next = await reader.next(waitMs);
      return next && eachShown(next, (one) => ({ ...one, item: shown(one.item) }));
    },
    close: () => reader.close(),
  });
  async function shownNotes(position: ItemPosition, notes: readonly Note[]): Promise<Note[]> {
    if (!notes.some(({ kind }) => kind === 'repeat')) return [...notes];
    const stored = await store.find(position);
    const item = stored === null || 'contentExpired' in stored ? null : stored;
    const source = item === null ? undefined : sourceOfItem(item, sources);
    return notes.map((note) =>
      note.kind === 'repeat' ? { ...note, changes: changesWithoutSecrets(note.changes, item, source) } : note,
    );
  }
  return {
    ...deps,
    store: {
      hasOldDigests: () => store.hasOldDigests(),
      counts: () => store.counts(),
      find: async (...asked) => found(await store.find(...asked)),
      lookup: async (...asked) => found(await store.lookup(...asked)),
      async list(...asked) {
        const page = await store.list(...asked);
        return { ...page, items: await eachShown(page.items, shown) };
      },
    },
    feed: {
      open: async (...asked) => readerOf(await feed.open(...asked)),
      skipExpired: (cursor) => feed.skipExpired(cursor),
      close: () => feed.close(),
    },
    events: {
      log: events.log,
      page: (request) => events.page({ ...request, shown }),
      run: (work) => events.run(work),
      secondsToRead: (items) => events.secondsToRead(items),
      summariesOf: (...asked) => events.summariesOf(...asked),
    },
    history: {
      ...history,
      store: {
        ...history.store,
        async notesOf(position) {
          const kept = await history.store.notesOf(position);
          return { ...kept, notes: await shownNotes(position, kept.notes) };
        },
        async notesIn(partition, positions) {
          const all = await history.store.notesIn(partition, positions);
          return Promise.all(positions.map((position, i) => shownNotes(position, all[i] ?? [])));
        },
      },
    },
  };
}

/** A small item can have a compressed request of megabytes, which is searched, too. */
async function eachShown<One>(all: readonly One[], show: (one: One) => One): Promise<One[]> {
  const shownOnes: One[] = [];
  for (const one of all) {
    const pause = shownOnes.length === 0 ? undefined : yieldIfDue();
    if (pause !== undefined) await pause;
    shownOnes.push(show(one));
  }
  return shownOnes;
}
