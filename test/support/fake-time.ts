// Fake timers for code that waits with `node:timers/promises`, which those of Vitest leave alone.
import { syncBuiltinESMExports } from 'node:module';
import type { TimerOptions } from 'node:timers';
import timers from 'node:timers/promises';
import { onTestFinished, vi } from 'vitest';

/** Until the end of the test, only `vi.advanceTimersByTimeAsync` moves timers and clocks. `setImmediate` stays real. */
export function useFakeTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'] });
  const real = timers.setTimeout;
  timers.setTimeout = <T>(ms?: number, value?: T, { signal }: TimerOptions = {}) =>
    new Promise<T>((resolve, reject) => {
      signal?.throwIfAborted();
      setTimeout(() => resolve(value as T), ms);
      signal?.addEventListener('abort', () => reject(signal.reason as Error));
    });
  syncBuiltinESMExports();
  onTestFinished(() => {
    timers.setTimeout = real;
    syncBuiltinESMExports();
    vi.useRealTimers();
  });
}
