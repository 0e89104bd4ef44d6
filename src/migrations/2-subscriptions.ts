// Adopts the subscriptions that release 0.3.0 has worked on: it makes their unfinished items findable, applies `where` to
// them, and moves those with a rounded order key into the queue of their exact number.
//
// The subscription is paused while order keys are corrected. If that is interrupted within a queue, the queue waits until an
// instance of 2.0 starts again. An item that cannot be read keeps its rounded key, so later items of its number do not wait for
// it. An item that was leased meanwhile is delivered again if its consumer confirms it at an instance of 1.3.1.
import { readFileSync } from 'node:fs';
import { ReplyError } from 'ioredis';
import pLimit from 'p-limit';
import { ArchiveFailure, ServiceFailure } from '../model/errors.ts';
import { positionOf } from '../model/log-id.ts';
import { failureOf } from '../redis/connection/faults.ts';
import { keysOfSubscription, subscriptionsKey } from '../redis/data/keys.ts';
import { readEach, type Shard } from '../redis/data/shards.ts';
import { DeliveryScript, isError } from '../features/delivery/redis/delivery-script.ts';
import { MAX_WAITING, type Subscription } from '../features/delivery/deliveries.ts';
import { meets, orderKeyOf } from '../features/delivery/item-filter.ts';
import { roundedOrderKeyOf } from './rounded-order-key.ts';
import type { MigrationDeps, Step } from './step.ts';

const CALLS = readFileSync(new URL('2-subscriptions.lua', import.meta.url), 'utf8');
const UNOBSERVED = { acknowledged() {}, unconfirmed() {} };
/** Each content can have many megabytes. */
const READ_AT_ONCE = 8;
const UNREADABLE =
  'these subscriptions deliver nothing, because "where" must be applied to waiting items that cannot be read from the archive';

type Adoption = 'adopted' | 'unconfigured' | 'unreadable';

type Unfinished = readonly [partition: number, id: string, key: string, isUndecided: 0 | 1];
type Correction = {
  partition: number;
  id: string;
  isUnwanted?: boolean;
  isUnknown?: boolean;
  roundedKey?: string;
  key?: string;
};

type Calls = {
  /** Returns the partitions that have the subscription. */
  adopt: { args: object; reply: number[] };
  /** Does for some items what needs no content, and returns them. */
  index: {
    args: { partition: number; among: 'queues' | 'open' | 'parked'; cursor: string | undefined };
    reply: [items: Unfinished[], cursor?: string];
  };
  /** Returns how many of the items were within the budget, and how many of these got another queue. */
  correct: { args: { items: readonly Correction[] }; reply: [handled: number, moved: number] };
  endAdoption: { args: { partition: number; isCorrected: boolean }; reply: 1 };
};
type Call = <K extends keyof Calls>(kind: K, args: Calls[K]['args']) => Promise<Calls[K]['reply']>;

export const adoptSubscriptions: Step = {
  number: 2,
  async run({ shard }, deps) {
    const names = await findOld(shard, deps);
    if (names.length === 0) return {};
    const script = new DeliveryScript(deps.shards, UNOBSERVED, MAX_WAITING, CALLS);
    const found: Record<Adoption, string[]> = { adopted: [], unconfigured: [], unreadable: [] };
    for (const name of names) found[await adopt(name, callsOf(script, shard, name), deps)].push(name);
    const [adopted, unreadable] = [found.adopted.join(', '), found.unreadable.join(', ')];
    return {
      change: adopted === '' ? undefined : `adopted the subscriptions ${adopted}`,
      problem: unreadable === '' ? undefined : `${UNREADABLE}: ${unreadable}`,
    };
  },
};

async function findOld(shard: Shard, { shards }: MigrationDeps): Promise<string[]> {
  const { keyspace } = shards;
  const found = await readEach(shards, 'commands', shards.partitionsOf(shard), async (redis, partition) => {
    const names = await redis.smembers(subscriptionsKey(keyspace, partition));
    const isOld = async (name: string): Promise<boolean> => {
      const { state } = keysOfSubscription(keyspace, partition, name);
      const [pos, replay, own, former] = await redis.hmget(state, 'pos', 'replay', 'own', 'former');
      return pos !== null && (former !== null || own !== `${replay ?? 0} ${pos}`);
    };
    const areOld = await Promise.all(names.map(isOld));
    return names.filter((_, i) => areOld[i]);
  });
  return [...new Set(found.flat())].toSorted();
}

