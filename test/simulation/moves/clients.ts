// The requests of clients, by the real scripts, at a master that an instance can take for the owner of the slot.
import { hash } from 'node:crypto';
import { identityOf, identityOfEvent, type NewItem, NO_DETAILS } from '../../../src/model/content.ts';
import { formatItemId } from '../../../src/model/log-id.ts';
import { ConfirmedScript } from '../../../src/redis/confirm/confirmed-script.ts';
import { itemsKey, partitionLockKey } from '../../../src/redis/data/keys.ts';
import { KeyReservations } from '../../../src/features/items/redis/save/key-reservations.ts';
import {
  decisionIn,
  SAVE_SCRIPT,
  saveCall,
  type SaveReply,
} from '../../../src/features/items/redis/save/save-script.ts';
import { UNOBSERVED } from '../actor.ts';
import type { Instance } from '../archive/instance.ts';
import type { Scheduler } from '../scheduler.ts';
import type { Story } from '../story.ts';
import { wallMs } from '../virtual-time.ts';
import type { Node } from './cluster.ts';
import type { Ledger } from './ledger.ts';
import type { Request } from './plan.ts';

const SOURCE = 'shop';
const WEBHOOK = { method: 'POST', query: '', headers: {} };
const SCRIPT = new ConfirmedScript(SAVE_SCRIPT, UNOBSERVED);

type Around = { readonly scheduler: Scheduler; readonly story: Story; readonly ledger: Ledger };

function eventOf(text: string) {
  const isWebhook = /[13579]$/.test(text);
  const content = { kind: 'string', text } as const;
  const item: NewItem = { content, details: NO_DETAILS, ...(isWebhook && { original: WEBHOOK }) };
  return { item, identity: (isWebhook ? identityOfEvent : identityOf)(item, SOURCE) };
}

const described = (request: Request): string =>
  Object.entries(request)
    .flatMap(([name, value]) => (name.endsWith('Ms') ? [] : name === 'do' ? value : `${name} ${value}`))
    .join(' ');

export class Clients {
  readonly #around: Around;
  readonly #instance: Instance;
  readonly #node: Node;

  /** `instance` is connected to `node`. */
  constructor(around: Around, instance: Instance, node: Node) {
    this.#around = around;
    this.#instance = instance;
    this.#node = node;
  }

  get isLocked(): boolean {
    return this.#lockEndMs !== null;
  }

  get #lockEndMs(): number | null {
    return this.#node.data.expiryOf(partitionLockKey(this.#instance.actor.shards.keyspace, 0));
  }

  /** Only the lock of a move may refuse it. */
  async request(request: Request): Promise<void> {
    const { scheduler, story } = this.#around;
    // The other requests that are not confirmed would only make the ledger unsure.
    if (!this.#node.canConfirm && request.do !== 'send' && request.do !== 'erase') return;
    if (!this.isLocked) await this.#node.data.setClock(itemsKey(this.#instance.actor.shards.keyspace, 0));
    const outcome = await scheduler
      .atOnce(() => this.#perform(request))
      .catch((error: Error) => {
        if (this.isLocked) story.count('the lock refuses a request');
        else story.violate('request-fails', `${request.do}: ${error.message}`);
        return 'refused';
      });
    story.note(`client at ${this.#node.id}: ${described(request)} -> ${outcome ?? 'done'}`);
  }

  /** After the faults, when all leases have ended. */
  async checkEnd(): Promise<void> {
    const { scheduler, ledger } = this.#around;
    await this.request({ do: 'read' });
    await scheduler.atOnce(() => this.#instance.retryParked());
    // After several expired leases, items come one at a time.
    while (await scheduler.atOnce(() => this.#perform({ do: 'consume', count: 100, disposition: 'done' })));
    const { texts, keys } = ledger.checkDelivered();
    await scheduler.atOnce(() =>
      Promise.all([...texts.map((text) => this.#save(text)), ...keys.map((key) => this.#reserve(key, 'another item'))]),
    );
  }

  async #perform(request: Request): Promise<string | number | void> {
    const [{ ledger }, instance] = [this.#around, this.#instance];
    switch (request.do) {
      case 'send':
        if (request.key !== undefined && this.#node.canConfirm)
          await this.#reserve(`key ${request.key}`, `item ${request.item}`);
        return this.#save(`item ${request.item}`);
      case 'erase': {
        const text = `item ${request.item}`;
        const id = ledger.idOf(text);
        if (id === undefined) return 'unknown';
        const outcome = await instance.erase(id);
        if (this.#node.canConfirm) ledger.erased(text, outcome);
        else ledger.unconfirmed(text, 'erase');
        return outcome;
      }
      case 'consume': {
        const ids = await instance.consume(request.count, request.disposition);
        ledger.delivered(ids, request.disposition === 'done');
        return ids.join(' ');
      }
      case 'configure': {
        const number = wallMs();
        if (await instance.configure(request.source, number)) ledger.configured(request.source, number);
        return number;
      }
      case 'expire':
        ledger.expired(wallMs() - request.ms);
        return instance.expire(request.ms, request.forgets ? request.ms : 0);
      case 'read': {
        const [listing, sources] = [await instance.list(), await instance.configuration()];
        // While the lock is pinned, another master may already have the slot. docs/guarantees.md allows an outdated read then.
        return this.#lockEndMs === Infinity ? 'may be outdated' : ledger.compare(listing, sources);
      }
    }
  }

  async #reserve(key: string, text: string): Promise<void> {
    const reservation = { token: hash('sha256', key, 'base64url').slice(0, 22), identity: eventOf(text).identity };
    const isOurs = await new KeyReservations(this.#instance.actor.shards, UNOBSERVED).reserve({
      ...reservation,
      deadlineMs: 0,
    });
    this.#around.ledger.reserved(key, text, isOurs);
  }

  /** With the lock of its content held. */
  async #save(text: string): Promise<string> {
    const { redis, shards } = this.#instance.actor;
    const command = { ...eventOf(text), requesters: [{ token: 'token', isIdempotencyKey: false, source: SOURCE }] };
    const call = saveCall([{ command, packed: command.item.content.text, lockKey: 'lock', lockValue: 'ours' }], shards);
    const [, result] = await Promise.all([redis.set('lock', 'ours'), SCRIPT.run(shards.shardOf(0).commits, call)]);
    if (result.kind !== 'confirmed') throw new Error(result.reason);
    const [reply] = result.reply as [SaveReply];
    const decision = decisionIn(reply, command, 0);
    if (!('position' in decision)) throw new Error(decision.kind);
    // All requests have one token, so only the form of the reply tells a new item from a repeated request.
    const [isNew, id] = [Buffer.isBuffer(reply), formatItemId(decision.position)];
    if (this.#node.canConfirm) this.#around.ledger.saved(text, isNew, id);
    else this.#around.ledger.unconfirmed(text, 'save');
    return `${isNew ? 'saved' : 'duplicate'} ${id}`;
  }
}
