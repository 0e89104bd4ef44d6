// Reads server-sent events over its own socket, one block at a time.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createParser } from 'eventsource-parser';

export type Block = { readonly id?: string; readonly event?: string; readonly data?: string; readonly retry?: string };

export class EventStream implements AsyncDisposable {
  readonly response: IncomingMessage;
  /** The last id that came, as a browser keeps it. */
  lastId = '';
  readonly #chunks: AsyncIterator<string>;
  readonly #blocks: Block[] = [];
  /** It reports the fields of a block one by one, in this order. */
  readonly #parser = createParser({
    onRetry: (ms) => this.#blocks.push({ retry: String(ms) }),
    onId: (id) => this.#add({ id }, this.#blocks.at(-1)?.retry !== undefined && this.#blocks.at(-1)?.id === undefined),
    onEvent: ({ id, event, data }) => this.#add({ data, ...(event !== undefined && { event }) }, id !== undefined),
  });

  private constructor(response: IncomingMessage) {
    this.response = response;
    this.#chunks = response.setEncoding('utf8')[Symbol.asyncIterator]() as AsyncIterator<string>;
  }

  /** Sends the request and returns when the headers have arrived. */
  static async open(url: string, headers: Readonly<Record<string, string>> = {}): Promise<EventStream> {
    const outgoing = request(url, { headers, agent: false });
    outgoing.end();
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    return new EventStream(response);
  }

  /** The next block without comments; null at the end. Throws if the connection breaks. */
  async next(): Promise<Block | null> {
    while (this.#blocks.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done === true) return null;
      this.#parser.feed(value);
    }
    const block = this.#blocks.shift() ?? null;
    this.lastId = block?.id ?? this.lastId;
    return block;
  }

  #add(fields: Block, isSameBlock: boolean): void {
    this.#blocks.push({ ...(isSameBlock && this.#blocks.pop()), ...fields });
  }

  /** The item of the next block that has one; null at the end. */
  async nextItem<T>(): Promise<T | null> {
    for (let block = await this.next(); block !== null; block = await this.next()) {
      if (block.data !== undefined) return JSON.parse(block.data) as T;
    }
    return null;
  }

  close(): void {
    this.response.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}
