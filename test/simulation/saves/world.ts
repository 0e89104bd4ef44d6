// One run: plays the events of a plan, lets calls meet their faults, and ends with a healthy service.
import { hash } from 'node:crypto';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { identityOf, type NewItem, NO_DETAILS } from '../../../src/model/content.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import type { SaveCommand, SaveResult } from '../../../src/model/ports.ts';
import { requestToken } from '../../../src/model/request-token.ts';
import type { SaveRequest } from '../../../src/model/save.ts';
import { compressed } from '../../../src/redis/data/compression.ts';
import type { Keyspace } from '../../../src/redis/data/keys.ts';
import type { Actor, Call } from '../actor.ts';
import type { Disk } from '../archive/disk.ts';
import type { RedisServer } from '../redis-server.ts';
import type { Scheduler } from '../scheduler.ts';
import { type Detail, Story } from '../story.ts';
import { beginVirtualTime } from '../virtual-time.ts';
import { ACK_TIMEOUT_MS, Instance } from './instance.ts';
import { Ledger, nameIn } from './ledger.ts';
import { Master } from './master.ts';
import {
  type Fault,
  type PlanEvent,
  type Post,
  type SavesPlan,
  SENDERS,
  type Versions,
  type Webhooks,
} from './plan.ts';
import { PARTNER, VersionLedger } from './version-ledger.ts';
import { type IntakeSurroundings, WebhookIntake } from './webhook-intake.ts';
import { WebhookLedger } from './webhook-ledger.ts';

/** What a call of the save script takes besides its content. */
const CALL_BYTES = 1_000;
/** While the archiver pauses for less than this, items must wait for memory. Ten seconds, less what a slow look takes. */
const MUST_WAIT_MS = 5_000;
/** Longer than any outage, and than two deadlines with their last commits. */
const MAX_RUN_MS = 90_000;
/** Until every late call has run, and every lock has expired. */
const CALM_MS = 15_000;
/** Two seconds, and the calls of a write that waits for another one. */
const MAX_WEBHOOK_MS = 3_000;
/** The instances label the holding location before they take requests. */
const START_MS = 1_000;

function textOf({ series, bytes, isRandom }: Post | Webhooks, i: number): string {
  const name = `${series}.${i}`;
  const noise = isRandom ? hash('shake256', name, { outputEncoding: 'base64', outputLength: bytes }) : '-';
  return `${name} `.padEnd(bytes, noise);
}

export class World implements IntakeSurroundings {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly server: RedisServer;
  readonly master: Master;
  readonly keyspace: Keyspace;
  readonly heldFiles: Disk = new Map();
  readonly hasVersions: boolean;
  readonly #plan: SavesPlan;
  readonly #story: Story;
  readonly #ledger: Ledger;
  readonly #webhookLedger: WebhookLedger;
  readonly #versionLedger: VersionLedger;
  readonly #instances: Instance[] = [];
  readonly #intakes: WebhookIntake[] = [];
  /** What nginx does with each unanswered webhook if its instance is killed. */
  readonly #openWebhooks = new Map<() => void, Instance>();
  readonly #faults = new Set<Fault>();
  readonly #outagesUntilMs = { 'redis-away': 0, 'replica-late': 0, 'archiver-away': 0, failover: 0 };
  #awaySinceMs = 0;
  #requests = 0;
  /** Events and requests that are still to come. */
  #due = 0;
  #starts = 0;
  #isHealthy = false;

  constructor(plan: SavesPlan, server: RedisServer, detail: Detail) {
    this.seed = plan.seed;
    this.scheduler = beginVirtualTime(plan.seed);
    this.server = server;
    this.keyspace = { prefix: 'saves:', partitions: plan.partitions, buckets: 4 };
    this.master = new Master(server, this.scheduler, this.keyspace);
    this.#plan = plan;
    this.#story = new Story(this.scheduler, detail);
    this.#ledger = new Ledger(this.#story);
    this.#webhookLedger = new WebhookLedger(this.#story, this.scheduler);
    this.#versionLedger = new VersionLedger(this.#story);
    this.hasVersions = plan.events.some(({ type }) => type === 'versions');
    for (let slot = 0; slot < plan.instances; slot++) this.#start(slot);
  }

