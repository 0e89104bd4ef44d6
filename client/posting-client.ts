// An API client of the service: what it has posted, and what was rejected.
import type { Rejection, SourceTraffic, TrafficRange } from './history-types.ts';
import { type Connection, has, read } from './exchange.ts';

type Call = { readonly signal?: AbortSignal };

export class PostingClient {
  readonly #path: string;
  readonly #connection: Connection;

  /** @internal */
  constructor(name: string, connection: Connection) {
    this.#path = `/v1/clients/${encodeURIComponent(name)}`;
    this.#connection = connection;
  }

  /** Its recent rejected items and requests, newest first. */
  async rejections({ signal }: Call = {}): Promise<Rejection[]> {
    return (
      await read<{ rejections: Rejection[] }>(this.#connection, `${this.#path}/rejections`, has('rejections'), signal)
    ).rejections;
  }

  /** Its items over time. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<SourceTraffic> {
    return await read(this.#connection, `${this.#path}/traffic?range=${range}`, has('points'), signal);
  }
}
