// Counts responses for existing items, and notes which items were sent again, to show it on the page of an item.
import { readFileSync } from 'node:fs';
import type { Identity } from '../../../../model/content.ts';
import type { AnswerCounter, CountedAnswer, Repeat } from '../../../../model/ports.ts';
import { countsKey, partitionLockKey, partitionOf, repeatsKey } from '../../../../redis/data/keys.ts';
import type { Shards } from '../../../../redis/data/shards.ts';

const SCRIPT = readFileSync(new URL('add-answers.lua', import.meta.url), 'utf8');
/** Collects many responses into one write. */
const WRITE_INTERVAL_MS = 300;
/** Items of a partition in one write. Under a flood of duplicates, the others are only counted. */
const MAX_NOTED = 100;
/** The same while a flood lasts. More would only push out the notes of other items, and cost as much as saving them. */
const MAX_NOTED_IN_FLOOD = 10;
/** Notes of a partition, about 40 bytes each. */
const MAX_KEPT = 10_000;

type Answers = Record<CountedAnswer, number> & {
  readonly repeats: Map<string, { all: number; differing: number }>;
  readonly maxNoted: number;
  /** Of the repeats. */
  unnoted: number;
};

/** Writes in the background. A lost reply can count requests twice, and a killed process loses its last counts. */
export class RedisAnswerCounter implements AnswerCounter {
  readonly #shards: Shards;
  /** By partition. */
  #unwritten = new Map<number, Answers>();
  /** By partition: until when its next write counts as part of a flood. */
  readonly #floodEndsMs = new Map<number, number>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  add(identity: Identity, answer: CountedAnswer, repeat?: Repeat): void {
    const answers = this.#answersIn(partitionOf(this.#shards.keyspace, identity));
    answers[answer]++;
    if (repeat === undefined) return;
    const { repeats } = answers;
    const noted = repeats.get(repeat.id) ?? { all: 0, differing: 0 };
    if (noted.all === 0 && repeats.size >= (repeat.contentDiffers ? MAX_NOTED : answers.maxNoted))
      return void answers.unnoted++;
    if (noted.all === 0) repeats.set(repeat.id, noted);
    noted.all++;
    if (repeat.contentDiffers) noted.differing++;
  }

  /** Writes the rest without waiting, before anything else on this connection. */
  close(): void {
    this.#isClosed = true;
    this.#write();
  }

  #answersIn(partition: number): Answers {
    let answers = this.#unwritten.get(partition);
    if (answers === undefined) {
      const isFlood = performance.now() < (this.#floodEndsMs.get(partition) ?? 0);
      const maxNoted = isFlood ? MAX_NOTED_IN_FLOOD : MAX_NOTED;
      answers = { duplicates: 0, replayed: 0, repeats: new Map(), maxNoted, unnoted: 0 };
      this.#unwritten.set(partition, answers);
      if (!this.#isClosed) this.#timer ??= setTimeout(() => this.#write(), WRITE_INTERVAL_MS).unref();
    }
    return answers;
  }

  /** Does not wait, so that a silent shard delays no other. */
  #write(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const unwritten = this.#unwritten;
    this.#unwritten = new Map();
    for (const [partition, answers] of unwritten) {
      if (answers.repeats.size + answers.unnoted > MAX_NOTED)
        this.#floodEndsMs.set(partition, performance.now() + WRITE_INTERVAL_MS);
      void this.#writeAt(partition, answers);
    }
  }

  async #writeAt(partition: number, { duplicates, replayed, repeats }: Answers): Promise<void> {
    const { keyspace } = this.#shards;
    const found = [...repeats].map(([id, { all, differing }]) => `${streamIdOf(id)} ${all} ${differing}`).join('\n');
    try {
      const { commands } = this.#shards.shardOf(partition);
      const keys = [countsKey(keyspace, partition), partitionLockKey(keyspace, partition)];
      const args = [duplicates, replayed, repeatsKey(keyspace, partition), MAX_KEPT, found];
      await commands.eval(SCRIPT, keys.length, ...keys, ...args);
    } catch {
      // The next write retries the counts, but not the notes.
      const answers = this.#answersIn(partition);
      answers.duplicates += duplicates;
      answers.replayed += replayed;
    }
  }
}

/** Without the partition. */
const streamIdOf = (id: string): string => id.slice(0, id.lastIndexOf('-'));
