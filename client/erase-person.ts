// Erases a person, for the command and the console: erases the reviewed events, and makes the receipt.
import type { ErasureLocation, ErasureStatus } from './erasure.ts';
import type { ItemsClient } from './items-client.ts';
import { findHits, hasExactMatch, type Hit, type SearchOptions, type SearchProgress } from './person-search.ts';

const CONCURRENT_REQUESTS = 8;
export const RECEIPT_FORMAT = 1;
const INTERRUPTED = 'The erasure was interrupted, so no search has checked it.';
const NOT_OF_SOURCE =
  'Not erased are your configuration, notices, events that the client has posted to a webhook source of another name, and the digests and ids of items whose content had expired.';
const ACCEPTED = 'Rejected webhooks were accepted after the search.';

/** It has no searched text and no content, so it can be kept. */
export type Receipt = ErasureStatus & {
  readonly format: typeof RECEIPT_FORMAT;
  /**
   * Only if all items of a client or webhook source were erased. The lists of ids are then empty. `left` were found at the last
   * check.
   */
  readonly source?: { readonly name: string; readonly erased: number; readonly left: number };
  /** This and the next five are ids of events. */
  readonly erased: readonly string[];
  /** They were found, and the reviewer has left them out. */
  readonly excluded: readonly string[];
  /** They stay, and the texts of their delivery history were erased. Receipts up to 1.1 lack this and the next. */
  readonly erasedHistory?: readonly string[];
  /** They were left out, and still have an exact match, in themselves or in their delivery history. */
  readonly remaining?: readonly string[];
  /** Only the search after the erasure has found them. */
  readonly unreviewed: readonly string[];
  /** They were erased and exist again, as after a restore. */
  readonly returned: readonly string[];
  readonly unsearched: readonly string[];
};

/** The ids of the events to erase, and of those that stay and lose the texts of their delivery history. */
export type Choice = { readonly chosen: readonly string[]; readonly histories: readonly string[] };

/**
 * What is selected until the reviewer changes it: only exact matches. An event whose history alone names the person is often
 * that of another person, so it stays.
 */
export const proposalFor = (hits: readonly Hit[]): Choice => ({
  chosen: hits.filter(({ isExact }) => isExact).map(({ id }) => id),
  histories: hits.filter((hit) => !hit.isExact && hasExactMatch(hit)).map(({ id }) => id),
});

/** Locations that can have events which no search finds. */
export const hiddenIn = ({ locations }: ErasureStatus): ErasureLocation[] =>
  locations.filter(
    ({ kind, state, sources = [] }) => state === 'pending' && (kind === 'held-webhooks' || sources.length > 0),
  );

