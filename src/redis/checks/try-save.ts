// Tries the commands of a save at a Redis that somebody else runs, without saving anything.
import { readFileSync } from 'node:fs';
import type { StoreAccess } from '../connection/connection-options.ts';
import { askOnce } from '../connection/node-info.ts';
import { countsKey, indexKey, itemsKey, type Keyspace, partitionLockKey } from '../data/keys.ts';

const SOURCE = readFileSync(new URL('try-save.lua', import.meta.url), 'utf8');

/** Returns the first error, or null if Redis allows everything. `UrlWatch` tries WAIT. */
export function trySave(access: StoreAccess, keyspace: Keyspace, isOnDisk: boolean): Promise<Error | null> {
  const unusedLock = `${partitionLockKey(keyspace, 0)}:trial`;
  const keys = [itemsKey(keyspace, 0), indexKey(keyspace, 1, 0), countsKey(keyspace, 0), unusedLock];
  return askOnce(access, async (client) => {
    // Redlock sends its scripts with EVAL, saves load theirs.
    await client.eval('return 0', 1, unusedLock);
    await client.evalsha(String(await client.script('LOAD', SOURCE)), 0, ...keys);
    if (isOnDisk) await client.call('WAITAOF', '1', '0', '1');
    return null;
  });
}
