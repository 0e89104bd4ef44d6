// The service as a process: src/main.ts, or another entry for a test.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { COMPILE_CACHE } from './compile-cache.ts';
import { atEnd, spawnForTest } from './ending.ts';

const MAIN = fileURLToPath(new URL('../../src/main.ts', import.meta.url));

export type Exit = { readonly code: number | null; readonly signal: NodeJS.Signals | null };
type LogLine = Record<string, unknown> & { readonly level: string; readonly msg: string };

/** Throws the reason if it is not, so that a timeout shows it. */
export async function isReady(url: string): Promise<true> {
  const answer = await fetch(`${url}/readyz`);
  if (answer.status !== 200) throw new Error(await answer.text());
  return true;
}

export class ServiceProcess implements AsyncDisposable {
  stdout = '';
  stderr = '';
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #exit: Exit | undefined;

  /** Starts it with these settings only. `preload` is JavaScript that runs first; `entry` is a file with arguments. */
  constructor(settings: Readonly<Record<string, string>>, preload?: string, entry: readonly string[] = [MAIN]) {
    const flags = preload === undefined ? [] : ['--import', `data:text/javascript,${encodeURIComponent(preload)}`];
    // Saves on a busy machine can take longer than the default.
    const env = {
      PATH: process.env['PATH'] ?? '',
      PORT: '0',
      SAVE_DEADLINE_MS: '40000',
      ...COMPILE_CACHE,
      ...settings,
    };
    this.#child = spawnForTest(process.execPath, [...flags, ...entry], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child.stdout?.on('data', (data: Buffer) => (this.stdout += data.toString()));
    this.#child.stderr?.on('data', (data: Buffer) => (this.stderr += data.toString()));
    this.#child.once('close', (code, signal) => (this.#exit = { code, signal }));
    this.#closed = once(this.#child, 'close');
  }

  get lines(): LogLine[] {
    const complete = this.stdout.slice(0, this.stdout.lastIndexOf('\n') + 1);
    return complete
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line) as LogLine);
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Waits for a condition while the process runs. */
  until<T>(condition: () => T | Promise<T>, what: string): Promise<Exclude<T, false | null | undefined>> {
    const running = () => {
      if (this.#exit !== undefined) throw new Hopeless(`${what}: the service has ended\n${this.stdout}${this.stderr}`);
      return condition();
    };
    return waitFor(running, { everyMs: 20, what });
  }

  /** Its exit, after all output was read. */
  ended(): Promise<Exit> {
    return waitFor(() => this.#exit, { everyMs: 20, what: 'the service did not end' });
  }

  /** Where it listens. */
  url(): Promise<string> {
    return this.until(() => this.lines.find(({ msg }) => msg === 'listening')?.['url'] as string, 'it did not listen');
  }

  /** Its URL, once it is ready. */
  async ready(): Promise<string> {
    const url = await this.url();
    await this.until(() => isReady(url), 'it was not ready');
    return url;
  }

  readonly [Symbol.asyncDispose] = atEnd(async () => {
    this.kill('SIGKILL');
    await this.#closed;
  });
}
