// Finishes the items of all subscriptions whose contents have expired, see expiry.lua.
import type { DeliveryMasters } from './delivery-masters.ts';

/** Throws `ServiceFailure`. */
export async function finishExpired(masters: DeliveryMasters, names: readonly string[]): Promise<void> {
  const finishIn = async (name: string, partition: number): Promise<number> => {
    let total = 0;
    for (let cursor: string | undefined = '0'; cursor !== undefined;) {
      const reply: [number, string?] = await masters.at(partition, 'expire', { name, partition, cursor });
      total += reply[0];
      cursor = reply[1];
    }
    return total;
  };
  for (const name of names) {
    // An order queue can go on in a partition that this round has passed.
    for (let counts = [1]; counts.some((count) => count > 0);)
      counts = await Promise.all(masters.partitions.map((partition) => finishIn(name, partition)));
  }
}
