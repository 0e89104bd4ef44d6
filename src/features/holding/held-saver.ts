// Saves held webhooks, oldest first, and deletes each file once all of its webhooks are confirmed.
import pLimit from 'p-limit';
import { ServiceFailure } from '../../model/errors.ts';
import { type LateWebhook, prepareLate } from '../../model/late-webhook.ts';
import { type HeldFile, webhooksIn } from './held-file.ts';
import { type HoldingLocation, reasonOf } from './holding-location.ts';

/** What is being saved at a time: enough for full commits, and little for a new webhook to wait behind. */
const WINDOW_ITEMS = 200;
const WINDOW_BYTES = 2_097_152;
/** A bucket answers slowly, and a quiet service has a file for each webhook. */
const READ_AHEAD_FILES = 16;
const READ_AHEAD_BYTES = 16_777_216;
const MAX_REMOVALS = 8;
/** A file with a fault of its own is tried again after this time. */
const FAULT_PAUSE_MS = 15_000;

type HeldSaverDeps = {
  readonly location: Pick<HoldingLocation, 'read' | 'remove'>;
  /** Throws unless all items are confirmed. Items that still wait are not saved once `isWithdrawn` is true. */
  readonly save: (webhook: LateWebhook, isWithdrawn: () => boolean) => Promise<unknown>;
  /** Whether Redis has the data that this file belongs to. */
  readonly isOurs: (file: HeldFile) => Promise<boolean>;
  /** The most items that the save queue can spare. */
  readonly maxItems: number;
  /** `save` submits a longer list in several parts. */
  readonly partItems: number;
};

/** Remembered between passes, so that a webhook which cannot be saved does not make us repeat its neighbours. */
type Progress = { readonly saved: Set<number>; fault: { readonly text: string; readonly atMs: number } | null };
type Line = { readonly file: HeldFile; readonly index: number; readonly webhook: LateWebhook };

const UNREADABLE = {
  damaged: 'is damaged. Restore it, or delete it and have the sender resend the webhooks of that time',
  newer: 'was written by a later version. Update this one',
};
/** After these, every further save would fail, too. */
const endsPass = (error: unknown): boolean =>
  error instanceof ServiceFailure && ['storage-full', 'overloaded', 'draining'].includes(error.code);

export class HeldSaver {
  readonly #deps: HeldSaverDeps;
  #progress = new Map<string, Progress>();
  readonly #removals = pLimit(MAX_REMOVALS);

  constructor(deps: HeldSaverDeps) {
    this.#deps = deps;
  }

  /** Why these files stay, where waiting will not help. */
  faultsOf(files: readonly HeldFile[]): string[] {
    return files.flatMap(({ name }) => {
      const fault = this.#progress.get(name)?.fault;
      return fault ? [`${name} ${fault.text}`] : [];
    });
  }

