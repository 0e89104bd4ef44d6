// Erases all items of a client or webhook source, and makes the receipt.
import { RECEIPT_FORMAT, type Receipt, withStatus } from './erase-person.ts';
import type { ItemsClient } from './items-client.ts';

type Call = { readonly signal: AbortSignal; readonly onProgress?: (items: number) => void };

/** `lastCursor` is that of the last page: a listing from there has all items that were saved since. */
export type FoundItems = { readonly ids: string[]; readonly lastCursor: string | undefined };

/** Reads all items of the space once, and keeps only ids. */
export async function findItemsOf(
  client: ItemsClient,
  source: string,
  { signal, onProgress, cursor }: Call & { readonly cursor?: string | undefined },
): Promise<FoundItems> {
  const ids: string[] = [];
  let lastCursor = cursor;
  for await (const { items, nextCursor } of client.list({ source, signal, ...(cursor !== undefined && { cursor }) })) {
    for (const { id } of items) ids.push(id);
    lastCursor = nextCursor ?? lastCursor;
    onProgress?.(ids.length);
  }
  return { ids, lastCursor };
}

/** Erases these items, and the history and rejected webhooks of their source. Repeating it is safe. */
export async function eraseSource(
  client: ItemsClient,
  name: string,
  { ids, lastCursor }: FoundItems,
  { signal, onProgress }: Call,
): Promise<Receipt> {
  let done = 0;
  await client.deleteAll(ids, { signal, onDone: (some) => onProgress?.((done += some.length)) });
  const { locations } = await client.erasureStatus({ signal });
  if (locations.some(({ sources = [] }) => sources.some((source) => source.name === name)))
    await client.source(name).discardKept({ signal });
  await client.client(name).eraseHistory({ signal });
  // Before the listing: if no webhook is held now, the listing has all that came before.
  const status = await client.erasureStatus({ signal });
  const left = (await findItemsOf(client, name, { signal, cursor: lastCursor })).ids.length;
  const isHeld = status.locations.some(({ kind, state }) => kind === 'held-webhooks' && state === 'pending');
  const items = {
    format: RECEIPT_FORMAT,
    source: { name, erased: ids.length, left },
    erased: [],
    excluded: [],
    unreviewed: [],
    returned: [],
    unsearched: isHeld ? ['Held webhooks were not searched.'] : [],
  } as const;
  return withStatus({ ...items, ...status }, status);
}
