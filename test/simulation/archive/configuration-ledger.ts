// The changes of the stored sources that were confirmed. Each has the next number, so a source may never go back too far.
import type { Story } from '../story.ts';
import { wallMs } from '../virtual-time.ts';
import type { DiskFile } from './disk.ts';

type Change = {
  readonly name: string;
  readonly number: number;
  readonly atMs: number;
  /** Whether the archive answers for it. */
  isFiled: boolean;
  /** False once Redis was lost before that. */
  isSure: boolean;
};

export class ConfigurationLedger {
  readonly #changes: Change[] = [];

  get nextNumber(): number {
    return this.#changes.length + 1;
  }

  changed(name: string): void {
    this.#changes.push({ name, number: this.nextNumber, atMs: wallMs(), isFiled: false, isSure: true });
  }

  filed({ parts }: DiskFile): void {
    const currentMs = parts.find(({ partition }) => partition === 0)?.currentMs ?? 0;
    for (const change of this.#changes) change.isFiled ||= change.isSure && currentMs > change.atMs;
  }

  archiveWentBack(): void {
    for (const change of this.#changes) change.isFiled = false;
  }

  redisWentBack(): void {
    for (const change of this.#changes) change.isSure = change.isFiled;
  }

  /** `stored` has the number of each source. A Redis that `isRebuilt` from the files needs only what they answer for. */
  compare(stored: ReadonlyMap<string, number>, isRebuilt: boolean, story: Story): void {
    for (const { name, number, isFiled, isSure } of this.#changes) {
      if ((isRebuilt ? isFiled : isSure) && (stored.get(name) ?? 0) < number)
        story.violate(`${isRebuilt ? 'trial' : 'end'}-change-lost`, `the source ${name} lacks its change ${number}`);
    }
  }
}
