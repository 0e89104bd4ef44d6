// Tells the instances what is wrong with each receiver. Their reports end with this process, so silence is a problem, too.
import { PollLoop } from '../poll-loop.ts';

/** See `statusOf`, which expects a report a minute. */
const INTERVAL_MS = 10_000;
const TIMEOUT_MS = 5_000;

export class ReceiverReports {
  readonly #baseUrl: string;
  readonly #key: string | undefined;
  readonly #problems = new Map<string, string>();
  /** What `resend` has asked for, until an instance has done it. */
  readonly #statuses = new Map<string, readonly number[]>();
  readonly #end = new AbortController();
  readonly #repeats: PollLoop;

  constructor(baseUrl: string, key: string | undefined) {
    this.#baseUrl = baseUrl;
    this.#key = key;
    this.#repeats = new PollLoop(() => this.#repeat(), INTERVAL_MS);
  }

  /** Replaces the last report of a subscription. `problem` is empty if there is none. */
  set(name: string, problem: string): void {
    if (this.#problems.get(name) === problem) return;
    this.#problems.set(name, problem);
    void this.#send(name, problem);
  }

  /** Makes the waiting items due whose last attempt got one of these statuses. Resolves after the first try. */
  async resend(name: string, statuses: readonly number[]): Promise<void> {
    this.#statuses.set(name, [...new Set([...(this.#statuses.get(name) ?? []), ...statuses])]);
    const problem = this.#problems.get(name);
    if (problem !== undefined) await this.#send(name, problem);
  }

  forget(name: string): void {
    this.#problems.delete(name);
  }

  close(): void {
    this.#repeats.close();
    this.#end.abort();
  }

  async #repeat(): Promise<void> {
    for (const [name, problem] of this.#problems) void this.#send(name, problem);
  }

  /** The next report replaces a lost one. */
  async #send(name: string, problem: string): Promise<void> {
    const resendStatuses = this.#statuses.get(name);
    const status = await this.#put(name, { problem, resendStatuses });
    if (resendStatuses === undefined) return;
    if (status === 204 && this.#statuses.get(name) === resendStatuses) this.#statuses.delete(name);
    // Instances of version 0.4.0 reject the member.
    if (status === 422) await this.#put(name, { problem });
  }

  /** Returns the status, or null without a response. */
  async #put(name: string, body: object): Promise<number | null> {
    const headers = {
      'content-type': 'application/json',
      ...(this.#key !== undefined && { authorization: `Bearer ${this.#key}` }),
    };
    const signal = AbortSignal.any([this.#end.signal, AbortSignal.timeout(TIMEOUT_MS)]);
    const url = `${this.#baseUrl.replace(/\/$/, '')}/v1/subscriptions/${name}/receiver`;
    const report = { method: 'PUT', headers, body: JSON.stringify(body), signal };
    const response = await fetch(url, report).catch(() => null);
    await response?.body?.cancel().catch(() => {});
    return response?.status ?? null;
  }
}
