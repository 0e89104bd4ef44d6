// Runs commands as a user does, in the directory of the workshop.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../stack/root.ts';

const TIMEOUT_MS = 600_000;

export class Commands {
  readonly #dir: string;
  #names = 0;
  #building: Promise<unknown> | undefined;

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** Returns its standard output. Throws unless it ends with 0. */
  async run(
    [program = '', ...args]: readonly string[],
    settings: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const { PATH, REDIS_SERVER } = process.env;
    const env = { PATH: dirname(process.execPath) + delimiter + PATH, REDIS_SERVER, HOME: this.#dir, ...settings };
    const options = { cwd: this.#dir, env, timeout: TIMEOUT_MS, maxBuffer: 2 ** 28 };
    return (await promisify(execFile)(program, args, options)).stdout;
  }

  /** A program of the checkout. */
  node(path: string, ...args: string[]): Promise<string> {
    return this.run([process.execPath, join(ROOT, path), ...args]);
  }

  /** Builds client/dist, which `items` needs. */
  async build(): Promise<void> {
    await (this.#building ??= promisify(execFile)(process.execPath, ['release/build.mjs'], { cwd: ROOT }));
  }

  /** The `items` command as it is installed. */
  items({ url }: { readonly url: string }, args: readonly string[], apiKey?: string): Promise<string> {
    const argv = [process.execPath, join(ROOT, 'client/dist/cli.js'), ...args, '--url', url];
    return this.run(argv, apiKey === undefined ? {} : { ITEMS_API_KEY: apiKey });
  }

  /** `./items --data`. */
  operate(data: string, ...args: string[]): Promise<string> {
    return this.run(['sh', join(ROOT, 'items'), ...args, '--data', data]);
  }

  /** A path that is not in use, and ends with `name`. */
  newPath(name: string): string {
    return join(this.#dir, `${this.#names++}-${name}`);
  }

  newFile(name: string, bytes: string | Buffer): string {
    const path = this.newPath(name);
    writeFileSync(path, bytes);
    return path;
  }
}
