// Standard output for data and standard error for people.
import { once } from 'node:events';
import { stringifyExactly } from './exact-json.ts';

export class Output {
  readonly isJson: boolean;

  constructor(isJson: boolean) {
    this.isJson = isJson;
  }

  /** Writes data. Waits for a slow reader. */
  async write(text: string | Uint8Array): Promise<void> {
    if (!process.stdout.write(text)) await once(process.stdout, 'drain');
  }

  async line(text: string): Promise<void> {
    await this.write(`${text}\n`);
  }

  async json(value: unknown): Promise<void> {
    await this.line(stringifyExactly(value));
  }

  /** Prints a message for people. */
  say(text: string): void {
    process.stderr.write(`${text}\n`);
  }
}
