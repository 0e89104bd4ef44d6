// The same plans, in which most items are versions of a few objects. Each object must keep its chain and its newest version.
import { readFileSync } from 'node:fs';
import { objectDigest } from '../../../src/model/object-digest.ts';
import { withObjects } from '../../../src/redis/data/ids-in-lua.ts';
import { partitionKeys, partitionOf } from '../../../src/redis/data/keys.ts';
import type { Story } from '../story.ts';
import type { Instance, Saved } from './instance.ts';
import type { Item, ItemState, Ledger } from './ledger.ts';
import { OBJECTS, objectIn } from './object-names.ts';

const READ = withObjects(
  readFileSync(new URL('../../../src/features/items/redis/read/read-objects.lua', import.meta.url), 'utf8'),
);
const MAX_VERSIONS = 1_000;

type StateOf = (item: Item) => ItemState | undefined;

export class Objects {
  readonly #ledger: Ledger;
  readonly #story: Story;
  readonly #numbers = new Map<string, number | undefined>();

  readonly #previousIds = new Map<string, string | undefined>();

  constructor(ledger: Ledger, story: Story) {
    this.#ledger = ledger;
    this.#story = story;
  }

  /** Whether a post of this item would be a new version, because it is not certainly the newest one. */
  isOvertaken(item: Item): boolean {
    const object = objectIn(item.text);
    return object !== undefined && this.#versionsOf(object).at(-1) !== item;
  }

  /** Whether a version that a loss can have brought back may lie beside a resend: that was saved while it was lost or erased. */
  mayRepeat(item: Item): boolean {
    const follows = ({ id, text }: Item): boolean => text === item.text && this.#previousIds.get(id) === item.id;
    return objectIn(item.text) !== undefined && (item.erasedMs !== null || !this.#ledger.items.some(follows));
  }

  /** Call it before the ledger gets the result. */
  sent(text: string, { kind, id, versionNumber, previousId }: Saved): void {
    const object = objectIn(text);
    if (object === undefined || kind !== 'saved' || id === null) return;
    this.#numbers.set(id, versionNumber);
    this.#previousIds.set(id, previousId);
    const { last, isKnown } = this.#expected(object, ({ state }) => state);
    if (last === undefined || !isKnown) return;
    if (last.state === 'erased') this.#story.count('a version follows an erased one');
    if (previousId !== last.id || versionNumber !== (this.#numbers.get(last.id) ?? 0) + 1)
      this.#story.violate('chain-broken', `${id} follows ${last.id}, and is ${versionNumber} after ${previousId}`);
  }

  /** After a recovery, or in a rebuild on trial. */
  async check({ actor }: Instance, prefix: string, stateOf: StateOf): Promise<void> {
    const { keyspace } = actor.shards;
    for (const object of OBJECTS.filter((one) => one !== null)) {
      const versions = this.#versionsOf(object);
      if (versions.length === 0) continue;
      const hex = objectDigest('shop', object);
      const partition = partitionOf(keyspace, { hex });
      const read = async (what: string, ...args: number[]): Promise<string[]> => {
        const index = partitionKeys(keyspace, partition)[2] ?? '';
        const reply = await actor.redis.eval(READ, 1, index, keyspace.buckets, what, Buffer.from(hex, 'hex'), ...args);
        const values = (reply as unknown[]).join(' ').split(' ');
        return values.map((one) => (one.includes('-') ? `${one}-${partition}` : one));
      };
      const violate = (kind: string, text: string): void => this.#story.violate(prefix + kind, `${object} ${text}`);
      const [newest, number] = await read('newest');
      const { last, isKnown, isCertain, kept } = this.#expected(object, stateOf);
      if (last !== undefined && isKnown) {
        const isErased = stateOf(last) === 'erased';
        if (isErased) this.#story.count('an erased newest version is checked');
        if (newest !== (isErased ? '' : last.id) || Number(number) !== this.#numbers.get(last.id))
          violate('head-wrong', `has ${newest} as number ${number}, after the ${stateOf(last)} ${last.id}`);
      }
      if (versions.every((item) => stateOf(item) === 'erased') && number !== '0')
        violate('head-wrong', 'has a head without any version');
      const history = isCertain ? await read('history', 0, MAX_VERSIONS) : null;
      for (const { id } of kept) if (history?.includes(id) === false) violate('chain-broken', `lacks ${id}`);
    }
  }

  /** `isKnown`: the head must stand for `last`. A loss can have taken or brought back a version that is unsure. */
  #expected(object: string, stateOf: StateOf) {
    const versions = this.#versionsOf(object);
    const [last, remembered] = [versions.at(-1), new Set(this.#ledger.remembered)];
    const kept = versions.filter((item) => remembered.has(item) && stateOf(item) === 'live');
    const isCertain = versions.every((item) => stateOf(item) !== 'unsure');
    const isKnown =
      last !== undefined && (kept.at(-1) === last || (isCertain && stateOf(last) === 'erased' && kept.length > 0));
    return { last, kept, isCertain, isKnown };
  }

  #versionsOf(object: string): Item[] {
    return this.#ledger.items.filter(({ text }) => objectIn(text) === object);
  }
}
