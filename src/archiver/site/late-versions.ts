// Versions of objects among the items that `archive recover` saves: they keep their order, and none replaces one that arrived later.
import type { ArchivedItem } from '../../features/archive/format/line.ts';
import { entryOf } from '../../features/archive/redis/archived-entry.ts';
import { isShared, type SharedUpTo } from '../../features/site/history.ts';
import type { NewItem } from '../../model/content.ts';
import { arrivalMsOf } from '../../model/item.ts';
import { msOf } from '../../model/log-id.ts';
import { isVersionDigest, versionIn } from '../../model/object-digest.ts';
import { requestToken } from '../../model/request-token.ts';
import type { StoredOutcome, Submit } from '../../model/save.ts';
import { itemOf, savedItem } from '../../redis/data/stream-entry.ts';

/** Only a version has `arrivedMs`, see `SaveRequest`. */
export type Late = ArchivedItem & { readonly arrivedMs?: number };

/** The old site's order counts, also where concurrent versions were saved in another order than that of their arrival. */
export async function* withArrivals(items: AsyncIterable<ArchivedItem>): AsyncGenerator<Late> {
  const latestMs = new Map<string, number>();
  for await (const item of items) {
    if (isVersionDigest(item.digest)) {
      const { object } = versionIn(item.digest);
      const arrivedMs = Math.max(arrivalMsOf(itemOf(entryOf(item), item.partition)), latestMs.get(object) ?? 0);
      latestMs.set(object, arrivedMs);
      yield { ...item, arrivedMs };
    } else yield item;
  }
}

/** A version gets a new number here. It keeps its time, with which later ones are compared; a webhook has that in its request. */
export function itemToSave(late: Late): NewItem {
  const item = savedItem(entryOf(late)[1]);
  if (late.arrivedMs === undefined) return item;
  const { versionNumber: _number, previousId: _previous, ...details } = item.details;
  const time = item.original === undefined && { savedAt: new Date(msOf(late.id)).toISOString() };
  return { ...item, details: { ...time, ...details } };
}

/** A sender can use an idempotency key again for another version. Then the times decide, as without a key. */
export const withoutReusedTokens =
  (submit: Submit): Submit =>
  (request, waiter) =>
    submit(request, (outcome) => {
      if (outcome instanceof Error || outcome.kind !== 'key_reused') return waiter(outcome);
      const attemptId = `${request.token} ${request.arrivedMs}`;
      submit({ ...request, ...requestToken({ source: request.source, attemptId }) }, waiter);
    });

type Save = (late: Late) => Promise<StoredOutcome>;

/** The saves of one batch. */
export class LateVersions {
  readonly #cut: SharedUpTo;
  readonly #lastOf = new Map<string, Promise<StoredOutcome>>();

  constructor(cut: SharedUpTo) {
    this.#cut = cut;
  }

  /** A version waits for the one before it, and is not saved if that has failed. Other items do not wait. */
  inTurn(late: Late, save: Save): Promise<StoredOutcome> {
    if (late.arrivedMs === undefined) return save(late);
    const { object } = versionIn(late.digest);
    const saveIt = (): Promise<StoredOutcome> => this.#afterShared(late, save);
    const outcome = this.#lastOf.get(object)?.then(saveIt) ?? saveIt();
    this.#lastOf.set(object, outcome);
    return outcome;
  }

  /** The old site has saved it after all versions from before the cut, whenever these arrived. */
  async #afterShared(late: Late, save: Save): Promise<StoredOutcome> {
    const outcome = await save(late);
    if (outcome.kind !== 'duplicate' || !outcome.isOutdated || !isShared(this.#cut, outcome.item.id)) return outcome;
    return save({ ...late, arrivedMs: msOf(outcome.item.id) + 1 });
  }
}
