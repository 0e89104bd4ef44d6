// Parked items: pages of them, and what operators decide.
import { comparePositions, idBefore, idOf, type ItemPosition, NO_ID, positionOf } from '../../../model/log-id.ts';
import { sizeOf } from '../../../model/original.ts';
import type { ItemStore } from '../../../model/ports.ts';
import type { ParkedItem, ParkedPage } from '../deliveries.ts';
import type { DeliveryMasters } from './delivery-masters.ts';

/** The items of one page, with their requests; a single one may exceed it. */
const MAX_PAGE_LENGTH = 8_388_608;

/** As in manage.lua. */
const CHANGED_AT_ONCE = 100;

/** See `Deliveries.parked`. */
export async function parkedPage(
  { masters, items: store }: { readonly masters: DeliveryMasters; readonly items: Pick<ItemStore, 'find'> },
  name: string,
  after: ItemPosition | null,
  limit: number,
): Promise<ParkedPage> {
  const pages = await Promise.all(
    masters.partitions.map(async (partition) => {
      const start =
        after === null ? NO_ID : idBefore(idOf({ ...after, seq: after.seq + (partition > after.partition ? 0 : 1) }));
      const records = await masters.at(partition, 'parked', { name, partition, after: start, limit: limit + 1 });
      return records.map(([id, parkedAtMs, attempts, reason]) => ({
        position: positionOf(id, partition),
        parkedAtMs,
        attempts,
        reason,
      }));
    }),
  );
  const all = pages.flat().toSorted((a, b) => comparePositions(a.position, b.position));
  const items: ParkedItem[] = [];
  let length = 0;
  for (const record of all.slice(0, limit)) {
    const found = await store.find(record.position);
    const item = found === null || 'contentExpired' in found ? null : found;
    items.push({ ...record, item });
    length += item === null ? 0 : sizeOf(item);
    if (length > MAX_PAGE_LENGTH) break;
  }
  return { items, next: items.length < all.length ? (items.at(-1)?.position ?? null) : null };
}

/** Retries or drops parked items. Returns how many. */
export async function unpark(
  masters: DeliveryMasters,
  name: string,
  which: readonly ItemPosition[] | 'all',
  isRetry: boolean,
  onChanged: (some: readonly ItemPosition[]) => void = () => {},
): Promise<number> {
  const counted = (ids: readonly string[], partition: number): number => {
    onChanged(ids.map((id) => positionOf(id, partition)));
    return ids.length;
  };
  const unparkAll = async (partition: number): Promise<number> => {
    let total = 0;
    // In the order of ids, so that an item that is parked again meanwhile is not retried twice.
    for (let after: string | undefined = '0-0'; after !== undefined;) {
      const reply: [string[], string?] = await masters.at(partition, 'unpark', { name, partition, isRetry, after });
      total += counted(reply[0], partition);
      after = reply[1];
    }
    return total;
  };
  const unparkSome = async (partition: number, positions: readonly ItemPosition[]): Promise<number> => {
    const all = new Set(positions.filter((one) => one.partition === partition).map(idOf));
    let total = 0;
    for (let from = 0; from < all.size; from += CHANGED_AT_ONCE) {
      const ids = [...all].slice(from, from + CHANGED_AT_ONCE);
      const [changed] = await masters.at(partition, 'unpark', { name, partition, isRetry, ids });
      total += counted(changed, partition);
    }
    return total;
  };
  const counts = await Promise.all(
    masters.partitions.map((partition) => (which === 'all' ? unparkAll(partition) : unparkSome(partition, which))),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}