  async play(): Promise<Story> {
    const isDone = (): boolean =>
      this.#due === 0 &&
      this.#ledger.isAllAnswered &&
      this.#versionLedger.isAllAnswered &&
      this.#openWebhooks.size === 0;
    await this.#archive();
    if (this.#plan.holding !== undefined) await this.scheduler.run(START_MS);
    for (const event of this.#plan.events) this.#after(event.atMs, () => this.#begin(event));
    await this.scheduler.run(MAX_RUN_MS, isDone);

    this.#story.note('the faults end');
    this.#faults.clear();
    this.#isHealthy = true;
    await this.master.relieve(Infinity);
    await this.scheduler.run(CALM_MS);
    const heldFile = (): string | undefined => this.heldFiles.keys().find((name) => name.startsWith('held/'));
    if (!(await this.scheduler.run(MAX_RUN_MS, () => heldFile() === undefined)))
      this.#story.violate('still held', `${heldFile()} stays beside a healthy Redis`);
    // Nothing may be left that holds up a sender.
    for (const instance of this.#instances.keys()) {
      for (const [i, sender] of SENDERS.entries()) {
        const plain = { bytes: 0, isRandom: false, hasKey: false, repeats: false };
        this.#send({ type: 'post', instance, sender, series: -1 - instance, count: 1, everyMs: 0, ...plain }, i);
      }
    }
    await this.scheduler.run(MAX_RUN_MS, isDone);
    const stored = await this.#ledger.check(this.server.client, this.keyspace, this.#webhookLedger.texts);
    this.#webhookLedger.check(stored, this.#story.counts.has('read:held fails'));
    await this.#versionLedger.check(this.server.client, this.keyspace);
    return this.#story;
  }

  latencyMsOf(_: string, isRedis: boolean): number {
    return (isRedis ? this.#plan : this.#plan.holding)?.latencyMs ?? 0;
  }

  redisSilenceMs(): number {
    const { nowMs } = this.scheduler;
    return nowMs < this.#outagesUntilMs['redis-away'] ? nowMs - this.#awaySinceMs : 0;
  }

  savesHeld({ item }: SaveRequest): void {
    this.#webhookLedger.savedHeld(nameIn(item.content.text));
  }

  memoryInfo(): string {
    return this.master.memoryInfo;
  }

  isReplicaLate(): boolean {
    return this.scheduler.nowMs <= Math.max(this.#outagesUntilMs['replica-late'], this.#outagesUntilMs.failover);
  }

  looked(instance: Instance): void {
    this.#ledger.offered(instance, this.master.freeBytes);
  }

  lockLost(): void {
    this.#story.count('lock lost');
  }

  committed(instance: Instance, { item }: SaveCommand, result: SaveResult): void {
    const name = nameIn(item.content.text);
    this.#story.count(`result ${result.kind}`);
    if (result.kind !== 'saved') this.#story.note(`${instance.name} commits ${name}: ${result.kind}`);
    this.#ledger.attempted(instance, name, result);
    this.#webhookLedger.attempted(name, result);
  }

  async arrive(call: Call): Promise<void> {
    const { actor } = call;
    const awayMs = this.#outagesUntilMs['redis-away'] - this.scheduler.nowMs;
    if (awayMs > 0 && call.isRedis) return actor.dropConnection(awayMs);
    const slot = this.#instances.findIndex((_, i) => this.#actorsIn(i).includes(actor));
    const fault = this.#takeFault(call, slot);
    if (fault === undefined) {
      if (call.kind === 'confirm' && !call.hasMetFault && this.isReplicaLate())
        return this.#delay(call, ACK_TIMEOUT_MS);
      return actor.answer(call, await this.#perform(call));
    }
    if (fault.fault === 'slow') return this.#delay(call, fault.forMs);
    if (fault.fault === 'late') this.#after(fault.forMs, () => this.#perform(call));
    if (fault.fault === 'unanswered' || fault.fault === 'killed') await this.#perform(call);
    if (fault.fault === 'killed') this.#start(slot);
    else if (call.isRedis) actor.dropConnection();
    else {
      this.#story.count(`${call.kind} fails`);
      call.result.reject(new FileError('unavailable', `the location cannot ${call.kind}`));
    }
  }

  #actorsIn(slot: number): Actor[] {
    const intake = this.#intakes[slot];
    return [...(this.#instances[slot]?.connections ?? []), ...(intake === undefined ? [] : [intake.files])];
  }

  #takeFault(call: Call, slot: number): Fault | undefined {
    const fault = this.#faults
      .values()
      .find(({ on, instance }) => on === call.kind && instance % this.#plan.instances === slot);
    if (fault === undefined) return undefined;
    this.#faults.delete(fault);
    this.#story.count(`fault ${fault.fault}`);
    this.#story.note(`${call.actor.name}: ${call.kind} is ${fault.fault}`);
    return fault;
  }

  /** The later calls of its connection to Redis wait behind it. */
  #delay(call: Call, ms: number): void {
    call.hasMetFault = true;
    if (call.isRedis) call.actor.pausedUntilMs = this.scheduler.nowMs + ms;
    call.actor.putOff(call, this.scheduler.nowMs + ms);
  }

  async #perform({ actor, kind, name, effect }: Call): Promise<PromiseSettledResult<unknown>> {
    const [outcome] = await Promise.allSettled([Promise.try(effect)]);
    const error = outcome.status === 'rejected' ? ` ${nameIn(`${(outcome.reason as Error).message} `)}` : '';
    const line = `${actor.name}: ${kind} ${name}${error}`;
    this.#story.count(`call ${kind}${error}`);
    this.#story.mark(line);
    if (this.#story.detail === 'all') this.#story.show(line);
    return outcome;
  }

  /** Kills the instance that was in this slot. */
  #start(slot: number): void {
    const { holding, deadlineMs } = this.#plan;
    for (const actor of this.#actorsIn(slot)) actor.isDead = true;
    this.#intakes[slot]?.holding.close();
    const instance = (this.#instances[slot] = new Instance(this, `i${this.#starts++}`));
    if (holding === undefined) return;
    this.#intakes[slot] = new WebhookIntake(this, instance, { ...holding, deadlineMs });
    void this.#intakes[slot].holding.prepare();
    for (const [passOn, { isDead }] of this.#openWebhooks)
      if (isDead && this.#openWebhooks.delete(passOn)) this.#after(1, passOn);
  }

  #after(ms: number, run: () => unknown): void {
    this.#due++;
    this.scheduler.after(ms, () => {
      this.#due--;
      return run();
    });
  }

  async #archive(): Promise<void> {
    if (this.#isHealthy) return;
    const { bytes, everyMs } = this.#plan.archiver;
    this.scheduler.after(everyMs, () => this.#archive());
    if (this.scheduler.nowMs >= this.#outagesUntilMs['archiver-away']) await this.master.relieve(bytes);
  }

  async #begin(event: PlanEvent): Promise<void> {
    this.#story.note(JSON.stringify(event));
    switch (event.type) {
      case 'post':
        for (let i = 0; i < event.count; i++) this.#after(i * event.everyMs, () => this.#send(event, i));
        return;
      case 'webhooks':
        for (let i = 0; i < event.count; i++) this.#after(i * event.everyMs, () => this.#sendWebhook(event, i));
        return;
      case 'versions':
        for (let i = 0; i < event.count; i++) {
          for (const [attempt, ms] of [0, ...event.retriesMs].entries())
            this.#after(i * event.everyMs + ms, () => this.#sendVersion(event, i, attempt));
        }
        return;
      case 'failover':
        return this.#failOver(event.forMs);
      case 'fault':
        return void this.#faults.add(event);
      case 'fill':
        this.master.freeBytes = -event.beyondBytes;
        return;
      case 'flush-scripts':
        return void (await this.server.client.script('FLUSH'));
      default:
        if (event.type === 'redis-away' && this.redisSilenceMs() === 0) this.#awaySinceMs = this.scheduler.nowMs;
        this.#outagesUntilMs[event.type] = this.scheduler.nowMs + event.forMs;
        this.#story.count(event.type);
    }
  }

  async #failOver(afterMs: number): Promise<void> {
    if (this.scheduler.nowMs <= this.#outagesUntilMs.failover) return;
    const replica = await this.master.replicated();
    this.#outagesUntilMs.failover = this.scheduler.nowMs + afterMs;
    this.#after(afterMs, async () => {
      this.#story.note('a replica takes over');
      this.#story.count('failover');
      await this.master.promote(replica);
      for (const { connections } of this.#instances) for (const actor of connections) actor.dropConnection();
    });
  }

  #sendWebhook(event: Webhooks, i: number, attemptId = `r${this.#requests++}`): void {
    const slot = event.instance % this.#plan.instances;
    const [instance, intake, sentMs] = [
      this.#instances[slot] as Instance,
      this.#intakes[slot] as WebhookIntake,
      this.scheduler.nowMs,
    ];
    const texts = Array.from({ length: event.events }, (_, n) => textOf(event, i * event.events + n));
    const answered = this.#webhookLedger.asked({ source: event.sender, instance: instance.name, texts });
    const atNext = { ...event, instance: slot + 1 };
    const passOn = (): void => {
      this.#story.count('webhook passed on');
      this.#sendWebhook(atNext, i, attemptId);
    };
    this.#openWebhooks.set(passOn, instance);
    const end = (result: readonly string[] | 'held' | Error): void => {
      if (!this.#openWebhooks.delete(passOn)) return;
      answered(result, this.redisSilenceMs());
      const [hasFailed, tookMs] = [result instanceof Error, Math.round(this.scheduler.nowMs - sentMs)];
      if (result instanceof Error && !(result instanceof ServiceFailure)) this.#story.violate('error', result.message);
      if ((hasFailed || tookMs > MAX_WEBHOOK_MS) && this.#hasLocationWorked())
        this.#story.violate('not held', `${nameIn(texts[0] ?? '')} was not acknowledged within ${tookMs} ms`);
      if (hasFailed && event.repeats) this.#after(200, () => this.#sendWebhook({ ...atNext, repeats: false }, i));
    };
    intake.receive(event.sender, texts, attemptId).then(end, end);
  }

  #hasLocationWorked(): boolean {
    return this.#plan.events.every((event) => event.type !== 'fault' || !event.on.endsWith(':held'));
  }

  #send(post: Post, i: number): void {
    const { sender, hasKey } = post;
    const instance = this.#instances[post.instance % this.#plan.instances] as Instance;
    const text = textOf(post, i);
    const name = nameIn(text);
    const item: NewItem = { content: { kind: 'string', text }, details: NO_DETAILS };
    const token = requestToken({ source: sender, idempotencyKey: hasKey ? name : undefined });
    const neededBytes = compressed(item.content).length + CALL_BYTES;
    const answered = this.#ledger.asked({ instance, sender, name, text, token: token.token, hasKey, neededBytes });
    const deadlineMs = this.scheduler.nowMs + this.#plan.deadlineMs;
    const request = { identity: identityOf(item, sender), item, source: sender, sender, ...token, deadlineMs };
    instance.queue.submit(request, (result) => {
      if (instance.isDead) return;
      const kind = answered(result);
      if ('item' in result) return;
      if (this.#isHealthy) this.#story.violate('refused', `${name} got ${kind} from a healthy service`);
      if (kind === 'storage-full' && !hasKey && this.#hasArchiverWorked())
        this.#story.violate('refused', `${name} got ${kind} while the archiver was making room`);
      if (post.repeats) this.#after(200, () => this.#send({ ...post, instance: post.instance + 1, repeats: false }, i));
    });
  }

  #sendVersion({ object, series, contents, instance: slot }: Versions, i: number, attempt: number): void {
    const instance = this.#instances[(slot + attempt) % this.#plan.instances] as Instance;
    const text = `price-${(series + i) % contents} `;
    const item: NewItem = { content: { kind: 'string', text }, details: { versionOf: object } };
    const token = requestToken({ source: PARTNER, idempotencyKey: `${series}.${i}` });
    const answered = this.#versionLedger.asked({ instance, object, text, token: token.token });
    const deadlineMs = this.scheduler.nowMs + this.#plan.deadlineMs;
    const request = { identity: identityOf(item, PARTNER), item, source: PARTNER, sender: PARTNER, deadlineMs };
    instance.queue.submit({ ...request, ...token }, (result) => instance.isDead || answered(result));
  }

  #hasArchiverWorked(): boolean {
    const { events } = this.#plan;
    // A replica that takes over has seen no archiver since it was cut off.
    const unseenMs = Math.max(0, ...events.map((event) => (event.type === 'failover' ? event.forMs : 0)));
    return events.every((event) => event.type !== 'archiver-away' || unseenMs + event.forMs < MUST_WAIT_MS);
  }
}
