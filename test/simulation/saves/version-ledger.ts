// Knows what the senders of versions were told, and compares it with the chain and the head of each object.
import type { Redis } from 'ioredis';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { objectDigest } from '../../../src/model/object-digest.ts';
import type { SaveOutcome } from '../../../src/model/save.ts';
import { headsKey, itemsKey, type Keyspace, partitionOf } from '../../../src/redis/data/keys.ts';
import type { Story } from '../story.ts';
import type { Instance } from './instance.ts';
import { isBefore } from './ledger.ts';

export const PARTNER = 'partner';

/** All attempts of a request have its token. */
type Attempt = { readonly instance: Instance; readonly object: string; readonly text: string; readonly token: string };
type Answer = { readonly kind: string; readonly id?: string; readonly isOutdated?: boolean };
/** `floor` is the newest version of its object that any response had named when it was sent. */
type Entry = Attempt & { readonly floor: string; answer?: Answer };
type Stored = { readonly id: string; readonly text: string; readonly token: string };
type Details = { readonly versionOf?: string; readonly versionNumber?: number; readonly previousId?: string };

export class VersionLedger {
  readonly #story: Story;
  readonly #entries: Entry[] = [];
  readonly #floors = new Map<string, string>();

  constructor(story: Story) {
    this.#story = story;
  }

  get isAllAnswered(): boolean {
    return this.#entries.every(({ answer, instance }) => answer !== undefined || instance.isDead);
  }

  asked(attempt: Attempt): (result: SaveOutcome | Error) => void {
    const floorOf = (): string => this.#floors.get(attempt.object) ?? '0-0';
    const entry: Entry = { ...attempt, floor: floorOf() };
    this.#entries.push(entry);
    return (result) => {
      if (result instanceof Error && !(result instanceof ServiceFailure)) this.#story.violate('error', result.message);
      if (!('item' in result)) entry.answer = { kind: result instanceof Error ? 'failed' : result.kind };
      else entry.answer = { kind: result.kind, id: result.item.id, isOutdated: 'isOutdated' in result };
      const { kind, id = '', isOutdated } = entry.answer;
      if (id !== '' && isBefore(floorOf(), id)) this.#floors.set(attempt.object, id);
      this.#story.count(`version ${isOutdated === true ? 'outdated' : kind}`);
      this.#story.note(`${labelOf(entry)}: ${kind} ${id}${isOutdated === true ? ', outdated' : ''}`);
    };
  }

  async check(redis: Redis, keyspace: Keyspace): Promise<void> {
    for (const [object, entries] of Map.groupBy(this.#entries, (entry) => entry.object)) {
      const chain = await this.#readChain(redis, keyspace, object);
      for (const attempts of Map.groupBy(entries, ({ token }) => token).values()) this.#checkRequest(attempts, chain);
      const { key, field } = headsKey(keyspace, objectDigest(PARTNER, object));
      const head = (await redis.hget(key, field)) ?? '0 ';
      if (!head.startsWith(`${chain.length} `))
        this.#story.violate(
          'head wrong',
          `${object} has ${chain.length} versions, and its head ${head.split(' ', 1)[0]}`,
        );
    }
  }

  async #readChain(redis: Redis, keyspace: Keyspace, object: string): Promise<Stored[]> {
    const chain: Stored[] = [];
    const partition = partitionOf(keyspace, { hex: objectDigest(PARTNER, object) });
    for (const [streamId, fields] of await redis.xrange(itemsKey(keyspace, partition), '-', '+')) {
      const [, text = '', , meta = '', , details = '{}'] = fields;
      const { versionOf, versionNumber, previousId } = JSON.parse(details) as Details;
      if (versionOf !== object) continue;
      const [id, last] = [`${streamId}-${partition}`, chain.at(-1)];
      if (versionNumber !== chain.length + 1 || previousId !== last?.id)
        this.#story.violate('chain broken', `${id} follows ${last?.id}, and is ${versionNumber} after ${previousId}`);
      if (text === last?.text) this.#story.violate('saved twice', `${id} has the content of the version before it`);
      chain.push({ id, text, token: meta.split(' ')[2] ?? '' });
      this.#story.mark(`${id} ${object}`);
    }
    return chain;
  }

  #checkRequest(attempts: readonly Entry[], chain: readonly Stored[]): void {
    const [first] = attempts as [Entry];
    const [own, second] = chain.filter(({ token }) => token === first.token);
    const violate = (kind: string, text: string): void => this.#story.violate(kind, `${labelOf(first)} ${text}`);
    if (second !== undefined) violate('saved twice', `is ${own?.id} and ${second.id}`);
    for (const { answer, instance, text } of attempts) {
      if (answer === undefined && !instance.isDead) violate('unanswered', 'got no response');
      if (answer?.kind === 'key_reused') violate('wrong answer', 'got key_reused');
      if (answer?.id === undefined) continue;
      const named = chain.find(({ id }) => id === answer.id);
      if (named === undefined) violate('lost', `was acknowledged as ${answer.id}, which Redis lacks`);
      if (answer.isOutdated === true ? attempts.length === 1 : named?.text !== text)
        violate('wrong answer', `got ${answer.id}, which has another content`);
      if (answer.kind !== 'duplicate' && named !== own) violate('wrong answer', `got ${answer.kind} for ${answer.id}`);
      if (isBefore(answer.id, first.floor))
        violate('wrong answer', `got ${answer.id}, though ${first.floor} was known`);
      if (own !== undefined && isBefore(answer.id, own.id))
        violate('undone', `was acknowledged with ${answer.id}, and a retry has saved ${own.id}`);
    }
  }
}

const labelOf = ({ text, object, token }: Attempt): string => `${text}of ${object} (${token})`;
