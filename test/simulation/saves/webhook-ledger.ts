// Knows what the senders of webhooks were told, and compares it with the logs in Redis.
import type { SaveResult } from '../../../src/model/ports.ts';
import type { Scheduler } from '../scheduler.ts';
import type { Story } from '../story.ts';
import { isBefore, nameIn, type Stored } from './ledger.ts';

export type Webhook = { readonly source: string; readonly instance: string; readonly texts: readonly string[] };

type Entry = Webhook & {
  readonly sentMs: number;
  answeredMs?: number;
  answer?: readonly string[] | 'held';
  /** Redis was down from its arrival to its response, so its own save has never run. */
  isOnlyHeld?: boolean;
};

export class WebhookLedger {
  readonly #story: Story;
  readonly #scheduler: Scheduler;
  readonly #entries: Entry[] = [];
  /** By the name of an event: how often it was taken from a held file, and how often that had no result. */
  readonly #tries = new Map<string, number>();

  constructor(story: Story, scheduler: Scheduler) {
    this.#story = story;
    this.#scheduler = scheduler;
  }

  get texts(): string[] {
    return this.#entries.flatMap(({ texts }) => texts);
  }

  /** Returns what takes the response, and for how long Redis has been down by then. */
  asked(webhook: Webhook): (result: readonly string[] | 'held' | Error, silenceMs: number) => void {
    const entry: Entry = { ...webhook, sentMs: this.#scheduler.nowMs };
    this.#entries.push(entry);
    return (result, silenceMs) => {
      const kind = result instanceof Error ? 'failed' : result === 'held' ? result : 'saved';
      this.#story.count(`webhook ${kind}`);
      this.#story.note(`${nameIn(entry.texts[0] ?? '')} of ${entry.source} at ${entry.instance}: ${kind}`);
      if (result instanceof Error) return;
      const answeredMs = this.#scheduler.nowMs;
      Object.assign(entry, { answer: result, answeredMs, isOnlyHeld: silenceMs > answeredMs - entry.sentMs });
    };
  }

  savedHeld(name: string): void {
    const tries = (this.#tries.get(name) ?? 0) + 1;
    this.#tries.set(name, tries);
    if (tries > 1) this.#story.count('a held event is tried again');
  }

  attempted(name: string, { kind }: SaveResult): void {
    if (this.#tries.has(name) && (kind === 'unknown' || kind === 'busy')) this.#tries.set(name, Infinity);
  }

  /** A held file that cannot be read delays no other, so no order is promised then. */
  check(stored: ReadonlyMap<string, Stored>, hasReadFailed: boolean): void {
    for (const { texts, answer } of this.#entries) {
      if (answer === undefined) continue;
      for (const [i, text] of texts.entries()) {
        const [found, told] = [stored.get(nameIn(text)), answer === 'held' ? answer : answer[i]];
        if (found?.text === text && (told === 'held' || told === found.id)) continue;
        this.#story.violate(
          'lost',
          `${nameIn(text)} was acknowledged as ${told}, and Redis has ${found?.id ?? 'nothing'}`,
        );
      }
    }
    if (hasReadFailed) return;
    const copies = Map.groupBy(this.#entries, ({ texts }) => texts[0]);
    const held = this.#entries.filter(({ texts, isOnlyHeld }) => isOnlyHeld && copies.get(texts[0])?.length === 1);
    for (const lane of Map.groupBy(held, ({ source, instance }) => `${source} ${instance}`).values())
      this.#checkOrder(lane, stored);
  }

  /** A held webhook keeps its place after those that were acknowledged before it, unless their save has failed once. */
  #checkOrder(lane: readonly Entry[], stored: ReadonlyMap<string, Stored>): void {
    const events = lane.flatMap((entry) => entry.texts.map((text) => ({ entry, name: nameIn(text) })));
    const idOf = (name: string): string => stored.get(name)?.id ?? '';
    const earlier: typeof events = [];
    for (const event of events) {
      const last = earlier.findLast(
        ({ entry }) => entry === event.entry || (entry.answeredMs ?? 0) < event.entry.sentMs,
      );
      if (last !== undefined) this.#story.count('the order of held events is checked');
      if (last !== undefined && isBefore(idOf(event.name), idOf(last.name)))
        this.#story.violate('out of order', `the held ${event.name} has overtaken ${last.name}`);
      if (this.#tries.get(event.name) === 1) earlier.push(event);
    }
  }
}
