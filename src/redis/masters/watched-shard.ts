// A master with its replicas, as those who elect the next master report it. Decides which replicas must confirm a save, and
// for how long that is known.
import { isDeepStrictEqual } from 'node:util';
import type { DataNode, Failover, ShardReport } from './shard-report.ts';
import { peersOf } from '../connection/peers.ts';
import type { StoreAccess } from '../connection/connection-options.ts';
import type { Marks } from './fence-marks.ts';
import { InSyncTracker, type MasterRole } from './in-sync.ts';
import { fenceStateOf, MasterLevel } from './master-level.ts';
import type { Asked } from './sentinel-discovery.ts';
import { namedByMajority, ShardViewTracker, type ElectorAnswer, type ElectorAnswers } from './shard-view.ts';
import { MAX_REPORT_AGE_MS, MAX_ROLE_AGE_MS, MAX_VIEW_AGE_MS, ELECTOR_TURN_MS } from './times.ts';

/** After this time without a master, the setup may be wrong. */
const MAX_TIME_WITHOUT_MASTER_MS = 5_000;

/** The name of the only shard of a Sentinel deployment. */
export const ONLY_SHARD = 'all';

/** A view that is recent enough to confirm saves. */
export type FreshView = {
  /** The master that a majority of all Sentinels names, or named last. */
  readonly master: string;
  /** The resolved addresses of the master, as `ip:port`. */
  readonly masterPeers: ReadonlySet<string>;
  /** Each must confirm a save: the members of the open level, or without a fence, the replicas that could be promoted. */
  readonly required: ReadonlySet<string>;
  readonly level?: Pick<MasterLevel, 'state' | 'note'>;
};

/** The node at our connection to the master; null without a reply. The role is null if the node is not a master. */
export type RoleReply = {
  readonly peer: string;
  readonly role: MasterRole | null;
  readonly marks?: Marks | null | 'hidden';
} | null;

/** `hasDoubt`: the elector is silent, or sees a replica that is not well. */
export type ShortReplies = { readonly ofMaster: RoleReply; readonly hasDoubt: boolean };

export type PollReplies = {
  /** The time of the queries, monotonic. */
  readonly askedAtMs: number;
  readonly answers: ElectorAnswers;
  /** The report from each connection to a Sentinel. */
  readonly asked?: readonly Asked[];
  /** `peers` are the resolved addresses of this master. */
  readonly roleOf: (master: string | null, peers: ReadonlySet<string>) => RoleReply;
};

/** Those who elect a new master: Sentinels, or the masters of a Redis Cluster. */
export type Electors = {
  readonly kind: ShardReport['voters']['kind'];
  /** Queries all of them once. `isIdle`: see `IdleTracker`. */
  ask(askedAtMs: number, isIdle?: boolean): Promise<Election>;
  /** Queries the master, and with `withElector` the next elector in turn about the replicas. Missing where a deployment is never idle. */
  askShortly?(withElector: boolean): Promise<ShortReplies>;
  close(): void;
};

export type Election = Pick<PollReplies, 'asked' | 'roleOf'> & {
  /** For each shard by name: the report of each elector about it. */
  readonly shards: ReadonlyMap<string, ElectorAnswers>;
  /** The name of the shard with this slot; null if no majority names one, or its own master disagrees. */
  readonly ownerOf: (slot: number) => string | null;
};

/** A master that confirms its role. */
type MasterReply = { readonly master: string; readonly role: MasterRole; readonly marks?: Marks | null | 'hidden' };
type FoundMaster = { readonly masterPeers: ReadonlySet<string>; readonly reply: MasterReply | null };

