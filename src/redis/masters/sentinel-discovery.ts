// Finds all Sentinels of the deployment, starting with those in the settings. No I/O.
import type { ElectorAnswer, ElectorAnswers } from './shard-view.ts';

/** The report of a Sentinel about the deployment and the other Sentinels. */
export type SentinelReply = ElectorAnswer & {
  readonly id: string;
  /** The other Sentinels by id, `host:port` as each announces itself. */
  readonly others: ReadonlyMap<string, string>;
  /** How many Sentinels must report the master as down before a failover. */
  readonly quorum: number;
  /** Changes with each failover. */
  readonly state: string;
  /** Whether a node is down, disconnected, or late with its reply to a ping. */
  readonly hasDoubt?: boolean;
};

/** A connection to a Sentinel, and its report in this poll. */
export type Asked = {
  readonly address: string;
  readonly isListed: boolean;
  readonly reply: SentinelReply | Error;
  /** Why it cannot store who is master. */
  readonly storeError?: Error | null;
};

type Discovered = {
  readonly answers: ElectorAnswers;
  /** The addresses of the others, to which no address in the settings leads. */
  readonly unlisted: readonly string[];
};

/** For this long, a silent Sentinel from the settings may be one that others know by another address. */
const LISTED_TIMEOUT_MS = 3_000;

/**
 * Finds all Sentinels from any of them, and counts each once, even with several addresses. The number of Sentinels is
 * that of the longest list. Otherwise, a Sentinel that is cut off with the master could count as a majority.
 */
export class SentinelDiscovery {
  readonly #startedAtMs: number;
  /** The last known id at each address. */
  readonly #idAt = new Map<string, string>();
  #known: ReadonlyMap<string, string> = new Map();

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  update(asked: readonly Asked[], atMs: number): Discovered {
    const replies = asked.flatMap(({ address, reply }) => (reply instanceof Error ? [] : [{ address, reply }]));
    const current = new Map(replies.flatMap(({ reply }) => [...reply.others]));
    const answers = new Map<string, ElectorAnswer | null>();
    const replaced = new Set<string | undefined>();
    for (const { address, reply } of replies) {
      if (this.#idAt.get(address) !== reply.id) replaced.add(this.#idAt.get(address));
      this.#idAt.set(address, reply.id);
      if (!current.has(reply.id)) current.set(reply.id, address);
      answers.set(reply.id, reply);
    }
    // A Sentinel that lost its data has a new id at the same address. Each takes the place of one, so the number stays.
    const taken = new Set(current.values());
    const before = [...this.#known].filter(
      ([id, address]) => current.has(id) || !(replaced.has(id) || taken.has(address)),
    );
    // Too few replies to remove others: one that lost its data knows no others.
    const isMajority = answers.size * 2 > before.length;
    this.#known = isMajority ? current : new Map([...before, ...current]);
    for (const id of this.#known.keys()) if (!answers.has(id)) answers.set(id, null);
    const listed = asked.filter(({ isListed }) => isListed);
    const named = new Set(listed.map(({ address }) => this.#idAt.get(address) ?? address));
    const least = Math.max(named.size, ...replies.map(({ reply }) => reply.quorum));
    for (let i = answers.size; i < least; i++) answers.set(`silent ${i}`, null);
    return { answers, unlisted: this.#unlisted(listed, atMs) };
  }

  #unlisted(listed: readonly Asked[], atMs: number): string[] {
    const ids = listed.map(({ address }) => this.#idAt.get(address));
    const unlisted = [...this.#known].flatMap(([id, address]) => (ids.includes(id) ? [] : [address]));
    const silent = ids.filter((id) => id === undefined).length;
    const mayBeListed = unlisted.length <= silent && atMs - this.#startedAtMs < LISTED_TIMEOUT_MS;
    return mayBeListed ? [] : unlisted;
  }
}
