// Writes and reads the notes about items, see notes.lua.
import { readFileSync } from 'node:fs';
import { type AttemptNote, type ItemNote, type KeptNotes, MAX_AGE_MS, type Note } from '../store.ts';
import { idOf, type ItemPosition, positionOf } from '../../../model/log-id.ts';
import type { ItemStore } from '../../../model/ports.ts';
import { withIds } from '../../../redis/data/ids-in-lua.ts';
import { countsKey, historyKeyStart, itemsKey, partitionLockKey } from '../../../redis/data/keys.ts';
import { allPartitions, type Shards } from '../../../redis/data/shards.ts';
import type { Budget } from './budget.ts';
import { BEGINNING_OF_REPEATS, beginningOfAttempts, lineOf, notesIn } from './note-lines.ts';
import { PartitionScript } from '../../../redis/data/script.ts';

const SOURCE = withIds(readFileSync(new URL('notes.lua', import.meta.url), 'utf8'));

/** The share of the quota that each pool has. Actions are with the failures. */
const POOLS = { failures: 0.5, successes: 0.3, repeats: 0.2 } as const;
type Pool = keyof typeof POOLS;

/** Limits how long a script takes. */
const WRITTEN_AT_ONCE = 500;
/** Archived items of a partition that one write looks for. Each costs a read from the archive. */
const MAX_LOOKED_UP = 5;

type Calls = {
  /** Also removes what is too old or too much. `foundAt`: these items existed when this was the count of erased ones. */
  write: {
    args: {
      quotas: object;
      parts: { pool: Pool; count: number }[];
      lostMs?: number | undefined;
      foundAt?: string | undefined;
    };
    reply: [deleted: string, doubtful: string[]];
  };
  read: { args: { ids: string[] }; reply: [lines: string[], lostMs: number] };
  redact: { args: { id: string; text: string }; reply: 1 };
  lastLines: { args: { pool: Pool; ids: string[]; beginning: string }; reply: string[] };
  /** Of each generation. The contents of some may have expired. */
  ids: { args: { pool: Pool }; reply: string[][] };
};

type Deps = { readonly shards: Shards; readonly budget: Budget; readonly items: Pick<ItemStore, 'find'> };

function poolOf(note: Note): Pool {
  if (note.kind === 'repeat') return 'repeats';
  return note.kind === 'attempt' && note.result === 'delivered' ? 'successes' : 'failures';
}

