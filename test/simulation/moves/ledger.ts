// What clients were told, and what must follow from it wherever the partition is.
import type { Story } from '../story.ts';

/** What stays behind by "State in Redis" in docs/internals/architecture.md, or lasts only minutes. */
const NOT_MOVED = /^(lock:|new-keys:|feed-mark:|key:\{0\}:hand-over|sub:\{0\}:given:|counts:\{0\} (moving|erased) )/;

/** `unsure`: a request was not confirmed. `old`: it may have expired or been forgotten. */
type Item = { readonly state: 'present' | 'absent' | 'unsure' | 'old'; readonly id?: string };

export class Ledger {
  readonly #story: Story;
  /** By content. */
  readonly #items = new Map<string, Item>();
  readonly #ids = new Set<string>();
  readonly #confirmed = new Set<string>();
  /** The content of each idempotency key. */
  readonly #keys = new Map<string, string>();
  readonly #sources = new Map<string, number>();

  constructor(story: Story) {
    this.#story = story;
  }

  idOf(text: string): string | undefined {
    const item = this.#items.get(text);
    return item?.state === 'present' ? item.id : undefined;
  }

  saved(text: string, isNew: boolean, id: string): void {
    const { state, id: known } = this.#items.get(text) ?? { state: 'absent' };
    if (isNew && this.#ids.has(id)) this.#story.violate('id-reused', `${text} gets ${id}, which another item had`);
    if (state === 'present' && (isNew || id !== known))
      this.#story.violate('duplicate', `${text} was ${known}, and is now ${id}`);
    if (state === 'absent' && !isNew) this.#story.violate('erased-returns', `${text} is a duplicate of ${id}`);
    this.#ids.add(id);
    if (state !== 'old') this.#items.set(text, { state: 'present', id });
  }

  erased(text: string, outcome: string): void {
    if (outcome !== 'erased') this.#story.violate('lost', `the erasure of ${text} finds it ${outcome}`);
    this.#items.set(text, { state: 'absent' });
  }

  unconfirmed(text: string, verb: 'save' | 'erase'): void {
    const state = this.#items.get(text)?.state ?? 'absent';
    if (state === (verb === 'save' ? 'absent' : 'present')) this.#items.set(text, { state: 'unsure' });
  }

  expired(beforeMs: number): void {
    for (const [text, { state, id = '0' }] of this.#items)
      if (state !== 'absent' && Number.parseInt(id) <= beforeMs) this.#items.set(text, { state: 'old' });
  }

  reserved(key: string, text: string, isOurs: boolean): void {
    const first = this.#keys.get(key) ?? text;
    this.#keys.set(key, first);
    if (isOurs !== (first === text)) this.#story.violate('key-lost', `${key} of ${first} is ${isOurs} for ${text}`);
  }

  delivered(ids: readonly string[], isConfirmed: boolean): void {
    for (const id of ids) {
      if (this.#confirmed.has(id)) this.#story.violate('confirmed-again', `${id} is delivered again`);
      if (isConfirmed) this.#confirmed.add(id);
    }
  }

  configured(name: string, number: number): void {
    this.#sources.set(name, number);
  }

  compare(listing: readonly (readonly [id: string, text: string])[], sources: ReadonlyMap<string, number>): void {
    const ids = new Map(listing.map(([id, text]) => [text, id]));
    if (ids.size < listing.length) this.#story.violate('duplicate', 'the list has a content twice');
    for (const [text, { state, id }] of this.#items) {
      if (state === 'present' && ids.get(text) !== id) this.#story.violate('lost', `the list lacks ${text}, ${id}`);
      if (state === 'absent' && ids.has(text)) this.#story.violate('erased-returns', `the list has ${text}`);
    }
    for (const [name, number] of this.#sources)
      if (sources.get(name) !== number) this.#story.violate('change-lost', `the source ${name} is not ${number}`);
  }

  /** Returns the contents that must exist, and the idempotency keys. */
  checkDelivered(): { texts: string[]; keys: string[] } {
    const present = [...this.#items].filter(([, { state }]) => state === 'present');
    for (const [text, { id = '' }] of present)
      if (!this.#confirmed.has(id)) this.#story.violate('skipped', `the subscription never gets ${text}`);
    return { texts: present.map(([text]) => text), keys: [...this.#keys.keys()] };
  }

  /** When the target takes the slot. */
  compareCopy(source: ReadonlySet<string>, target: ReadonlySet<string>): void {
    for (const fact of [...source.symmetricDifference(target)].filter((one) => !NOT_MOVED.test(one)).toSorted()) {
      const text = JSON.stringify(fact.slice(0, 100));
      this.#story.violate('copy-differs', `only the ${source.has(fact) ? 'source' : 'target'} has ${text}`);
    }
  }
}
