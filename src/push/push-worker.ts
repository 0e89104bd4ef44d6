// Takes the items of one subscription like any other worker, and posts them to its endpoint.
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import type { Delivery } from '../../client/delivery.ts';
import { type Load, Worker } from '../../client/worker.ts';
import { inSpace } from '../model/space.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { credentialsOf, lackingIn, type Prepared } from '../features/push-request/outgoing-request.ts';
import type { PulledItem } from '../features/push-request/pulled-items.ts';
import type { Endpoint } from '../features/push-request/read-endpoints.ts';
import { type RequestWriter, requestWriter } from '../features/push-request/request-writer.ts';
import type { Signer } from '../features/sources/signing/sign-anew.ts';
import { REQUESTS_PER_WORKER } from '../features/status/limits.ts';
import { chatOf } from '../features/delivery/templates/chat-text.ts';
import type { NotSent } from '../features/delivery/templates/placeholder-values.ts';
import type { ChatFormat } from '../features/delivery/push-target.ts';
import { requestDigestOf } from '../features/delivery/request-digest.ts';
import { isResponseTime } from '../features/delivery/response-time.ts';
import { pauseAfter } from '../features/delivery/retry-rules.ts';
import { GONE } from '../features/delivery/subscription-status.ts';
import { AccessTokens } from './access-tokens.ts';
import { chatResultOf } from './chat-refusal.ts';
import { type Answer, Connection } from './connection.ts';
import { ConsoleOrigin } from './console-origin.ts';
import { DirectNotices } from './direct-notices.ts';
import type { LargeItems } from './large-items.ts';
import { MissedItems, type Next } from './missed-items.ts';
import type { PushMetrics } from './push-metrics.ts';
import { agentFor, type Network } from './endpoint-agent.ts';
import { EndpointHealth } from './endpoint-health.ts';
import type { EndpointReports } from './endpoint-reports.ts';
import { measuredOf, type Result, resultAtOwnUrl, resultOf } from './result.ts';
import type { ServiceChannels } from './service-channel.ts';
import { SharedToken, type Sharing, sharingThrough } from './shared-token.ts';
import { Spread } from './spread.ts';
import { TOKEN_TIMEOUT_SECONDS, tokenSource } from './token-request.ts';

type Deps = {
  readonly channels: Pick<ServiceChannels, 'of' | 'outage'>;
  readonly largeItems: Pick<LargeItems, 'load'>;
  readonly network: Network;
  /** Of OAuth 2 tokens. By default with no other push. */
  readonly sharing?: Sharing;
  /** A header value by which the service recognises its own requests. */
  readonly mark: string | null;
  readonly metrics: PushMetrics;
  readonly logger: Logger;
  readonly reports: Pick<EndpointReports, 'set' | 'resend'>;
};

type Pushed = Delivery<PulledItem>;

type Start = {
  /** No items are taken before it resolves. */
  readonly ready?: Promise<void>;
  /** What the last worker of this subscription has found. */
  readonly isDown?: boolean;
};

/** A lost request is repeated this long after its time limit. */
const LEASE_MARGIN_SECONDS = 15;
const RETRY_MS = 1_000;
/** See `WorkerOptions`. */
const LINGER_MS = 5;
/** After a 410. Some platforms answer so only while a workflow is turned off. */
const GONE_PAUSE_SECONDS = 3_600;
/** An item that got 429 more often than this may be the cause, and waits longer than the others. */
const USUAL_LIMITS = 2;
const LONGEST_WAIT_SECONDS = 3_600;
const MAX_COUNTED_ITEMS = 10_000;

export class PushWorker {
  readonly #name: string;
  readonly #endpoint: Endpoint;
  readonly #deps: Deps;
  readonly #writer: RequestWriter;
  readonly #connection: Connection;
  readonly #chat: ChatFormat | undefined;
  readonly #consoleOrigin: ConsoleOrigin | null;
  readonly #tokenSource: SharedToken | undefined;
  readonly #tokens: AccessTokens | undefined;
  /** A request with the one before the newest can still run. */
  #lastTokens: readonly string[] = [];
  #signers: ReadonlyMap<string, Signer> = new Map();
  #credentials: readonly string[] = [];
  readonly #health: EndpointHealth;
  readonly #missed: MissedItems;
  readonly #direct: DirectNotices | undefined;
  /** How often each item got 429, by id. */
  readonly #limited = new Map<string, number>();
  /** How often the handler has failed with each item while it counted as down, by id. */
  readonly #uncounted = new Map<string, number>();
  /** The statuses of those failures. */
  readonly #outageStatuses = new Set<number>();
  readonly #stop = new AbortController();
  /** Whether the requests were ended that still ran after the grace time. */
  #isCut = false;
  #problem = '';
  readonly #running: Promise<void>;

