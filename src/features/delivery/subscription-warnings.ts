// Holds the filters and order keys of subscriptions against the newest items, for the log and the state.
import type { Item } from '../../model/item.ts';
import type { ItemStore } from '../../model/ports.ts';
import { inSlices, type Steps } from '../../lib/slices.ts';
import { typeWarningsOf } from './templates/content-type.ts';
import { warningsOf } from './filter-warnings.ts';
import { isSelective } from './selection.ts';
import type { Consumer } from './subscription-file.ts';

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
  readonly #found = new WeakMap<Consumer, { readonly asked: string; readonly warnings: string[] }>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** One sentence for each probable mistake. If no items can be read, only for those that the file shows by itself. */
  async of(consumer: Consumer): Promise<string[]> {
    if (!isSelective(consumer) && consumer.orderKey === undefined) return typeWarningsOf(consumer.push);
    const items = await this.#recentIn(consumer.space ?? '');
    return inSlices(this.#find(consumer, items));
  }

  /** All subscriptions ask at the same time, and each can take tens of milliseconds for large items. */
  *#find(consumer: Consumer, items: readonly Item[]): Steps<string[]> {
    const senders = this.#deps.senders();
    const asked = `${items.map(({ id }) => id).join()} ${senders.join()}`;
    if (this.#found.get(consumer)?.asked !== asked) yield;
    const known = this.#found.get(consumer);
    if (known?.asked === asked) return known.warnings;
    const warnings = warningsOf(consumer, senders, items);
    this.#found.set(consumer, { asked, warnings });
    return warnings;
  }

  #recentIn(space: string): Promise<readonly Item[]> {
    const known = this.#recent.get(space);
    if (known !== undefined && performance.now() < known.untilMs) return known.items;
    const read = async (): Promise<readonly Item[]> => {
      const page = await this.#deps.store.list('desc', RECENT_ITEMS, { space }).catch(() => null);
      recent.untilMs = performance.now() + (page?.next ? KEPT_MS : FEW_KEPT_MS);
      return page?.items ?? [];
    };
    const recent: Recent = { items: read(), untilMs: Infinity };
    this.#recent.set(space, recent);
    return recent.items;
  }
}
