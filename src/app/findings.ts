// The one list of an instance's problems, for the status and the log. Each feature adds a function that finds its own.
import type { Logger } from '../lib/observability/logger.ts';
import type { Finding } from '../features/status/report.ts';

export class Findings {
  readonly #logger: Logger;
  readonly #finders: (() => readonly Finding[] | Promise<readonly Finding[]>)[] = [];
  readonly #logs: (() => void)[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Each problem is logged once, and again if it comes back. So its text must stay the same while it lasts. */
  add(find: () => readonly Finding[]): void {
    this.#add(
      find,
      (finding) => finding,
      ({ text }) => this.#logger.error(text),
    );
  }

  /** Like `add`, for problems of Redis, which have a level and a kind of their own in the log. */
  addOfStore(find: () => readonly { readonly kind: string; readonly effect: string; readonly text: string }[]): void {
    this.#add(
      find,
      ({ kind, text }) =>
        kind === 'memory' || kind === 'archive' ? { kind, name: null, text } : { kind: 'setup', name: kind, text },
      ({ kind, effect, text }) => this.#logger[effect === 'warns' ? 'warn' : 'error']({ kind }, text),
    );
  }

  /** For a feature that logs its problems itself, or not at all. */
  addUnlogged(find: () => readonly Finding[] | Promise<readonly Finding[]>): void {
    this.#finders.push(find);
  }

  /** In the order in which the features were added. */
  async all(): Promise<Finding[]> {
    return (await Promise.all(this.#finders.map(async (find) => find()))).flat();
  }

  logNew(): void {
    for (const log of this.#logs) log();
  }

  #add<T extends { readonly text: string }>(
    find: () => readonly T[],
    findingOf: (problem: T) => Finding,
    log: (problem: T) => void,
  ): void {
    let logged: ReadonlySet<string> = new Set();
    this.#finders.push(() => find().map(findingOf));
    this.#logs.push(() => {
      const found = find();
      for (const problem of found) if (!logged.has(problem.text)) log(problem);
      logged = new Set(found.map(({ text }) => text));
    });
  }
}

export const findingsOf = (kind: Finding['kind'], texts: readonly string[] = []): Finding[] =>
  texts.map((text) => ({ kind, name: null, text }));