  /** Whether it stays until a person restores it or updates the service. */
  isStuck({ name }: HeldFile): boolean {
    return Object.values(UNREADABLE).includes(this.#progress.get(name)?.fault?.text ?? '');
  }

  /** Those that are worth a pass now. Forgets all files that are not among `files`. */
  due(files: readonly HeldFile[]): HeldFile[] {
    this.#progress = new Map(files.flatMap(({ name }) => (this.#progress.has(name) ? [[name, this.#of(name)]] : [])));
    const isPaused = ({ name }: HeldFile): boolean =>
      performance.now() - (this.#progress.get(name)?.fault?.atMs ?? -Infinity) < FAULT_PAUSE_MS;
    return files.filter((file) => !isPaused(file));
  }

  /** Tries each webhook once. One that fails delays no other. Returns how many were confirmed, and never rejects. */
  async pass(files: readonly HeldFile[], mayGoOn: () => boolean): Promise<number> {
    const maxItems = Math.min(WINDOW_ITEMS, this.#deps.maxItems);
    const work = new Set<Promise<void>>();
    const track = (step: Promise<void>): void => {
      const tracked: Promise<void> = step.then(() => void work.delete(tracked));
      work.add(tracked);
    };
    const state = { items: 0, bytes: 0, confirmed: 0, begun: 0, endedAt: Infinity, wake: (): void => {} };

    const save = async ({ file, index, webhook }: Line): Promise<void> => {
      // A list of several parts takes the whole window, or the next webhook would get between its parts.
      const items = webhook.items.length > this.#deps.partItems ? maxItems : webhook.items.length;
      const bytes = Math.ceil(file.plainBytes / file.webhooks);
      const number = state.begun++;
      state.items += items;
      state.bytes += bytes;
      try {
        // Otherwise the later ones would overtake a webhook that has waited for memory in vain.
        await this.#deps.save(webhook, () => number > state.endedAt);
        state.confirmed++;
        if (this.#of(file.name).saved.add(index).size === file.webhooks) track(this.#finish(file));
      } catch (error) {
        if (endsPass(error)) state.endedAt = Math.min(state.endedAt, number);
        if (!(error instanceof ServiceFailure)) this.#fail(file, `cannot be saved: ${(error as Error).message}`);
      }
      state.items -= items;
      state.bytes -= bytes;
      state.wake();
    };

    const isSaved = ({ name, webhooks }: HeldFile): boolean => this.#progress.get(name)?.saved.size === webhooks;
    for (const file of files.filter(isSaved)) track(this.#finish(file));
    for await (const line of this.#oldestFirst(files.filter((file) => !isSaved(file)))) {
      await prepareLate(line.webhook);
      while (state.items >= maxItems || state.bytes >= WINDOW_BYTES)
        await new Promise<void>((resolve) => (state.wake = resolve));
      if (state.endedAt < Infinity || !mayGoOn()) break;
      track(save(line));
    }
    while (work.size > 0) await Promise.all(work);
    await this.#forgetUnlessOurs(files);
    return state.confirmed;
  }

  /** Saves count in a later pass only if they went into the right data: Redis may have come back empty during this one. */
  async #forgetUnlessOurs(files: readonly HeldFile[]): Promise<void> {
    const begun = files.filter(({ name }) => (this.#progress.get(name)?.saved.size ?? 0) > 0);
    for (const ofOwner of Map.groupBy(begun, ({ owner }) => owner).values()) {
      if (await this.#deps.isOurs(ofOwner[0] as HeldFile).catch(() => false)) continue;
      for (const { name } of ofOwner) this.#progress.get(name)?.saved.clear();
    }
  }

  /** The files of several instances overlap in time, so a webhook waits until no unread file can have an older one. */
  async *#oldestFirst(unordered: readonly HeldFile[]): AsyncGenerator<Line> {
    const files = unordered.toSorted((a, b) => a.sinceMs - b.sinceMs);
    const reads: Promise<Line[]>[] = [];
    let [unread, aheadBytes] = [0, 0];
    let waiting: Line[] = [];
    for (const [i, file] of files.entries()) {
      for (; unread < files.length && reads.length < READ_AHEAD_FILES && aheadBytes < READ_AHEAD_BYTES; unread++) {
        const next = files[unread] as HeldFile;
        aheadBytes += next.plainBytes;
        reads.push(this.#linesOf(next));
      }
      const lines = waiting.concat((await reads.shift()) ?? []);
      aheadBytes -= file.plainBytes;
      lines.sort((a, b) => a.webhook.receivedMs - b.webhook.receivedMs);
      const isDue = ({ webhook }: Line): boolean => webhook.receivedMs <= (files[i + 1]?.sinceMs ?? Infinity);
      waiting = lines.filter((line) => !isDue(line));
      yield* lines.filter(isDue);
    }
  }

  /** Those that are not saved yet. */
  async #linesOf(file: HeldFile): Promise<Line[]> {
    try {
      const bytes = await this.#deps.location.read(file);
      const webhooks = bytes === null ? [] : await webhooksIn(file, bytes);
      if (typeof webhooks === 'string') {
        this.#fail(file, UNREADABLE[webhooks]);
        return [];
      }
      const { saved } = this.#of(file.name);
      return webhooks.flatMap((webhook, index) => (saved.has(index) ? [] : [{ file, index, webhook }]));
    } catch (error) {
      this.#fail(file, `cannot be read: ${reasonOf(error)}`);
      return [];
    }
  }

  #finish(file: HeldFile): Promise<void> {
    const { isOurs, location } = this.#deps;
    return this.#removals(async () => {
      // Redis may have come back empty since the pass began.
      const isSameData = await isOurs(file).catch(() => null);
      if (isSameData === false) this.#progress.delete(file.name);
      if (isSameData !== true) return;
      await location.remove(file).catch((error: unknown) => this.#fail(file, `cannot be deleted: ${reasonOf(error)}`));
    });
  }

  #fail({ name }: HeldFile, text: string): void {
    this.#of(name).fault = { text, atMs: performance.now() };
  }

  #of(name: string): Progress {
    const progress = this.#progress.get(name) ?? { saved: new Set(), fault: null };
    this.#progress.set(name, progress);
    return progress;
  }
}
