// Writes held webhooks to a folder from a worker thread. Such a write is over twenty calls of the file system, and each waits for
// an iteration of the event loop. In a burst, those of the main thread are so long that the write would take many seconds.
import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { FolderStore } from '../../lib/object-store/folder-store.ts';
import { ThreadShare } from '../../lib/object-store/thread-share.ts';
import { writeBesideLabel } from './label.ts';

/** A thread takes tens of megabytes, and most days need none. */
const IDLE_MS = 30_000;
/** Until then, no write pays for another start that fails. */
const RETRY_MS = 30_000;
const PROGRAM = new URL(`write-thread-main${extname(import.meta.url)}`, import.meta.url);

export type WriteRequest = Pick<FolderStore, 'location' | 'noun'> & {
  readonly name: string;
  readonly bytes: Uint8Array;
};
export type WriteReply = { readonly hasLabel: boolean } | { readonly failure: string };

export class WriteThread {
  readonly #folder: FolderStore;
  readonly #onFailure: (error: unknown) => void;
  readonly #program: URL;
  #worker: Worker | null = null;
  #idle: NodeJS.Timeout | undefined;
  /** On the monotonic clock. */
  #failedMs = -Infinity;

  constructor(folder: FolderStore, onFailure: (error: unknown) => void, program = PROGRAM) {
    this.#onFailure = onFailure;
    this.#folder = folder;
    this.#program = program;
  }

  /** See `writeBesideLabel`. */
  readonly write = async (name: string, bytes: Buffer): Promise<boolean> => {
    const { location, noun } = this.#folder;
    // The worker uses the same thread pool, so it must wait for the folder, too. It is urgent because senders wait for it.
    const reply = await ThreadShare.of(location).run(() => this.#ask({ location, noun, name, bytes }), {
      isUrgent: true,
    });
    // A limit on threads or memory must not cost the webhooks.
    if (reply === null) return writeBesideLabel(this.#folder, name, bytes);
    if ('failure' in reply) throw new Error(reply.failure);
    return reply.hasLabel;
  };

  /** Null if the thread has failed. */
  async #ask(request: WriteRequest): Promise<WriteReply | null> {
    if (performance.now() - this.#failedMs < RETRY_MS) return null;
    clearTimeout(this.#idle);
    try {
      const worker = (this.#worker ??= this.#start());
      worker.postMessage(request, []);
      const [reply] = (await once(worker, 'message')) as [WriteReply];
      this.#idle = setTimeout(() => this.#end(worker), IDLE_MS).unref();
      return reply;
    } catch (error) {
      this.#failedMs = performance.now();
      this.#onFailure(error);
      return null;
    }
  }

  #start(): Worker {
    const worker = new Worker(this.#program).on('error', () => this.#end(worker));
    // Otherwise a write would wait for ever, and with it the folder.
    worker.on('exit', (code) => worker.emit('error', new Error(`the thread has ended with code ${code}`)));
    // A listener for a reply still keeps the process alive.
    worker.unref();
    return worker;
  }

  #end(worker: Worker): void {
    if (this.#worker === worker) this.#worker = null;
    void worker.terminate();
  }
}
