// The checks of a run. test/simulation/README.md lists their names.
import { Archiver } from '../../../src/archiver/archiver.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import type { StoredKeyspace } from '../../../src/redis/data/keys.ts';
import { UNOBSERVED } from '../actor.ts';
import { copyOf, type DiskFile, rankOf, type SegmentName, segmentNamed } from './disk.ts';
import { type Instance, LEASE_MS } from './instance.ts';
import type { Item, ItemState } from './ledger.ts';
import { Objects } from './objects.ts';
import type { Deployment } from './deployment.ts';

type StateOf = (item: Item) => ItemState | undefined;

const TRIAL = 'trial:';
/** Pulls until a subscription has nothing left. */
const MAX_PULLS = 100;

export class Invariants {
  readonly objects: Objects;
  readonly #at: Deployment;

  constructor(deployment: Deployment) {
    this.#at = deployment;
    this.objects = new Objects(deployment.ledger, deployment.story);
  }

  /** Every acknowledged item is readable, once, and no erased one is. */
  async checkList(
    instance: Instance,
    where: string,
    prefix = '',
    stateOf: StateOf = ({ state }) => state,
  ): Promise<void> {
    const { scheduler, ledger, story } = this.#at;
    const found = await scheduler.atOnce(() => instance.list()).catch((error: Error) => error);
    if (found instanceof Error) {
      if (prefix === '' && (await this.awaitsRepair())) return;
      const { message } = found.cause instanceof Error ? found.cause : found;
      return story.violate(`${prefix}unreadable`, `${where} gets 503: ${message}`);
    }
    const wanted = ledger.live.filter((item) => stateOf(item) === 'live');
    ledger.compare(found, wanted, where, prefix);
    const mayBeBack = (item: Item): boolean => stateOf(item) === 'unsure' && this.objects.mayRepeat(item);
    const unique = found.filter(([id]) => !ledger.items.some((item) => item.id === id && mayBeBack(item)));
    if (new Set(unique.map(([, text]) => text)).size < unique.length)
      story.violate(`${prefix}duplicate`, `${where} has a content twice`);
    for (const { id } of ledger.items.filter((item) => stateOf(item) === 'erased'))
      if (found.some(([one]) => one === id)) story.violate(`${prefix}erased-returns`, `${where} has the erased ${id}`);
    if (this.#at.plan.hasObjects === true) await scheduler.atOnce(() => this.objects.check(instance, prefix, stateOf));
  }

  /** An older Redis keeps a deleted segment in its catalog if the successor is lost, until an archiver repairs it. */
  #hasLostSuccessor({ name, after, last }: SegmentName): boolean {
    const { everVanished, wentBackMs } = this.#at;
    const folder = name.slice(0, name.lastIndexOf('/'));
    const others = [...everVanished].filter((one) => one !== name && one.startsWith(folder)).map(segmentNamed);
    return wentBackMs > -Infinity && others.some((one) => one.after < last && after < one.last);
  }

