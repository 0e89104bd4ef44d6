// One item that is being saved, with all requests that wait for it.
import { randomUUID } from 'node:crypto';
import { contentDiffersSoon, type Identity, type NewItem } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { expiredItemAt, itemAt } from '../../model/item.ts';
import { formatItemId, type ItemPosition, type LogId } from '../../model/log-id.ts';
import type { Requester, SaveCommand, SaveResult, VersionRequest } from '../../model/ports.ts';
import { isRepeatable } from '../../model/request-token.ts';
import {
  type SaveOutcome,
  type SaveRequest,
  type SaveStep,
  senderOf,
  type Upload,
  type Waiter,
} from '../../model/save.ts';

type Waiting = { readonly request: SaveRequest; readonly waiter: Waiter };
/** Called before each response. Returns true if it takes the waiter over. */
type OnAnswer = (request: SaveRequest, result: SaveOutcome | Error, waiter: Waiter) => boolean;

/** The results that answer requests. */
type Decision = Extract<SaveResult, { kind: 'saved' | 'duplicate' | 'key_reused' }>;

// Limits the size of a command. Further requesters go into the next one.
const MAX_REQUESTERS = 64;

type Unknown = Extract<SaveResult, { kind: 'unknown' }>;

const NOT_SENT = { failure: 'store-unavailable', detail: 'the deadline passed before the save could be sent' } as const;

/** See `Upload`. */
export const newAttempt = (): string => randomUUID().slice(-12);

export class PendingSave {
  readonly identity: Identity;
  /** Of its first request. */
  readonly sender: string;
  /** Later saves have higher numbers. */
  readonly arrival: number;
  readonly #onAnswer: OnAnswer;
  #step: SaveStep = 'queue';
  #waiting: Waiting[];
  /** When another instance was first found to save the item. */
  #busySinceMs: number | null = null;
  /** The last commit without a result. If the store has one of our tokens, such a commit saved the item. */
  #unknown: Unknown | null = null;
  /** The store was last found full, and freeing memory. That needs no operator, so it counts as an overload. */
  #lacksMemory = false;
  /** In the last command. */
  #requesters: readonly Requester[] = [];
  /** A request got `saved`. Later requests with the same token get `replayed`. */
  #isAnsweredAsSaved = false;
  /** For a version, see `VersionRequest`. */
  #upload: Upload | undefined;
  #examined: LogId | undefined;

  constructor(request: SaveRequest, waiter: Waiter, onAnswer: OnAnswer, arrival = 0) {
    this.identity = request.identity;
    this.sender = senderOf(request);
    this.arrival = arrival;
    this.#onAnswer = onAnswer;
    this.#waiting = [{ request, waiter }];
  }

  /** The size of the next command's item. A text counts in characters, because counting its bytes takes time. */
  get contentLength(): number {
    const item = this.#waiting[0]?.request.item;
    if (item === undefined) return 0;
    const { content, original } = item;
    const [before = '', after = ''] = original?.around ?? [];
    return (content.bytes ?? content.text).length + (original?.body?.length ?? before.length + after.length);
  }

  get isWaitingForMemory(): boolean {
    return this.#lacksMemory && this.#step !== 'commit';
  }

