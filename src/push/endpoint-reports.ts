// Tells the instances what is wrong with each endpoint. Their reports end with this process, so silence is a problem, too.
import { performance } from 'node:perf_hooks';
import { PollLoop } from '../lib/poll-loop.ts';
import { BUSY_HEADER, BUSY_SHARE } from '../features/status/load-watch.ts';

/** The instances reject a longer report. */
const MAX_PROBLEM_LENGTH = 500;

/** See `statusOf`, which expects a report a minute. */
const INTERVAL_MS = 10_000;
const TIMEOUT_MS = 5_000;
/** See `endpointsBody`. */
const MAX_REPORTS = 200;

/** See `endpointBody`. */
type Report = { readonly problem: string; readonly isNews?: boolean | undefined };

export class EndpointReports {
  readonly #baseUrl: string;
  readonly #key: string | undefined;
  readonly #reports = new Map<string, Report>();
  /** The subscriptions that have had news. The first is sent at once, because the store may know something else. */
  readonly #tried = new Set<string>();
  /** What `resend` has asked for, until an instance has done it. */
  readonly #statuses = new Map<string, readonly number[]>();
  readonly #end = new AbortController();
  readonly #repeats: PollLoop;
  #eventLoop = performance.eventLoopUtilization();
  /** Whether this process has worked nearly all the time between the last two rounds. */
  #isBusy = false;

  constructor(baseUrl: string, key: string | undefined) {
    this.#baseUrl = baseUrl;
    this.#key = key;
    this.#repeats = new PollLoop(() => this.#repeat(), INTERVAL_MS);
  }

  /**
   * Replaces the last report of a subscription. `text` is empty if there is none. `isNews` is true if a request has just
   * shown that, false for a worker that has made none yet, and undefined for an error in the configuration.
   */
  set(name: string, text: string, isNews?: boolean): void {
    const problem = text.slice(0, MAX_PROBLEM_LENGTH).toWellFormed();
    const isKnown = this.#reports.get(name)?.problem === problem && (isNews !== true || this.#tried.has(name));
    const report = { problem, isNews };
    this.#reports.set(name, report);
    if (isNews === true) this.#tried.add(name);
    if (!isKnown) void this.#send(name, report);
  }

  /** Makes the waiting items due whose last attempt got one of these statuses. Resolves after the first try. */
  async resend(name: string, statuses: readonly number[]): Promise<void> {
    this.#statuses.set(name, [...new Set([...(this.#statuses.get(name) ?? []), ...statuses])]);
    const report = this.#reports.get(name);
    if (report !== undefined) await this.#send(name, report);
  }

  forget(name: string): void {
    this.#reports.delete(name);
    this.#tried.delete(name);
  }

  close(): void {
    this.#repeats.close();
    this.#end.abort();
  }

  async #repeat(): Promise<void> {
    const { active, utilization } = performance.eventLoopUtilization(this.#eventLoop);
    this.#eventLoop = performance.eventLoopUtilization();
    // The first round comes at once, in the middle of the start.
    this.#isBusy = utilization >= BUSY_SHARE && active > INTERVAL_MS / 2;
    const { alone = [], together = [] } = Object.groupBy(this.#reports, ([name]) =>
      this.#statuses.has(name) || this.#reports.size === 1 ? 'alone' : 'together',
    );
    for (const [name, report] of alone) void this.#sendAgain(name, report);
    while (together.length > 0) void this.#sendTogether(together.splice(0, MAX_REPORTS));
  }

  async #sendTogether(reports: readonly [name: string, Report][]): Promise<void> {
    const status = await this.#put('receivers', { receivers: reports.map(([name, report]) => ({ name, ...report })) });
    for (const [name, report] of reports) {
      const current = this.#reports.get(name);
      if (status === 204) this.#repeated(name, report);
      // The instance does not know one of the names.
      else if (status !== null && status < 500 && current !== undefined) void this.#sendAgain(name, current);
    }
  }

  async #sendAgain(name: string, report: Report): Promise<void> {
    if (await this.#send(name, report)) this.#repeated(name, report);
  }

  /** News is repeated once, in case an earlier report has overtaken it. After that, another process may know better. */
  #repeated(name: string, report: Report): void {
    if (report.isNews === true && this.#reports.get(name) === report)
      this.#reports.set(name, { ...report, isNews: false });
  }

  /** Resolves with whether an instance has taken it. The next report replaces a lost one. */
  async #send(name: string, { problem, isNews }: Report): Promise<boolean> {
    const resendStatuses = this.#statuses.get(name);
    const path = `subscriptions/${name}/receiver`;
    const status = await this.#put(path, { problem, resendStatuses, isNews });
    if (status === 204 && this.#statuses.get(name) === resendStatuses) this.#statuses.delete(name);
    return status === 204;
  }

  /** Returns the status, or null without a response. */
  async #put(path: string, body: object): Promise<number | null> {
    const headers = {
      'content-type': 'application/json',
      ...(this.#isBusy && { [BUSY_HEADER]: '1' }),
      ...(this.#key !== undefined && { authorization: `Bearer ${this.#key}` }),
    };
    const signal = AbortSignal.any([this.#end.signal, AbortSignal.timeout(TIMEOUT_MS)]);
    const url = `${this.#baseUrl.replace(/\/$/, '')}/v1/${path}`;
    const report = { method: 'PUT', headers, body: JSON.stringify(body), signal, redirect: 'manual' } as const;
    const response = await fetch(url, report).catch(() => null);
    await response?.body?.cancel().catch(() => {});
    return response?.status ?? null;
  }
}
