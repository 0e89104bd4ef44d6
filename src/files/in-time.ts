// The time limit of a read.
import { withTimeout } from '../timeout.ts';
import { FileError } from './errors.ts';
import { THE_ARCHIVE } from './file-store.ts';

/** With the wait for a turn. A network volume can hang for ever. */
const READ_TIMEOUT_MS = 8_000;

export const tooLate = (noun: string): FileError => new FileError('unavailable', `${noun} responds too slowly`);

/** Rejects after the time limit of a read, even if the work goes on. */
export async function inTime<T>(work: (isLate: () => boolean) => Promise<T>, noun = THE_ARCHIVE): Promise<T> {
  let isLate = false;
  const giveUp = (): FileError => {
    isLate = true;
    return tooLate(noun);
  };
  return withTimeout(
    work(() => isLate),
    READ_TIMEOUT_MS,
    giveUp,
  );
}
