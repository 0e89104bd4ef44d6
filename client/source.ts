// A webhook source: what came to its address, and what was rejected.
import type { AddressCheck, Rejection, SourceTraffic, TrafficRange } from './evidence-types.ts';
import { type Connection, read } from './exchange.ts';

type Call = { readonly signal?: AbortSignal };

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
    return (await read<{ rejections: Rejection[] }>(this.#connection, this.#path('rejections'), signal)).rejections;
  }

  /** Recent requests that got a success and were no event, newest first. */
  async checks({ signal }: Call = {}): Promise<AddressCheck[]> {
    return (await read<{ checks: AddressCheck[] }>(this.#connection, this.#path('checks'), signal)).checks;
  }

  /** Its webhooks over time. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<SourceTraffic> {
    return await read(this.#connection, this.#path(`traffic?range=${range}`), signal);
  }

  #path(rest: string): string {
    return `/v1/sources/${encodeURIComponent(this.name)}/${rest}`;
  }
}
