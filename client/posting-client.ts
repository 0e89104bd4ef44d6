// An API client of the service: what it has posted, and what was rejected.
import type { Rejection, SourceTraffic, TrafficRange } from './history-types.ts';
import { type Connection, exchange, has, read } from './exchange.ts';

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

  /** Erases its rejections and counts, and those of a webhook source with this name. Its items stay. */
  async eraseHistory({ signal }: Call = {}): Promise<void> {
    const asked = { method: 'DELETE', path: `${this.#path}/history`, expected: [204], isAnswer: null } as const;
    await exchange(this.#connection, asked, signal);
  }

  /** Its items over time. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<SourceTraffic> {
    return await read(this.#connection, `${this.#path}/traffic?range=${range}`, has('points'), signal);
  }
}
