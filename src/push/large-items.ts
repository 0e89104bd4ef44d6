// Fetches the contents of large items within the budget of the process. The worker extends their leases while they wait.
import type { Delivery } from '../../client/delivery.ts';
import type { PulledItem } from '../features/push-request/pulled-items.ts';
import { BUDGET_BYTES, ByteBudget } from '../features/delivery/byte-budget.ts';
import type { ContentPart } from '../features/delivery/deferred-content.ts';
import type { ServiceChannels } from './service-channel.ts';

/** After a longer wait, the instance checks whether the subscription was paused meanwhile. */
const SHORT_WAIT_MS = 250;

/** Its bytes count until it is disposed. */
type Loaded = Disposable & { readonly item: PulledItem };

export class LargeItems {
  readonly #channels: Pick<ServiceChannels, 'content'>;
  readonly #budget: ByteBudget;

  constructor(channels: Pick<ServiceChannels, 'content'>, maxBytes: number = BUDGET_BYTES.pushes) {
    this.#channels = channels;
    this.#budget = new ByteBudget(maxBytes);
  }

  /** Null if the item must not be sent now. Throws if no instance gives its content. */
  async load(delivery: Delivery<PulledItem>, parts: readonly ContentPart[], stop: AbortSignal): Promise<Loaded | null> {
    const { subscription, receipt } = delivery;
    let { item } = delivery;
    const signal = AbortSignal.any([stop, delivery.signal]);
    const bytes = parts.reduce((sum, part) => sum + (item.deferredBytes?.[part] ?? 0), 0);
    const startedMs = performance.now();
    using held = new DisposableStack();
    if (held.use(await this.#budget.reserve(subscription, bytes, signal)) === null) return null;
    const hasWaited = performance.now() - startedMs > SHORT_WAIT_MS;
    for (const part of parts) {
      const content = await this.#channels.content(subscription, { receipt, part, hasWaited }, signal);
      if (content === null) return null;
      item = part === 'item' ? { ...item, json: content } : { ...item, originalBody: content };
    }
    return Object.assign(held.move(), { item });
  }
}
