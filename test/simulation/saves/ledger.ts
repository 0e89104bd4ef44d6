// Knows what senders have asked and were told, and compares it with the logs in Redis.
import type { Redis } from 'ioredis';
import { ServiceFailure } from '../../../src/model/errors.ts';
import type { SaveResult } from '../../../src/model/ports.ts';
import type { SaveOutcome } from '../../../src/model/save.ts';
import { decompressed } from '../../../src/redis/data/compression.ts';
import { itemsKey, type Keyspace } from '../../../src/redis/data/keys.ts';
import { allPartitions } from '../../../src/redis/data/shards.ts';
import type { Story } from '../story.ts';
import type { Instance } from './instance.ts';
import { SENDERS } from './plan.ts';

/** A large item pauses for ten looks after an attempt, and then each other sender may have its turn. Twice that is allowed. */
const MAX_OFFERS = 2 * (10 + SENDERS.length);

export type Request = {
  readonly instance: Instance;
  readonly sender: string;
  /** The first word of its content. */
  readonly name: string;
  readonly text: string;
  readonly token: string;
  readonly hasKey: boolean;
  /** The free memory with which Redis can receive it. */
  readonly neededBytes: number;
};

type Entry = Request & {
  /** It shares the save of an earlier request, and so has the place of that one. */
  readonly hasJoined: boolean;
  /** After an unknown result or a busy lock, no order is promised. */
  wasRetried: boolean;
  /** How often there was memory for it since its last attempt, while it was the next of its sender. */
  offers: number;
  answer?: { readonly kind: string; readonly id?: string };
};

export type Stored = { readonly id: string; readonly text: string; readonly token: string };

export const nameIn = (text: string): string => text.slice(0, text.indexOf(' '));
const laneOf = ({ instance, sender }: Request): string => `${sender} at ${instance.name}`;
const labelOf = (request: Request): string => `${request.name} of ${laneOf(request)}`;

export function isBefore(a: string, b: string): boolean {
  const [[aMs = 0, aSeq = 0], [bMs = 0, bSeq = 0]] = [a.split('-').map(Number), b.split('-').map(Number)];
  return aMs < bMs || (aMs === bMs && aSeq < bSeq);
}

export class Ledger {
  readonly #story: Story;
  /** Both in the order of arrival. */
  readonly #entries: Entry[] = [];
  readonly #open = new Set<Entry>();

  constructor(story: Story) {
    this.#story = story;
  }

  get isAllAnswered(): boolean {
    return this.#open.values().every(({ instance }) => instance.isDead);
  }