export class RedisNotes {
  readonly #deps: Deps;
  readonly #script: PartitionScript;
  /** By partition: the newest item that lacks a note, until Redis knows it. */
  readonly #lostMs = new Map<number, number>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#script = new PartitionScript(deps.shards, SOURCE, 'evidence');
  }

  /** Never rejects. */
  async add(notes: readonly ItemNote[]): Promise<void> {
    const addTo = async ([partition, all]: [number, ItemNote[]]): Promise<void> => {
      for (let from = 0; from < all.length; from += WRITTEN_AT_ONCE) {
        const some = all.slice(from, from + WRITTEN_AT_ONCE);
        await this.#addExisting(partition, some).catch(() => this.#lose(some));
      }
    };
    await Promise.all([...Map.groupBy(notes, ({ position }) => position.partition)].map(addTo));
  }

  markLost({ partition, ms }: ItemPosition): void {
    this.#lostMs.set(partition, Math.max(ms, this.#lostMs.get(partition) ?? 0));
  }

  /** Removes notes that are too old or too many, and those of expired items. Never rejects. */
  async tidy(): Promise<void> {
    for (const partition of allPartitions(this.#deps.shards.keyspace)) await this.#write(partition, []).catch(() => {});
  }

  async notesOf(position: ItemPosition): Promise<KeptNotes> {
    const [[lines = ''], lostMs] = await this.#run(position.partition, 'read', { ids: [idOf(position)] });
    const { notes, isCut } = notesIn(lines);
    return { notes, mayLackSome: isCut || position.ms <= Math.max(lostMs, this.#lostMs.get(position.partition) ?? 0) };
  }

  async redact(position: ItemPosition, text: string): Promise<void> {
    await this.#run(position.partition, 'redact', { id: idOf(position), text });
  }

  async notesIn(partition: number, positions: readonly ItemPosition[]): Promise<Note[][]> {
    const [texts] = await this.#run(partition, 'read', { ids: positions.map(idOf) });
    return texts.map((lines) => notesIn(lines).notes);
  }

  async lastFailures(subscription: string, positions: readonly ItemPosition[]): Promise<(AttemptNote | null)[]> {
    const lines = await this.#lastLines('failures', beginningOfAttempts(subscription), positions);
    return lines.map((line) => (notesIn(line).notes[0] as AttemptNote | undefined) ?? null);
  }

  async haveDifferingRepeat(positions: readonly ItemPosition[]): Promise<boolean[]> {
    return (await this.#lastLines('repeats', BEGINNING_OF_REPEATS, positions)).map((line) => line !== '');
  }

  withDifferingRepeat(partition: number): Promise<ItemPosition[]> {
    return this.withNotes(partition, ['repeats']);
  }

  async withNotes(partition: number, pools = Object.keys(POOLS) as Pool[]): Promise<ItemPosition[]> {
    const ids: string[][] = [];
    for (const pool of pools) ids.push(...(await this.#run(partition, 'ids', { pool })));
    return [...new Set(ids.flat())].map((id) => positionOf(id, partition));
  }

  /** For each item, its last note that begins so, or an empty text. */
  async #lastLines(pool: Pool, beginning: string, positions: readonly ItemPosition[]): Promise<string[]> {
    const found = new Map<ItemPosition, string | undefined>();
    const readIn = async ([partition, some]: [number, ItemPosition[]]): Promise<void> => {
      const lines = await this.#run(partition, 'lastLines', { pool, ids: some.map(idOf), beginning });
      some.forEach((position, i) => found.set(position, lines[i]));
    };
    await Promise.all([...Map.groupBy(positions, ({ partition }) => partition)].map(readIn));
    return positions.map((position) => found.get(position) ?? '');
  }

  /** The script cannot tell whether an archived item was erased. */
  async #addExisting(partition: number, notes: readonly ItemNote[]): Promise<void> {
    const [deleted, ids] = await this.#write(partition, notes);
    if (ids.length === 0) return;
    const doubtful = notes.filter(({ position }) => ids.includes(idOf(position)));
    this.#lose(doubtful.slice(MAX_LOOKED_UP));
    const existing: ItemNote[] = [];
    for (const one of doubtful.slice(0, MAX_LOOKED_UP))
      if ((await this.#deps.items.find(one.position)) !== null) existing.push(one);
    const [, stillDoubtful] = await this.#write(partition, existing, deleted);
    if (stillDoubtful.length > 0) this.#lose(existing);
  }

  async #write(partition: number, notes: readonly ItemNote[], foundAt?: string): Promise<Calls['write']['reply']> {
    const { bytes, mayWrite } = await this.#deps.budget.quotaIn(partition);
    if (!mayWrite) this.#lose(notes);
    const quotas = Object.fromEntries(Object.entries(POOLS).map(([pool, share]) => [pool, Math.floor(share * bytes)]));
    const byPool = [...Map.groupBy(mayWrite ? notes : [], ({ note }) => poolOf(note))];
    const texts = byPool.map(([pool, some]) => ({ pool, byId: textsById(some) }));
    const parts = texts.map(({ pool, byId }) => ({ pool, count: byId.size }));
    const lostMs = this.#lostMs.get(partition);
    const rest = texts.flatMap(({ byId }) => [...byId].flat());
    const reply = await this.#run(partition, 'write', { quotas, parts, lostMs, foundAt }, rest);
    if (this.#lostMs.get(partition) === lostMs) this.#lostMs.delete(partition);
    return reply;
  }

  /** A missing success needs no mark: the timeline sees it from the outcome. */
  #lose(notes: readonly ItemNote[]): void {
    for (const { position, note } of notes) if (poolOf(note) !== 'successes') this.markLost(position);
  }

  async #run<K extends keyof Calls>(
    partition: number,
    kind: K,
    args: Calls[K]['args'],
    rest: readonly string[] = [],
  ): Promise<Calls[K]['reply']> {
    const { keyspace } = this.#deps.shards;
    const keys = [countsKey, partitionLockKey, itemsKey].map((key) => key(keyspace, partition));
    const call = JSON.stringify({ kind, maxAgeMs: MAX_AGE_MS, ...args });
    const reply = await this.#script.run(partition, keys, [historyKeyStart(keyspace, partition), call, ...rest]);
    return reply as Calls[K]['reply'];
  }
}

function textsById(notes: readonly ItemNote[]): Map<string, string> {
  const texts = new Map<string, string>();
  for (const { position, note } of notes) {
    const id = idOf(position);
    texts.set(id, (texts.get(id) ?? '') + lineOf(note));
  }
  return texts;
}