  /** Also for a save that was not sent, because earlier ones of its sender wait. */
  waitForMemory(): void {
    this.#lacksMemory = true;
    if (this.#step !== 'retry') this.enter('retry');
  }

  /** Records the step in the traces of all requests. The save queue decides when it begins. */
  enter(step: SaveStep): void {
    this.#step = step;
    for (const { request } of this.#waiting) request.trace?.enter(step);
  }

  /** Adds another request for the same item. */
  join(request: SaveRequest, waiter: Waiter): void {
    request.trace?.enter('join');
    this.#waiting.push({ request, waiter });
  }

  /**
   * The command for the next commit. Each idempotency key is a requester, so that the store remembers it. All other requests
   * share one. Requests with another content than the first get none, because the store would save the wrong content in
   * their name.
   */
  command(): SaveCommand {
    const [first] = this.#waiting;
    if (first === undefined) throw new Error('no request waits for this save');
    const { item } = first.request;
    const requesters: Requester[] = [];
    for (const { request } of this.#waiting) {
      const { token, source } = request;
      const isIdempotencyKey = request.tokenKind === 'key';
      const hasRequester = requesters.some((requester) =>
        isIdempotencyKey ? requester.token === token : !requester.isIdempotencyKey,
      );
      if (hasRequester || requesters.length === MAX_REQUESTERS || !isStoredAlike(request.item, item)) continue;
      requesters.push({ token, isIdempotencyKey, source });
    }
    this.#requesters = requesters;
    const { identity } = this;
    if (identity.versionMark === undefined) return { identity, item, requesters };
    return { identity, item, requesters, version: this.#versionOf(first.request) };
  }

  /** No other request joins the save of a version. */
  #versionOf(request: SaveRequest): VersionRequest {
    const { upload, token, tokenKind, eventToken, item, arrivedMs = item.original?.receivedMs } = request;
    if (eventToken !== undefined) {
      // The proxy's retry and the held copy of a webhook are the same attempt, of which another instance may have saved one.
      const delivery = { token: eventToken, attempt: token + (upload?.attempt ?? ''), line: 0, wantsOnlyId: false };
      return { upload: delivery, tokenKind: 'event', mayBeSaved: true, arrivedMs, examined: this.#examined };
    }
    this.#upload ??= upload ?? { token, attempt: newAttempt(), line: 0, wantsOnlyId: false };
    return { upload: this.#upload, tokenKind, mayBeSaved: this.#unknown !== null, arrivedMs, examined: this.#examined };
  }

  /**
   * Applies the result of the commit that began at `sentMs`, and answers the requests that it decides. Returns the next step;
   * null if no request is left.
   */
  settle(result: SaveResult | Error, sentMs: number, nowMs: number, maxBusyMs: number): SaveStep | null {
    if (result instanceof Error) return this.#answerAll(result);
    this.#lacksMemory = result.kind === 'freeing_memory';
    switch (result.kind) {
      case 'saved':
      case 'duplicate':
      case 'key_reused':
        return this.#answer(result);
      case 'erased':
        return this.#answerErased(result.position);
      case 'busy':
        // The time since `sentMs` does not count, because this process may have been paused.
        this.#busySinceMs ??= sentMs;
        return sentMs - this.#busySinceMs < maxBusyMs ? this.#pause('busy', nowMs) : this.#giveUp();
      case 'contested':
        return this.#answerAll(new Error('no layer of the store has decided about a contested version'));
      case 'postponed':
        this.#examined = result.examined ?? this.#examined;
        return this.expire(nowMs) ? null : 'queue';
      case 'unknown':
        this.#unknown = result;
        return this.#pause('retry', nowMs);
      case 'freeing_memory':
        return this.#pause('retry', nowMs);
      case 'full':
        return this.#answerAll(this.#withoutMemory('storage-full'));
      case 'damaged':
        return this.#answerAll(
          new Error(`the index names item ${formatItemId(result.position)}, which the log does not have`),
        );
    }
  }

  /** Rejects requests after their deadline. Returns whether no request is left. */
  expire(nowMs: number): boolean {
    const isExpired = ({ request }: Waiting): boolean =>
      request.deadlineMs <= nowMs || request.isWithdrawn?.() === true;
    if (this.#waiting.some(isExpired)) {
      const { failure, detail } = this.#unknown ?? NOT_SENT;
      const expired = this.#waiting.filter(isExpired);
      this.#waiting = this.#waiting.filter((one) => !isExpired(one));
      for (const one of expired) {
        this.#respond(one, this.#lacksMemory ? this.#withoutMemory('overloaded') : new ServiceFailure(failure, detail));
      }
    }
    return this.#waiting.length === 0;
  }

  #pause(step: 'busy' | 'retry', nowMs: number): SaveStep | null {
    if (this.expire(nowMs)) return null;
    this.enter(step);
    return step;
  }

  /** Requests that arrived during the commit may need another one. */
  #answer(decision: Decision): SaveStep | null {
    for (const one of this.#waiting.splice(0)) {
      const outcome = this.#outcomeOf(one.request, decision);
      if (outcome === 'undecided') this.#waiting.push(one);
      else if (!(outcome instanceof Promise)) this.#respond(one, outcome);
      else void outcome.catch((error: Error) => error).then((compared) => this.#respond(one, compared));
    }
    return this.#rest();
  }

  /** Only the first request, whose item was in the command. The others may have arrived after the erasure. */
  #answerErased(position: ItemPosition): SaveStep | null {
    for (const first of this.#waiting.splice(0, 1))
      this.#respond(first, { kind: 'duplicate', item: expiredItemAt(position), isErased: true });
    return this.#rest();
  }

  /** Another instance took too long. */
  #giveUp(): SaveStep | null {
    this.#busySinceMs = null;
    return this.#answerAll({ kind: 'busy' });
  }

  #answerAll(result: SaveOutcome | Error): SaveStep | null {
    for (const one of this.#waiting.splice(0)) this.#respond(one, result);
    return this.#rest();
  }

  /** A waiter can send the same item again while it gets its response. */
  #rest(): SaveStep | null {
    return this.#waiting.length === 0 ? null : 'queue';
  }