export type Poll = {
  readonly askedAtMs: number;
  /** Null unless a majority agrees on a master that confirms its role. */
  readonly confirmed: MasterReply | null;
  /** See `FreshView`. Empty if no majority names a master, or its name does not resolve. */
  readonly masterPeers: ReadonlySet<string>;
  readonly required: ReadonlySet<string>;
  /** Every data node that any Sentinel lists. */
  readonly known: ReadonlySet<string>;
  /** The last report of each Sentinel that responded in the last 10 s. */
  readonly answers: readonly ElectorAnswer[];
  /** How many Sentinels the deployment has, or how many shards the cluster has. */
  readonly electors: number;
  readonly asked: readonly Asked[];
  readonly inSync: Pick<InSyncTracker, 'sinceMs'>;
  /** Whether it only found an idle deployment as it was, see `IdleTracker`. */
  readonly isShort?: boolean;
};

type ConfirmedPoll = Poll & { readonly confirmed: MasterReply };

/** Whether most of those who vote report the node as down. */
export function isDownForMost({ answers }: Poll, node: string): boolean {
  return answers.filter(({ nodes }) => nodes.get(node)?.isDown === true).length * 2 > answers.length;
}

export type ViewOptions = {
  /** See `InSyncTracker`. */
  readonly inSyncLagMs: number;
  /** See `ShardViewTracker`. */
  readonly silentForMs?: number;
  /** See `IdleTracker`. */
  readonly shortPollIntervalMs?: number;
  /** Instead of `MAX_GAP_MS`. */
  readonly maxGapMs?: number;
};

/**
 * Without a fence, the replicas that could be promoted must confirm a save. If too few Sentinels respond in time, as on a busy
 * machine, that list may be outdated. Then every known node must confirm, even one that seems down, as long as the master
 * still reports its role and replicas.
 */
export class WatchedShard {
  readonly name: string;
  /** Leads to the current master. */
  readonly access: StoreAccess;
  readonly #nowMs: () => number;
  readonly #inSync: InSyncTracker;
  readonly #tracker: ShardViewTracker;
  readonly #level = new MasterLevel();
  #elected: string | null = null;
  #master: string | null = null;
  /** The last master whose marks allowed reads. Without a fence, `#master` is the elected one before it has replied. */
  #trusted: string | null = null;
  #lastPoll: Poll | null = null;
  #lastConfirmed: ConfirmedPoll | null = null;
  /** The time of that one, or of a later short poll that a silent Sentinel has spoilt. */
  #masterSeenAtMs = Number.NEGATIVE_INFINITY;
  /** Whether anyone has named another master since then. */
  #isDisputed = false;
  /** When the master reported its role last, and every replica that was known since the last majority. */
  #roleAtMs = Number.NEGATIVE_INFINITY;
  #allRequired: ReadonlySet<string> = new Set();
  #failover: Failover | null = null;

