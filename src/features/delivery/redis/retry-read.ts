// Repeats reads of the logs through a failover.
import { ServiceFailure } from '../../../model/errors.ts';
import { retryUntil } from '../../../model/retry.ts';
import { failureOf, reasonOf } from '../../../redis/connection/faults.ts';

/** The failure for a client. One that the log reader has named stays as it is. */
export function readFailure(error: Error): ServiceFailure {
  if (error instanceof ServiceFailure) return error;
  const reason = reasonOf(error);
  return new ServiceFailure(failureOf(reason), `the items cannot be read: ${error.message}`);
}

/** Repeats after errors of Redis until `deadlineMs` (monotonic). Throws `ServiceFailure`. */
export async function retryRead<T>(deadlineMs: number, read: () => Promise<T>): Promise<T> {
  try {
    return await retryUntil(deadlineMs, read, (error) => !(error instanceof ServiceFailure));
  } catch (error) {
    throw readFailure(error as Error);
  }
}
