// The time limit of a read.
import { withTimeout } from '../timeout.ts';
import { ArchiveError } from './errors.ts';

/** With the wait for a turn. A network volume can hang for ever. */
const READ_TIMEOUT_MS = 8_000;

export const tooLate = (): ArchiveError => new ArchiveError('unavailable', 'the archive responds too slowly');

/** Rejects after the time limit of a read, even if the work goes on. */
export async function inTime<T>(work: (isLate: () => boolean) => Promise<T>): Promise<T> {
  let isLate = false;
  const giveUp = (): ArchiveError => {
    isLate = true;
    return tooLate();
  };
  return withTimeout(
    work(() => isLate),
    READ_TIMEOUT_MS,
    giveUp,
  );
}
