// The long run: all kinds of traffic with a small Redis, a backup, failovers, scaling, and at the end a rebuild.
import { setTimeout as sleep } from 'node:timers/promises';
import { familyCpuSeconds } from '../../bench/footprint.ts';
import { event } from '../../stack/events.ts';
import type { Part } from '../../stack/part.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { metricOf, segmentsWith } from '../faults/archive.ts';
import { backUp } from '../faults/backup.ts';
import type { Chaos } from '../faults/chaos.ts';
import { type MemorySample, renderMemory, sampleMemory } from '../faults/memory.ts';
import { objectIn, writtenDown } from '../journal/content-form.ts';
import { asWebhook } from '../journal/webhooks.ts';
import { erase } from '../load/eraser.ts';
import { ItemClient } from '../load/item-client.ts';
import { Lists } from '../load/lists.ts';
import { saveOnce } from '../load/orders.ts';
import { Prices } from '../load/prices.ts';
import { EMPTY, loseRedis, startService } from './archive-and-redis.ts';
import { promoteAtRandom } from './promotions.ts';
import { fact, type Scenario, twoFailovers } from './scenario.ts';

export const MIXED = 'mixed';
export const MIXED_MINUTES = 60;

/** Fractions of the length. All come early, so that the second half shows the memory of processes that keep running. */
const AT = { backup: 0.1, failover: 0.15, promotions: 0.2, scaleDown: 0.3, scaleUp: 0.35 };
const PROMOTIONS = 5;
/** The checker keeps about ten copies of each posted event, but only the key of a webhook. */
const EVERY_MS = { post: 2_000, list: 6_000, erasure: 10_000, sample: 6_000 };
const MAX_SAMPLES = 120;
/** What cannot leave Redis, such as the index, must fit into half of it. */
const REDIS_BYTES = { empty: 24e6, perRequest: 700 };
const FILLERS = 4;
/** Above the numbers of the events of the load and the erasers. */
const FIRST_EVENT = 20_000_000;

const SEEN = {
  posts: 'posts of real events',
  lists: 'batches and streams of real events',
  versions: 'versions of objects',
  trims: 'contents that left Redis in each quarter of the run',
  rejections: 'pushes that the handler rejected',
  erasure: 'an erased item that had left Redis',
  backup: 'a backup with the oldest items',
  scaling: 'saves with one instance, and then four again',
};

/** An object for each run, because the warm-up leaves the ids of its items. */
export function mixed(minutes: number, rate: number): Scenario {
  const oldest: string[] = [];
  return {
    name: MIXED,
    what: `${minutes} min of all traffic with a small Redis, a backup, failovers and scaling; then Redis is lost`,
    needs: ['sentinels'],
    trims: true,
    long: {
      redisBytes: REDIS_BYTES.empty + REDIS_BYTES.perRequest * rate * 60 * minutes,
      warmUp: (chaos) => fillRedis(chaos, oldest),
    },
    mustSee: [...Object.values(SEEN).map(fact), twoFailovers, fact(EMPTY)],
    async run(chaos) {
      await new MixedRun(chaos, 60_000 * minutes, oldest).run(rate);
      await loseRedis(chaos);
      await startService(chaos);
    },
  };
}

const trimmedBy = ({ stack }: Chaos): Promise<number> =>
  metricOf(stack.archivers[0] as { url: string }, segmentsWith('trimmed'));

/** Sends webhooks until contents begin to leave Redis. */
async function fillRedis(chaos: Chaos, ids: string[]): Promise<void> {
  using cleanup = new DisposableStack();
  const to = cleanup.adopt(new ItemClient(chaos.stack.url, FILLERS), (client) => client.close());
  const endMs = performance.now() + 5 * LONGEST_MS;
  const isOver = (): boolean => chaos.signal.aborted || performance.now() > endMs;
  let next = FIRST_EVENT;
  const send = async (client: number): Promise<void> => {
    for (let n = 0; n < 50; n++) {
      const request = { client, content: asWebhook(0, next++), idempotencyKey: null };
      const id = await saveOnce(to, chaos.journal, request, isOver);
      if (id !== null) ids.push(id);
    }
  };
  while (!((await trimmedBy(chaos)) > 0)) {
    if (isOver()) throw new Error('no content left Redis');
    await Promise.all(Array.from({ length: FILLERS }, (_, client) => send(client)));
  }
  chaos.say(`contents leave Redis after ${ids.length} further webhooks`);
}

class MixedRun {
  readonly #chaos: Chaos;
  readonly #lengthMs: number;
  readonly #oldest: readonly string[];
  readonly #startedAtMs = performance.now();
  readonly #stop = new AbortController();
  readonly #memory: MemorySample[] = [];
  readonly #quartersWithTrims = new Set<number>();
  #trimmed = Infinity;
  #events = FIRST_EVENT;

  constructor(chaos: Chaos, lengthMs: number, oldest: readonly string[]) {
    this.#chaos = chaos;
    this.#lengthMs = lengthMs;
    this.#oldest = oldest;
  }

