// The archiver's steps in Redis. Each is confirmed by the replicas like a save: Redis commits, and the files only store.
import { readFileSync } from 'node:fs';
import type { Forgotten } from '../../format/forgotten.ts';
import type { Counts, SavedKey, SavedKeys } from '../../format/journal-file.ts';
import type { ItemKey } from '../../format/line.ts';
import type { SavedSetup } from '../../format/setup-file.ts';
import type { SavedVersion } from '../../format/version-pages.ts';
import { BUSY } from '../../../history/busy.ts';
import { countOfEntries, restoredSetup } from '../../../setup/restored.ts';
import { type AckObserver, ConfirmedScript } from '../../../../redis/confirm/confirmed-script.ts';
import { type NodeMemory, readMemory } from '../../../../redis/connection/node-info.ts';
import { withObjects } from '../../../../redis/data/ids-in-lua.ts';
import {
  archiveKeys,
  type Keyspace,
  keysOfSubscription,
  metaKey,
  partitionKeys,
  partitionLockKey,
  setupKeys,
  StoredKeyspace,
  subscriptionsKey,
} from '../../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../../redis/data/shards.ts';
import { readLastEventMs } from '../../../history/redis/counters.ts';
import { bucketOf } from '../index-entries.ts';
import { erasedKeyStart } from '../../../items/redis/save/erased-note.ts';
import {
  type GlanceReply,
  type Glances,
  glancesIn,
  type PartitionState,
  partLimitsOf,
  STATE_FIELDS,
  stateIn,
  type StateReply,
} from './partition-state.ts';

const SOURCE = withObjects(
  ['common', 'subscriptions', 'uploads', 'steps', 'forget', 'resize', 'catch-up', 'run']
    .map((name) => readFileSync(new URL(`${name}.lua`, import.meta.url), 'utf8'))
    .join('\n'),
  'archiver',
);

export type IndexEntry = readonly [bucket: string, digest: string, id: string];

export const indexEntryOf = (keyspace: Keyspace, { digest, id }: ItemKey): IndexEntry => [
  `${bucketOf(keyspace, digest)}`,
  digest,
  id,
];

/** See erased-heads.lua. */
type ErasedHeads = readonly (readonly [start: string, id: string])[];

/** See uploads.lua. */
type Upload = { readonly ticket: string; readonly readMs: number };

/** The arguments of steps.lua, uploads.lua and forget.lua. `member` and `old` are members of the catalog. */
type Steps = {
  journaled: { last: string; removes?: true };
  /** Takes or renews the lease on a partition. Log lines have the name of the step. */
  claim: { owner: string; after: string; forMs: number; isForced: boolean; freesMemory: boolean };
  release: { owner: string };
  seal: { after: string; last: string; member: string; sealedItems: number };
  replace: { old: string; member: string };
  allowTrims: object;
  trim: { member: string; last: string };
  listed: { ids: readonly string[]; name: string };
  listedDigests: { members: readonly string[] };
  swept: { ids: readonly string[]; cleared: string; sweptMs?: number; redacted?: number; uploads?: readonly string[] };
  beginUpload: Upload & { forMs: number };
  fence: { ms: number };
  lose: { items: readonly IndexEntry[] };
  note: { ids: readonly string[] };
  migrated: { progress: string; unnoted: number };
  addToMeta: { meta: object };
  allowForgetting: object;
  forget: { after: string; last: string; items: number; deleted: number };
  stub: { old: readonly string[]; member: string };
  unfiled: { last: string };
};

/** The arguments of catch-up.lua, subscriptions.lua and forget.lua. */
type CatchUpSteps = {
  catalog: {
    after: string;
    last: string | undefined;
    members: readonly string[];
    planEnd: string;
    plan: string;
    additions: number;
    wasOlder?: boolean;
    ticket?: number | undefined;
  };
  expire: { last: string };
  unindex: { items: readonly IndexEntry[] };
  erase: { items: readonly IndexEntry[] };
  index: { items: readonly IndexEntry[]; last: string; plan: string };
  subscription: { name: string; saved: SavedKeys; stamp: string };
  subscriptionKey: SavedKey & { name: string; kind: string; stamp: string };
  erasedNotes: { notes: readonly (readonly [digest: string, note: string, untilMs: string])[] };
  erasedHeads: { heads: ErasedHeads };
  forgetVersions: { name: string; first?: string };
  versions: { name: string; versions: readonly SavedVersion[] };
  finish: {
    archive: string;
    plan: string;
    wasOlder: boolean;
    last: string;
    clock: string;
    expired: string;
    forgotten?: Forgotten;
    counts: Counts;
    unnoted: number;
    currentMs: number;
    meta: object;
    stamps: Readonly<Record<string, string>>;
  };
};

