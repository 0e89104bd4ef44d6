// Saves the notices and heartbeats that are due. It does nothing unless a subscription names them.
import { randomUUID } from 'node:crypto';
import { identityOf, type NewItem } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { type ItemPosition, parseItemId } from '../../model/log-id.ts';
import { requestToken } from '../../model/request-token.ts';
import type { SaveRequest, StoredOutcome } from '../../model/save.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import { redisAway } from '../status/problems.ts';
import type { Problem } from '../status/report.ts';
import { wants } from '../delivery/selection.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { withTimeout } from '../../lib/timeout.ts';
import { bestOrigin, isLoopbackOrigin } from './console-origin.ts';
import type { Ending, Gone } from './endings.ts';
import { EMPTY_LEDGER, goneIn, keyOf, type Ledger, nextLedger, type Outgoing, type Round } from './ledger.ts';
import { HEARTBEAT, itemOf, NOTICES, noticeOf, type Outage } from './notice.ts';

export const ROUND_MS = 15_000;
const HEARTBEAT_MS = 300_000;
/** Longer than a save may take by default. */
const ROUND_LIMIT_MS = 25_000;
/** So that the next round of the same instance finds the turn free. */
const TURN_SHARE = 0.9;

const isAhead = (endMs: number | null | undefined): boolean => (endMs ?? 0) > Date.now();
const tooLate = () => new ServiceFailure('store-unavailable', 'Redis did not answer in time');

/** All methods throw `ServiceFailure`. `names` are the subscriptions that keep the ledger. */
export interface NoticeStore {
  /** Whether no other instance has had the turn within this time. It only saves work. */
  takeTurn(forMs: number): Promise<boolean>;
  /** `text` is empty at first. Null until the store knows one of the subscriptions. */
  read(names: readonly string[]): Promise<{ readonly version: number; readonly text: string } | null>;
  /** Writes the version after this one. False if somebody else has. */
  write(names: readonly string[], version: number, text: string): Promise<boolean>;
  /** Leaves a saved item out of the counts of items and backlogs. Repeating it is safe. */
  exclude(position: ItemPosition): Promise<void>;
}

type Look = { readonly problems: readonly Problem[]; readonly endingOf: (gone: Gone) => Promise<Ending> };
const NO_LOOK: Look = { problems: [], endingOf: async () => null };

export type ReporterDeps = {
  readonly store: NoticeStore;
  readonly subscriptionConfigs: () => ReadonlyMap<string, SubscriptionConfig>;
  /** The subscriptions that a person has paused, each with the end in ms since 1970, if it has one. Needs no store. */
  readonly pauses?: () => ReadonlyMap<string, number | null>;
  /** The problems of all instances, and how others have ended. Null during a shutdown. Throws unless Redis has answered. */
  readonly look: () => Promise<Look | null>;
  /** Those that this instance knows without Redis. Rejections count from this time. */
  readonly ownProblems: (sinceMs: number) => readonly Problem[];
  readonly canSave: () => boolean;
  /** What to report while Redis does not respond. */
  readonly unavailable: () => Problem;
  /** Whether another site is the active one. That it saves nothing is then no outage. */
  readonly isPassive?: () => boolean;
  readonly save: (request: Omit<SaveRequest, 'deadlineMs'>) => Promise<StoredOutcome>;
  /** PUBLIC_URL. If it is set, all links begin with it. */
  readonly publicUrl?: string | undefined;
  /** From ALLOWED_HOSTS. */
  readonly consoleOrigin: string | null;
  readonly onFailure: (error: Error) => void;
  readonly intervalMs: number;
};

export class Reporter {
  readonly #deps: ReporterDeps;
  readonly #rounds: PollLoop;
  /** As last read or written. */
  #ledger = EMPTY_LEDGER;
  #savedHeld: Round['savedHeld'] = null;
  /** The addresses of the last request of an operator, until it is stored, and of a push worker on this machine. */
  #operatorOrigin: string | null = null;
  #localOrigin: string | null = null;
  /** Why the last round has left notices unsaved. */
  #failure: 'away' | 'full' | null = null;
  /** When the last round began that had no failure, since 1970. */
  #soundMs = Date.now();

