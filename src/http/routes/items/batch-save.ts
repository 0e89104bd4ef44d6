// Saves the items of one batch or stream independently.
import { oldFormsIn } from '../../../features/old-digests/forms.ts';
import type { FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { MAX_WEBHOOK_ITEMS } from '../../../model/body/json-lines.ts';
import {
  formInSlices,
  type Identity,
  identityOf,
  identityOfEvent,
  lengthOf,
  type NewItem,
  prepareIdentity,
} from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import type { Item } from '../../../model/item.ts';
import { prepareOriginal, withPoster } from '../../../model/original.ts';
import { eventTokenOf, itemTokens } from '../../../model/request-token.ts';
import type { Upload, Waiter } from '../../../model/save.ts';
import { inSpace } from '../../../model/space.ts';
import type { SaveMetricOutcome } from '../../../lib/observability/metrics.ts';
import { yieldIfDue, inSlices, type Steps } from '../../../lib/slices.ts';
import { importedItem, importedList } from '../../../features/sources/imported-item.ts';
import { insteadOf } from '../../../features/sources/same-event.ts';
import type { Source } from '../../../features/sources/source-file.ts';
import type { WebhookItem } from '../../../features/sources/webhook-items.ts';
import { senderOfClient } from '../../admission/overload/senders.ts';
import { hasRandomKey, type Preferences } from '../../server/request/prefer.ts';
import { toProblem } from '../../server/response/error-handler.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { eventsToSave, formToSave } from '../../../features/old-digests/lookups.ts';
import { newAttempt } from '../../../features/items/pending-save.ts';
import { PART_EVENTS } from '../../../features/intake/save-each.ts';
import {
  type BatchResult,
  effectOf,
  failureResult,
  type ImportReport,
  isChange,
  type ItemOutcome,
  listResult,
  resultOf,
} from './batch-result.ts';
import type { BatchStatus } from './batch-status.ts';
import { checkedBySchema } from './client-schema.ts';
import { exportedArrivalMs } from './exported-item.ts';
import { foreseen } from './foreseen.ts';
import { invalid, type LineFormat, type SentItem } from './item-body.ts';
import { readRequestIds, rejectIfNew, submitItem, unsavedProblem, visibleTo } from './save-request.ts';
import { keptLengthOf, ShownOriginals } from './shown-originals.ts';
import { shownOutcome } from '../../../features/sources/shown-item.ts';
import type { BatchCounts } from '../../server/request-log.ts';
import type { ItemRouteDeps } from './deps.ts';

/** What an import adds to a stream. */
export type Importing = {
  readonly isDryRun: boolean;
  readonly noDelivery: boolean;
  readonly lines: LineFormat;
  readonly reportOn: (item: Item) => Steps<ImportReport>;
};

export type BatchSaveOptions = {
  readonly mode: 'batch' | 'stream';
  readonly form: Preferences;
  /** The number of the request's first item, see `itemTokens`. */
  readonly first: number;
  /** The webhook source whose events these items are; null if they belong to the client. */
  readonly events: Source | null;
  readonly importing?: Importing | undefined;
  readonly status: BatchStatus;
};

const COUNTED_AS: Partial<Record<SaveMetricOutcome, 'saved' | 'replayed' | 'duplicates'>> = {
  saved: 'saved',
  replayed: 'replayed',
  duplicate: 'duplicates',
};

/** Keeps the tokens of the events of a list apart from those of other lines. */
const NUMBERS_PER_EVENT = 2 ** 32;

/** The tokens of versions say which came first, so all events of a line are before the next line. */
const inOrderOfArrival = (number: number): number =>
  (number % NUMBERS_PER_EVENT) * MAX_WEBHOOK_ITEMS + Math.floor(number / NUMBERS_PER_EVENT);

const LARGE_EVENT_LENGTH = 65_536;

type Outcome = (ItemOutcome & { readonly report?: ImportReport }) | Error;
type Read<T> = (one: T) => Promise<SentItem>;

/** Lookups in place of saves, of all requests. Each can bring a large original. */
const lookups = pLimit(64);

export class BatchSave {
  readonly counts: { -readonly [Name in keyof BatchCounts]: BatchCounts[Name] } = {
    saved: 0,
    replayed: 0,
    duplicates: 0,
    failed: 0,
  };
  /** The first unexpected error, for the log line. */
  bug: Error | null = null;
  /** Whether an item of a stream waits because its client is over the rate limit. */
  isDelayed = false;
  readonly #deps: ItemRouteDeps;
  readonly #request: FastifyRequest;
  readonly #options: BatchSaveOptions;
  readonly #source: string;
  readonly #sender: string;
  readonly #tokenOf: ReturnType<typeof itemTokens>;
  #nextNumber: number;
  #upload: Omit<Upload, 'line'> | undefined;
  /** Items are read one after the other, so that they keep their order although each can pause. */
  readonly #unread: (() => Promise<void>)[] = [];
  /** The events of lists, which must not flood the save queue. */
  readonly #unsaved: Promise<BatchResult>[] = [];
  readonly #originals = new ShownOriginals();
  /** The number of occurrences of each item in a batch. */
  readonly #times = new Map<string, number>();

  /** Throws a `bad-request` problem if the Idempotency-Key is invalid. */
  constructor(request: FastifyRequest, deps: ItemRouteDeps, options: BatchSaveOptions) {
    this.#request = request;
    this.#deps = deps;
    this.#options = options;
    const ids = readRequestIds(request, deps);
    const { events, first } = options;
    this.#source = events === null ? ids.source : inSpace(events.space, events.name);
    // A stream keeps the queue filled, and must not stop the other requests of its client.
    this.#sender = `${senderOfClient(request).key}${options.mode === 'stream' ? ' stream' : ''}`;
    this.#tokenOf = itemTokens({ ...ids, isKeyRandom: hasRandomKey(request.headers) });
    this.#nextNumber = first;
    if (options.form.changes) Object.assign(this.counts, { new: 0, changed: 0, unchanged: 0, outdated: 0 });
  }

  /** Saves the next items, and resolves with their results. `read` returns an item or throws its problem. */
  save<T>(sent: Iterable<T>, read: Read<T>): Promise<readonly BatchResult[]> {
    const { rateLimit, clients } = this.#deps;
    const { events, importing } = this.#options;
    const { promise, resolve } = Promise.withResolvers<readonly BatchResult[]>();
    const results: BatchResult[] = [];
    const first = this.#nextNumber;
    // This loop counts as one.
    let running = 1;
    const finish = (): void => {
      if (--running > 0) return;
      if (events === null && importing?.isDryRun !== true) clients.answered(this.#request, results);
      resolve(results);
    };
    for (const one of sent) {
      running++;
      const number = this.#nextNumber++;
      const answer = (result: BatchResult): void => {
        results[number - first] = result;
        finish();
      };
      const begin = (): Promise<void> => this.#begin(one, read, number, answer);
      const waitMs = rateLimit?.charge(this.#request) ?? 0;
      // Slow down streams. A batch is charged afterwards.
      this.isDelayed = waitMs > 0 && this.#options.mode === 'stream';
      const pause = this.isDelayed ? rateLimit?.pause(waitMs) : undefined;
      // Timers can end out of order, and the versions of an object must not.
      this.#inOrder(pause === undefined ? begin : () => pause.then(begin));
    }
    finish();
    return promise;
  }

  #inOrder(begin: () => Promise<void>): void {
    if (this.#unread.push(begin) === 1) void this.#beginAll();
  }

  async #beginAll(): Promise<void> {
    for (let begin; (begin = this.#unread[0]) !== undefined; this.#unread.shift()) {
      const pause = yieldIfDue();
      if (pause !== undefined) await pause;
      await begin();
    }
  }

  /** Resolves when the item is submitted. Never rejects. */
  async #begin<T>(one: T, read: Read<T>, number: number, answer: (result: BatchResult) => void): Promise<void> {
    const { events, importing } = this.#options;
    const waiter = (outcome: Outcome): void => answer(this.#resultOf(outcome));
    try {
      if (this.#deps.keys?.isStillValid(this.#request.caller) === false)
        throw new ProblemError('unauthorized', 'this API key is no longer valid');
      const item = this.#checked(await read(one), number);
      if (events !== null && item.problem !== undefined) throw item.problem;
      if (events?.items && importing !== undefined) return await this.#split(item, events, number, answer);
      if (events !== null) return await this.#submitEvent(await this.#imported(events, item), number, waiter);
      const { source = this.#source } = item;
      await prepareIdentity(item, source);
      await prepareOriginal(item);
      if (item.problem === undefined) return this.#submit(item, number, waiter);
      this.#lookUp(() => rejectIfNew(item, source, this.#deps))
        .then(() => this.#submit(item, number, waiter))
        .catch((error: Error) => this.#reject(error, waiter));
    } catch (error) {
      this.#reject(error as Error, waiter);
    }
  }

  #checked(item: SentItem, number: number): SentItem {
    const { events, mode, first } = this.#options;
    if (events !== null) return item;
    return checkedBySchema(item, this.#request, this.#deps, mode === 'batch' ? `/items/${number - first}` : '');
  }

  /** One that has waited for as long as a save may take is not begun. */
  #lookUp<Result>(lookUp: () => Promise<Result>): Promise<Result> {
    const { nowMs, saveDeadlineMs } = this.#deps;
    const deadlineMs = nowMs() + saveDeadlineMs;
    return lookups(() => {
      if (nowMs() > deadlineMs) throw new ServiceFailure('overloaded', 'too many lookups wait');
      return lookUp();
    });
  }

  /** Resolves when all events of the line are submitted. */
  async #split(item: SentItem, source: Source, number: number, answer: (result: BatchResult) => void): Promise<void> {
    const list = await inSlices(importedList(source, item, item.sentHeaders, oldFormsIn(this.#deps.store)));
    if (list !== null && list.length > MAX_WEBHOOK_ITEMS)
      throw new ProblemError(
        'validation-failed',
        `the list has more than ${MAX_WEBHOOK_ITEMS} events; import its elements as items`,
      );
    if (list !== null && item.details.versionOf !== undefined)
      throw invalid({ pointer: '/versionOf', detail: 'cannot be used with a list of events; import its elements' });
    const results: Promise<BatchResult>[] = [];
    const first = list?.events.next().value ?? (await this.#imported(source, item));
    let [event] = await eventsToSave([first], this.#source, this.#deps);
    // Another event stands for the whole list, which an earlier release has saved as one text.
    const further = event === first ? list?.events : undefined;
    for (let index = 0; event !== undefined; event = further?.next().value, index++) {
      if (this.#unsaved.length >= Math.min(PART_EVENTS, this.#deps.admission.batchWindow)) await this.#unsaved.shift();
      if (index > 0) this.#deps.rateLimit?.charge(this.#request);
      await yieldIfDue();
      const { promise, resolve } = Promise.withResolvers<BatchResult>();
      await this.#submitEvent(event, number + index * NUMBERS_PER_EVENT, (outcome) => resolve(this.#resultOf(outcome)));
      results.push(promise);
      this.#unsaved.push(promise);
      // An event with a large envelope takes as much memory as all others in the queue.
      if (keptLengthOf(event.item) > LARGE_EVENT_LENGTH && list !== null) await promise;
    }
    void Promise.all(results).then((all) => answer(list === null ? all[0]! : listResult(all)));
  }

  #imported(source: Source, item: SentItem): Promise<WebhookItem> {
    const steps = importedItem(source, item, item.sentHeaders, oldFormsIn(this.#deps.store));
    return formInSlices(lengthOf(item.content), steps);
  }

  async #submitEvent(event: WebhookItem, number: number, waiter: Waiter): Promise<void> {
    if (event.lacksKey) {
      const detail = 'the item lacks what the dedupKey of the source needs; give it a dedupKey of its own';
      return this.#reject(new ProblemError('validation-failed', detail), waiter);
    }
    await prepareIdentity(event.item, this.#source);
    const { caller } = this.#request;
    // An old form has no request, which would mark it as an event.
    const submit = (item: NewItem): void =>
      this.#submit(
        { ...(caller === null ? item : withPoster(item, caller.client)), isEvent: true },
        number,
        waiter,
        event,
      );
    if (event.earlier.length === 0) return submit(event.item);
    formToSave(event, this.#source, this.#deps)
      .then(submit)
      .catch((error: Error) => this.#reject(error, waiter));
  }

  /** For an item that does not reach the save queue. */
  #reject(error: Error, waiter: Waiter): void {
    const outcome = error instanceof ProblemError ? 'invalid' : 'failed';
    if (this.#options.importing?.isDryRun !== true)
      this.#deps.metrics.itemSaves.inc({ outcome, mode: this.#options.mode });
    waiter(error);
  }

  /** `present` is the event of which `sent` is a form. */
  #submit(sent: SentItem, number: number, respond: (outcome: Outcome) => void, present?: WebhookItem): void {
    const { mode, form, importing, events } = this.#options;
    const { source = this.#source } = sent;
    const item = importing?.noDelivery === true ? withoutDelivery(sent) : sent;
    const isEvent = item.original !== undefined || sent.isEvent === true;
    const waiter: Waiter = (result) => {
      const shown =
        result instanceof Error
          ? result
          : visibleTo(this.#request.caller, shownOutcome(result, this.#deps.sources), isEvent ? undefined : item);
      const outcome = sent.details.dedupKey === undefined ? shown : ofKeyed(shown);
      if (outcome instanceof Error) return respond(outcome);
      const within = form.minimal ? outcome : this.#originals.within(outcome, item);
      const limited = sent.warnings === undefined ? within : { ...within, warnings: sent.warnings };
      if (importing === undefined || (outcome.kind !== 'saved' && outcome.kind !== 'replayed')) return respond(limited);
      inSlices(importing.reportOn(outcome.item)).then((report) => respond({ ...limited, report }), respond);
    };
    const instead = present && insteadOf(events ?? undefined, item, present.item);
    if (importing?.isDryRun === true)
      return void this.#lookUp(() => foreseen({ item, instead }, source, isEvent, this.#deps)).then(waiter, waiter);
    const identity = isEvent ? identityOfEvent(item, source) : identityOf(item, source);
    // In a stream, the token depends on the number of the line. In a batch, it depends on how often the item occurred
    // before, so a retry may change the order.
    const byNumber = this.#tokenOf(present?.item.details.versionOf === undefined ? number : inOrderOfArrival(number));
    const token = mode === 'stream' ? byNumber : this.#tokenOf(this.#count(identity));
    const upload = identity.versionMark === undefined ? undefined : this.#uploadAt(number);
    const arrivedMs = exportedArrivalMs(item);
    const formerToken = mode === 'stream' || upload !== undefined ? undefined : byNumber.token;
    const eventToken = eventTokenOf(source, item, present?.eventId);
    submitItem(
      {
        identity,
        item,
        source,
        sender: this.#sender,
        token,
        formerToken,
        instead,
        upload,
        arrivedMs,
        eventToken,
        mode,
      },
      this.#request,
      this.#deps,
      waiter,
    );
  }

  #uploadAt(number: number): Upload {
    const { mode, form } = this.#options;
    this.#upload ??= {
      token: this.#tokenOf(0).token,
      attempt: newAttempt(),
      wantsOnlyId: form.minimal,
      isWhole: isWholeFile(this.#request),
    };
    return { ...this.#upload, line: mode === 'stream' ? number % NUMBERS_PER_EVENT : 0 };
  }

  /** Counts an item, and returns how often it occurred before. */
  #count({ hex }: Identity): number {
    const times = this.#times.get(hex) ?? 0;
    this.#times.set(hex, times + 1);
    return times;
  }

  #resultOf(result: Outcome): BatchResult {
    const { form, importing, status } = this.#options;
    if (!(result instanceof Error)) {
      status.add('item' in result ? null : unsavedProblem(result.kind));
      const shown = resultOf(result, form);
      this.counts[COUNTED_AS[result.kind] ?? 'failed']++;
      const effect = effectOf(shown);
      if (isChange(effect) ? form.changes : effect !== 'failed') this.counts[effect] = (this.counts[effect] ?? 0) + 1;
      if (shown.warnings !== undefined) this.counts.warned = (this.counts.warned ?? 0) + 1;
      return importing === undefined ? shown : importResult(shown, result.report);
    }
    this.counts.failed++;
    if (!(result instanceof ServiceFailure || result instanceof ProblemError)) this.bug ??= result;
    const problem = toProblem(result);
    status.add(problem);
    return failureResult(problem);
  }
}

const ofKeyed = (result: Outcome): Outcome =>
  'item' in result && 'contentExpired' in result.item ? { ...result, uncompared: true } : result;

/** In chunks, or in parts with `first`, a program can send lines that it has made after its first attempt. */
const isWholeFile = ({ headers, query }: FastifyRequest): boolean =>
  headers['content-length'] !== undefined && !Object.hasOwn(query as object, 'first');

const withoutDelivery = (item: NewItem): NewItem => ({ ...item, details: { ...item.details, noDelivery: true } });

function importResult({ id, ...result }: BatchResult, report: ImportReport | undefined): BatchResult {
  return { ...result, ...(id && { id }), ...report };
}
