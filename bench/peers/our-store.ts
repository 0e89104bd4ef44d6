// Load on our store without HTTP. Waiting saves share the next commit, as in the service. With STORES, they are spread over
// as many stores, as if there were that many instances.
import { randomUUID } from 'node:crypto';
import { identityOf, NO_DETAILS } from '../../src/model/content.ts';
import type { OpenStore, SaveCommand } from '../../src/model/ports.ts';
import { openBenchStore } from '../bench-store.ts';
import { commitSurely } from '../fill.ts';
import { makeStoreLoad } from '../store-load.ts';

type Waiting = { readonly command: SaveCommand; readonly decide: (isNew: boolean) => void };

class Saver {
  readonly #store: OpenStore;
  #waiting: Waiting[] = [];
  #isCommitting = false;

  constructor(store: OpenStore) {
    this.#store = store;
  }

  save(saved: Waiting): void {
    this.#waiting.push(saved);
    if (!this.#isCommitting) queueMicrotask(() => void this.#commitWaiting());
    this.#isCommitting = true;
  }

  async #commitWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      const commands = batch.map(({ command }) => command);
      const results = await commitSurely(this.#store, commands);
      for (const [i, result] of results.entries()) batch[i]?.decide(result.kind === 'saved');
    }
    this.#isCommitting = false;
  }
}

const set = { sentinels: process.env['REDIS_SENTINELS'] ?? '', secrets: process.env['SECRETS'] ?? '' };
const stores = Array.from({ length: Number(process.env['STORES'] ?? 1) }, () => openBenchStore(set));
const savers = (await Promise.all(stores)).map((store) => new Saver(store));
let next = 0;

makeStoreLoad(
  (text) =>
    new Promise((decide) => {
      const item = { content: { kind: 'string', text }, details: NO_DETAILS } as const;
      const requesters = [{ token: randomUUID(), isIdempotencyKey: false, source: 'anonymous' }];
      const identity = identityOf(item, 'anonymous');
      savers[next++ % savers.length]?.save({ command: { identity, item, requesters }, decide });
    }),
);
