// The time limit of a read.
import { withTimeout } from '../timeout.ts';
import { FileError } from './errors.ts';
import { THE_ARCHIVE } from './file-store.ts';

/** With the wait for a turn. A network volume can hang for ever. */
const READ_TIMEOUT_MS = 8_000;

/** The files may be in order, and this process too busy. */
export class TooLate extends FileError {
  constructor(noun: string) {
    super('unavailable', `${noun} responds too slowly`);
  }
}

/** Rejects after the time limit of a read, even if the work goes on. */
export async function inTime<T>(work: (isLate: () => boolean) => Promise<T>, noun = THE_ARCHIVE): Promise<T> {
  let isLate = false;
  const giveUp = (): FileError => {
    isLate = true;
    return new TooLate(noun);
  };
  return withTimeout(
    work(() => isLate),
    READ_TIMEOUT_MS,
    giveUp,
  );
}
