// Results and counts of batches and streams.
import { type ExpiredItem, type Item, itemJson, itemPieces, joinPieces, withField } from '../../../model/item.ts';
import type { SaveOutcome } from '../../../model/save.ts';
import type { Steps } from '../../../lib/slices.ts';
import type { Preferences } from '../../server/request/prefer.ts';
import { type ProblemCode, type ProblemDetail, type ProblemError, PROBLEMS } from '../../server/response/problems.ts';
import { unsavedProblem } from './save-request.ts';

/** What an import says about a new item. The lists are missing if the API key may not see all subscriptions. */
export type ImportReport = {
  /** Only if it is not that of the API key. */
  readonly space?: string;
  /** The header in which webhooks of its source have their type. */
  readonly lacksHeader?: string;
  readonly subscriptions?: readonly string[];
  /** Those that take its source, but whose `where` leaves it out. */
  readonly filteredBy?: readonly string[];
};

/** The result of one item: the status that a single request would have had, and the item or the problem. */
export type BatchResult = ImportReport & {
  readonly status: number;
  readonly replayed?: true;
  readonly code?: ProblemCode;
  /** Of a duplicate or replay, see `SaveOutcome`. */
  readonly contentDiffers?: boolean | undefined;
  /** A duplicate by its deduplication key, whose original has no content any more to compare it with. */
  readonly uncompared?: true;
  /** Of a saved item, see `SentItem`. */
  readonly warnings?: readonly ProblemDetail[] | undefined;
  /** A version that was not saved, because its object has a newer one. */
  readonly outdated?: true;
  readonly item?: Item | ExpiredItem;
  /** Replaces the item with `Prefer: return=minimal`, and beyond the limit of shown-originals.ts. */
  readonly id?: string;
  /** Beside the id of a saved or replayed version. */
  readonly versionNumber?: number;
  readonly detail?: string;
  readonly errors?: readonly ProblemDetail[];
  /** Of an imported list, with ids in place of items. */
  readonly events?: readonly BatchResult[];
};

export type ItemOutcome = SaveOutcome & Pick<BatchResult, 'uncompared' | 'warnings'> & { readonly showsOnlyId?: true };

export function resultOf(outcome: ItemOutcome, form: Preferences): BatchResult {
  const { lenient } = form;
  const minimal = form.minimal || outcome.showsOnlyId === true;
  const warned = outcome.warnings && { warnings: outcome.warnings };
  switch (outcome.kind) {
    case 'saved':
      return { status: 201, ...warned, ...shownAsSaved(outcome.item, minimal) };
    case 'replayed':
      return {
        status: 201,
        replayed: true,
        contentDiffers: outcome.contentDiffers,
        ...warned,
        ...shownAsSaved(outcome.item, minimal),
      };
    case 'duplicate':
      return {
        ...(lenient ? { status: 200 } : { status: 409, code: 'duplicate-item' }),
        contentDiffers: outcome.contentDiffers,
        ...(outcome.isOutdated && { outdated: true }),
        ...(outcome.uncompared && { uncompared: true }),
        ...shown(outcome.item, minimal),
      };
    case 'busy':
    case 'key_reused':
      return failureResult(unsavedProblem(outcome.kind));
  }
}

export function failureResult({ code, message, extras: { errors } }: ProblemError): BatchResult {
  return { status: PROBLEMS[code].status, code, detail: message, ...(errors && { errors }) };
}

/** Why the content of an item may not be saved, although the item has not failed. */
type Doubt = 'outdated' | 'differing' | 'uncompared';
export type Change = 'new' | 'changed' | 'unchanged';

/** What became of an item. Each is also the name of a total. */
export function effectOf(result: BatchResult): 'failed' | Doubt | Change {
  const { status, code, outdated, contentDiffers, uncompared, versionNumber = 1 } = result;
  if (status >= 400 && code !== 'duplicate-item') return 'failed';
  if (outdated === true) return 'outdated';
  if (contentDiffers === true) return 'differing';
  if (uncompared === true) return 'uncompared';
  return status !== 201 ? 'unchanged' : versionNumber === 1 ? 'new' : 'changed';
}

export const isChange = (effect: string): effect is Change =>
  effect === 'new' || effect === 'changed' || effect === 'unchanged';

/** Why a response that does not list all results has this one, or null. */
export function listedAs(result: BatchResult, { changes }: Pick<Preferences, 'changes'>) {
  const effect = effectOf(result);
  if (!isChange(effect)) return effect;
  if (result.warnings !== undefined) return 'warned';
  return changes && effect !== 'unchanged' ? effect : null;
}

/** A failure that passes comes first, so that the client sends the line again. */
export function listResult(results: readonly BatchResult[]): BatchResult {
  const events = results.map(({ item, ...rest }) => ({ ...rest, ...(item?.id && { id: item.id }) }));
  const failures = events.filter(({ status, code }) => status >= 400 && code !== 'duplicate-item');
  const failure = failures.find(({ status }) => status !== 422) ?? failures[0];
  return { ...(failure ?? events.find(({ status }) => status === 201) ?? events[0]!), events };
}

const shown = (item: Item | ExpiredItem, minimal: boolean) => (minimal ? { id: item.id } : { item });

function shownAsSaved(item: Item, minimal: boolean) {
  const { versionNumber } = item.details;
  return minimal && versionNumber !== undefined ? { id: item.id, versionNumber } : shown(item, minimal);
}

export function resultJson({ item, ...rest }: BatchResult): string {
  const json = JSON.stringify(rest);
  return item === undefined ? json : withField(json, 'item', itemJson(item));
}

/** The results as JSON, with commas between them. */
export function* joinedResults(results: readonly BatchResult[], before = '', after = ''): Steps<Buffer> {
  const pieces: (string | Buffer)[] = [before];
  for (const [index, { item, ...rest }] of results.entries()) {
    const json = (index === 0 ? '' : ',') + JSON.stringify(rest);
    if (item === undefined) pieces.push(json);
    else pieces.push(`${json.slice(0, -1)},"item":`, ...itemPieces(item), '}');
    yield;
  }
  pieces.push(after);
  return joinPieces(pieces);
}
