// Posts the notices that cannot be saved, because Redis or all instances are away. Only this process remembers them.
import { randomUUID } from 'node:crypto';
import { type Item, itemJson } from '../model/item.ts';
import { nameIn } from '../model/space.ts';
import { keyOf } from '../features/notices/ledger.ts';
import { itemOf, type Notice, NOTICES, noticeOf, type Outage, type Subject } from '../features/notices/notice.ts';
import type { PulledItem } from '../features/push-request/pulled-items.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { durationText, problem } from '../features/status/problems.ts';
import type { Condition } from '../features/delivery/condition.ts';
import { meets } from '../features/delivery/item-filter.ts';

const INTERVAL_MS = 10_000;
/** Longer than a failover or a restart. */
const TOLD_AFTER_MS = 45_000;
/** It doubles with each outage that follows soon, so one that flaps stays open. */
const CALM = { firstMs: 15_000, maxMs: 1_800_000, soonMs: 3_600_000 };
const DAY_MS = 86_400_000;
/** In one outage. */
const MAX_PROBLEMS = 12;
const MAX_DELIVERED = 1_000;

const NO_INSTANCE = problem(
  'redis-away',
  null,
  '/console/overview',
  'No instance answers: Redis or all instances are down, so nothing is saved or delivered.',
  'Start them, or read their logs. If they run, check the load of the machine.',
);

type Deps = {
  /** Of the subscription. */
  readonly name: string;
  /** Null if no instance answers. */
  readonly outage: () => Promise<Outage | null>;
  /** The filter of the subscription. */
  readonly where: readonly Condition[];
  /** Resolves with whether the endpoint has taken it. */
  readonly post: (item: PulledItem) => Promise<boolean>;
};

/** Times are in ms since 1970. `told` has the day of the last notice about each problem. */
type Episode = { readonly sinceMs: number; readonly told: Map<string, number>; goneMs: number | null };

export class DirectNotices {
  readonly #deps: Deps;
  readonly #polls: PollLoop;
  /** The open problems that the endpoint got as items. An instance learns of them only in its next round. */
  readonly #delivered = new Set<string>();
  #episode: Episode | null = null;
  #last = { endMs: -Infinity, calmMs: 0 };
  #consoleOrigin: string | null = null;
  #mutedUntilMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#polls = new PollLoop(() => this.#poll(), INTERVAL_MS);
  }

  close(): void {
    this.#polls.close();
  }

  /** Call it for each item that the endpoint has taken. */
  delivered({ json }: PulledItem): void {
    const { content } = JSON.parse(json.toString()) as { readonly content: Notice };
    if (content.state === 'resolved' || content.state === 'closed') this.#delivered.delete(keyOf(content));
    else if (this.#delivered.size < MAX_DELIVERED) this.#delivered.add(keyOf(content));
  }

  /** What the endpoint has not taken is due again in the next poll. */
  async #poll(): Promise<void> {
    const askedMs = Date.now();
    const outage: Outage = (await this.#deps.outage()) ?? { problems: [NO_INSTANCE], consoleOrigin: null };
    const { problems, consoleOrigin, isPassive = false } = outage;
    this.#consoleOrigin = consoleOrigin ?? this.#consoleOrigin;
    const mutedMs = Date.parse(outage.mutedUntil?.[this.#deps.name] ?? '') || 0;
    // In an outage, an instance may not know of the pause.
    this.#mutedUntilMs = problems.length === 0 ? mutedMs : Math.max(mutedMs, this.#mutedUntilMs);
    if (problems.length === 0) return this.#recovered(askedMs, isPassive);
    // Its times are from a clock that was ahead, and nothing would be due until then.
    if ((this.#episode?.sinceMs ?? 0) > askedMs && this.#episode?.told.size === 0) this.#episode = null;
    const episode = (this.#episode ??= { sinceMs: askedMs, told: new Map<string, number>(), goneMs: null });
    const { sinceMs, told } = episode;
    episode.goneMs = null;
    if (Date.now() - sinceMs < TOLD_AFTER_MS) return;
    const day = Math.floor((Date.now() - sinceMs) / DAY_MS);
    for (const one of problems) {
      if (this.#delivered.has(keyOf(one))) continue;
      const toldDay = told.get(keyOf(one));
      if (toldDay === undefined ? told.size >= MAX_PROBLEMS : day <= toldDay) continue;
      if (!(await this.#post({ ...one, sinceMs }, toldDay === undefined ? 'open' : 'reminder'))) return;
      told.set(keyOf(one), day);
    }
  }

  /** The other problems of the outage are saved as usual from now on. */
  async #recovered(nowMs: number, isPassive: boolean): Promise<void> {
    if (this.#episode?.told.size === 0) this.#episode = null;
    if (this.#episode === null) return;
    const { sinceMs } = this.#episode;
    const goneMs = (this.#episode.goneMs = Math.min(this.#episode.goneMs ?? nowMs, nowMs));
    const isSoon = sinceMs - this.#last.endMs < CALM.soonMs;
    const calmMs = isSoon ? Math.min(CALM.maxMs, 2 * this.#last.calmMs) : CALM.firstMs;
    if (nowMs - goneMs < calmMs) return;
    const text = isPassive
      ? 'Another site has taken over, so this one no longer uses its Redis, which may still be down.'
      : `Redis and the instances are back after ${durationText(goneMs - sinceMs)}. Items are saved and delivered again.`;
    if (!(await this.#post({ ...NO_INSTANCE, sinceMs, text }, isPassive ? 'closed' : 'resolved'))) return;
    this.#episode = null;
    this.#last = { endMs: nowMs, calmMs };
  }

  async #post(subject: Subject, state: Notice['state']): Promise<boolean> {
    if (this.#polls.isClosed || Date.now() < this.#mutedUntilMs) return false;
    const notice = noticeOf(subject, state, this.#consoleOrigin);
    const item: Item = {
      ...itemOf(notice, `${notice.problem}:${state}`),
      id: `direct-${randomUUID()}`,
      source: NOTICES,
      createdAt: new Date().toISOString(),
    };
    if (!meets(this.#deps.where, item)) return true;
    return this.#deps.post({ id: item.id, source: nameIn(NOTICES), json: Buffer.from(itemJson(item)) });
  }
}
