// A bucket in memory that counts what it would charge for.
import type { ListingTurn } from '../../src/lib/object-store/listing-turn.ts';
import type { MemoryFiles } from './memory-files.ts';

/** Makes the files a bucket, and returns the folders that were listed and the names that were written. */
export function asBucket(files: MemoryFiles) {
  const [listed, written]: [string[], string[]] = [[], []];
  const [list, { write }] = [files.list.bind(files), files];
  Object.assign(files, {
    isBucket: true,
    list: (folder: string, after?: string) => (listed.push(folder), list(folder, after)),
    write: (name: string, bytes: Buffer) => (written.push(name), write(name, bytes)),
  });
  return { listed, written };
}

/** The turns of the processes that share a Redis. test/integration/listing-turn.test.ts has the real ones. */
export function listingTurns(): () => ListingTurn {
  let holder: { readonly turn: ListingTurn; readonly untilMs: number } | null = null;
  return () => {
    const turn: ListingTurn = {
      isTaken: async () => holder !== null && holder.turn !== turn && performance.now() < holder.untilMs,
      take: async (intervalMs) => void (holder = { turn, untilMs: performance.now() + intervalMs + 1_500 }),
    };
    return turn;
  };
}
