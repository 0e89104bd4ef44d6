// Limits the share of the save queue and of the memory that batches and streams take.
import { ClientSlots } from './client-slots.ts';
import { MAX_BATCH_ITEMS, MAX_EXPORTED_LINE_BYTES } from '../../server/limits.ts';
import { ProblemError } from '../../server/response/problems.ts';

/** Concurrent streams of an instance. They share one window, so more would not be faster. */
export const MAX_STREAMS = 16;
const TOO_MANY_STREAMS = `an instance takes ${MAX_STREAMS} streams at a time, and three quarters of them from one client; retry the request later`;
/** Lines that are unanswered in all streams of an instance: two of the largest commits, one running, the next one waiting. */
const MAX_WINDOW_BYTES = 4_000_000;
/** A shorter line counts as this much, because its save takes memory, too. */
export const MIN_LINE_BYTES = 4_000;

/** Each stream can read a line of this size at any time. A longer one waits for a reservation. */
export const LONG_LINE_BYTES = 2_097_152;
/** For the long lines of all streams: one of an export, or four others. Reading a line takes several times its size. */
const MAX_LONG_LINES_BYTES = MAX_EXPORTED_LINE_BYTES;
/** Longer than a stream can stand still while it has a reservation, and shorter than the minute after which many clients give up. */
export const MAX_RESERVATION_WAIT_MS = 45_000;

/** Memory for a long line. `free` must be called, also if it was never granted. */
export type LineReservation = { isGranted: boolean; readonly free: () => void };

export class BatchAdmission {
  /** Items of one JSON batch that are saved at once. */
  readonly batchWindow: number;
  readonly #streamShare: number;
  readonly #slots = new ClientSlots(MAX_STREAMS);
  /** In the order of their requests. */
  readonly #reservations = new Map<LineReservation, { readonly bytes: number; readonly granted: () => void }>();

  /** Streams use at most half of the save queue and one batch an eighth, so that other requests are not rejected. */
  constructor(maxPendingSaves: number) {
    this.batchWindow = Math.min(MAX_BATCH_ITEMS, Math.max(1, Math.floor(maxPendingSaves / 8)));
    this.#streamShare = maxPendingSaves / 2;
  }

  /** Reserves a slot for a stream. The caller must call the returned function once, at its end. Throws `overloaded`. */
  admitStream(client: string): () => void {
    const leave = this.#slots.take(client);
    if (leave === null) throw new ProblemError('overloaded', TOO_MANY_STREAMS);
    return leave;
  }

  /** Reserves the memory for a line of up to this size. Calls `granted` as soon as the line may be read. */
  reserveLine(bytes: number, granted: () => void): LineReservation {
    const reservation: LineReservation = {
      isGranted: false,
      free: () => {
        this.#reservations.delete(reservation);
        this.#grantReservations();
      },
    };
    this.#reservations.set(reservation, { bytes, granted });
    this.#grantReservations();
    return reservation;
  }

  #grantReservations(): void {
    let total = 0;
    for (const [reservation, { bytes, granted }] of this.#reservations) {
      if ((total += bytes) > MAX_LONG_LINES_BYTES) return;
      if (reservation.isGranted) continue;
      reservation.isGranted = true;
      granted();
    }
  }

  /** The size of the lines that may be unanswered in each stream. */
  get windowBytes(): number {
    const all = Math.min(MAX_WINDOW_BYTES, this.#streamShare * MIN_LINE_BYTES);
    return all / Math.max(1, this.#slots.taken);
  }
}
