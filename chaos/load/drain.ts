// Waits for work that a slow machine takes long for, but not for work that has stalled.
import { setTimeout as sleep } from 'node:timers/promises';

const EVERY_MS = 500;

/** Whether `countLeft` has reached 0. Gives up when it has not fallen for `stallMs`. */
export async function drain(countLeft: () => Promise<number>, stallMs: number): Promise<boolean> {
  let [fewest, fellAtMs] = [Infinity, performance.now()];
  for (;;) {
    const left = await countLeft().catch(() => Infinity);
    if (left === 0) return true;
    if (left < fewest) [fewest, fellAtMs] = [left, performance.now()];
    else if (performance.now() - fellAtMs > stallMs) return false;
    await sleep(EVERY_MS);
  }
}
