// A client for NDJSON batches that sends and reads at its own pace, and shows how the response ended.
import { once } from 'node:events';
import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';

export type ResultLine = {
  readonly status: number;
  readonly code?: string;
  readonly detail?: string;
  readonly replayed?: true;
  readonly id?: string;
  readonly item?: { readonly id: string; readonly content: unknown };
  readonly errors?: readonly unknown[];
};

const WHILE_SENDING = { prefer: 'respond=while-sending' };

export class LineClient implements Disposable {
  readonly outgoing: ClientRequest;
  readonly #agent = new Agent();
  readonly #answered: Promise<[IncomingMessage]>;
  #text = '';
  /** Whether the response is complete or broken off; null while it is running. */
  end: 'complete' | 'cut' | null = null;

  /** Sends the headers of a request to an instance or to nginx. `headers` can replace `WHILE_SENDING`. */
  constructor(url: string, headers: Readonly<Record<string, string>> = {}, query = '') {
    this.outgoing = request(`${url}/v1/items/batch${query}`, {
      method: 'POST',
      agent: this.#agent,
      headers: { 'content-type': 'application/x-ndjson', ...WHILE_SENDING, ...headers },
    });
    this.outgoing.on('error', () => (this.end ??= 'cut'));
    this.#answered = once(this.outgoing, 'response') as Promise<[IncomingMessage]>;
    this.#answered.catch(() => {});
    this.outgoing.flushHeaders();
  }

  send(text: string | Buffer): void {
    this.outgoing.write(text);
  }

  sendContent(content: unknown): void {
    this.send(`${JSON.stringify({ content })}\n`);
  }

  /** The response headers. The body is not read before `read`. */
  async head(): Promise<IncomingMessage> {
    const [answer] = await this.#answered;
    return answer;
  }

  /** Starts to read the body; see `lines` and `end`. */
  async read(): Promise<void> {
    const answer = await this.head();
    answer.setEncoding('utf8').on('data', (text: string) => (this.#text += text));
    answer.on('close', () => (this.end = answer.complete ? 'complete' : 'cut'));
    answer.on('error', () => {});
  }

  /** The complete lines so far. */
  get lines(): ResultLine[] {
    const whole = this.#text.slice(0, this.#text.lastIndexOf('\n') + 1);
    return whole
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as ResultLine);
  }

  /** The received bytes. */
  get text(): string {
    return this.#text;
  }

  [Symbol.dispose](): void {
    this.outgoing.destroy();
    this.#agent.destroy();
  }
}
