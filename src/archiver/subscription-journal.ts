// Keeps the subscriptions in the journal. The table of a file has the small ones whole, and its sections the changes of the others.
import { randomUUID } from 'node:crypto';
import type { FileWriter } from '../features/archive/format/file-writer.ts';
import type { Chain, JournalPart, SavedKeys } from '../features/archive/format/journal-file.ts';
import { addChanges, Packed } from '../features/archive/format/subscription-chains.ts';
import {
  type Changes,
  changesTo,
  type Entries,
  fieldsOf,
  rewound,
  type Unfinished,
  unfinishedIn,
} from '../features/archive/format/subscription-entries.ts';
import { earliest, isAfter, NO_ID } from '../model/log-id.ts';
import {
  type Glance,
  type Glances,
  partLimitsOf,
  type PartitionState,
} from '../features/archive/redis/store/partition-state.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { NO_QUEUES, SubscriptionScan } from '../features/archive/redis/store/subscription-scan.ts';
import { epochOf } from '../redis/data/epochs.ts';
import { chunksOf, type Context } from './context.ts';

/** Each `seek` during the reads makes them begin again. */
const MAX_TRIES = 5;

/** What the files have of a large subscription in one partition. */
type Written = {
  /** While this stays the same, no sweep deletes the files of the chain. */
  readonly basis: string;
  /** While this stays the same, Redis has the same entries. */
  readonly signature: string;
  /** Null if the file was full. */
  readonly chain: Chain | null;
  readonly entries: Packed<Changes>;
  readonly unfinished: Unfinished;
};

/** A subscription in one partition. */
type Part = { readonly state: PartitionState; readonly glance: Glance };

/** One file while it is being built. */
type Draft = { readonly writer: FileWriter; readonly written: Map<string, Written>; bytes: number };

export type AddedSubscriptions = {
  of(partition: number): Pick<JournalPart, 'subscriptions' | 'chains'>;
  readonly hasSections: boolean;
  /** Whether the file is full, so that another one must follow. */
  readonly isCutShort: boolean;
  /** Call it when the file is stored, or is not needed. */
  stored(): void;
};

const keyOf = (name: string, { partition }: PartitionState): string => `${partition} ${name}`;
const basisOf = ({ archive, round, checkpoints }: PartitionState): string =>
  `${archive} ${epochOf(round)} ${checkpoints}`;

/** Without what changes even while the service is idle. The push workers renew the field `receiver` every few seconds. */
export function steadyText({ state }: SavedKeys): string {
  const fields = chunksOf(state?.values ?? [], 2).filter(([field]) => field !== 'receiver');
  // Redis changes the order of the fields of a large hash while it moves them to a larger table.
  return JSON.stringify(fields.map(String).toSorted());
}

const signatureOf = ({ glance }: Part): string => `${JSON.stringify(glance.sizes)} ${steadyText(glance.keys)}`;

/** Whether items may have left its keys although they are not finished: it was moved by `seek`, or created again. */
function wasReset(before: Glance, after: Glance | undefined): boolean {
  const [a, b] = [fieldsOf(before.keys['state']), fieldsOf(after?.keys['state'])];
  const hasGoneBack = isAfter(a.get('pos') ?? NO_ID, b.get('pos') ?? NO_ID);
  return after === undefined || hasGoneBack || ['replay', 'createdMs'].some((field) => a.get(field) !== b.get(field));
}

export class SubscriptionJournal {
  readonly #context: Context;
  #written: ReadonlyMap<string, Written> = new Map();

  constructor(context: Context) {
    this.#context = context;
  }

