// The whole erasure: first the items, then what subscriptions know of them. A retry completes one that failed in between.
import pLimit from 'p-limit';
import { idOf, NO_ID } from '../../../model/log-id.ts';
import type { ItemErasure } from '../../../model/ports.ts';
import type { RedisDeliveries } from '../../delivery/redis/deliveries.ts';
import { byPartition } from './erasable.ts';
import { onlyOutcome, type RedisItemErasure } from './item-erasure.ts';

/** Each queues a call for every subscription, before their deliveries. */
const PARTITIONS_AT_ONCE = 16;

export function withDeliveries(erasure: RedisItemErasure, deliveries: Pick<RedisDeliveries, 'forget'>): ItemErasure {
  const eraseAll: ItemErasure['eraseAll'] = async (positions, space) => {
    const results = await erasure.eraseAll(positions, { space });
    const gone = positions.flatMap((position, i) => {
      if (results[i] instanceof Error) return [];
      // A foreign item takes as long as an absent one.
      const id = results[i] === 'foreign' ? NO_ID : idOf(position);
      return { i, partition: position.partition, id, wasErased: results[i] === 'erased' };
    });
    await pLimit(PARTITIONS_AT_ONCE).map(byPartition(gone), async ([partition, some]) => {
      const items = some.map(({ id, wasErased }) => ({ id, wasErased }));
      await deliveries.forget(partition, items).catch((error: Error) => {
        for (const { i } of some) results[i] = error;
      });
    });
    return results.map((result) => (result === 'foreign' ? 'absent' : result));
  };
  return { eraseAll, erase: async (position, space = '') => onlyOutcome(await eraseAll([position], space)) };
}