  constructor(name: string, endpoint: Endpoint, deps: Deps, { ready = Promise.resolve(), isDown }: Start = {}) {
    const { url, as, oauth2, timeoutSeconds, concurrency } = endpoint;
    this.#name = name;
    this.#endpoint = endpoint;
    this.#deps = deps;
    // A client in one space can have the name of a webhook source in another, and must not get its signature.
    const signerOf = ({ space, source }: PulledItem) => this.#signers.get(inSpace(space ?? '', source)) ?? null;
    this.#writer = requestWriter(endpoint, { mark: deps.mark, signerOf });
    const outage = () => deps.channels.outage();
    this.#consoleOrigin = this.#writer.needsConsoleOrigin ? new ConsoleOrigin(outage) : null;
    this.#chat = chatOf(as, url);
    const awaitsBody = this.#chat !== undefined;
    this.#connection = new Connection(agentFor(endpoint, deps.network), timeoutSeconds, { awaitsBody });
    const source = oauth2 && tokenSource(endpoint, oauth2, deps.network, deps.mark);
    this.#tokenSource = source && new SharedToken(endpoint, source, deps.sharing ?? sharingThrough(null));
    const onToken = (token: string): void => {
      this.#lastTokens = [token, ...this.#lastTokens.slice(0, 1)];
      this.useSigners([...this.#signers]);
    };
    this.#tokens =
      this.#tokenSource && new AccessTokens({ supply: this.#tokenSource, nowMs: () => performance.now(), onToken });
    this.useSigners(endpoint.signers);
    this.#health = new EndpointHealth(Math.min(concurrency, REQUESTS_PER_WORKER), () => performance.now(), isDown);
    this.#missed = new MissedItems(endpoint.retryAfterMs);
    const { noticeFilter: where } = endpoint;
    const post = (item: PulledItem): Promise<boolean> => this.#postDirectly(item);
    this.#direct = where && new DirectNotices({ name, outage, where, post });
    deps.reports.set(name, '', false);
    this.#running = Promise.race([ready, once(this.#stop.signal, 'abort')]).then(() => this.#run());
  }

  get isDown(): boolean {
    return this.#health.isDown;
  }

  /** Sources change more often than the endpoint, and a new worker would cut the running requests. */
  useSigners(signers: Endpoint['signers']): void {
    this.#signers = new Map(signers);
    const { secrets: own, clientSecret = '' } = this.#endpoint;
    const secrets = [...own, clientSecret, ...this.#lastTokens, ...signers.flatMap(([, signer]) => signer.secrets)];
    this.#credentials = this.#writer.credentialsWith(secrets);
  }

  /** Finishes the running requests within this time. */
  async close(graceMs: number): Promise<void> {
    this.#stop.abort();
    this.#direct?.close();
    const cut = (): void => {
      this.#isCut = true;
      this.#connection.close();
      this.#tokenSource?.close();
    };
    const timer = globalThis.setTimeout(cut, graceMs);
    await this.#running;
    clearTimeout(timer);
    cut();
  }

  async #run(): Promise<void> {
    const { channels, logger } = this.#deps;
    const { concurrency, timeoutSeconds } = this.#endpoint;
    const { signal } = this.#stop;
    const fields = this.#writer.needsOriginal ? { original: true } : {};
    const spread = new Spread(this.#endpoint);
    const channel = channels.of(this.#name, fields, requestDigestOf(this.#endpoint), spread);
    const pace = (load: Load) => this.#health.pace(load);
    // After a 401, it fetches a token and sends the request for the second time.
    const longestSeconds = this.#tokens ? 2 * (timeoutSeconds + TOKEN_TIMEOUT_SECONDS) : timeoutSeconds;
    const options = {
      concurrency: Math.min(concurrency, REQUESTS_PER_WORKER),
      signal,
      pace,
      lingerMs: LINGER_MS,
      spacingMs: (load: Load) => spread.spacingMs(load),
      leaseSeconds: longestSeconds + LEASE_MARGIN_SECONDS,
    };
    const push = (delivery: Pushed): Promise<void> =>
      delivery.item.deferredBytes === undefined ? this.#push(delivery, delivery.item) : this.#pushLarge(delivery);
    while (!signal.aborted) {
      try {
        await new Worker(channel, push, options).run();
      } catch (error) {
        // The instances may not have read the file yet.
        logger.warn({ subscription: this.#name, reason: (error as Error).message }, 'no items can be taken');
        await setTimeout(RETRY_MS, undefined, { signal }).catch(() => {});
      }
    }
  }

  #requestFor(item: PulledItem, freshness?: Pushed['freshness']): Prepared | NotSent {
    return this.#writer.write(item, { nowMs: Date.now(), freshness, consoleOrigin: this.#consoleOrigin?.value });
  }

  #send(request: Prepared): Promise<Answer> {
    return this.#tokens?.send(request, (one) => this.#connection.send(one)) ?? this.#connection.send(request);
  }

  #resultOf(answer: Answer, item: PulledItem): Result {
    const { accept } = this.#endpoint;
    const result = this.#chat === undefined ? resultOf(answer, accept) : chatResultOf(this.#chat, answer, accept);
    return this.#writer.hasOwnUrl(item) ? resultAtOwnUrl(result, answer) : result;
  }

  async #postDirectly(item: PulledItem): Promise<boolean> {
    if (this.#health.pauseMs > 0 || this.#problem === GONE || this.#stop.signal.aborted) return false;
    const request = this.#requestFor(item);
    if ('error' in request) {
      this.#deps.logger.warn({ subscription: this.#name, reason: request.error }, 'a direct notice was not sent');
      return false;
    }
    const result = this.#resultOf(await this.#send(request), item);
    if (result.kind === 'delivered') return true;
    if (result.kind === 'limited') this.#health.record(result, false);
    this.#deps.logger.warn({ subscription: this.#name, reason: result.reason }, 'a direct notice was not taken');
    return false;
  }

  async #pushLarge(delivery: Pushed): Promise<void> {
    const { largeItems, logger } = this.#deps;
    const { signal } = this.#stop;
    using loaded = await largeItems
      .load(delivery, this.#writer.parts, signal)
      .catch(async ({ message: reason }: Error) => {
        if (!signal.aborted) logger.warn({ subscription: this.#name, reason }, 'a large item cannot be fetched');
        await setTimeout(RETRY_MS, undefined, { signal }).catch(() => {});
        return null;
      });
    if (loaded === null) delivery.release();
    else await this.#push(delivery, loaded.item);
  }

  async #push(delivery: Pushed, item: PulledItem): Promise<void> {
    // A pull that began before the pause has brought it.
    if (this.#health.pauseMs > 0) return delivery.release();
    if (this.#consoleOrigin !== null && !(await this.#consoleOrigin.isReady()))
      return delivery.release({ afterSeconds: 1 });
    const request = this.#requestFor(item, delivery.freshness);
    if ('error' in request) return delivery.park(request.error);
    const before = this.#credentials;
    const startedMs = performance.now();
    const answer = await this.#send(request);
    if (this.#isCut && answer.status === null)
      return delivery.release(answer.wasReached ? { afterSeconds: this.#plannedMs(delivery.attempt) / 1_000 } : {});
    const result = this.#resultOf(answer, item);
    // A token may have come, or a secret may have gone, while the request ran.
    const ofEndpoint = before === this.#credentials ? before : [...before, ...this.#credentials];
    const ofItem = credentialsOf(delivery.item);
    const credentials = ofItem.length === 0 ? ofEndpoint : [...ofEndpoint, ...ofItem];
    delivery.measured = measuredOf(answer, result, performance.now() - startedMs, credentials);
    const next = this.#nextAfter(result, delivery, startedMs);
    this.#time(answer, delivery.measured.durationMs);
    this.#health.record(result, delivery.redelivered, next?.isSuspect);
    this.#report(result);
    if (result.kind === 'limited') return this.#slowDown(delivery, result.reason);
    this.#limited.delete(delivery.item.id);
    if (result.kind === 'gone') return this.#standBy(delivery, result.reason);
    if (!this.#health.isDown) this.#resendAfterOutage();
    if (result.kind === 'delivered') return this.#direct?.delivered(item);
    if (this.#health.isDown && result.kind === 'failed' && result.retryAfterMs === null)
      this.#outageStatuses.add(answer.status ?? 0);
    const { counts, afterMs: ownMs } = this.#retryOf(result, delivery, next);
    const afterMs = result.retryAfterMs ?? ownMs;
    const after = afterMs === null ? {} : { afterSeconds: afterMs / 1_000 };
    const remarks = this.#endpoint.as === 'original' ? remarksOn(request, delivery.item, answer.status) : '';
    const error = result.reason + remarks;
    if (counts) return delivery.retry({ error, ...after });
    delivery.release(after);
    delivery.report = { ...delivery.report, postponedBy: error };
  }

  #retryOf({ kind }: Result, { item, attempt }: Pushed, next: Next | null): Pick<Next, 'counts' | 'afterMs'> {
    // A slow handler does its work in each attempt, so the plan alone says when an item comes again, and how often.
    if (kind === 'unanswered' || !this.#health.isDown) return next ?? { counts: true, afterMs: null };
    // No item is to blame, so none is parked. `pace` spaces the attempts that miss the handler.
    if (kind !== 'failed') return { counts: false, afterMs: 0 };
    return { counts: false, afterMs: this.#plannedMs(attempt - 1 + countIn(this.#uncounted, item.id)) };
  }

  #plannedMs(attempt: number): number {
    return pauseAfter(this.#endpoint, attempt, 0);
  }

  /** The handler has said that it failed with these items, and works again. */
  #resendAfterOutage(): void {
    if (this.#outageStatuses.size === 0) return;
    void this.#deps.reports.resend(this.#name, [...this.#outageStatuses]);
    this.#outageStatuses.clear();
    this.#uncounted.clear();
  }

  /** Null if the request may have reached the handler, or if the endpoint has said when it is back. */
  #nextAfter(result: Result, { item, attempt }: Pushed, startedMs: number): Next | null {
    if (result.kind !== 'unreached' && result.kind !== 'unavailable') {
      if (result.kind === 'unanswered') this.#missed.forget(item.id);
      else this.#missed.answered(item.id, startedMs);
      return null;
    }
    if (result.retryAfterMs !== null) return null;
    const request = { attempt, wasReached: result.kind === 'unavailable', startedMs };
    return this.#missed.missed(item.id, request, performance.now());
  }

  /** Pauses the subscription in all processes. The attempt does not count. */
  #slowDown(delivery: Pushed, error: string): void {
    const times = countIn(this.#limited, delivery.item.id);
    const pauseSeconds = this.#health.pauseMs / 1_000;
    const ownSeconds = times > USUAL_LIMITS ? pauseSeconds * 2 ** Math.min(12, times - USUAL_LIMITS) : 0;
    const afterSeconds = Math.min(LONGEST_WAIT_SECONDS, Math.ceil(ownSeconds));
    delivery.report = { kind: 'release', details: { afterSeconds }, pauseSeconds, postponedBy: error };
  }

  /** Pauses the subscription in all processes, unless another endpoint may have taken the place of this one. */
  #standBy(delivery: Pushed, error: string): void {
    const pauseSeconds = this.#stop.signal.aborted ? 0 : GONE_PAUSE_SECONDS;
    delivery.report = { kind: 'release', details: { afterSeconds: 0 }, pauseSeconds, postponedBy: error };
  }

  #time(answer: Answer, durationMs: number): void {
    if (!isResponseTime(answer.status, answer.status === null ? answer.reason : null)) return;
    const { duration, slowResponses } = this.#deps.metrics;
    const [labels, seconds] = [{ subscription: this.#name }, durationMs / 1_000];
    duration.observe(labels, seconds);
    if (seconds > (2 / 3) * this.#endpoint.timeoutSeconds) slowResponses.inc(labels);
  }

  #report(result: Result): void {
    const { metrics, logger, reports } = this.#deps;
    const subscription = this.#name;
    const outcome = result.kind === 'delivered' || result.kind === 'limited' ? result.kind : 'failed';
    metrics.attempts.inc({ subscription, outcome });
    // A worker for a changed file may have taken its place.
    if (this.#stop.signal.aborted) return;
    const problem = problemOf(result, this.#health);
    // Another worker may have found it down, and neither a failure nor 429 is a sign that it is back.
    if (problem !== '' || result.kind === 'delivered' || result.kind === 'rejected')
      reports.set(subscription, problem, true);
    if (problem === this.#problem) return;
    if (problem === '') logger.info({ subscription }, 'the endpoint is back');
    else if (this.#problem === '' || result.kind === 'gone') logger.error({ subscription }, problem);
    this.#problem = problem;
  }
}

/** Adds one for this item, and returns its count. */
function countIn(counts: Map<string, number>, id: string): number {
  const count = (counts.get(id) ?? 0) + 1;
  if (counts.size >= MAX_COUNTED_ITEMS) counts.clear();
  counts.set(id, count);
  return count;
}

/** How the request differed from that of its sender, if that may be why it failed. */
function remarksOn(request: Prepared, item: PulledItem, status: number | null): string {
  const unsigned = request.unsigned === null ? '' : `; not signed for its sender: ${request.unsigned}`;
  const lacking = status === 400 || status === 401 || status === 403 ? lackingIn(request, item) : [];
  return lacking.length === 0 ? unsigned : `${unsigned}; withheld as credentials: ${lacking.join(', ')}`;
}

function problemOf(result: Result, { isDown, isThrottled }: EndpointHealth): string {
  if (result.kind === 'gone') return GONE;
  if (isThrottled) return 'The endpoint responds only with 429 (too many requests). It is tried after each pause.';
  if (result.kind === 'delivered' || !isDown) return '';
  const down = `The endpoint is down (${result.reason}).`;
  if (result.kind === 'unreached') return `${down} One item is tried every second.`;
  const others = result.kind === 'unavailable' ? 'one of the others every second' : 'the others as "retryAfter" says';
  return `${down} Each new item is tried once, and ${others}.`;
}