  async add(writer: FileWriter, states: readonly PartitionState[]): Promise<AddedSubscriptions> {
    const known = this.#written;
    // After a failure, nobody knows whether the file exists. So its chains cannot go on.
    this.#written = new Map();
    const draft: Draft = { writer, written: new Map(), bytes: 0 };
    const tables = new Map(states.map(({ partition }) => [partition, new Map<string, SavedKeys>()]));
    for (const ofMaster of Map.groupBy(states, ({ shard }) => shard).values()) {
      for await (const [name, parts] of this.#glances(ofMaster)) {
        for (const [{ partition }, keys] of await this.#addOne(draft, known, ofMaster, name, parts))
          tables.get(partition)?.set(name, keys);
      }
    }
    const { written } = draft;
    return {
      of(partition) {
        const table = [...(tables.get(partition) ?? [])];
        const chains = table.flatMap(([name]) => {
          const one = written.get(`${partition} ${name}`);
          return one === undefined ? [] : [[name, one.chain] as const];
        });
        return {
          subscriptions: Object.fromEntries(table),
          ...(chains.length > 0 && { chains: Object.fromEntries(chains) }),
        };
      },
      hasSections: draft.bytes > 0,
      isCutShort: written.values().some(({ chain }) => chain === null),
      stored: () => void (this.#written = written),
    };
  }

  /** Each subscription with its parts of one moment, in the order of the names. */
  async *#glances(states: readonly PartitionState[]): AsyncGenerator<[name: string, parts: Part[]]> {
    const names = [...new Set(states.flatMap(({ subscriptions }) => [...subscriptions.keys()]))].toSorted();
    const hasAll = states.every(({ subscriptions }) => subscriptions.values().every((glance) => glance !== null));
    const { namesPerStep } = partLimitsOf(this.#context.limits.entriesPerStep, states.length);
    for (const some of chunksOf(names, namesPerStep)) {
      const all = hasAll ? states.map(({ subscriptions }) => subscriptions) : await this.#read(states, some);
      for (const name of some) yield [name, partsIn(states, all, name)];
    }
  }

  #read(states: readonly PartitionState[], names: readonly string[]): Promise<Glances[]> {
    return this.#context.store.subscriptions(states, names, this.#context.limits.entriesPerStep);
  }

  /** Returns what the table gets for each partition. */
  async #addOne(
    draft: Draft,
    known: ReadonlyMap<string, Written>,
    states: readonly PartitionState[],
    name: string,
    first: readonly Part[],
  ): Promise<[PartitionState, SavedKeys][]> {
    for (let [parts, tries] = [first, 0]; tries < MAX_TRIES; tries++) {
      if (parts.every(({ glance }) => glance.isWhole)) return parts.map(({ state, glance }) => [state, glance.keys]);
      const written = await this.#scan(draft, known, name, parts);
      if (written.some((one, i) => one !== known.get(keyOf(name, (parts[i] as Part).state)))) {
        // As a step, it also proves that no failover or catch-up takes back what was read.
        const later = partsIn(states, await this.#read(states, [name]), name);
        const laterOf = ({ state }: Part): Glance | undefined => later.find((one) => one.state === state)?.glance;
        if (parts.some((part) => wasReset(part.glance, laterOf(part)))) {
          parts = later;
          continue;
        }
      }
      // The same for all partitions, so that the items of an order key come again in their order.
      const oldest = earliest(...written.map(({ unfinished }) => unfinished.oldest));
      return parts.map(({ state, glance }, i) => {
        const one = written[i] as Written;
        draft.written.set(keyOf(name, state), one);
        return [state, rewound(glance.keys['state'], { ...one.unfinished, oldest })];
      });
    }
    throw new Interrupted(`the position of the subscription "${name}" keeps changing`);
  }

  /** Reads the parts that have changed, and adds their changes to the file. */
  async #scan(draft: Draft, known: ReadonlyMap<string, Written>, name: string, parts: readonly Part[]) {
    const { store, limits } = this.#context;
    const scanOf = ({ state }: Part) => new SubscriptionScan(store.keyspace, state, name, limits.entriesPerStep);
    const stateOf = ({ glance }: Part): Entries['state'] => fieldsOf(glance.keys['state']);
    const home = parts.find(({ state }) => state.partition === 0);
    // With order queues, a change in one partition can give the turn to an item of another.
    const ofAll = home?.glance.sizes['orderQueues'] ? parts.map(signatureOf).join() : null;
    const positions = new Map(parts.map((part) => [part.state.partition, stateOf(part).get('pos') ?? NO_ID]));
    const plans = parts.map((part) => {
      const now = { basis: basisOf(part.state), signature: ofAll ?? signatureOf(part) };
      const last = known.get(keyOf(name, part.state));
      const before = last?.chain && last.basis === now.basis ? last : undefined;
      return { part, now, before, isSame: before?.signature === now.signature };
    });
    const readsQueues = home !== undefined && ofAll !== null && plans.some(({ isSame }) => !isSame);
    const queues = readsQueues ? await scanOf(home).queues(positions) : NO_QUEUES;
    const written: Written[] = [];
    for (const { part, now, before, isSame } of plans) {
      if (before !== undefined && isSame && !readsQueues) {
        written.push(before);
        continue;
      }
      // Other partitions have only the queues of their own objects.
      const hasOwn = part !== home && Boolean(part.glance.sizes['orderQueues']);
      const own = hasOwn ? await scanOf(part).queues(positions) : part === home ? queues : NO_QUEUES;
      const entries = await scanOf(part).entries(stateOf(part), queues, own);
      const queued = [queues, own].flatMap(({ items }) => [...(items.get(part.state.partition)?.keys() ?? [])]);
      const unfinished = unfinishedIn(entries.open.keys(), entries.parked.keys(), queued);
      written.push({ ...now, unfinished, ...this.#addEntries(draft, entries, before) });
    }
    return written;
  }

  #addEntries(draft: Draft, entries: Entries, before: Written | undefined): Pick<Written, 'chain' | 'entries'> {
    const all = changesTo(entries);
    const packed = new Packed(all);
    if (draft.bytes >= this.#context.limits.subscriptionBytesPerFile) return { chain: null, entries: packed };
    const changes = before === undefined ? all : changesTo(entries, before.entries.unpack());
    const [chain, bytes] = addChanges(draft.writer, before?.chain ?? { id: randomUUID(), sections: 0 }, changes);
    draft.bytes += bytes;
    return { chain, entries: packed };
  }
}

const partsIn = (states: readonly PartitionState[], all: readonly Glances[], name: string): Part[] =>
  states.flatMap((state, i) => {
    const glance = all[i]?.get(name);
    return glance ? [{ state, glance }] : [];
  });
