// When webhooks last had to wait for an instance. The archiver reads it, and leaves its CPU time to them.
import type { Recorder } from './recorder.ts';
import type { Series } from './store.ts';

/** No source has a colon in its name. */
export const BUSY: Series = { kind: 'source', name: ':busy' };

/** Background work gives way for at most this long, so that a sender in a loop cannot stop it. */
export const MAX_GIVE_WAY_MS = 90_000;

export const markBusy = (recorder: Pick<Recorder, 'count'>): void => recorder.count(BUSY, [], true);