function callsOf(script: DeliveryScript, shard: Shard, name: string): Call {
  return async (kind, args) => {
    for (;;) {
      const result = await script.run(shard, [JSON.stringify({ kind, name, ...args })]);
      if (result.kind === 'unknown')
        throw new ServiceFailure(failureOf(result.reason), `not confirmed: ${result.reason}`);
      const [reply] = result.replies;
      if (!isError(reply)) return reply as never;
      // Each attempt does a part of a `seek` that was interrupted.
      if (!reply[1].startsWith('TRYAGAIN the subscription is seeking')) throw new ReplyError(reply[1]);
    }
  };
}

/**
 * Unless it is adopted, the subscription keeps `former`. It then delivers nothing, and its next pull has this step run again, see
 * take.lua.
 */
async function adopt(name: string, call: Call, deps: MigrationDeps): Promise<Adoption> {
  const partitions = await call('adopt', {});
  const subscription = deps.subscriptions().get(name);
  let adoption: Adoption = subscription === undefined ? 'unconfigured' : 'adopted';

  /** Returns how many items got another queue. */
  async function goThrough(among: Calls['index']['args']['among'], partition: number): Promise<number> {
    let [cursor, moved]: [string | undefined, number] = [undefined, 0];
    do {
      const [items, next]: Calls['index']['reply'] = await call('index', { partition, among, cursor });
      cursor = next;
      const corrections = subscription === undefined ? [] : await correctionsOf(items, subscription, deps);
      if (corrections.some(({ isUnknown }) => isUnknown)) adoption = 'unreadable';
      for (let rest = corrections; rest.length > 0;) {
        const [handled, justMoved] = await call('correct', { items: rest });
        [rest, moved] = [rest.slice(handled), moved + justMoved];
      }
    } while (cursor !== undefined);
    return moved;
  }

  // The queues come first: they span all partitions, and can make items ready in each. They can grow behind the cursor.
  if (partitions.includes(0)) while ((await goThrough('queues', 0)) > 0);
  for (const among of ['open', 'parked'] as const)
    for (const partition of partitions) await goThrough(among, partition);
  for (const partition of partitions) await call('endAdoption', { partition, isCorrected: adoption === 'adopted' });
  return adoption;
}

async function correctionsOf(
  unfinished: readonly Unfinished[],
  { where = [], orderKey }: Subscription,
  { items }: MigrationDeps,
): Promise<Correction[]> {
  async function correctionOf([partition, id, storedKey, isUndecided]: Unfinished): Promise<Correction[]> {
    const needsFilter = isUndecided === 1 && where.length > 0;
    const isOrdered = storedKey !== '' && orderKey !== undefined;
    if (!needsFilter && !isOrdered) return [];
    const item = await items.find(positionOf(id, partition)).catch((error: Error) => error);
    // It keeps its order key, because one lost file must not stop a subscription. Only an unapplied filter does that.
    if (item instanceof ArchiveFailure) return [{ partition, id, isUnknown: needsFilter }];
    if (item instanceof Error) throw item;
    // Such an item ends when its turn comes, which it must get.
    if (item === null || 'contentExpired' in item) return [{ partition, id }];
    const isUnwanted = needsFilter && !meets(where, item);
    if (!isOrdered) return isUnwanted ? [{ partition, id, isUnwanted }] : [];
    const [key, roundedKey] = [orderKeyOf(orderKey, item), roundedOrderKeyOf(orderKey, item)];
    return [{ partition, id, isUnwanted, ...(key !== '' && key !== roundedKey && { key, roundedKey }) }];
  }

  return (await pLimit(READ_AT_ONCE).map(unfinished, correctionOf)).flat();
}