  async run(rate: number): Promise<void> {
    const chaos = this.#chaos;
    const { url } = chaos.stack;
    chaos.endpoint.rejectsEvery = 10;
    const to = new ItemClient(url, 1);
    const lists = new Lists(url, chaos.journal, MIXED, { pauseMs: EVERY_MS.list, dataOf: () => this.#newEvent() });
    // They end before Redis is lost, because a rebuild forgets which requests have made a version.
    const prices = new Prices(url, chaos.journal, 0, rate);
    const work = [
      this.#every(EVERY_MS.post, () => this.#post(to)),
      this.#every(EVERY_MS.erasure, (n) => this.#eraseOld(n)),
      this.#every(Math.max(EVERY_MS.sample, this.#lengthMs / MAX_SAMPLES), () => this.#sample()),
    ];
    try {
      await this.#causeFaults();
    } finally {
      this.#stop.abort();
      await Promise.all([...work, lists.stop(), prices.stop()]);
      to.close();
      for (const line of renderMemory(this.#memory)) chaos.say(line);
      const { items, misbehaved } = chaos.endpoint;
      chaos.say(`${items.size} items pushed, ${misbehaved} pushes rejected`);
    }
    if (lists.savedFormats.size === 2) chaos.fact(SEEN.lists);
    if (
      Iterator.from(chaos.journal).some(
        ({ content, outcome }) => objectIn(content) !== null && outcome.kind === 'saved',
      )
    )
      chaos.fact(SEEN.versions);
    if (chaos.endpoint.misbehaved > 0) chaos.fact(SEEN.rejections);
    if ([0, 1, 2, 3].every((quarter) => this.#quartersWithTrims.has(quarter))) chaos.fact(SEEN.trims);
  }

  get #at(): number {
    return (performance.now() - this.#startedAtMs) / this.#lengthMs;
  }

  async #causeFaults(): Promise<void> {
    const chaos = this.#chaos;
    const { instances, push } = chaos.stack;
    const until = (at: number) => sleep(Math.max(0, at - this.#at) * this.#lengthMs, null, { signal: chaos.signal });

    await until(AT.backup);
    const copied = await backUp(chaos);
    const lacking = this.#oldest.filter((id) => !copied.has(id) && !chaos.journal.erased.has(id));
    if (lacking.length > 0) chaos.wrongs.push(`the copy of the archive lacks ${lacking.length} old items`);
    if (copied.size > 0) chaos.fact(SEEN.backup);

    await until(AT.failover);
    const master = await chaos.master();
    await chaos.kill(master);
    await chaos.failedOver(master);
    await chaos.start(master);
    await chaos.settled();

    await until(AT.promotions);
    for (let round = 0; round < PROMOTIONS; round++) await promoteAtRandom(chaos);
    await chaos.settled();

    await until(AT.scaleDown);
    const spare: Part[] = [...instances.slice(1), ...push.slice(1)];
    chaos.fault('scale down to one instance and one push worker');
    await Promise.all(spare.map((part) => part.stop()));
    await chaos.savedMore(20);
    await until(AT.scaleUp);
    await chaos.start(...spare);
    await Promise.all(spare.map((part) => part.ready()));
    if (instances.length >= 4) chaos.fact(SEEN.scaling);

    await until(0.5);
    const [fromMs, cpuSeconds] = [performance.now(), familyCpuSeconds(process.pid)];
    await until(1);
    const cores = (familyCpuSeconds(process.pid) - cpuSeconds) / ((performance.now() - fromMs) / 1_000);
    chaos.say(`the second half took ${cores.toFixed(2)} cores, with the load`);
  }

  /** An act may fail during a fault. One that never succeeds leaves no evidence. */
  async #every(periodMs: number, act: (n: number) => Promise<void>): Promise<void> {
    const { signal } = this.#stop;
    for (let n = 0; await sleep(periodMs, true, { signal }).catch(() => false); n++)
      await act(n).catch((error: Error) => this.#chaos.say(error.message));
  }

  #newEvent(): unknown {
    return JSON.parse(event(this.#events++).body);
  }

  async #post(to: ItemClient): Promise<void> {
    const request = { client: 0, content: writtenDown(this.#newEvent()), idempotencyKey: null };
    const id = await saveOnce(to, this.#chaos.journal, request, () => this.#stop.signal.aborted);
    if (id !== null) this.#chaos.fact(SEEN.posts);
  }

  /** The usual erasers take only items of the last seconds, which Redis still has here. */
  async #eraseOld(n: number): Promise<void> {
    const chaos = this.#chaos;
    const id = this.#oldest[(10 * n) % this.#oldest.length] as string;
    const [, logId = '', partition] = /^(.*)-(\d+)$/.exec(id) ?? [];
    const inRedis = (await chaos.ask(await chaos.master(), 'XRANGE', `items:{${partition}}`, logId, logId)) as [];
    const giveUpAtMs = performance.now() + LONGEST_MS;
    await erase(chaos.stack.url, id, chaos.journal, () => performance.now() < giveUpAtMs);
    if (inRedis.length === 0 && chaos.journal.erased.get(id) !== Infinity) chaos.fact(SEEN.erasure);
  }

  async #sample(): Promise<void> {
    this.#memory.push(...sampleMemory(this.#chaos.stack.parts, this.#at));
    const trimmed = await trimmedBy(this.#chaos);
    if (trimmed > this.#trimmed) this.#quartersWithTrims.add(Math.floor(4 * this.#at));
    this.#trimmed = trimmed;
  }
}
