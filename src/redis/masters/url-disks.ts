// Finds out whether the Redis behind REDIS_URL can confirm that a write is on its disks. INFO does not show `appendfsync`,
// and providers refuse CONFIG, so it tries a write.
import type { Redis } from 'ioredis';
import type { StoreAccess } from '../connection/connection-options.ts';
import { isRefusal } from '../connection/faults.ts';
import { askOnce, lacksWaitAof, type NodeInfo } from '../connection/node-info.ts';

/** Longer than `appendfsync everysec` takes: a second for the sync, and another until a replica reports it. */
const TRIAL_MS = 3_000;
/** Below the time after which a silent connection is closed. */
const STEP_MS = 200;
const REPEAT_AFTER_MS = 30_000;
/** Writes a field with the value that it has, so the data stays the same. Returns 0 in an empty Redis. */
const REWRITE_FIELD = `#!lua flags=allow-oom
local field, value = unpack(redis.call('HGETALL', KEYS[1]))
if field then redis.call('HSET', KEYS[1], field, value) end
return field and 1 or 0`;

/**
 * `untried`: Redis accepts WAITAOF, and the trial has not ended. `prompt` and `slow`: the disks confirm, as with `appendfsync
 * always` and `everysec`. `silent`: a disk did not. `unknown`: Redis lacks or refuses WAITAOF. `none`: no append-only file.
 */
export type Disks = 'untried' | 'prompt' | 'slow' | 'silent' | 'unknown' | 'none';

/** Until the trial has ended, saves assume that the disks confirm. */
export const canConfirm = (disks: Disks | undefined): boolean =>
  disks === 'untried' || disks === 'prompt' || disks === 'slow';

/** `of` names the master and its replicas. */
type Found = { readonly of: string; disks: Disks; triedAtMs: number };

export class UrlDisks {
  readonly #access: StoreAccess;
  readonly #key: string;
  #found: Found | null = null;
  #isTrying = false;

  /** `key` is a hash that exists as soon as Redis has data. */
  constructor(access: StoreAccess, key: string) {
    this.#access = access;
    this.#key = key;
  }

  /** What is known about this master. Starts a trial in the background if one is due. Throws the errors of ioredis. */
  async look(client: Redis, fields: NodeInfo['fields'], masterId: string, replicas: number): Promise<Disks> {
    if (fields.get('aof_enabled') === '0') return 'none';
    if (lacksWaitAof(fields)) return 'unknown';
    const of = `${masterId} ${replicas}`;
    if (this.#found?.of !== of) {
      const disks = await waitForDisks(client, 0, 1).then(() => 'untried' as const, unknownIfRefused);
      this.#found = { of, disks, triedAtMs: performance.now() };
    }
    const found = this.#found;
    const isOld = found.disks !== 'prompt' && performance.now() - found.triedAtMs >= REPEAT_AFTER_MS;
    if (!this.#isTrying && (found.disks === 'untried' || isOld)) void this.#update(found, replicas);
    return found.disks;
  }

  async #update(found: Found, replicas: number): Promise<void> {
    this.#isTrying = true;
    const disks = await askOnce(this.#access, (own) => this.#try(own, replicas).catch(unknownIfRefused));
    this.#isTrying = false;
    if (typeof disks !== 'string') return;
    found.disks = disks;
    found.triedAtMs = performance.now();
  }

  /** Null if it has shown nothing. */
  async #try(client: Redis, replicas: number): Promise<Disks | null> {
    if ((await client.eval(REWRITE_FIELD, 1, this.#key)) === 0) return null;
    const [atOnce] = await waitForDisks(client, 0, 1);
    for (let waitedMs = 0; waitedMs < TRIAL_MS; waitedMs += STEP_MS) {
      const [here, there] = await waitForDisks(client, replicas, STEP_MS);
      if (here === 1 && there >= replicas) return atOnce === 1 ? 'prompt' : 'slow';
    }
    // A replica that lacks the write says nothing about its disk.
    return replicas === 0 || (await client.wait(replicas, 1)) >= replicas ? 'silent' : null;
  }
}

const waitForDisks = async (client: Redis, replicas: number, timeoutMs: number) =>
  (await client.call('WAITAOF', 1, replicas, timeoutMs)) as [here: number, there: number];

function unknownIfRefused(error: Error): 'unknown' {
  if (isRefusal(error)) return 'unknown';
  throw error;
}
