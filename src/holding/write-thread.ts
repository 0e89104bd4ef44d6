// Writes held webhooks to a folder from a worker thread. Such a write is over twenty calls of the file system, and each waits for
// an iteration of the event loop. In a burst, those of the main thread are so long that the write would take many seconds.
import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { FolderStore } from '../files/folder-store.ts';
import { ThreadShare } from '../files/thread-share.ts';
import { writeBesideLabel } from './label.ts';

/** A thread takes tens of megabytes, and most days need none. */
const IDLE_MS = 30_000;
const PROGRAM = new URL(`write-thread-main${extname(import.meta.url)}`, import.meta.url);

export type WriteRequest = Pick<FolderStore, 'place' | 'noun'> & { readonly name: string; readonly bytes: Uint8Array };
export type WriteReply = { readonly hasLabel: boolean } | { readonly failure: string };

export class WriteThread {
  readonly #folder: FolderStore;
  readonly #program: URL;
  #worker: Worker | null = null;
  #idle: NodeJS.Timeout | undefined;

  constructor(folder: FolderStore, program = PROGRAM) {
    this.#folder = folder;
    this.#program = program;
  }

  /** See `writeBesideLabel`. */
  readonly write = async (name: string, bytes: Buffer): Promise<boolean> => {
    const { place, noun } = this.#folder;
    // All threads have one pool, so the write takes the turn of its folder here. Before a hand-in, for which no sender waits.
    const reply = await ThreadShare.of(place).run(() => this.#ask({ place, noun, name, bytes }), { isFirst: true });
    // A limit on threads or memory must not cost the webhooks.
    if (reply === null) return writeBesideLabel(this.#folder, name, bytes);
    if ('failure' in reply) throw new Error(reply.failure);
    return reply.hasLabel;
  };

  /** Null if the thread has failed. */
  async #ask(request: WriteRequest): Promise<WriteReply | null> {
    clearTimeout(this.#idle);
    try {
      const worker = (this.#worker ??= this.#start());
      worker.postMessage(request, []);
      const [reply] = (await once(worker, 'message')) as [WriteReply];
      this.#idle = setTimeout(() => this.#end(worker), IDLE_MS).unref();
      return reply;
    } catch {
      return null;
    }
  }

  #start(): Worker {
    const worker = new Worker(this.#program).on('error', () => this.#end(worker));
    // A listener for a reply still keeps the process alive.
    worker.unref();
    return worker;
  }

  #end(worker: Worker): void {
    if (this.#worker === worker) this.#worker = null;
    void worker.terminate();
  }
}