/** After a failure, no request is left running. */
async function forEachId(ids: readonly string[], work: (id: string) => Promise<void>): Promise<void> {
  for (let at = 0; at < ids.length; at += CONCURRENT_REQUESTS) {
    const results = await Promise.allSettled(ids.slice(at, at + CONCURRENT_REQUESTS).map(work));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
}

/** Those whose contents the service returns. */
export async function existingOf(client: ItemsClient, ids: readonly string[], signal: AbortSignal): Promise<string[]> {
  const existing = new Set<string>();
  await forEachId(ids, async (id) => {
    const item = await client.get(id, { signal });
    if (item !== null && !item.contentExpired) existing.add(id);
  });
  return ids.filter((id) => existing.has(id));
}

export type Review = Choice & {
  /** Null searches all events again. */
  readonly progress: SearchProgress | null;
  readonly texts: readonly string[];
  /** The reviewed events that stay. */
  readonly excluded: readonly string[];
};

/** Erases the chosen events and histories, and nothing else. Repeating it is safe. */
export async function eraseReviewed(
  client: ItemsClient,
  { texts, chosen, histories, excluded, progress }: Review,
  options: Omit<SearchOptions, 'from'> & { readonly onErased?: (id: string) => void },
): Promise<Receipt> {
  const { signal, onErased } = options;
  await client.deleteAll(chosen, { signal, onDone: (ids) => ids.forEach((id) => onErased?.(id)) });
  const known = new Set(excluded);
  await forEachId(histories, (id) => client.eraseHistory(id, { signal }));
  // Before the search: if no webhook is held now, the search sees all that came before.
  const status = await client.erasureStatus({ signal });
  const again = await findHits(client, texts, { ...options, from: progress });
  const idsOf = (isMeant: (hit: Hit) => boolean): string[] => again.events.filter(isMeant).map(({ id }) => id);
  const stillNamed = new Set(idsOf(({ history }) => history !== null));
  const isHeld = hiddenIn(status).some(({ kind }) => kind === 'held-webhooks');
  const events = {
    format: RECEIPT_FORMAT,
    erased: chosen,
    excluded,
    erasedHistory: histories.filter((id) => !stillNamed.has(id)),
    remaining: idsOf((hit) => known.has(hit.id) && hasExactMatch(hit)),
    unreviewed: idsOf(({ id }) => !known.has(id)),
    returned: [],
    unsearched: [...again.unsearched, ...(isHeld ? ['Held webhooks were not searched.'] : [])],
  } as const;
  return withStatus({ ...events, ...status }, status);
}

/** For an erasure that did not reach its end. It asks which of the chosen events are gone, and is never complete. */
export async function receiptOfInterrupted(
  client: ItemsClient,
  { chosen, excluded }: Pick<Review, 'chosen' | 'excluded'>,
  signal: AbortSignal,
): Promise<Receipt> {
  const existing = new Set(await existingOf(client, chosen, signal));
  const status = await client.erasureStatus({ signal });
  const events = {
    format: RECEIPT_FORMAT,
    erased: chosen.filter((id) => !existing.has(id)),
    excluded,
    remaining: [...existing],
    unreviewed: [],
    returned: [],
    unsearched: [INTERRUPTED],
  } as const;
  return withStatus({ ...events, ...status }, status);
}

/** What only another erasure can finish, one sentence each. */
export function leftoversOf({ source, unreviewed, returned, remaining = [], unsearched }: Receipt): string[] {
  const sentences = [
    source !== undefined &&
      source.left > 0 &&
      `Items of ${source.name} that were saved since, or are back after a restore: ${source.left}.`,
    remaining.length > 0 && `Kept, and the text is still in the event or its delivery history: ${listed(remaining)}.`,
    unreviewed.length > 0 && `Found after the review, and not erased: ${listed(unreviewed)}.`,
    returned.length > 0 && `Erased, and back again, as after a restore: ${listed(returned)}.`,
  ];
  return [...sentences.filter((text) => text !== false), ...unsearched];
}

const listed = (ids: readonly string[]): string =>
  ids.slice(0, 5).join(', ') + (ids.length > 5 ? ` and ${ids.length - 5} more` : '');

export function withStatus(former: Receipt, status: ErasureStatus): Receipt {
  const hadRejected = former.locations.some(({ sources = [] }) => sources.length > 0);
  const isAccepted = hadRejected && status.locations.some(({ acceptedAt }) => acceptedAt !== undefined);
  const unsearched = [...new Set([...former.unsearched, ...(isAccepted ? [ACCEPTED] : [])])];
  const locations = status.locations.map((location) =>
    former.source !== undefined && location.kind === 'unsearchable' ? { ...location, detail: NOT_OF_SOURCE } : location,
  );
  const receipt = { ...former, ...status, locations, unsearched };
  return { ...receipt, isComplete: status.isComplete && leftoversOf(receipt).length === 0 };
}

export const receiptText = (receipt: Receipt): string => `${JSON.stringify(receipt, null, 2)}\n`;

export const receiptName = (at: string): string => `erasure-${at.replaceAll(/[-:.]/g, '')}.json`;
