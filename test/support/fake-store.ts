// An in-memory store with content locks that decides like Redis and fails on demand.
import type { Identity, NewItem } from '../../src/model/content.ts';
import type { ItemPosition } from '../../src/model/log-id.ts';
import type { Probe } from '../../src/features/items/redis/save/save-store.ts';
import type {
  Requester,
  Clock,
  EraseOutcome,
  Overtaking,
  SaveCommand,
  SaveStore,
  SaveResult,
} from '../../src/model/ports.ts';

/** How a commit fails: before it had an effect, or after. */
export type CommitFault = {
  readonly when: 'before' | 'after';
  /** One result for all commands, or one for each. */
  readonly result: SaveResult | readonly SaveResult[];
};

type Saved = {
  readonly position: ItemPosition;
  readonly item: NewItem | null;
  readonly source: string;
  readonly token: string;
};

/** The shared state of several instances: saved items and locks. */
export class FakeRedis {
  readonly saved = new Map<string, Saved>();
  readonly holders = new Map<string, string>();
  readonly keyUses = new Map<string, string>();
  #seq = 0;

  /** Decides one content. `isFull` means that nothing can be stored. */
  decide({ identity: key, item, requesters }: SaveCommand, lockToken: string, isFull = false): SaveResult {
    const known = this.saved.get(key.hex);
    const holder = this.holders.get(key.hex);
    this.unlock(key.hex, lockToken);
    if (isFull && known === undefined) return { kind: 'full' };
    if (known === undefined && holder !== undefined && holder !== lockToken) return { kind: 'busy' };
    const isReused = ({ token, isIdempotencyKey }: Requester): boolean =>
      isIdempotencyKey && (this.keyUses.get(token) ?? key.hex) !== key.hex;
    const isTurnedAway = ({ token, isIdempotencyKey }: Requester): boolean =>
      isFull && isIdempotencyKey && !this.keyUses.has(token);
    const [reused, unrecorded] = [tokensOf(requesters.filter(isReused)), tokensOf(requesters.filter(isTurnedAway))];
    const valid = requesters.filter((requester) => !isReused(requester) && !isTurnedAway(requester));
    for (const { token, isIdempotencyKey } of valid) if (isIdempotencyKey) this.keyUses.set(token, key.hex);
    if (reused.length === requesters.length) return { kind: 'key_reused' };
    const [first] = valid;
    const creator = known ?? first;
    if (creator === undefined) throw new Error('a new content is either refused as full or has a claim that stands');
    if (known !== undefined) return { kind: 'duplicate', ...known, reused, unrecorded };
    const saved = {
      position: { ms: 1_000, seq: this.#seq++, partition: 0 },
      item,
      source: creator.source,
      token: creator.token,
    };
    this.saved.set(key.hex, saved);
    return { kind: 'saved', ...saved, reused, unrecorded };
  }

  /** Locks all contents, or none if another instance has one of them. */
  lock(keys: readonly Identity[], token: string): boolean {
    if (keys.some(({ hex }) => (this.holders.get(hex) ?? token) !== token)) return false;
    for (const { hex } of keys) this.holders.set(hex, token);
    return true;
  }

  /** Ends the lock if this holder has it. */
  unlock(hex: string, token: string): void {
    if (this.holders.get(hex) === token) this.holders.delete(hex);
  }

  /** Lets all contents expire. */
  expireAll(): void {
    for (const [hex, saved] of this.saved) this.saved.set(hex, { ...saved, item: null, token: '' });
  }

  /** Erases the item of this content, if there is one. */
  erase({ hex }: Identity): EraseOutcome {
    return this.saved.delete(hex) ? 'erased' : 'absent';
  }
}

const tokensOf = (requesters: readonly Requester[]): string[] => requesters.map(({ token }) => token);

const resultsOf = ({ result }: CommitFault, commands: readonly SaveCommand[]): readonly SaveResult[] =>
  'kind' in result ? commands.map(() => result) : result;

/** How long a lock lasts whose commit never came. */
export const LOCK_TTL_MS = 1_500;

type FakeStoreDeps = {
  readonly redis: FakeRedis;
  readonly clock: Clock;
  /** The token of its locks. */
  readonly name: string;
  readonly probe?: Probe | undefined;
};

export class FakeStore implements SaveStore {
  readonly commits: (readonly SaveCommand[])[] = [];
  readonly faults: CommitFault[] = [];
  isFull = false;
  /** While set, commits wait for it. */
  gate: Promise<void> | null = null;
  readonly #deps: FakeStoreDeps;

  constructor(deps: FakeStoreDeps) {
    this.#deps = deps;
  }

  shardOf(_identity: Identity): string {
    return 'only';
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const { redis, name, probe } = this.#deps;
    this.commits.push(commands);
    await probe?.('before-lock');
    this.#lock(commands.map(({ identity }) => identity));
    await probe?.('after-lock');
    if (this.gate !== null) await this.gate;
    const withheld = overtaking && (await overtaking);
    const fault = this.faults.shift();
    if (fault?.when === 'before') return resultsOf(fault, commands);
    const results = commands.map(
      (command) => withheld?.get(command.identity.hex) ?? redis.decide(command, name, this.isFull),
    );
    await probe?.('after-acknowledgement');
    return fault === undefined ? results : resultsOf(fault, commands);
  }

  #lock(keys: readonly Identity[]): void {
    const { redis, clock, name } = this.#deps;
    if (!redis.lock(keys, name)) return;
    void clock.delay(LOCK_TTL_MS).then(() => keys.forEach(({ hex }) => redis.unlock(hex, name)));
  }
}
