// Holds the filters and order keys of subscriptions against the newest items, for the log and the state.
import type { Item } from '../../model/item.ts';
import type { ItemStore } from '../../model/ports.ts';
import { inSlices, type Steps } from '../../lib/slices.ts';
import { warningsOf } from './filter-warnings.ts';
import { isSelective } from './selection.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import { listOptionsFor } from './taken-spaces.ts';

const RECENT_ITEMS = 100;
/** While a space has few items, somebody is probably trying it out, and reading them costs little. */
const FEW_KEPT_MS = 1_000;
const KEPT_MS = 30_000;

type Deps = { readonly store: Pick<ItemStore, 'list'>; readonly senders: () => readonly string[] };
type Recent = { readonly items: Promise<readonly Item[]>; untilMs: number };

export class SubscriptionWarnings {
  readonly #deps: Deps;
  /** By space. */
  readonly #recent = new Map<string, Recent>();
  readonly #found = new WeakMap<SubscriptionConfig, { readonly asked: string; readonly warnings: string[] }>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** One sentence for each probable mistake. If no items can be read, only for those that the file shows by itself. */
  async of(subscription: SubscriptionConfig): Promise<string[]> {
    if (!isSelective(subscription) && subscription.orderKey === undefined)
      return warningsOf(subscription, Array.isArray(subscription.spaces) ? this.#deps.senders() : []);
    const items = await this.#recentIn(subscription.space ?? '');
    return inSlices(this.#find(subscription, items));
  }

  /** All subscriptions ask at the same time, and each can take tens of milliseconds for large items. */
  *#find(subscription: SubscriptionConfig, items: readonly Item[]): Steps<string[]> {
    const senders = this.#deps.senders();
    const asked = `${items.map(({ id }) => id).join()} ${senders.join()}`;
    if (this.#found.get(subscription)?.asked !== asked) yield;
    const known = this.#found.get(subscription);
    if (known?.asked === asked) return known.warnings;
    const warnings = warningsOf(subscription, senders, items);
    this.#found.set(subscription, { asked, warnings });
    return warnings;
  }

  #recentIn(space: string): Promise<readonly Item[]> {
    const known = this.#recent.get(space);
    if (known !== undefined && performance.now() < known.untilMs) return known.items;
    const read = async (): Promise<readonly Item[]> => {
      const page = await this.#deps.store.list('desc', RECENT_ITEMS, listOptionsFor({ space })).catch(() => null);
      recent.untilMs = performance.now() + (page?.next ? KEPT_MS : FEW_KEPT_MS);
      return page?.items ?? [];
    };
    const recent: Recent = { items: read(), untilMs: Infinity };
    this.#recent.set(space, recent);
    return recent.items;
  }
}