  /** `access` returns how to connect to a master that can change. */
  constructor(
    name: string,
    access: (master: () => string | null) => StoreAccess,
    { inSyncLagMs, silentForMs, maxGapMs }: ViewOptions,
    nowMs = (): number => performance.now(),
  ) {
    this.name = name;
    this.access = access(() => this.#master);
    this.#nowMs = nowMs;
    this.#inSync = new InSyncTracker(inSyncLagMs, nowMs(), maxGapMs);
    this.#tracker = new ShardViewTracker((node) => this.#inSync.lastMs(node), silentForMs);
  }

  /** The metrics label `shard`; undefined without a Redis Cluster. */
  get label(): string | undefined {
    return this.name === ONLY_SHARD ? undefined : this.name;
  }

  /** The `host:port` of the master that a majority named last, unless it may lack items. Our connections lead there. */
  get master(): string | null {
    return this.#master;
  }

  /** False while the elected master may lack items. Until it has an open level, the one before it has all. */
  get usesElected(): boolean {
    return this.#master === this.#elected;
  }

  get lastPoll(): Poll | null {
    return this.#lastPoll;
  }

  /** On a busy machine, a master can be missing for a moment, although the setup is right. */
  get steadyPoll(): Poll | null {
    const [last, confirmed] = [this.#lastPoll, this.#lastConfirmed];
    if (last === null || confirmed === null) return last;
    return last.askedAtMs - confirmed.askedAtMs > MAX_TIME_WITHOUT_MASTER_MS ? last : confirmed;
  }

  /** Adds a poll. */
  async update({ askedAtMs, answers, roleOf, asked = [] }: PollReplies): Promise<Poll> {
    const named = namedByMajority(answers);
    const { masterPeers, reply } =
      named === null ? this.#withoutMajority(answers, roleOf) : await this.#withMajority(named, answers, roleOf);
    if (reply !== null) this.#inSync.update(reply.master, reply.role, askedAtMs);
    if (reply !== null) this.#level.note(fenceStateOf(marksOf(reply)));
    const required = this.#required(this.#tracker.update(answers, askedAtMs), named);
    const poll = {
      askedAtMs,
      confirmed: named === null ? null : reply,
      masterPeers,
      required,
      known: this.#tracker.known,
      answers: this.#tracker.answersSince(askedAtMs - MAX_REPORT_AGE_MS),
      electors: answers.size,
      asked,
      inSync: this.#inSync,
    };
    this.#lastPoll = poll;
    if (reply !== null) this.#requireAll(poll, reply);
    const { confirmed } = poll;
    if (confirmed !== null) this.#confirm({ ...poll, confirmed });
    return poll;
  }

  /**
   * Adds a short poll: the last one with this reply of the master. Returns null after any doubt, or unless `isUnchanged`
   * accepts the result, because only all electors together can change the view.
   */
  renew({ ofMaster, hasDoubt }: ShortReplies, askedAtMs: number, isUnchanged: (poll: Poll) => boolean): Poll | null {
    const last = this.#lastPoll;
    const confirmed = last?.confirmed && replyOf(last.confirmed.master, last.masterPeers, ofMaster);
    if (!confirmed || !isDeepStrictEqual(confirmed.marks, last.confirmed?.marks)) return null;
    this.#inSync.update(confirmed.master, confirmed.role, askedAtMs);
    this.#masterSeenAtMs = askedAtMs;
    const poll = { ...last, askedAtMs, confirmed, isShort: true };
    if (hasDoubt || !isUnchanged(poll)) return null;
    this.#lastPoll = this.#lastConfirmed = poll;
    this.#roleAtMs = askedAtMs;
    this.#tracker.heardSince(askedAtMs - poll.electors * ELECTOR_TURN_MS);
    return poll;
  }

  /** The majority decides who is master. Another one than before ends the last view, until it confirms its role. */
  async #withMajority(master: string, answers: ElectorAnswers, roleOf: PollReplies['roleOf']): Promise<FoundMaster> {
    this.#elected = master;
    // Only a reply shows that the deployment has no fence.
    if (this.#lastConfirmed !== null && !this.#level.isFenced) this.#master = master;
    const masterPeers = await peersOf(master);
    this.#isDisputed ||= master !== this.#lastConfirmed?.confirmed.master;
    const reply = replyOf(master, masterPeers, roleOf(master, masterPeers));
    if (reply === null) return { masterPeers, reply };
    const isOnly = answers.values().every((answer) => (answer?.nodes.size ?? 1) === 1);
    const isCurrent = master === this.#master && master === this.#trusted;
    if (this.#level.trusts(marksOf(reply), { isCurrent, isOnly })) this.#master = this.#trusted = master;
    else if (master === this.#master) this.#master = null;
    return { masterPeers, reply };
  }

  /** `withoutFence` are the replicas that could be promoted. */
  #required(withoutFence: ReadonlySet<string>, master: string | null): ReadonlySet<string> {
    const { state } = this.#level;
    return typeof state === 'object' ? new Set(state.members.filter((node) => node !== master)) : withoutFence;
  }

  /** The last confirmed master remains, unless any elector names another one. */
  #withoutMajority(answers: ElectorAnswers, roleOf: PollReplies['roleOf']): FoundMaster {
    const last = this.#lastConfirmed;
    const named = [...answers.values()].flatMap((answer) => answer?.master ?? []);
    this.#isDisputed ||= named.some((master) => master !== last?.confirmed.master);
    const masterPeers = new Set<string>();
    const answered = roleOf(this.#elected, masterPeers);
    if (last === null || this.#isDisputed) return { masterPeers, reply: null };
    return { masterPeers, reply: replyOf(last.confirmed.master, last.masterPeers, answered) };
  }

  /** Keeps the replicas for times without a recent majority. Only a majority can remove one. */
  #requireAll({ askedAtMs, confirmed, known }: Poll, { master, role }: MasterReply): void {
    const kept = confirmed === null ? this.#allRequired : [];
    const nodes = [...kept, ...known, ...role.replicas.keys()];
    this.#allRequired = new Set(nodes.filter((node) => node !== master));
    this.#roleAtMs = askedAtMs;
  }

  #confirm(poll: ConfirmedPoll): void {
    const last = this.#lastConfirmed;
    this.#lastConfirmed = poll;
    this.#masterSeenAtMs = poll.askedAtMs;
    this.#isDisputed = false;
    const { master } = poll.confirmed;
    if (last === null || last.confirmed.master === master) return;
    const withoutMasterMs = Math.round(poll.askedAtMs - last.askedAtMs);
    this.#failover = { from: last.confirmed.master, to: master, at: Date.now(), withoutMasterMs };
  }

  /** The current view, or null if it is outdated. */
  fresh(): FreshView | null {
    const last = this.#lastConfirmed;
    if (last === null || this.#isDisputed || last.confirmed.master !== this.#master) return null;
    const nowMs = this.#nowMs();
    const hasMajority = this.#lastPoll !== null && this.#lastPoll.masterPeers.size > 0;
    const isRecent = hasMajority && nowMs - last.askedAtMs <= MAX_VIEW_AGE_MS;
    if (!isRecent && nowMs - this.#roleAtMs > MAX_ROLE_AGE_MS) return null;
    const { master } = last.confirmed;
    const required = this.#required(isRecent ? last.required : this.#allRequired, master);
    return { master, masterPeers: last.masterPeers, required, level: this.#level };
  }

  /** For the status page. As for saves, a master must have been confirmed within the last second. */
  report(kind: ShardReport['voters']['kind']): ShardReport {
    const poll = this.#lastPoll;
    const last = this.#lastConfirmed;
    const isSeen = last?.confirmed.master === this.#master && this.#nowMs() - this.#masterSeenAtMs <= MAX_VIEW_AGE_MS;
    const master = isSeen ? this.#master : null;
    return {
      name: this.name,
      master,
      isFailingOver: poll?.answers.some(({ isFailingOver }) => isFailingOver) ?? false,
      voters: { kind, answering: poll?.answers.length ?? 0, all: poll?.electors ?? 0 },
      nodes: poll === null ? [] : [...poll.known].toSorted().map((address) => nodeIn(poll, address, master)),
      failover: this.#failover,
    };
  }
}

/** Null unless the answer is from one of the master's addresses, and says that it is master. */
function replyOf(master: string, peers: ReadonlySet<string>, answered: RoleReply): MasterReply | null {
  if (answered === null || answered.role === null || !peers.has(answered.peer)) return null;
  const { role, marks } = answered;
  return { master, role, ...(marks !== undefined && { marks }) };
}

const marksOf = ({ marks = 'hidden' }: MasterReply): Marks | null | 'hidden' => marks;

function nodeIn(poll: Poll, address: string, master: string | null): DataNode {
  const { confirmed, required, inSync } = poll;
  const acknowledged = confirmed?.role.replicas.get(address);
  const stateOf = (): DataNode['state'] => {
    if (address === master) return 'master';
    if (isDownForMost(poll, address)) return 'down';
    if (master === null || confirmed === null) return 'unknown';
    if (acknowledged === undefined) return 'absent';
    return inSync.sinceMs(address) === null ? 'behind' : 'in-sync';
  };
  return {
    address,
    state: stateOf(),
    lagBytes:
      confirmed === null || acknowledged === undefined ? null : Math.max(0, confirmed.role.offset - acknowledged),
    isRequired: required.has(address),
  };
}