/** See resize.lua. */
export type ResizeRequest = { readonly resizes: number; readonly to: number };

type Reply = ['done', unknown] | ['moved' | 'refused'];
type Call = { readonly partition: number; readonly round: number };
type Args = Omit<Call, 'partition'> & { sealed?: string };

/** Redis has changed or did not confirm, as in a failover. The work begins again from a new state. */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
}

export type StateQuery = {
  /** The id of the archive. A partition that has none gets it. Null only looks. */
  readonly archive: string | null;
  /** The last round of a partition that the archive knows; 0 if none. */
  readonly roundOf: (partition: number) => number;
  /** The same for `currentMs`. */
  readonly currentMsOf?: (partition: number) => number;
  readonly isForJournal?: boolean;
  /** Makes all archivers write large subscriptions whole again. */
  readonly beginsCheckpoint?: boolean;
  /** See `Limits`. Without it, the state has only the names of subscriptions. */
  readonly entriesPerStep?: number;
};

export type Memory = NodeMemory & { readonly shard: string };

export class ArchiverStore {
  readonly #shards: Shards;
  readonly #script: ConfirmedScript;
  /** The last one that was read. It can have megabytes, so Redis sends it again only if its stamp has changed. */
  #setup: SavedSetup | undefined;

  constructor(shards: Shards, observer: AckObserver) {
    this.#shards = shards;
    this.#script = new ConfirmedScript(SOURCE, observer);
  }

  get keyspace(): Keyspace {
    return this.#shards.keyspace;
  }

  /** One object for each current connection to a master. */
  get connections(): readonly object[] {
    return this.#shards.all.flatMap(({ feeds }) => feeds.redis.stream ?? []);
  }

  /** When webhooks last had to wait for an instance, in ms since 1970. Null if that is not known. */
  busyAtMs(): Promise<number | null> {
    return readLastEventMs(this.#shards, BUSY).catch(() => null);
  }

  /** The states of the partitions, without those of a master that fails. Throws if all fail. */
  async states(query: StateQuery): Promise<PartitionState[]> {
    const reads = await Promise.allSettled(this.#shards.all.map((shard) => this.#statesAt(shard, query)));
    const states = reads.flatMap((read) => (read.status === 'fulfilled' ? read.value : []));
    if (states.length > 0) return states.toSorted((a, b) => a.partition - b.partition);
    throw reads.find((read) => read.status === 'rejected')?.reason ?? new Interrupted('no partition is available');
  }

  /** The present state of a partition. Throws if this Redis lacks what an earlier state describes. */
  async confirm({ partition, archive, round }: Omit<PartitionState, 'connection'>): Promise<PartitionState> {
    const [state] = await this.#statesAt(this.#shards.shardOf(partition), { archive, roundOf: () => round }, [
      partition,
    ]);
    if (state?.status !== 'current')
      throw new Interrupted(`partition ${partition} has changed: ${state?.status ?? 'moved'}`);
    return state;
  }

  /** Gives partition 0 this id of an archive, unless it has one. Returns the one that it has. */
  async chooseArchive(archive: string): Promise<string> {
    const [state] = await this.#statesAt(this.#shards.shardOf(0), { archive, roundOf: () => 0 }, [0]);
    if (!state?.archive) throw new Interrupted('partition 0 is not available');
    return state.archive;
  }

