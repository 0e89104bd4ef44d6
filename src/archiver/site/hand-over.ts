// Waits until the archive of a site that has stepped down has all that this site has acknowledged.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { readNewestParts } from '../../features/archive/format/journal-file.ts';
import { inTime } from '../../lib/object-store/in-time.ts';
import { type Claim, newestOf } from '../../features/site/site-files.ts';
import { claimsIn, isHandedOver } from '../../features/site/site-watch.ts';

/** A site that runs has written a journal file with the claim by then. */
export const HAND_OVER_MS = 20_000;
const POLL_MS = 500;

/**
 * Returns whether it has. Gives up after `patienceMs` without a sign of life: a site that knows the claim and still writes
 * its journal is waited for. Throws `FileError`.
 */
export async function untilHandedOver(
  files: FileStore,
  archive: string,
  claims: readonly Claim[],
  patienceMs: number,
): Promise<boolean> {
  const newest = newestOf(claims);
  let [untilMs, seen] = [performance.now() + patienceMs, ''];
  for (;;) {
    const parts = await inTime(() => readNewestParts(files));
    const notes = Object.keys(parts.find(({ partition }) => partition === 0)?.meta ?? {});
    // Only a part that reaches the end of its log has this count.
    if (isHandedOver(archive, notes, claims) && parts.every(({ counts }) => counts.saved !== undefined)) return true;
    const progress = parts.map(({ last }) => last).join();
    if (progress !== seen && claimsIn(notes).some(({ key }) => key === newest?.key))
      [untilMs, seen] = [performance.now() + patienceMs, progress];
    if (performance.now() >= untilMs) return false;
    await sleep(POLL_MS);
  }
}
