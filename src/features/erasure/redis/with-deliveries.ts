// The whole erasure: first the items, then what subscriptions know of them. A retry completes one that failed in between.
import type { ItemErasure } from '../../../model/ports.ts';
import type { RedisDeliveries } from '../../delivery/redis/deliveries.ts';
import { onlyOutcome, type RedisItemErasure } from './item-erasure.ts';

export function withDeliveries(erasure: RedisItemErasure, deliveries: Pick<RedisDeliveries, 'forget'>): ItemErasure {
  const eraseAll: ItemErasure['eraseAll'] = async (positions, space) => {
    const results = await erasure.eraseAll(positions, { space });
    return Promise.all(
      positions.map(async (position, i) => {
        const result = results[i] ?? 'absent';
        if (result instanceof Error) return result;
        // A foreign item takes as long as an absent one.
        const forgotten = result === 'foreign' ? { ...position, ms: 0, seq: 0 } : position;
        return deliveries.forget(forgotten, result === 'erased').then(
          () => (result === 'foreign' ? 'absent' : result),
          (error: Error) => error,
        );
      }),
    );
  };
  return { eraseAll, erase: async (position, space = '') => onlyOutcome(await eraseAll([position], space)) };
}