  /** Returns false if another archiver was faster. */
  async step<S extends keyof Steps>(state: PartitionState, step: S, args: Steps[S]): Promise<boolean> {
    return (await this.#runFor(state, step, { ...args, round: state.round })) === 1;
  }

  /** Works on any connection, and after any catch-up. */
  async endUpload(partition: number, upload: Upload): Promise<void> {
    await this.#run(this.#shards.shardOf(partition), 'endUpload', [{ ...upload, partition, round: 0 }]);
  }

  /** The next confirmed versions of a subscription by their scores. */
  async versionsAfter(state: PartitionState, name: string, after: number): Promise<SavedVersion[]> {
    const args = { name, after: String(after), round: state.round };
    return (await this.#runFor(state, 'versionsAfter', args)) as SavedVersion[];
  }

  /** For each, 1 if it is still the newest version of its object, and that has others. */
  async areErasedHeads(state: PartitionState, heads: ErasedHeads): Promise<number[]> {
    const args = { heads, round: state.round };
    return (await this.#runFor(state, 'areErasedHeads', args)) as number[];
  }

  /** These subscriptions at one moment, for each of the states. Their partitions must be on one master. */
  async subscriptions(
    states: readonly PartitionState[],
    names: readonly string[],
    entriesPerStep: number,
  ): Promise<Glances[]> {
    const { wholeEntries } = partLimitsOf(entriesPerStep, states.length);
    const replies = await this.#runForAll(states, 'subscriptions', ({ round }) => ({ round, names, wholeEntries }));
    return (replies as GlanceReply[][]).map(glancesIn);
  }

  /** `round` is the one that the partition has when it has caught up. */
  async catchUp<S extends keyof CatchUpSteps>(
    state: PartitionState,
    round: number,
    step: S,
    args: CatchUpSteps[S],
  ): Promise<number> {
    return (await this.#runFor(state, step, { ...args, round, sealed: state.sealed })) as number;
  }

  /** A step of resize.lua, atomic for the partitions of each master. Returns its replies in no order. */
  async resize(
    states: readonly PartitionState[],
    step: 'beginResize' | 'moveEntries' | 'finishResize',
    request: ResizeRequest,
  ): Promise<number[]> {
    const replies: Reply[] = [];
    for (const [shard, own] of Map.groupBy(states, ({ partition }) => this.#shards.shardOf(partition))) {
      if (own.some(({ connection }) => shard.feeds.redis.stream !== connection.stream))
        throw new Interrupted('the connection to Redis has changed');
      const calls = own.map(({ partition, round }) => ({ ...request, partition, round }));
      replies.push(...(await this.#run(shard, step, calls)));
    }
    return replies.map((reply) => {
      if (reply[0] !== 'done') throw new Interrupted('a partition is being moved');
      return reply[1] as number;
    });
  }

  /** Returns how many entries Redis has afterwards, or 0 if it lacked nothing. `round` is that of a catch-up. */
  async restoreSetup(state: PartitionState, archived: SavedSetup, round?: number): Promise<number> {
    const present = state.setup ?? { stamp: '', records: {} };
    const restored = restoredSetup(present, archived);
    if (restored.stamp === present.stamp) return 0;
    const args = { ...restored, base: present.stamp, round: round ?? state.round, sealed: state.sealed };
    if ((await this.#runFor(state, round === undefined ? 'restoreSetup' : 'setup', args)) !== 1)
      throw new Interrupted('the configuration has changed');
    return countOfEntries(restored);
  }

  /** Leaves these problems for the instances to show, in place of the former ones. */
  async report(texts: readonly string[]): Promise<void> {
    const call = { partition: 0, round: 0, texts };
    await this.#run(this.#shards.shardOf(0), 'report', [call]);
  }

  /** Of each master that responds. */
  async memory(): Promise<Memory[]> {
    const reads = await Promise.allSettled(
      this.#shards.all.map(async ({ name, commands }) => ({ shard: name, ...(await readMemory(commands)) })),
    );
    return reads.flatMap((read) => (read.status === 'fulfilled' ? [read.value] : []));
  }

  async #statesAt(
    shard: Shard,
    { archive, roundOf, currentMsOf = () => 0, isForJournal = false, beginsCheckpoint, entriesPerStep = 0 }: StateQuery,
    partitions = this.#shards.partitionsOf(shard),
  ): Promise<PartitionState[]> {
    const { redis } = shard.feeds;
    const connection = { redis, stream: redis.stream };
    const limits = isForJournal && partLimitsOf(entriesPerStep, partitions.length);
    const query = { archive: archive ?? '', fields: STATE_FIELDS, isForJournal, beginsCheckpoint, ...limits };
    const known = this.#setup;
    const calls = partitions.map((partition) => ({
      ...query,
      knownStamp: known?.stamp,
      partition,
      round: roundOf(partition),
      currentMs: currentMsOf(partition),
    }));
    const replies = await this.#run(shard, 'state', calls);
    checkConnection({ connection });
    const states = partitions.flatMap((partition, i) => {
      const reply = replies[i];
      if (reply?.[0] !== 'done') return [];
      const state = stateIn(reply[1] as StateReply, { partition, shard: shard.name, connection }, known);
      if (state.setup?.stamp) this.#setup = state.setup;
      return [state];
    });
    for (const state of states) this.#followResize(state);
    return states;
  }

  #followResize(state: Pick<PartitionState, 'archive' | 'buckets' | 'meta'>): void {
    // A snapshot from before the first resize has its number only in the layout. The layout of an emptied Redis is
    // ignored: an instance can write it during a rebuild, which must keep its own number.
    const buckets = state.buckets || (state.archive === null ? 0 : Number(state.meta['buckets']));
    if (buckets > 0 && this.keyspace instanceof StoredKeyspace) this.keyspace.resize(buckets);
  }

  async #runFor(state: PartitionState, step: string, args: Args): Promise<unknown> {
    return (await this.#runForAll([state], step, () => args))[0];
  }

  async #runForAll(
    states: readonly PartitionState[],
    step: string,
    argsOf: (state: PartitionState) => Args,
  ): Promise<unknown[]> {
    const shard = this.#shards.shardOf(states[0]?.partition ?? 0);
    if (states.some(({ connection }) => shard.feeds.redis.stream !== connection.stream))
      throw new Interrupted('the connection to Redis has changed');
    const calls = states.map((state) => ({
      ...argsOf(state),
      partition: state.partition,
      caughtUpMs: state.caughtUpMs,
      removals: state.removals,
    }));
    const replies = await this.#run(shard, step, calls);
    return calls.map(({ partition }, i) => {
      const reply = replies[i];
      if (reply?.[0] !== 'done') throw new Interrupted(`partition ${partition} has changed: ${reply?.[0]}`);
      return reply[1];
    });
  }

  async #run({ feeds }: Shard, step: string, calls: readonly Call[]): Promise<Reply[]> {
    const { buckets } = this.keyspace;
    const withKeys = calls.map((call) => ({ ...call, buckets, keys: keysOf(this.keyspace, call.partition) }));
    const result = await this.#script.run(feeds, { keys: [], args: [step, JSON.stringify(withKeys)] });
    if (result.kind !== 'confirmed') throw new Interrupted(`Redis did not confirm the step ${step}: ${result.reason}`);
    return result.reply as Reply[];
  }
}

/** Throws unless all that was read since the state came from the master that confirmed it. */
export function checkConnection({ connection }: Pick<PartitionState, 'connection'>): void {
  if (connection.redis.stream !== connection.stream) throw new Interrupted('the connection to Redis has changed');
}

function keysOf(keyspace: Keyspace, partition: number) {
  const [items, counts, index] = partitionKeys(keyspace, partition);
  const subscriptions = subscriptionsKey(keyspace, partition);
  const endings = Object.entries(keysOfSubscription(keyspace, partition, '')).map(([kind, key]) => [
    kind,
    key.slice(subscriptions.length),
  ]);
  return {
    items,
    counts,
    index,
    lock: partitionLockKey(keyspace, partition),
    meta: metaKey(keyspace, partition),
    ...archiveKeys(keyspace, partition),
    erasedNotes: erasedKeyStart(keyspace, partition),
    ...(partition === 0 && { setup: setupKeys(keyspace) }),
    subscriptions,
    subscriptionEndings: Object.fromEntries(endings) as Record<string, string>,
  };
}
