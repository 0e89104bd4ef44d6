// Watches the free space on the disk of Redis. Redis does not report it, and stops when a write fails.
import { statfs } from 'node:fs/promises';
import { PollLoop } from '../lib/poll-loop.ts';

const INTERVAL_MS = 10_000;
/** The share of the alert DiskFills. The bytes are enough for three nodes to rewrite their files at once. */
const LOW = { share: 0.15, bytes: 5_000_000_000 };

const IS_LOW =
  'The disk of Redis has less than 15 % of free space, and Redis stops when it is full. Delete old backups, logs or Docker images there, or enlarge the disk.';

type Space = { readonly bavail: number; readonly bfree: number; readonly blocks: number; readonly bsize: number };

/** `problems` has one sentence, or none. Without a folder, nothing is watched. */
export function watchRedisDisk(folder: string | undefined, spaceAt: (path: string) => Promise<Space> = statfs) {
  let problems: readonly string[] = [];
  const check = async (path: string): Promise<void> => {
    try {
      const { bavail, bfree, blocks, bsize } = await spaceAt(path);
      // As `df` calculates it: some blocks are for root only.
      const isLow = bavail < LOW.share * (blocks - bfree + bavail) && bavail * bsize < LOW.bytes;
      problems = isLow ? [IS_LOW] : [];
    } catch (error) {
      const { code = 'unknown error' } = error as NodeJS.ErrnoException;
      problems = [`The disk of Redis is not watched, because REDIS_DISK_PATH cannot be read (${code}). Correct it.`];
    }
  };
  const polls = folder === undefined ? null : new PollLoop(() => check(folder), INTERVAL_MS);
  return { problems: () => problems, stop: () => polls?.close() };
}
