// Spares a regular check of many keys while nothing is written to Redis, with one command.
import type { Redis } from 'ioredis';

/** The check also depends on other things, and a provider may count differently. */
const MAX_SKIPS = 4;

/** One for each check. Any write, and any new connection, makes it due at once. */
export class ChangeCheck {
  #before: readonly unknown[] = [];
  #skips = 0;

  /** Whether the last call found nothing due. */
  get wasSkipped(): boolean {
    return this.#skips > 0;
  }

  /** Call it before the check reads, so that no later write is missed. Never rejects. */
  async isDue(clients: readonly Redis[]): Promise<boolean> {
    const now = (await Promise.all(clients.map(async (client) => [client.stream, await changesAt(client)]))).flat();
    const isSame = now.length > 0 && now.length === this.#before.length && now.every((x, i) => x === this.#before[i]);
    this.#before = now;
    this.#skips = isSame && this.#skips < MAX_SKIPS ? this.#skips + 1 : 0;
    return this.#skips === 0;
  }
}

/** NaN, which equals nothing, if Redis does not say it. */
async function changesAt(client: Redis): Promise<number> {
  try {
    return Number(/^rdb_changes_since_last_save:(\d+)/m.exec(await client.info('persistence'))?.[1]);
  } catch {
    return Number.NaN;
  }
}