  /** Returns what takes the response, and tells its kind. */
  asked(request: Request): (result: SaveOutcome | Error) => string {
    const hasJoined = this.#openAt(request.instance).some(({ name }) => name === request.name);
    const entry: Entry = { ...request, hasJoined, wasRetried: false, offers: 0 };
    if (hasJoined) this.#story.count('request joined');
    this.#entries.push(entry);
    this.#open.add(entry);
    return (result) => {
      const failure = result instanceof ServiceFailure ? result.code : 'error';
      const kind = result instanceof Error ? failure : result.kind;
      if (!this.#open.delete(entry)) this.#story.violate('answered twice', labelOf(entry));
      if (result instanceof Error && kind === 'error') this.#story.violate('error', result.message);
      // No sender uses a key for two contents.
      if (kind === 'key_reused') this.#story.violate('wrong answer', `${labelOf(entry)} got key_reused`);
      entry.answer = 'item' in result ? { kind, id: result.item.id } : { kind };
      this.#story.count(`answer ${kind}`);
      this.#story.note(`${labelOf(entry)}: ${kind} ${entry.answer.id ?? ''}`);
      return kind;
    };
  }

  attempted(instance: Instance, name: string, { kind }: SaveResult): void {
    for (const entry of this.#openAt(instance).filter((one) => one.name === name)) {
      entry.offers = 0;
      entry.wasRetried ||= kind === 'unknown' || kind === 'busy';
    }
  }

  offered(instance: Instance, freeBytes: number): void {
    for (const [next] of Map.groupBy(this.#openAt(instance), laneOf).values()) {
      if (next === undefined || next.hasJoined || next.neededBytes > freeBytes) continue;
      if (this.#hasAdopted(next)) continue;
      if (++next.offers <= MAX_OFFERS) continue;
      this.#story.violate(
        'starved',
        `${labelOf(next)} was not sent, though there was room for it ${next.offers} times`,
      );
    }
  }

  /** Whether a save of this sender goes on for another one that has joined it. It keeps its place before the later ones. */
  #hasAdopted(next: Entry): boolean {
    const isOfSender = (name: string): boolean =>
      this.#entries.some((one) => one.name === name && laneOf(one) === laneOf(next) && !this.#open.has(one));
    return this.#openAt(next.instance).some(({ hasJoined, name }) => hasJoined && isOfSender(name));
  }

  /** Returns all items by their name. `others` are the contents that came in another way. */
  async check(redis: Redis, keyspace: Keyspace, others: readonly string[]): Promise<Map<string, Stored>> {
    const stored = await this.#readLogs(redis, keyspace, others);
    for (const entry of this.#entries) this.#checkAnswer(entry, stored.get(entry.name));
    const saved = this.#entries.filter(({ answer }) => answer?.kind === 'saved');
    for (const [name, { length }] of Map.groupBy(saved, (entry) => entry.name)) {
      if (length > 1) this.#story.violate('wrong answer', `${length} requests were told that they saved ${name}`);
    }
    const placed = saved.filter(({ hasJoined }) => !hasJoined);
    for (const lane of Map.groupBy(placed, laneOf).values()) this.#checkOrder(lane);
    return stored;
  }

  #openAt(instance: Instance): Entry[] {
    return [...this.#open].filter((entry) => entry.instance === instance);
  }

  async #readLogs(redis: Redis, keyspace: Keyspace, others: readonly string[]): Promise<Map<string, Stored>> {
    const stored = new Map<string, Stored>();
    const sent = new Set([...this.#entries.map(({ text }) => text), ...others]);
    for (const partition of allPartitions(keyspace)) {
      for (const [streamId, fields] of await redis.xrangeBuffer(itemsKey(keyspace, partition), '-', '+')) {
        // See version-ledger.ts.
        if (fields[5]?.includes('"versionOf"') === true) continue;
        const text = decompressed(fields[1] as Buffer).toString();
        const [id, name] = [`${streamId.toString()}-${partition}`, nameIn(text)];
        if (stored.has(name)) this.#story.violate('saved twice', `${name} is ${stored.get(name)?.id} and ${id}`);
        if (!sent.has(text)) this.#story.violate('never sent', `nobody has sent the content of ${id}`);
        stored.set(name, { id, text, token: String(fields[3]).split(' ')[2] ?? '' });
        this.#story.mark(`${id} ${name}`);
      }
    }
    return stored;
  }

  #checkAnswer(entry: Entry, stored: Stored | undefined): void {
    const { answer, instance, hasKey } = entry;
    const violate = (kind: string, text: string): void => this.#story.violate(kind, `${labelOf(entry)} ${text}`);
    if (answer === undefined) return instance.isDead ? undefined : violate('unanswered', 'got no response');
    if (answer.id !== undefined && (stored?.id !== answer.id || stored.text !== entry.text))
      return violate('lost', `was acknowledged as ${answer.id}, and Redis has ${stored?.id ?? 'nothing'}`);
    const isOwn = stored?.token === entry.token;
    if (['saved', 'replayed'].includes(answer.kind) && !isOwn)
      violate('wrong answer', `got ${answer.kind}, but another request saved it`);
    // Another request with the same key may have saved it.
    if (isOwn && (answer.kind === 'duplicate' || (!hasKey && ['storage-full', 'overloaded'].includes(answer.kind))))
      violate('wrong answer', `got ${answer.kind}, but it saved the item`);
  }

  #checkOrder(lane: readonly Entry[]): void {
    let last: Entry | undefined;
    for (const entry of lane) {
      if (last !== undefined && isBefore(entry.answer?.id ?? '', last.answer?.id ?? ''))
        this.#story.violate('out of order', `${labelOf(entry)} has overtaken ${last.name}`);
      if (!entry.wasRetried) last = entry;
    }
  }
}
