// The one command that an instance sends each second to learn whether its Redis still has the same data. Only if not, it
// checks the layout and the archive, which takes several commands for each partition.
import { readFileSync } from 'node:fs';
import { waitAtMost } from '../../lib/timeout.ts';
import { countsKey, keyLine, metaKey, partitionLockKey } from './keys.ts';
import type { Shard, Shards } from './shards.ts';

const FINGERPRINT = readFileSync(new URL('fingerprint.lua', import.meta.url), 'utf8');
/** Those checks also depend on what the fingerprint lacks, such as the files of the archive. */
const MAX_SKIPS = 4;
/** Loops of one second run on a common beat, see `msUntilDue`. */
const SAME_BEAT_MS = 100;

export class ChangeCheck {
  #before: readonly unknown[] = [];
  #skips = 0;
  #timesDue = 0;
  readonly #followers = new Set<(timesDue: number) => void>();

  /** Call it before the checks read, so that no later write is missed. A new connection is a change. Never rejects. */
  async isDue(shards: Shards): Promise<boolean> {
    const now = (
      await Promise.all(shards.all.map(async (one) => [one.commands.stream, await fingerprintOf(shards, one)]))
    ).flat();
    const isSame = now.length > 0 && now.length === this.#before.length && now.every((x, i) => x === this.#before[i]);
    this.#before = now;
    this.#skips = isSame && this.#skips < MAX_SKIPS ? this.#skips + 1 : 0;
    if (this.#skips === 0) this.#timesDue++;
    for (const tell of this.#followers) tell(this.#timesDue);
    return this.#skips === 0;
  }

  /** Returns `isDue` for another loop. It uses the result of the same beat, and is true if none comes. */
  follow(): () => Promise<boolean> {
    let seen: number | undefined;
    return async () => {
      const [before, { promise, resolve }] = [seen, Promise.withResolvers<number>()];
      this.#followers.add(resolve);
      seen = await waitAtMost(promise, SAME_BEAT_MS);
      this.#followers.delete(resolve);
      return seen === undefined || seen !== before;
    };
  }
}

/** NaN, which equals nothing, if Redis does not say it. */
async function fingerprintOf(shards: Shards, shard: Shard): Promise<unknown> {
  try {
    const keys = shards
      .partitionsOf(shard)
      .flatMap((partition) => [metaKey, countsKey, partitionLockKey].map((keyOf) => keyOf(shards.keyspace, partition)));
    return await shard.commands.eval(FINGERPRINT, 0, keyLine(keys));
  } catch {
    return Number.NaN;
  }
}