  /** After an unknown result, the item may exist, so the error must not say that nothing was saved. */
  #withoutMemory(code: 'storage-full' | 'overloaded'): ServiceFailure {
    return new ServiceFailure(this.#unknown === null ? code : 'not-replicated', 'Redis is full');
  }

  #respond({ request, waiter }: Waiting, result: SaveOutcome | Error): void {
    if (!this.#onAnswer(request, result, waiter)) waiter(result);
  }

  /** `undecided`: the request needs another commit. A promise: large contents are being compared. */
  #outcomeOf(request: SaveRequest, decision: Decision): SaveOutcome | Promise<SaveOutcome> | Error | 'undecided' {
    const { token, formerToken, tokenKind, item: sent } = request;
    // A request without an idempotency key need not be a requester: if another request saved the item, this one is a duplicate.
    const mustBeRequester = tokenKind === 'key' || decision.kind === 'key_reused';
    if (mustBeRequester && !this.#requesters.some((requester) => requester.token === token)) return 'undecided';
    if (decision.kind === 'key_reused' || decision.reused.includes(token)) return { kind: 'key_reused' };
    if (decision.unrecorded.includes(token)) return this.#withoutMemory('storage-full');
    const outdated = decision.isOutdated && ({ contentDiffers: true, isOutdated: true } as const);
    if (decision.item === null) return { kind: 'duplicate', item: expiredItemAt(decision.position), ...outdated };
    const item = itemAt(decision.position, decision.item, decision.source);
    if (outdated) return { kind: 'duplicate', item, ...outdated };
    if (token !== decision.token && formerToken !== decision.token) {
      return whenCompared(sent, item, (contentDiffers) => ({ kind: 'duplicate', item, contentDiffers }));
    }
    // An idempotency key may match an earlier request. Other tokens belong to this one.
    const isOurs = decision.kind === 'saved' || (this.#unknown !== null && !isRepeatable(tokenKind));
    const isNew = isOurs && !this.#isAnsweredAsSaved;
    this.#isAnsweredAsSaved ||= isNew;
    if (isNew) return { kind: 'saved', item };
    return whenCompared(sent, item, (differs) => ({
      kind: 'replayed',
      item,
      ...(differs && { contentDiffers: true }),
    }));
  }
}

function whenCompared(
  sent: NewItem,
  saved: NewItem,
  outcomeOf: (contentDiffers: boolean | undefined) => SaveOutcome,
): SaveOutcome | Promise<SaveOutcome> {
  const differs = contentDiffersSoon(sent, saved);
  return differs instanceof Promise ? differs.then(outcomeOf) : outcomeOf(differs);
}

/** Whether two items with the same identity are also stored alike. */
const isStoredAlike = (a: NewItem, b: NewItem): boolean =>
  a === b ||
  (a.content.text === b.content.text &&
    a.content.kind === b.content.kind &&
    JSON.stringify(a.details) === JSON.stringify(b.details));
