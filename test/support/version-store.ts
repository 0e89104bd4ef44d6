// Versions of objects in a store, through the save queue of an instance.
import type { Redis } from 'ioredis';
import { SaveQueue } from '../../src/features/items/save-queue.ts';
import { identityOf, type ItemDetails, type NewItem, type Original } from '../../src/model/content.ts';
import type { Item } from '../../src/model/item.ts';
import { parseItemId } from '../../src/model/log-id.ts';
import { type OpenStore, systemClock } from '../../src/model/ports.ts';
import { requestToken } from '../../src/model/request-token.ts';
import { saveConfirmed, type SaveRequest, type Submit } from '../../src/model/save.ts';
import type { Keyspace } from '../../src/redis/data/keys.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';

export const SOURCE = 'acme/shop';

type Options = Pick<ItemDetails, 'version'> & { readonly original?: Original } & Partial<SaveRequest>;

export function versionsIn(store: OpenStore) {
  const queue = new SaveQueue(
    { store, clock: systemClock, random: Math.random, observer: { joined() {}, committed() {} } },
    { maxPendingSaves: 10_000, maxBusyMs: LONGEST_MS },
  );
  atEnd(() => queue.close());
  const submit: Submit = (request, waiter) => queue.submit(request, waiter);
  function post(versionOf: string, text: string | number, { version, original, ...rest }: Options = {}) {
    const content = { kind: 'string', text: String(text) } as const;
    const item: NewItem = { content, details: { versionOf, version }, ...(original && { original }) };
    const request = { identity: identityOf(item, SOURCE), item, source: SOURCE, ...requestToken({ source: SOURCE }) };
    return saveConfirmed(submit, { ...request, deadlineMs: performance.now() + LONGEST_MS, ...rest });
  }
  const history = async (key: string) => (await store.objects.history(SOURCE, key, null, 1_000)).versions.toReversed();
  return {
    submit,
    post,
    /** Returns their ids. */
    postAll: async (key: string, ...texts: (string | number)[]): Promise<string[]> => {
      return (await Promise.all(texts.map((text) => post(key, text)))).map(({ item }) => item.id);
    },
    erase: async (...ids: (string | undefined)[]): Promise<void> => {
      for (const id of ids) await store.erasure.erase(parseItemId(id ?? '')!, null);
    },
    newestId: async (key: string) => (await store.objects.newest(SOURCE, key))?.item.id ?? null,
    /** Oldest first. */
    history,
    /** Each as `NUMBER: CONTENT`. */
    chain: async (key: string) =>
      (await history(key)).map(({ item, versionNumber }) => `${versionNumber}: ${(item as Item).content.text}`),
  };
}

/** The heads of all objects, byte for byte. */
export async function headsIn(redis: Redis, { prefix }: Keyspace): Promise<string[]> {
  const found = await Array.fromAsync(redis.scanStream({ match: `${prefix}index:*objects.*`, count: 10_000 }));
  const heads: string[] = [];
  for (const key of new Set(found.flat() as string[])) {
    for (const field of await redis.hkeysBuffer(key)) {
      const value = await redis.hgetBuffer(key, field);
      heads.push(`${key.slice(prefix.length)} ${field.toString('hex')} ${value?.toString('latin1')}`);
    }
  }
  return heads.toSorted();
}
