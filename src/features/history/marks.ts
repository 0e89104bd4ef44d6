// When something last happened to a source or subscription. Notices need that to tell how a problem has ended.
import type { Recorder } from './recorder.ts';
import type { HistoryStore, Series } from './store.ts';

/**
 * `recovered`: a rejected webhook verified, and was accepted. `retried`: a person sent items again. `skipped`: a person
 * dropped items, dismissed missed ones, or moved the subscription.
 */
export type Mark = 'recovered' | 'retried' | 'skipped';

/** No source or subscription has a colon in its name. */
const seriesFor = ({ kind, name }: Series, mark: Mark): Series => ({ kind, name: `${name}:${mark}` });

export const setMark = (recorder: Pick<Recorder, 'count'>, series: Series, mark: Mark, atMs?: number): void =>
  recorder.count(seriesFor(series, mark), [], true, atMs);

/** In ms since 1970; null if it is not known to have happened. Throws `ServiceFailure`. */
export const readMark = async (store: Pick<HistoryStore, 'read'>, series: Series, mark: Mark) =>
  (await store.read(seriesFor(series, mark), 'hour', Date.now())).lastEventMs;
