// A clock that can be moved, so that months pass in seconds. It begins in the past, because Redis keeps its own.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { askRedis } from '../../stack/ask-redis.ts';
import type { Stack, StackOptions } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { Signals } from '../system/archiver/signals.ts';

export const DAY_MS = 86_400_000;
const DAYS_BEHIND = 3_650;

export class MovedClock {
  /** When it was last moved. All ids since then have this time. */
  nowMs = Date.now() - DAYS_BEHIND * DAY_MS;
  /** Of the archivers of its stack. */
  readonly signals: Signals;
  readonly #dir: string;

  /** `dir` is that of the stack. */
  constructor(dir: string) {
    this.#dir = dir;
    this.signals = new Signals(join(dir, 'signals'));
    this.#write();
  }

  /** For a stack that goes by this clock, with archivers that sweep every few seconds. Call `move` before the first save. */
  stackOptions(env: Readonly<Record<string, string>>): Pick<StackOptions, 'main' | 'archiverMain' | 'env'> {
    return {
      main: 'chaos/forgetting/instance.ts',
      archiverMain: 'chaos/system/archiver/main.ts',
      env: { ...env, CHAOS_SIGNALS: this.signals.dir, CHAOS_MOVED_CLOCK: join(this.#dir, 'clock') },
    };
  }

  /** New ids get the new time, and the instances take it for the present. */
  async move({ redis }: Stack, days: number): Promise<void> {
    this.nowMs += days * DAY_MS;
    const set = async (): Promise<unknown> =>
      askRedis(await redis.masterNode(), ['HSET', 'counts:{0}', 'clock', `${this.nowMs}-0`], 2_000);
    await waitFor(set, { what: 'the master did not take the time' });
    this.#write();
  }

  /** How far it is behind. */
  #write(): void {
    const path = join(this.#dir, 'clock');
    writeFileSync(`${path}.next`, `${Date.now() - this.nowMs}`);
    renameSync(`${path}.next`, path);
  }
}
