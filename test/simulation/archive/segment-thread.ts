// Takes the place of a worker thread of the archiver. It builds with the real code, on a connection of its own.
import { EventEmitter } from 'node:events';
import { buildElsewhere } from '../../../src/archiver/build-segment.ts';
import type { Order, Report } from '../../../src/archiver/segment-threads.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { type Actor, UNOBSERVED } from '../actor.ts';

export class SegmentThread extends EventEmitter {
  readonly actor: Actor;
  readonly #store: ArchiverStore;

  constructor(actor: Actor) {
    super();
    this.actor = actor;
    this.#store = new ArchiverStore(actor.shards, UNOBSERVED);
    this.#store.states({ archive: null, roundOf: () => 0 }).then(
      () => this.#report({ kind: 'ready' }),
      (error: Error) => this.emit('error', error),
    );
  }

  postMessage({ state, maxBytes }: Order): void {
    const onProgress = (items: number): void => this.#report({ kind: 'progress', items });
    buildElsewhere(this.#store, structuredClone(state), { maxBytes, onProgress }).then(
      (built) => this.#report({ kind: 'built', built }),
      (error: Error) => this.#report({ kind: 'failed', reason: error.message }),
    );
  }

  async terminate(): Promise<void> {
    this.actor.isDead = true;
  }

  #report(report: Report): void {
    this.emit('message', report);
  }
}
