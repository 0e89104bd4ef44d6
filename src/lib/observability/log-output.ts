// Writes log lines to a file or pipe. Lines that it does not take are dropped and counted, because a full disk must not end
// the process, and keeping them would fill the memory.
import { writeSync } from 'node:fs';

/** How long the process waits for a pipe whose reader is behind. */
const MAX_WAIT_MS = 1_000;
const PAUSE_MS = 10;
const NEWLINE = 10;

type Deps = {
  /** Returns how many bytes it has written, or throws. */
  readonly write: (bytes: Buffer) => number;
  readonly pause: (ms: number) => void;
};

export class LogOutput {
  readonly #deps: Deps;
  #lostLines = 0;
  /** Lost lines that the log does not mention yet. */
  #unreported = 0;
  #reason: string | undefined;
  #endsWithinLine = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get lostLines(): number {
    return this.#lostLines;
  }

  /** `lines` are complete. Never throws. */
  write(lines: string): void {
    const bytes = Buffer.from(lines);
    // Waiting again for a reader that has stopped would delay every request.
    const isWorking = this.#unreported === 0 || this.#put(Buffer.from(this.#report()), 0).length === 0;
    if (isWorking) this.#unreported = 0;
    const rest = isWorking ? this.#put(bytes, MAX_WAIT_MS) : bytes;
    for (let at = rest.indexOf(NEWLINE); at !== -1; at = rest.indexOf(NEWLINE, at + 1)) {
      this.#lostLines++;
      this.#unreported++;
    }
  }

  #report(): string {
    const fields = { pid: process.pid, lines: this.#unreported, reason: this.#reason };
    const line = { level: 'warn', time: new Date().toISOString(), ...fields, msg: 'log lines could not be written' };
    return `${this.#endsWithinLine ? '\n' : ''}${JSON.stringify(line)}\n`;
  }

  /** Returns what was not written. */
  #put(bytes: Buffer, maxWaitMs: number): Buffer {
    let rest = bytes;
    for (let waitedMs = 0; rest.length > 0;) {
      try {
        const written = this.#deps.write(rest);
        if (written === 0) break;
        this.#endsWithinLine = rest[written - 1] !== NEWLINE;
        rest = rest.subarray(written);
      } catch (error) {
        this.#reason = (error as NodeJS.ErrnoException).code;
        if (this.#reason !== 'EAGAIN' || waitedMs >= maxWaitMs) break;
        this.#deps.pause(PAUSE_MS);
        waitedMs += PAUSE_MS;
      }
    }
    return rest;
  }
}

/** A process has one standard output, whatever its number of loggers and roles. */
export const standardOutput = new LogOutput({
  write: (bytes) => writeSync(1, bytes),
  pause: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
});
