// Writes and reads counts over time and rejected webhooks, see counters.lua. All are in partition 0.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { AttemptCounter } from '../attempt-counter.ts';
import {
  MAX_AGE_MS,
  type Range,
  RANGES,
  type Rejection,
  type Series,
  type SeriesReading,
  type SharedRejections,
  type CounterBatch,
} from '../store.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { type AckObserver, ConfirmedScript } from '../../../redis/confirm/confirmed-script.ts';
import { failureOf, reasonOf } from '../../../redis/connection/faults.ts';
import { countsKey, historyKeyStart, type Keyspace, partitionLockKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { PartitionScript } from '../../../redis/data/script.ts';

const SOURCE = readFileSync(new URL('counters.lua', import.meta.url), 'utf8');
const ERASE_SOURCE = readFileSync(new URL('erase-series.lua', import.meta.url), 'utf8');
/** The range whose hash has the time of the last event. */
const WITH_LAST_EVENT: Range = 'hour';
const SERIES_PER_READ = 1_000;

type Ring = {
  key: string;
  field: string;
  step: number;
  stepMs: number;
  counts: readonly number[];
  last: string | undefined;
  attempts: AttemptCounter | undefined;
};
type Calls = {
  add: {
    args: {
      rings: Ring[];
      rejections: { key: string; line: string }[];
      oldestMs: number;
      expiresAtMs: string;
      writer: { key: string; serial: number };
    };
    reply: 1;
  };
  ring: { args: { key: string; fields: string[] }; reply: (string | null)[] };
  lastEvents: { args: { keys: string[] }; reply: (string | null)[] };
  rejections: { args: { key: string }; reply: string };
};

const ringKey = (keyspace: Keyspace, { kind, name }: Series, range: string): string =>
  `${historyKeyStart(keyspace, 0)}${range}.${kind}.${name}`;

/** The `lastEventMs` of a series, for a process that may not run the script. */
export async function readLastEventMs(shards: Shards, series: Series): Promise<number | null> {
  const [last = null] = await shards
    .shardOf(0)
    .commands.hmget(ringKey(shards.keyspace, series, WITH_LAST_EVENT), 'last');
  return last === null ? null : Number(last);
}

export class RedisCounters {
  readonly #shards: Shards;
  readonly #script: PartitionScript;
  readonly #erase: ConfirmedScript;
  readonly #writerId = randomUUID();
  readonly #serials = new WeakMap<CounterBatch, number>();
  #lastSerial = 0;

  constructor(shards: Shards, observer: AckObserver) {
    this.#erase = new ConfirmedScript(ERASE_SOURCE, observer);
    this.#shards = shards;
    this.#script = new PartitionScript(shards, SOURCE, 'evidence');
  }

  /** Also while memory is short: their size is fixed, and a full Redis rejects webhooks. */
  async add(batch: CounterBatch): Promise<void> {
    const { atMs, counts: counted, rejections } = batch;
    const serial = this.#serials.get(batch) ?? ++this.#lastSerial;
    this.#serials.set(batch, serial);
    const rings = counted.flatMap(({ series, counts, isEvent, eventMs = atMs, attempts }) =>
      Object.entries(RANGES).map(([range, { stepMs, steps }]): Ring => {
        const step = Math.floor(atMs / stepMs);
        const last = isEvent && range === WITH_LAST_EVENT ? String(eventMs) : undefined;
        return {
          key: ringKey(this.#shards.keyspace, series, range),
          field: String(step % steps),
          step,
          stepMs,
          counts,
          last,
          attempts,
        };
      }),
    );
    const lines = rejections.map(({ source, rejection }) => ({
      key: this.#rejectionsKey(source),
      line: `${rejection.atMs} ${rejection.reason} ${JSON.stringify(rejection)}`,
    }));
    const ages = { oldestMs: atMs - MAX_AGE_MS, expiresAtMs: String(atMs + MAX_AGE_MS) };
    const writer = { key: `${this.#start}writer.${this.#writerId}`, serial };
    await this.#run('add', { rings, rejections: lines, writer, ...ages });
  }

  /** `lastEventMs` is null for other ranges than the hour. */
  async read(series: Series, range: Range, nowMs: number): Promise<SeriesReading> {
    const { stepMs, steps } = RANGES[range];
    const wanted = Array.from({ length: steps }, (_, i) => Math.floor(nowMs / stepMs) - steps + 1 + i);
    const suffixes = series.kind === 'source' ? [''] : ['', '+'];
    const fields = ['last', ...suffixes.flatMap((suffix) => wanted.map((step) => `${step % steps}${suffix}`))];
    const [last = null, ...values] = await this.#run('ring', {
      key: ringKey(this.#shards.keyspace, series, range),
      fields,
    });
    const points = wanted.map((step, i) => {
      const [storedStep, ...counts] = (values[i] ?? '').split(' ').map(Number);
      if (storedStep !== step) return { atMs: step * stepMs, counts: [] };
      const [attemptsStep, attempts] = JSON.parse(values[steps + i] ?? '[]') as [number?, AttemptCounter?];
      return { atMs: step * stepMs, counts, ...(attemptsStep === step && attempts && { attempts }) };
    });
    return { points, lastEventMs: last === null ? null : Number(last) };
  }

  async lastEvents(series: readonly Series[]): Promise<(number | null)[]> {
    const keys = series.map((one) => ringKey(this.#shards.keyspace, one, WITH_LAST_EVENT));
    const found: (string | null)[] = [];
    while (keys.length > 0) found.push(...(await this.#run('lastEvents', { keys: keys.splice(0, SERIES_PER_READ) })));
    return found.map((last) => (last === null ? null : Number(last)));
  }

  async rejectionsOf(source: string): Promise<Rejection[]> {
    const lines = (await this.#run('rejections', { key: this.#rejectionsKey(source) })).split('\n');
    return lines
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line.slice(line.indexOf('{'))) as Rejection)
      .filter(({ atMs }) => Date.now() - atMs < MAX_AGE_MS)
      .toSorted((a, b) => b.atMs - a.atMs);
  }

  async erase(sources: readonly string[], { lists, reason }: SharedRejections): Promise<void> {
    const { keyspace } = this.#shards;
    const keys = sources.flatMap((name) => [
      this.#rejectionsKey(name),
      ...Object.keys(RANGES).map((range) => ringKey(keyspace, { kind: 'source', name }, range)),
    ]);
    const call = {
      keys: [partitionLockKey(keyspace, 0), countsKey(keyspace, 0)],
      args: [JSON.stringify({ keys, lists: lists.map((list) => this.#rejectionsKey(list)), reason })],
    };
    const run = async () => this.#erase.run(this.#shards.shardOf(0).commits, call);
    const result = await run().catch((error: Error) => ({ kind: 'unknown', reason: reasonOf(error) }) as const);
    if (result.kind !== 'confirmed')
      throw new ServiceFailure(failureOf(result.reason), `the history was not erased: ${result.reason}`);
  }

  get #start(): string {
    return historyKeyStart(this.#shards.keyspace, 0);
  }

  #rejectionsKey(source: string): string {
    return `${this.#start}rejections.${source}`;
  }

  async #run<K extends keyof Calls>(kind: K, args: Calls[K]['args']): Promise<Calls[K]['reply']> {
    const call = JSON.stringify({ kind, ...args });
    return (await this.#script.run(0, [partitionLockKey(this.#shards.keyspace, 0)], [call])) as Calls[K]['reply'];
  }
}
