// Finds parts that crashed.
import { describeExit } from '../../stack/launcher.ts';
import type { Part } from '../../stack/part.ts';

export class Deaths {
  readonly #killed = new Set<Part>();
  readonly #unexpected: string[] = [];

  constructor(parts: readonly Part[]) {
    for (const part of parts) {
      part.onDeath = (exit) => {
        if (!this.#killed.delete(part)) this.#unexpected.push(`${part.name} ended by itself (${describeExit(exit)})`);
      };
    }
  }

  /** One sentence for each crash. */
  get unexpected(): readonly string[] {
    return this.#unexpected;
  }

  /** The next end of this part is no crash. */
  expect(part: Part): void {
    this.#killed.add(part);
  }

  /** Kills these parts and waits for their end. */
  async kill(parts: readonly Part[]): Promise<void> {
    for (const part of parts) if (part.running) this.#killed.add(part);
    await Promise.all(parts.map((part) => part.kill()));
  }
}
