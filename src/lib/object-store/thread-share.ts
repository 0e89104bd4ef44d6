// Keeps a folder to one thread of Node's pool. A network volume can block a thread for ever, and the pool has only four, for
// all files, zlib and name lookups. So two folders that hang still leave two threads, and neither waits for the other.

/** Far more than the readers and writers of one process ask for at once. */
export const MAX_WAITING = 1_024;
/** After an operation has taken so long, the others fail at once until it ends. */
export const HUNG_AFTER_MS = 30_000;
/** So many waiting operations keep their positions. Urgent ones in a row would otherwise let only one pass at a time. */
const NEVER_OVERTAKEN = 3;

type Waiting = { readonly resolve: () => void; readonly reject: (error: Error) => void };

const hung = (): Error => new Error(`its volume has not responded for ${HUNG_AFTER_MS / 1_000} s`);

/** The pool belongs to the process, and so do the shares: the small deployment opens a folder in two of its roles. */
const SHARES = new Map<string, ThreadShare>();

export class ThreadShare {
  /** The one share of a folder, by its absolute path. */
  static of(path: string): ThreadShare {
    const share = SHARES.get(path) ?? new ThreadShare();
    SHARES.set(path, share);
    return share;
  }

  readonly #waiting: Waiting[] = [];
  #state: 'idle' | 'busy' | 'hung' = 'idle';

  /**
   * `operation` must make one call of the file system at a time. If this throws before its turn, it never runs. `isUrgent` puts it
   * before most of those that wait.
   */
  async run<T>(operation: () => Promise<T>, { isUrgent = false } = {}): Promise<T> {
    if (this.#state === 'hung') throw hung();
    if (this.#waiting.length >= MAX_WAITING) throw new Error(`${MAX_WAITING} operations wait for its volume`);
    if (this.#state === 'busy')
      await new Promise<void>((resolve, reject) =>
        this.#waiting.splice(isUrgent ? NEVER_OVERTAKEN : Infinity, 0, { resolve, reject }),
      );
    this.#state = 'busy';
    const timer = setTimeout(() => {
      this.#state = 'hung';
      for (const { reject } of this.#waiting.splice(0)) reject(hung());
    }, HUNG_AFTER_MS).unref();
    try {
      return await operation();
    } finally {
      clearTimeout(timer);
      const next = this.#waiting.shift();
      this.#state = next === undefined ? 'idle' : 'busy';
      next?.resolve();
    }
  }
}
