// Sends items to the handler of a developer, and prints a line for each request.
import { credentialsIn, type Destination, requestFor } from '../../src/features/push-request/outgoing-request.ts';
import type { PulledItem } from '../../src/features/push-request/pulled-items.ts';
import type { Connection } from '../../src/push/connection.ts';
import { measuredOf, redirectIn, type Result, resultOf } from '../../src/push/result.ts';
import type { Delivery } from '../delivery.ts';
import type { Channel } from '../leases.ts';
import { pause } from '../retry.ts';
import type { Output } from './output.ts';

/** While the handler is not running, and after a 429 without Retry-After. */
const PAUSE_MS = 1_000;

type Deps = {
  readonly connection: Connection;
  readonly destination: Destination;
  readonly channel: Channel;
  readonly output: Output;
  readonly signal: AbortSignal;
};

export class Forwarder {
  readonly #deps: Deps;
  #last: Delivery<PulledItem> | null = null;
  /** Why the handler could not be reached, until it can. */
  #away = '';
  readonly #said = new Set<string>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Handlers restart often while they are written, so the item waits for that, and no attempt is counted. */
  async forward(delivery: Delivery<PulledItem>): Promise<void> {
    const { signal } = this.#deps;
    this.#last = delivery;
    let result = await this.#send(delivery);
    while ((result.kind === 'unreached' || result.kind === 'limited') && !signal.aborted) {
      await pause(result.retryAfterMs ?? PAUSE_MS, signal).catch(() => {});
      if (!signal.aborted) result = await this.#send(delivery);
    }
    if (result.kind === 'delivered') return;
    if (signal.aborted) return delivery.release();
    const after = result.retryAfterMs === null ? {} : { afterSeconds: result.retryAfterMs / 1_000 };
    delivery.retry({ error: result.reason, ...after });
  }

  /** Signs it anew. If it had failed and succeeds now, it is done. */
  async sendLastAgain(): Promise<void> {
    const { channel, output } = this.#deps;
    const last = this.#last;
    if (last === null) return output.say('No item has come yet.');
    this.#away = '';
    try {
      const { kind } = await this.#send(last);
      if (kind !== 'delivered' || last.report.kind === 'done') return;
      await channel.send('settle', { done: [last.receipt] }, {});
    } catch (error) {
      output.say(`${last.item.id} may come again: ${(error as Error).message}`);
    }
  }

  async #send(delivery: Delivery<PulledItem>): Promise<Result> {
    const { item, freshness } = delivery;
    const { connection, destination, output, signal } = this.#deps;
    const request = requestFor(item, destination, Date.now(), freshness);
    if (request.unsigned !== null) this.#explainUnsigned(item, request.unsigned);
    const at = new Date();
    const startedMs = performance.now();
    const answer = await connection.send(request);
    const result = resultOf(answer, []);
    const durationMs = Math.round(performance.now() - startedMs);
    const credentials = credentialsIn(destination, destination.signerOf(item)?.secrets ?? []);
    delivery.measured = measuredOf(answer, result, durationMs, credentials);
    const error = answer.status === null ? answer.reason : null;
    const isKnown = error !== null && (error === this.#away || signal.aborted);
    this.#away = result.kind === 'unreached' ? result.reason : '';
    if (isKnown) return result;

    const { id, source } = item;
    const { method } = request;
    const { status } = answer;
    if (output.isJson) {
      await output.json({
        at: at.toISOString(),
        id,
        source,
        method,
        status,
        durationMs,
        error,
        ...(freshness && { freshness }),
      });
    } else {
      const remark = error === null ? '' : `  ${error}${result.kind === 'unreached' ? '; waiting for it' : ''}`;
      const target = redirectIn(answer) === null ? '' : `  ${delivery.measured.answer?.split('\n', 1)[0]}`;
      const time = at.toTimeString().slice(0, 8);
      const mark = freshness === null ? '' : `  ${freshness}`;
      const took = `${durationMs} ms`.padStart(8);
      await output.line(`${time}  ${status ?? '---'}  ${took}  ${method}  ${source}  ${id}${mark}${remark}${target}`);
    }
    return result;
  }

  #explainUnsigned({ source }: PulledItem, reason: string): void {
    const hasSecret = this.#deps.destination.keys.length > 0;
    const text = hasSecret
      ? `A request of ${source} is not signed in the scheme of its sender: ${reason}.`
      : `Requests of ${source} have no valid signature. If your handler checks it, give its secret with --secret.`;
    if (!this.#said.has(text)) this.#deps.output.say(text);
    this.#said.add(text);
  }
}
