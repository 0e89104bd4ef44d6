// Checks what a process is about to give up. The harm would need a further loss, or a segment that nobody copies back.
import { archiveKeys } from '../../../src/redis/data/keys.ts';
import type { Actor, Call } from '../actor.ts';
import type { Deployment } from './deployment.ts';
import { rankOf } from './disk.ts';

/** Longer than the way from the check of a segment to its trim, unless the process is paused. */
const CHECK_TO_TRIM_MS = 500;

export class LastCopies {
  readonly #at: Deployment;
  readonly #sweepsBeganMs = new WeakMap<Actor, number>();

  constructor(deployment: Deployment) {
    this.#at = deployment;
  }

  /** Before the call is performed. It allows what a process has decided before the segment was lost. */
  async check(call: Call): Promise<void> {
    if (call.kind === 'list:unfinished') this.#sweepsBeganMs.set(call.actor, this.#at.scheduler.nowMs);
    if (call.kind === 'remove:erased') await this.#checkList(call);
    if (this.#at.vanished.size === 0) return;
    if (call.kind === 'step:trim') this.#checkTrim(call);
    if (call.kind.startsWith('remove:')) await this.#checkRemoval(call);
    if (call.kind.startsWith('remove:')) await this.#checkBesideLost(call);
  }

  /** Whether it has the last copy of an item shows only when somebody tries to write the segment again. */
  async #checkBesideLost({ actor, name }: Call): Promise<void> {
    const { disk, story, vanished } = this.#at;
    const beganMs = this.#sweepsBeganMs.get(actor) ?? 0;
    for (const [lost, { sinceMs, ids }] of vanished) {
      const isBeside = !ids.isDisjointFrom(this.#idsInRangeOf(name));
      if (!isBeside || sinceMs >= beganMs || disk.has(lost) || beganMs <= this.#at.wentBackMs) continue;
      const catalog = await this.#at.catalog(Number(lost.split('/')[1]));
      if (catalog.some((one) => one.name === lost))
        story.violate('last-copy-deleted', `${actor.name} deletes ${name} beside the lost ${lost}`);
    }
  }

  /** After a trim during its writing, a journal file can have lines before its range. No recovery reads them. */
  #idsInRangeOf(name: string): Set<string> {
    const { ids = new Set<string>(), parts = [] } = this.#at.disk.get(name) ?? {};
    const isBefore = (id: string): boolean =>
      parts.some(({ partition, after }) => id.endsWith(`-${partition}`) && rankOf(id) <= rankOf(after));
    return new Set([...ids].filter((id) => !isBefore(id)));
  }

  /** Without it, a snapshot of Redis brings the erased items back. */
  async #checkList({ actor, name }: Call): Promise<void> {
    const { disk, ledger, story, server, keyspace } = this.#at;
    for (const { id, partition } of ledger.items.filter((item) => disk.get(name)?.erasedIds?.has(item.id))) {
      const hasOther = [...disk].some(([other, { erasedIds }]) => other !== name && erasedIds?.has(id));
      if (hasOther || ledger.mayBeForgotten(id)) continue;
      const unlisted = await server.client.smembers(archiveKeys(keyspace, partition).erased);
      if (!unlisted.some((one) => id === `${one}-${partition}`))
        story.violate('last-list-deleted', `${actor.name} deletes ${name}, and nothing else has the erasure of ${id}`);
    }
  }

  #checkTrim({ actor, name: args }: Call): void {
    const { scheduler, story, vanished } = this.#at;
    for (const [name, { sinceMs }] of vanished) {
      const isKnowable = Math.max(sinceMs, actor.pausedUntilMs) < scheduler.nowMs - CHECK_TO_TRIM_MS;
      if (isKnowable && args.includes(name.slice(name.lastIndexOf('/') + 1)))
        story.violate('last-copy-trimmed', `${actor.name} trims the items of the lost ${name}`);
    }
  }

  async #checkRemoval({ actor, name }: Call): Promise<void> {
    const { disk, ledger, story, vanished } = this.#at;
    const beganMs = this.#sweepsBeganMs.get(actor) ?? 0;
    const inFile = this.#idsInRangeOf(name);
    for (const item of ledger.live.filter(({ id }) => inFile.has(id))) {
      // A sweep lists all segments, but does not read them all.
      const isKnowable = [...vanished].every(
        ([lost, { sinceMs, ids }]) => !ids.has(item.id) || (sinceMs < beganMs && !disk.has(lost)),
      );
      const hasOther = [...disk].some(([other, { ids }]) => other !== name && ids.has(item.id));
      if (isKnowable && !hasOther && !(await this.#at.isInLog(item)))
        story.violate('last-copy-deleted', `${actor.name} deletes ${name}, and nothing else has ${item.id}`);
    }
  }
}