  /** While the right segment is lost, a catch-up keeps a deleted one, or takes a torn one of which it reads only the keys. */
  async awaitsRepair(): Promise<boolean> {
    const { partitions, disk } = this.#at;
    const catalogs = await Promise.all(partitions.map((partition) => this.#at.catalog(partition)));
    const isBad = ({ name }: SegmentName): boolean => !disk.has(name) || disk.get(name)?.isSpoiled === true;
    return catalogs.flat().some((segment) => isBad(segment) && this.#hasLostSuccessor(segment));
  }

  /** The catalog is a chain of existing files, which ends at `sealed`. */
  async checkCatalog(isRepaired = false): Promise<void> {
    const { partitions, disk, story, vanished } = this.#at;
    for (const partition of partitions) {
      const [catalog, [sealed, trimmed, catchingUp, cataloguing]] = await Promise.all([
        this.#at.catalog(partition),
        this.#at.counts(partition, 'sealed', 'trimmed', 'catchingUp', 'cataloguing'),
      ]);
      // A catch-up is replacing it in several steps.
      if (cataloguing !== null) continue;
      let last = 0n;
      for (const segment of catalog) {
        const { name, after, last: end } = segment;
        if (after !== last) story.violate('catalog-no-chain', `${name} does not follow the segment before it`);
        if (!disk.has(name) && !vanished.has(name) && (isRepaired || !this.#hasLostSuccessor(segment)))
          story.violate('catalog-file-missing', `the catalog names ${name}, which is deleted`);
        last = end;
      }
      // A late journal file can start a catch-up beside running saves. Its last step moves `sealed`.
      if ((catchingUp === null && rankOf(sealed ?? '0-0') !== last) || rankOf(trimmed ?? '0-0') > last)
        story.violate(
          'catalog-marks',
          `partition ${partition} is sealed up to ${sealed}, and trimmed up to ${trimmed}`,
        );
    }
  }

  /** A new file has each item of its ranges. Also one that no step commits, because a rebuild can take it. */
  checkFile(name: string): void {
    const { disk, ledger, story, vanished } = this.#at;
    const file = disk.get(name);
    if (file === undefined || vanished.size > 0) return;
    const ranges = name.startsWith('items/')
      ? [{ ...segmentNamed(name), partition: Number(name.split('/')[1]) }]
      : file.parts.map(({ partition, after, last }) => ({ partition, after: rankOf(after), last: rankOf(last) }));
    for (const { id, partition } of ledger.live.filter((item) => !file.ids.has(item.id) && !item.wasNearlyErased)) {
      if (ranges.some((range) => range.partition === partition && range.after < rankOf(id) && rankOf(id) <= range.last))
        story.violate('file-incomplete', `${name} lacks ${id}`);
    }
  }

  /** After the last step of a catch-up. Without this, a clock that is behind would give ids that the archive has. */
  async checkTails(): Promise<void> {
    const { partitions, story } = this.#at;
    for (const partition of partitions) {
      const [sealed] = await this.#at.counts(partition, 'sealed');
      const tail = await this.#at.tail(partition);
      if (rankOf(tail) < rankOf(sealed ?? '0-0'))
        story.violate('catalog-marks', `partition ${partition} is sealed up to ${sealed}, and its log ends at ${tail}`);
    }
  }

  /** What Redis calls journaled is in a file. */
  async checkJournaled(): Promise<void> {
    const { ledger, story, vanished } = this.#at;
    if (vanished.size > 0) return;
    for (const item of ledger.live.filter((one) => this.#at.fileWith(one) === undefined)) {
      const [journaled] = await this.#at.counts(item.partition, 'journaled');
      if (rankOf(item.id) <= rankOf(journaled ?? '0-0'))
        story.violate('in-no-file', `${item.id} counts as journaled, and no file has it`);
    }
  }

  /** Up to when receipts call the archive done. */
  async sweptMs(): Promise<number> {
    const times = await Promise.all(this.#at.partitions.map((partition) => this.#at.counts(partition, 'sweptMs')));
    return Math.min(...times.map(([ms]) => Number(ms)));
  }

  /** What a receipt calls done is in no file. One of which Redis cannot know may stay until the next sweep. */
  async checkReceipts(unknown: ReadonlySet<string>): Promise<void> {
    const { disk, ledger, story } = this.#at;
    const erased = ledger.items.filter((item) => item.state === 'erased' && this.#at.fileWith(item) !== undefined);
    if (erased.length === 0) return;
    const sweptMs = await this.sweptMs();
    for (const { id } of erased.filter(({ erasedMs }) => (erasedMs ?? Infinity) < sweptMs)) {
      for (const [name, { ids, arrivedMs }] of disk) {
        if (ids.has(id) && (arrivedMs < sweptMs || !unknown.has(name)))
          story.violate('receipt-wrong', `the erasure of ${id} is done, and ${name} has it`);
      }
    }
  }

  /** A late journal file can name a segment whose items Redis has lost, after a sweep has deleted that. The refusal is then true. */
  async lacksLostItems(messages: readonly string[]): Promise<boolean> {
    const { ledger } = this.#at;
    const refusals = messages.filter((text) => text.includes('the archive lacks')).join();
    const ranges = [...refusals.matchAll(/the items of partition (\d+) after (\S+) up to (\d+-\d+)/g)];
    for (const [, partition, after = '', last = ''] of ranges) {
      const items = ledger.items.filter(
        (one) =>
          one.partition === Number(partition) && rankOf(after) < rankOf(one.id) && rankOf(one.id) <= rankOf(last),
      );
      if (!items.some(({ state }) => state === 'unsure')) return false;
      // Only an unfinished catch-up may have indexed such an item.
      const [catchingUp] = await this.#at.counts(Number(partition), 'catchingUp');
      const indexed = catchingUp === null ? await this.#at.indexed(Number(partition)) : [];
      for (const item of items) {
        if (item.state === 'live' || indexed.some((id) => item.id === `${id}-${partition}`)) return false;
        if (this.#at.fileWith(item) !== undefined || (await this.#at.isInLog(item))) return false;
      }
    }
    return ranges.length > 0 && !/list of erased items|stored sources/.test(refusals);
  }

  /** Rebuilds another Redis from a copy of the files as they are now. */
  async checkRebuild(): Promise<void> {
    const { scheduler, server, ledger, story, limits, disk, vanished } = this.#at;
    if (vanished.size > 0 || !this.#at.hasJournal) return;
    const states = ledger.statesAfterLoss(new Map());
    const copy = copyOf(disk);
    const trial = this.#at.newInstance('trial', { prefix: TRIAL, disk: () => copy, isDirect: true });
    await server.restore(TRIAL);
    (trial.actor.shards.keyspace as StoredKeyspace).resize(await this.#at.readBuckets(TRIAL));
    const context = {
      files: trial.files,
      store: new ArchiverStore(trial.actor.shards, UNOBSERVED),
      limits,
      observer: UNOBSERVED,
    };
    const { reconciler } = new Archiver(context, { rebuilds: true });
    const failure = await scheduler.atOnce(() => reconciler.allStates()).catch((error: Error) => error);
    if (failure instanceof Error) {
      if (await this.lacksLostItems([failure.message])) return;
      return story.violate('trial-refused', `a rebuild fails: ${failure.message}`);
    }
    await this.checkList(trial, 'a rebuild from the files', 'trial-', (item) => states.get(item));
    ledger.configuration.compare(await scheduler.atOnce(() => trial.configuration()), true, story);
    const due = ledger.live.filter((item) => states.get(item) === 'live' && item.confirmed === 'never');
    for (const id of await scheduler.atOnce(() => trial.finishedOf(due.map((item) => item.id))))
      story.violate('trial-skipped', `after a rebuild, the subscription never gets ${id}`);
    await this.#checkDuplicates(trial, 'trial-', (item) => states.get(item));
  }

  /** After the faults have ended, and each archiver has swept twice. */
  async checkEnd(): Promise<void> {
    const { scheduler, instance, ledger, story, plan } = this.#at;
    ledger.configuration.compare(await scheduler.atOnce(() => instance.configuration()), false, story);
    await this.checkList(instance, 'a list', 'end-');
    await this.checkCatalog(true);
    for (const item of ledger.live)
      if (this.#at.fileWith(item) === undefined) story.violate('end-in-no-file', `no file has ${item.id}`);
    for (const partition of this.#at.partitions) {
      await this.#checkFilesOf(partition);
      await this.#checkIndex(partition);
      await this.#checkCounts(partition);
    }
    ledger.allFiled();
    await this.checkRebuild();
    await this.#checkDuplicates(instance, 'end-', ({ state }) => state);
    if (plan.hasSubscription) await this.#checkDeliveries();
  }

  async #checkFilesOf(partition: number): Promise<void> {
    const { ledger, story, disk } = this.#at;
    const [cleared] = await this.#at.counts(partition, 'cleared');
    for (const item of ledger.items.filter((one) => one.partition === partition)) {
      const name = this.#at.fileWith(item);
      if (name === undefined) continue;
      if (item.state === 'erased') story.violate('end-erased-in-file', `${name} has the erased ${item.id}`);
      if (rankOf(item.id) > rankOf(cleared ?? '0-0')) continue;
      for (const [other, file] of disk)
        if (file.ids.has(item.id) && !(await this.#awaitsSegment(file)))
          story.violate('end-expired-in-file', `${other} has the expired ${item.id}`);
    }
    const catalog = await this.#at.catalog(partition);
    const mayEnter = ({ after, last, version }: SegmentName): boolean =>
      after >= (catalog.at(-1)?.last ?? 0n) || catalog.some((one) => one.last === last && one.version < version);
    for (const name of disk.keys().filter((one) => one.startsWith(`items/00${partition}/`))) {
      if (!catalog.some((one) => one.name === name) && !mayEnter(segmentNamed(name)))
        story.violate('end-unused-file', `${name} is in no catalog`);
    }
  }

  /** Whether a journal file has an item of the log that is in no segment. The real retention is longer than that lasts. */
  async #awaitsSegment({ parts }: DiskFile): Promise<boolean> {
    for (const { partition, after, last } of parts) {
      const [sealed] = await this.#at.counts(partition, 'sealed');
      const from = rankOf(after) > rankOf(sealed ?? '0-0') ? after : (sealed ?? '0-0');
      const next = await this.#at.firstEntry(partition, `(${from}`);
      if (next !== undefined && rankOf(next) <= rankOf(last)) return true;
    }
    return false;
  }

  /** A repeat of each item in the index is refused, so the item must exist. Also one that a loss of Redis could have taken. */
  async #checkIndex(partition: number): Promise<void> {
    const { disk, ledger, story } = this.#at;
    const catalog = await this.#at.catalog(partition);
    const [expired] = await this.#at.counts(partition, 'expired');
    const indexed = new Set((await this.#at.indexed(partition)).map((id) => `${id}-${partition}`));
    for (const item of ledger.items.filter(({ id }) => indexed.has(id))) {
      if (item.state === 'erased') story.violate('end-erased-returns', `the index has the erased ${item.id}`);
      if (rankOf(item.id) <= rankOf(expired ?? '0-0') || catalog.some(({ name }) => disk.get(name)?.ids.has(item.id)))
        continue;
      if (!(await this.#at.isInLog(item)))
        story.violate('end-lost', `the index has ${item.id}, and neither the log nor a segment of the catalog has it`);
    }
  }

  async #checkCounts(partition: number): Promise<void> {
    const [saved, deleted, items, forgotten] = await this.#at.counts(
      partition,
      'saved',
      'deleted',
      'forgottenItems',
      'forgotten',
    );
    const indexed = (await this.#at.indexed(partition)).filter((id) => rankOf(id) > rankOf(forgotten ?? '0-0'));
    if (Number(saved) - Number(deleted) - Number(items) === indexed.length) return;
    const text = `saved ${saved}, deleted ${deleted}, forgotten ${items}, and the index has ${indexed.length}`;
    this.#at.story.violate('end-counts', text);
  }

  async #checkDuplicates(instance: Instance, prefix: string, stateOf: StateOf): Promise<void> {
    const { scheduler, ledger, story } = this.#at;
    const items = ledger.remembered.filter((item) => stateOf(item) === 'live' && !this.objects.isOvertaken(item));
    const results = await scheduler.atOnce(() => Promise.all(items.map(({ text }) => instance.save(text))));
    for (const [i, { kind, id }] of results.entries())
      if (kind !== 'duplicate' || id !== items[i]?.id)
        story.violate(`${prefix}duplicate`, `${items[i]?.id} is ${kind} ${id}`);
  }

  /** Nothing unconfirmed is skipped: each item is confirmed by now, or it comes. */
  async #checkDeliveries(): Promise<void> {
    const { scheduler, instance, ledger, story, plan } = this.#at;
    await scheduler.atOnce(() => instance.retryParked());
    // An item can be put off for a moment, while another version of its object is at a worker.
    for (let pulls = 0, wasEmpty = true; pulls < MAX_PULLS; pulls++) {
      if (wasEmpty) await scheduler.run(LEASE_MS + 1);
      const deliveries = await scheduler.atOnce(() => instance.pull(100, 'done'));
      if (deliveries.length === 0 && (wasEmpty || plan.hasVersions !== true)) break;
      wasEmpty = deliveries.length === 0;
      ledger.delivered(deliveries, true);
    }
    for (const { id } of ledger.live.filter(({ confirmed }) => confirmed === 'never'))
      story.violate('end-skipped', `the subscription never gets ${id}`);
  }
}