  constructor(deps: ReporterDeps) {
    this.#deps = deps;
    this.#rounds = new PollLoop(() => this.#tick(), deps.intervalMs);
  }

  stop(): void {
    this.#rounds.close();
  }

  /** `sinceMs`: when the oldest one arrived. */
  savedHeld(webhooks: number, sinceMs: number): void {
    if (this.#subscribedTo(NOTICES).length === 0) return;
    const known = this.#savedHeld ?? { webhooks: 0, sinceMs };
    this.#savedHeld = { webhooks: known.webhooks + webhooks, sinceMs: known.sinceMs };
    void this.#rounds.now();
  }

  reachedAt(origin: string | null, by: 'operator' | 'push'): void {
    if (origin === null) return;
    if (by === 'push') this.#localOrigin = isLoopbackOrigin(origin) ? origin : null;
    else if (origin !== this.#ledger.consoleOrigin) this.#operatorOrigin = origin;
  }

  outage(): Outage {
    const ends = this.#subscribedTo(NOTICES).flatMap(({ name }) => {
      const endMs = this.#deps.pauses?.().get(name) ?? 0;
      return endMs > Date.now() ? [[name, new Date(endMs).toISOString()] as const] : [];
    });
    return { ...this.#outage(), ...(ends.length > 0 && { mutedUntil: Object.fromEntries(ends) }) };
  }

  #outage(): Outage {
    const consoleOrigin = this.#consoleOrigin;
    if (this.#deps.isPassive?.() === true) return { problems: [], consoleOrigin, isPassive: true };
    if (this.#deps.canSave() && this.#failure === null) return { problems: [], consoleOrigin };
    const { open, outbox } = this.#ledger;
    const isTold = (one: Problem): boolean =>
      open[keyOf(one)]?.toldDay !== undefined &&
      !outbox.some(({ notice }) => notice.kind === one.kind && notice.name === one.name);
    const untold = this.#deps.ownProblems(this.#soundMs - 4 * this.#deps.intervalMs).filter((one) => !isTold(one));
    const cause = this.#failure === 'full' ? redisAway(true) : this.#deps.unavailable();
    return { problems: [cause, ...untold], consoleOrigin };
  }

  /** Saves a harmless notice. Null if no subscription would get it. Throws `ServiceFailure`. */
  async test(): Promise<{ readonly id: string; readonly subscriptions: string[] } | null> {
    const text = 'This is a test. Notices about problems of the service arrive here.';
    const subject = { kind: 'test', name: null, sinceMs: Date.now(), text, path: '/console/overview' } as const;
    const notice = noticeOf(subject, 'open', this.#consoleOrigin);
    const item = itemOf(notice, `test:${randomUUID()}`);
    const asSaved = { ...item, id: '', source: NOTICES, createdAt: notice.since };
    const subscriptions = this.#subscribedTo(NOTICES).filter((one) => wants(one, asSaved));
    if (subscriptions.length === 0) return null;
    return { id: await this.#save(item, NOTICES), subscriptions: subscriptions.map(({ name }) => name) };
  }

  get #consoleOrigin(): string | null {
    const { publicUrl, consoleOrigin } = this.#deps;
    return publicUrl ?? bestOrigin(this.#operatorOrigin, this.#ledger.consoleOrigin, consoleOrigin, this.#localOrigin);
  }

  #subscribedTo(source: string): SubscriptionConfig[] {
    return [...this.#deps.subscriptionConfigs().values()].filter(({ sources }) => sources?.includes(source) === true);
  }

  /** Whether a pause with an end keeps all notices from everybody. One without an end only lets them wait. */
  #isMuted(listeners: readonly string[]): boolean {
    const ends = listeners.map((name) => this.#deps.pauses?.().get(name));
    return ends.some(isAhead) && ends.every((endMs) => endMs === null || isAhead(endMs));
  }

  async #tick(): Promise<void> {
    const [listeners = [], monitors = []] = [NOTICES, HEARTBEAT].map((source) =>
      this.#subscribedTo(source).map(({ name }) => name),
    );
    if (listeners.length + monitors.length === 0) this.#failure = null;
    if (listeners.length + monitors.length === 0 || !this.#deps.canSave()) return;
    const startedMs = Date.now();
    try {
      await withTimeout(this.#round(listeners, monitors), ROUND_LIMIT_MS, tooLate);
      if (this.#failure === null) this.#soundMs = startedMs;
    } catch (error) {
      if (this.#failure === null && !this.#rounds.isClosed) this.#deps.onFailure(error as Error);
      this.#failure = error instanceof ServiceFailure && error.code === 'storage-full' ? 'full' : 'away';
    }
  }

  async #round(listeners: readonly string[], monitors: readonly string[]): Promise<void> {
    const { store, intervalMs } = this.#deps;
    const names = [...listeners, ...monitors];
    const isOurs = (await store.takeTurn(TURN_SHARE * intervalMs)) || this.#savedHeld !== null;
    const look = isOurs && listeners.length > 0 ? await this.#deps.look() : NO_LOOK;
    const stored = await store.read(names);
    if (stored === null || look === null) return;
    let { version, text } = stored;
    this.#ledger = { ...EMPTY_LEDGER, ...(text !== '' && (JSON.parse(text) as Partial<Ledger>)) };
    const write = async (next: Ledger): Promise<boolean> => {
      const nextText = JSON.stringify(next);
      if (nextText !== text && !(await store.write(names, version++, nextText))) return false;
      [this.#ledger, text] = [next, nextText];
      return true;
    };
    const flush = async (): Promise<boolean> => {
      for (const { notice, dedupKey } of this.#ledger.outbox)
        await this.#save(itemOf(notice, dedupKey), notice.kind === 'heartbeat' ? HEARTBEAT : NOTICES);
      return write({ ...this.#ledger, outbox: [] });
    };

    if (!isOurs) {
      // The instance that has the turn cannot save them, or is about to.
      this.#failure = this.#ledger.outbox.length === 0 ? null : (this.#failure ?? 'away');
      if (this.#operatorOrigin !== null && (await write({ ...this.#ledger, consoleOrigin: this.#consoleOrigin })))
        this.#operatorOrigin = null;
      return;
    }
    // First, so that the outbox cannot grow while nothing is saved.
    if (this.#ledger.outbox.length > 0 && !(await flush())) return;
    const { problems, endingOf } = look;
    const gone = goneIn(this.#ledger, problems);
    const endings = new Map(await Promise.all(gone.map(async (one) => [keyOf(one), await endingOf(one)] as const)));
    const [savedHeld, nowMs] = [this.#savedHeld, Date.now()];
    const before = { ...this.#ledger, consoleOrigin: this.#consoleOrigin };
    const round = { problems, endings, savedHeld, listeners, nowMs, isMuted: this.#isMuted(listeners) };
    const next = listeners.length === 0 ? before : nextLedger(before, round);
    if (!(await write(monitors.length === 0 ? next : withHeartbeat(next, nowMs)))) return;
    this.#operatorOrigin = null;
    const left = (this.#savedHeld?.webhooks ?? 0) - (savedHeld?.webhooks ?? 0);
    this.#savedHeld = left > 0 ? { webhooks: left, sinceMs: nowMs } : null;
    await flush();
    this.#failure = null;
  }

  /** Returns the id of the item. */
  async #save(item: NewItem, source: string): Promise<string> {
    const identity = identityOf(item, source);
    const outcome = await this.#deps.save({ identity, item, source, ...requestToken({ source }) });
    const position = parseItemId(outcome.item.id);
    if (position !== null) await this.#deps.store.exclude(position);
    return outcome.item.id;
  }
}

function withHeartbeat(ledger: Ledger, nowMs: number): Ledger {
  const beat = Math.floor(nowMs / HEARTBEAT_MS);
  if (beat === ledger.beat) return ledger;
  const text = 'The service saves and delivers.';
  const subject = { kind: 'heartbeat', name: null, sinceMs: nowMs, text, path: '/console/overview' } as const;
  const outgoing: Outgoing = { notice: noticeOf(subject, 'open', ledger.consoleOrigin), dedupKey: String(beat) };
  return { ...ledger, beat, outbox: [...ledger.outbox, outgoing] };
}
