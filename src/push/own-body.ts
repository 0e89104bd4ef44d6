// Makes the requests of a push that has a body of its own.
import type { Freshness } from '../../client/contract.ts';
import { JsonValue } from '../items/body/json-value.ts';
import { EncodedContent, type ItemDetails } from '../items/content.ts';
import type { Item } from '../items/item.ts';
import { inSpace, SERVICE_SPACE } from '../items/space.ts';
import type { Outage } from '../notices/notice.ts';
import { placeholderNamesOf } from '../subscriptions/body-template.ts';
import { type BodyWriter, bodyWriter, linkTo } from '../subscriptions/body-writer.ts';
import { confirmingUrl } from './chat-formats.ts';
import { type Destination, type Prepared, requestFor } from './outgoing-request.ts';
import type { PulledItem } from './pulled-items.ts';
import type { Receiver } from './read-receivers.ts';

const ORIGIN_KEPT_MS = 60_000;

export class OwnBody {
  readonly #writer: BodyWriter;
  readonly #destination: Destination;
  readonly #space: string | undefined;
  /** Null if the body needs no URL of the console. */
  readonly #ask: (() => Promise<Outage | null>) | null;
  #consoleOrigin: string | null = null;
  #isKnown = false;
  #asked = { atMs: -Infinity, done: Promise.resolve() };

  /** `outage` asks an instance, which also knows the URL of the console. */
  constructor(receiver: Receiver, to: Destination, outage: () => Promise<Outage | null>) {
    this.#writer = bodyWriter(receiver, to.url);
    const headers = { 'content-type': this.#writer.type, ...to.headers };
    this.#destination = { ...to, url: confirmingUrl(to.url, receiver.as), headers };
    this.#space = receiver.space;
    this.#ask = receiver.space !== SERVICE_SPACE && placeholderNamesOf(receiver).includes('link') ? outage : null;
  }

  /** False while the body has a link, and no instance has said where the console is. */
  async isReady(): Promise<boolean> {
    if (this.#ask === null) return true;
    if (performance.now() - this.#asked.atMs > ORIGIN_KEPT_MS)
      this.#asked = { atMs: performance.now(), done: this.#learn(this.#ask()) };
    // Later answers are not awaited, because they could take longer than the lease has to spare.
    if (!this.#isKnown) await this.#asked.done;
    return this.#isKnown;
  }

  async #learn(asking: Promise<Outage | null>): Promise<void> {
    const answer = await asking;
    if (answer === null) this.#asked.atMs = -Infinity;
    this.#isKnown ||= answer !== null;
    this.#consoleOrigin = answer?.consoleOrigin ?? this.#consoleOrigin;
  }

  /** Or why the item cannot be sent. `nowMs` is the time of day. */
  requestFor(pulled: PulledItem, nowMs: number, freshness?: Freshness | null): Prepared | { readonly error: string } {
    const item = itemIn(pulled, this.#space);
    const { body, error } = this.#writer.write({ item, link: linkTo(item, this.#consoleOrigin), nowMs });
    if (body === null) return { error };
    const { id, source } = pulled;
    return requestFor({ id, source, json: Buffer.from(body) }, this.#destination, nowMs, freshness);
  }
}

function itemIn({ id, source, headers, json, original }: PulledItem, space: string | undefined): Item {
  const whole = JsonValue.in(json) as JsonValue;
  const [value] = whole.step('content') as [JsonValue];
  const content = value.isString
    ? ({ kind: 'string', text: value.scalar ?? '' } as const)
    : new EncodedContent('json', value.bytes);
  const details: ItemDetails = headers === undefined ? {} : { headers };
  const createdAt = whole.scalarAt(['createdAt']) ?? '';
  return { id, source: inSpace(space, source), createdAt, content, details, ...(original && { original }) };
}
