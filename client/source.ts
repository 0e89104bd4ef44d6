// A webhook source: what came to its address, and what was rejected.
import type { Acceptance, AddressCheck, Rejection, SourceTraffic, TrafficRange } from './history-types.ts';
import { type Connection, exchange, has, read } from './exchange.ts';

type Call = { readonly signal?: AbortSignal };

const JSON_BODY = { 'content-type': 'application/json' };

export class Source {
  readonly name: string;
  readonly #connection: Connection;

  /** @internal */
  constructor(name: string, connection: Connection) {
    this.name = name;
    this.#connection = connection;
  }

  /** Recent rejected requests, newest first. */
  async rejections({ signal }: Call = {}): Promise<Rejection[]> {
    return (
      await read<{ rejections: Rejection[] }>(this.#connection, this.#path('rejections'), has('rejections'), signal)
    ).rejections;
  }

  /** Recent requests that got a success and were no event, newest first. */
  async checks({ signal }: Call = {}): Promise<AddressCheck[]> {
    return (await read<{ checks: AddressCheck[] }>(this.#connection, this.#path('checks'), has('checks'), signal))
      .checks;
  }

  /** Its webhooks over time. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<SourceTraffic> {
    return await read(this.#connection, this.#path(`traffic?range=${range}`), has('points'), signal);
  }

  /** Saves the kept webhooks that are valid with the present secrets, oldest first. Calling it again is safe. */
  async acceptKept({ dryRun = false, signal }: Call & { readonly dryRun?: boolean } = {}): Promise<Acceptance> {
    const total = { valid: 0, invalid: 0, tooLarge: 0, saved: 0, duplicate: 0, erased: 0, checks: 0 };
    const asked = {
      method: 'POST',
      path: this.#path('kept/accept'),
      headers: JSON_BODY,
      expected: [200],
      isAnswer: has('saved', 'next'),
    } as const;
    for (let after: string | null | undefined; after !== null;) {
      const { body } = await exchange(this.#connection, { ...asked, body: JSON.stringify({ dryRun, after }) }, signal);
      const part = body as Acceptance & { readonly next: string | null };
      for (const name of Object.keys(total) as (keyof Acceptance)[]) total[name] += part[name];
      after = part.next;
    }
    return total;
  }

  /** Deletes all kept webhooks, also the valid ones. Returns how many. */
  async discardKept({ signal }: Call = {}): Promise<number> {
    const asked = { method: 'DELETE', path: this.#path('kept'), expected: [200], isAnswer: has('discarded') } as const;
    return ((await exchange(this.#connection, asked, signal)).body as { discarded: number }).discarded;
  }

  #path(rest: string): string {
    return `/v1/sources/${encodeURIComponent(this.name)}/${rest}`;
  }
}
