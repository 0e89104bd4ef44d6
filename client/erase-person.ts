// Erases a person, for the command and the console: erases the reviewed events, and makes the receipt.
import type { ErasureLocation, ErasureStatus } from './erasure.ts';
import type { FoundEvent } from './events.ts';
import type { ItemsClient } from './items-client.ts';
import { exactAmong, findHits, type Hits, type SearchOptions, type SearchProgress } from './person-search.ts';

const CONCURRENT_REQUESTS = 8;
export const RECEIPT_FORMAT = 1;
const ACCEPTED = 'Rejected webhooks were accepted after the search.';

/** It has no searched text and no content, so it can be kept. */
export type Receipt = ErasureStatus & {
  readonly format: typeof RECEIPT_FORMAT;
  /** This and the next five are ids of events. */
  readonly erased: readonly string[];
  /** They were found, and the reviewer has left them out. */
  readonly excluded: readonly string[];
  /** They stay, and the texts of their delivery history were erased. Receipts up to 1.1 lack this and the next. */
  readonly erasedHistory?: readonly string[];
  /** They were left out, and still have a text: exactly, or in their delivery history. */
  readonly remaining?: readonly string[];
  /** Only the search after the erasure has found them. */
  readonly unreviewed: readonly string[];
  /** They were erased and exist again, as after a restore. */
  readonly returned: readonly string[];
  readonly unsearched: readonly string[];
};

/** Such an event is often that of another person, so it is erased only if somebody chooses it by itself. */
export const isOnlyInHistory = ({ snippet }: FoundEvent): boolean => snippet.place === 'history';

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

export type Review = Pick<Hits, 'inHistory'> & {
  /** Null searches all events again. */
  readonly progress: SearchProgress | null;
  readonly texts: readonly string[];
  readonly chosen: readonly string[];
  readonly excluded: readonly string[];
};

/** Erases only the chosen events, and the history of the other reviewed ones if that has a text. Repeating it is safe. */
export async function eraseReviewed(
  client: ItemsClient,
  { texts, chosen, excluded, inHistory, progress }: Review,
  options: Omit<SearchOptions, 'from'> & { readonly onErased?: (id: string) => void },
): Promise<Receipt> {
  const { signal, onErased } = options;
  await forEachId(chosen, async (id) => {
    await client.delete(id, { signal });
    onErased?.(id);
  });
  const known = new Set(excluded);
  const mentioning = inHistory.filter((id) => known.has(id));
  await forEachId(mentioning, (id) => client.eraseHistory(id, { signal }));
  // Before the search: if no webhook is held now, the search sees all that came before.
  const status = await client.erasureStatus({ signal });
  const again = await findHits(client, texts, { ...options, from: progress });
  const doubtful = again.events
    .filter((event) => known.has(event.id) && !isOnlyInHistory(event) && !again.exact.includes(event.id))
    .map(({ id }) => id);
  const exact = texts.length > 1 ? await exactAmong(client, texts, doubtful, signal) : [];
  const isHeld = hiddenIn(status).some(({ kind }) => kind === 'held-webhooks');
  const events = {
    format: RECEIPT_FORMAT,
    erased: chosen,
    excluded,
    erasedHistory: mentioning.filter((id) => !again.inHistory.includes(id)),
    remaining: [...new Set([...again.exact, ...exact, ...again.inHistory])].filter((id) => known.has(id)),
    unreviewed: again.events.map(({ id }) => id).filter((id) => !known.has(id)),
    returned: [],
    unsearched: [...again.unsearched, ...(isHeld ? ['Held webhooks were not searched.'] : [])],
  } as const;
  return withStatus({ ...events, ...status }, status);
}

/** What only another erasure can finish, one sentence each. */
export function leftoversOf({ unreviewed, returned, remaining = [], unsearched }: Receipt): string[] {
  const sentences = [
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
  const receipt = { ...former, ...status, unsearched };
  return { ...receipt, isComplete: status.isComplete && leftoversOf(receipt).length === 0 };
}

export const receiptText = (receipt: Receipt): string => `${JSON.stringify(receipt, null, 2)}\n`;

export const receiptName = (at: string): string => `erasure-${at.replaceAll(/[-:.]/g, '')}.json`;
