// Gathers webhooks into files. The first one is written at once; later ones share a file, because a bucket charges for each.
import { setImmediate } from 'node:timers/promises';
import type { LateWebhook } from '../../model/late-webhook.ts';
import { type HeldLine, lineSteps } from './held-file.ts';

const GATHER_MS = 250;
/** Before compression. A file that is full leaves at once. */
const MAX_FILE_BYTES = 4_194_304;
const MAX_WRITES = 4;
/** Bounds the memory while the location hangs. */
const MAX_WAITING_BYTES = 67_108_864;

const MIN_WORK_MS = 20;

/**
 * Senders wait for this, so it does not share the slices of other work: after a pause, it goes on for at least as long as that
 * took. In a burst, it then takes at most twice the time.
 */
async function lineWithPauses(webhook: LateWebhook): Promise<HeldLine> {
  const steps = lineSteps(webhook);
  for (let untilMs = performance.now() + MIN_WORK_MS; ;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    const pausedMs = performance.now();
    if (pausedMs < untilMs) continue;
    await setImmediate();
    untilMs = performance.now() + Math.max(MIN_WORK_MS, performance.now() - pausedMs);
  }
}

type Waiting = HeldLine & { readonly isNeeded: () => boolean; readonly resolve: (isHeld: boolean) => void };

export class Holder {
  readonly #write: (lines: readonly HeldLine[]) => Promise<boolean>;
  readonly #maxWrites: number;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #writes = 0;
  /** One webhook is added after the other, so that none overtakes a long list. */
  #lastAdded = Promise.resolve();
  #pause: NodeJS.Timeout | null = null;

  /** `write` returns whether the lines are on disk, and never rejects. */
  constructor(write: (lines: readonly HeldLine[]) => Promise<boolean>, isFolder: boolean) {
    this.#write = write;
    // A folder does one step at a time, so further writes would only delay each other.
    this.#maxWrites = isFolder ? 1 : MAX_WRITES;
  }

  /** See `Hold`. */
  hold(webhook: LateWebhook, isNeeded: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#lastAdded = this.#lastAdded.then(() => this.#add(webhook, isNeeded, resolve)).catch(reject);
    });
  }

  async #add(webhook: LateWebhook, isNeeded: Waiting['isNeeded'], resolve: Waiting['resolve']): Promise<void> {
    if (this.#waitingBytes >= MAX_WAITING_BYTES) this.#dropUnneeded();
    if (this.#waitingBytes >= MAX_WAITING_BYTES) return resolve(false);
    const line = await lineWithPauses(webhook);
    this.#waiting.push({ ...line, isNeeded, resolve });
    this.#waitingBytes += line.bytes.length;
    this.#writeNext();
  }

  #writeNext(): void {
    if (this.#writes === this.#maxWrites || (this.#pause !== null && this.#waitingBytes < MAX_FILE_BYTES)) return;
    this.#dropUnneeded();
    if (this.#waiting.length === 0) return;
    clearTimeout(this.#pause ?? undefined);
    this.#pause = setTimeout(() => {
      this.#pause = null;
      this.#writeNext();
    }, GATHER_MS).unref();
    void this.#writeFile(this.#takeFile());
  }

  async #writeFile(lines: readonly Waiting[]): Promise<void> {
    this.#writes++;
    const isHeld = await this.#write(lines);
    this.#writes--;
    for (const { resolve } of lines) resolve(isHeld);
    this.#writeNext();
  }

  #takeFile(): Waiting[] {
    let [count, bytes] = [0, 0];
    for (const line of this.#waiting) {
      if (bytes >= MAX_FILE_BYTES) break;
      count++;
      bytes += line.bytes.length;
    }
    this.#waitingBytes -= bytes;
    return this.#waiting.splice(0, count);
  }

  #dropUnneeded(): void {
    this.#waiting = this.#waiting.filter(({ isNeeded, resolve, bytes }) => {
      if (isNeeded()) return true;
      this.#waitingBytes -= bytes.length;
      resolve(false);
      return false;
    });
  }
}
