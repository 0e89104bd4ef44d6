// The requests of clients to the instance of a site, and the checks that ask it.
import { Archiver } from '../../../src/archiver/archiver.ts';
import { explain } from '../../../src/lib/object-store/errors.ts';
import { identityOf, identityOfEvent, type NewItem, NO_DETAILS } from '../../../src/model/content.ts';
import { saveConfirmed } from '../../../src/model/save.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { UNOBSERVED } from '../actor.ts';
import { copyOf } from '../archive/disk.ts';
import type { Instance } from '../archive/instance.ts';
import type { Ledger, Listing } from './ledger.ts';
import { openSaves } from './open-saves.ts';
import type { Site, SiteSurroundings } from './site.ts';

const SOURCE = 'shop';
const TRIAL = 'trial:';
const WEBHOOK = { method: 'POST', query: '', headers: {} };

export class Clients {
  readonly #around: SiteSurroundings;
  readonly #ledger: Ledger;
  #requests = 0;

  constructor(around: SiteSurroundings, ledger: Ledger) {
    this.#around = around;
    this.#ledger = ledger;
  }

  async send(site: Site, text: string): Promise<void> {
    const { kind, id } = await this.#save(site, text);
    this.#around.story.note(`client sends ${text} to ${site.name}: ${kind} ${id}`);
    this.#ledger.acknowledged(site.name, text, kind, id);
  }

  async erase(site: Site, text: string): Promise<void> {
    const { scheduler, story } = this.#around;
    const [id] = (await this.list(site.client)).find(([, one]) => one === text) ?? [];
    if (id === undefined) return;
    const outcome = await scheduler.atOnce(() => site.client.erase(id));
    story.note(`client erases ${text} at ${site.name}: ${outcome} ${id}`);
    if (outcome === 'erased') this.#ledger.acknowledged(site.name, text, outcome, id);
    else story.violate('erasure-fails', `${text} is ${outcome}`);
  }

  /** Returns how many items it has confirmed. */
  async consume(site: Site, count: number): Promise<number> {
    const ids = await this.#around.scheduler.atOnce(() => site.client.consume(count, 'done'));
    this.#around.story.note(`consumer confirms at ${site.name}: ${ids.join(' ')}`);
    if (ids.length > 0) this.#ledger.confirmed((await this.list(site.client)).filter(([id]) => ids.includes(id)));
    return ids.length;
  }

  list(instance: Instance): Promise<Listing> {
    return this.#around.scheduler.atOnce(() => instance.list());
  }

  /** After the last recovery, with the site turned off: its archive is one of its own, and its index has all items. */
  async checkEnd(site: Site): Promise<void> {
    const { scheduler, server, story } = this.#around;
    const listing = await this.list(site.client);
    while ((await this.consume(site, 100)) > 0);
    this.#ledger.checkDelivered(listing);
    const saves = await scheduler.atOnce(() => Promise.all(listing.map(([, text]) => this.#submit(site, text))));
    for (const [i, { kind, id }] of saves.entries())
      if (kind !== 'duplicate' || id !== listing[i]?.[0])
        story.violate('duplicate', `${listing[i]?.[1]} is ${kind} ${id}`);

    await server.restore(TRIAL);
    try {
      await scheduler.atOnce(() => this.#archiverOf(site.client, false).sweeper.sweep());
      this.#ledger.checkSwept(site.disk, Infinity, listing, 'end-erased-in-file');
      const trial = site.directAt(TRIAL, copyOf(site.disk));
      await scheduler.atOnce(() => this.#archiverOf(trial, true).reconciler.allStates());
      const rebuilt = await this.list(trial);
      if (String(rebuilt) !== String(this.#ledger.expectedIn(rebuilt, listing)))
        story.violate('trial-differs', `${site.name} has ${String(listing)}, and its files have ${String(rebuilt)}`);
    } catch (error) {
      story.violate('trial-refused', `a sweep or a rebuild fails: ${explain(error as Error)}`);
    }
  }

  #archiverOf({ actor, files }: Instance, rebuilds: boolean): Archiver {
    const store = new ArchiverStore(actor.shards, UNOBSERVED);
    const context = { files, store, limits: this.#around.limits, observer: UNOBSERVED, isOfSite: true };
    return new Archiver(context, { rebuilds });
  }

  #save(site: Site, text: string) {
    return this.#around.scheduler.atOnce(() => this.#submit(site, text));
  }

  async #submit({ client }: Site, text: string): Promise<{ kind: 'saved' | 'duplicate'; id: string }> {
    const isWebhook = /[13579]$/.test(text);
    const item: NewItem = {
      content: { kind: 'string', text },
      details: NO_DETAILS,
      ...(isWebhook && { original: WEBHOOK }),
    };
    const outcome = await saveConfirmed(openSaves(client.actor, client.files), {
      identity: (isWebhook ? identityOfEvent : identityOf)(item, SOURCE),
      item,
      source: SOURCE,
      token: `request-${++this.#requests}`,
      tokenKind: 'attempt',
      deadlineMs: performance.now() + 1,
    });
    return { kind: outcome.kind === 'duplicate' ? 'duplicate' : 'saved', id: outcome.item.id };
  }
}
