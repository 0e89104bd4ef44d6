// Runs the holding location of one instance: holds webhooks, watches the location, and saves them when Redis is back.
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { FolderStore } from '../../lib/object-store/folder-store.ts';
import type { LateWebhook } from '../../model/late-webhook.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import { HeldSaver } from './held-saver.ts';
import { HELD, type HeldFile } from './held-file.ts';
import { Holder } from './holder.ts';
import { HoldingLocation, type LocationLimits, reasonOf, type WriteFile } from './holding-location.ts';
import { ANYBODY, LABEL, readLabel } from './label.ts';
import { ListingPace, type Situation } from './listing-pace.ts';
import type { Hold, HoldingState, HoldingStore, Turn } from './ports.ts';

const TICK_MS = 500;
/** A long listing takes at most this share of the time. */
const LIST_SHARE = 0.2;
/** A listing that took longer was not long, but has waited for a location that stalled. That must not delay the saves. */
const MAX_LIST_MS_PER_FILE = 0.5;
const PROBE_MS = 300_000;
const FAILED_PROBE_MS = 2_000;
const HUNG_AFTER_MS = 20_000;

export type HoldingDeps = {
  readonly files: FileStore;
  /** Another way to write held webhooks to `files`. */
  readonly writeFile?: WriteFile | undefined;
  readonly store: HoldingStore;
  /** Whether Redis answers, and has data that this instance may save into. */
  readonly canSave: () => boolean;
  /** Whether another site saves what this one holds. */
  readonly isPassive?: () => boolean;
  /** Throws unless all items are confirmed. */
  readonly save: (webhook: LateWebhook, isWithdrawn: () => boolean) => Promise<unknown>;
  /** The most items that the save queue can spare. */
  readonly maxItems: number;
  /** `save` submits a longer list in several parts. */
  readonly partItems: number;
  readonly observer: { savedHeld(webhooks: number, sinceMs: number): void };
  readonly limits: LocationLimits;
};

type Label = 'present' | 'lost' | 'unwritable' | 'unknown';

export class Holding {
  readonly #deps: HoldingDeps;
  readonly #location: HoldingLocation;
  readonly #holder: Holder;
  readonly #saver: HeldSaver;
  readonly #pace: ListingPace;
  readonly #checks: PollLoop;
  /** Null until Redis has answered. */
  #owners: readonly [string, ...string[]] | null = null;
  #isSavingHeld = false;
  #couldSave = false;
  #listFailure: string | null = null;
  /** On the monotonic clock. */
  #checkBeganMs: number | null = null;
  #listedMs = -Infinity;
  #listTookMs = 0;
  #probedMs = -Infinity;

  constructor(deps: HoldingDeps) {
    this.#deps = deps;
    const hasSecondSite = deps.store.confirm !== undefined;
    this.#location = new HoldingLocation(deps.files, deps.limits, hasSecondSite, deps.writeFile);
    this.#holder = new Holder(
      (lines) => this.#location.write(lines, this.#owners?.[0] ?? null),
      deps.files instanceof FolderStore,
    );
    const { files, store } = deps;
    const isOurs = async ({ owner }: HeldFile): Promise<boolean> => {
      if (owner === ANYBODY) return true;
      await store.confirm?.();
      return (await store.owners()).includes(owner);
    };
    const turn = files.isBucket === true ? store.listingTurn(`${files.location}/${HELD}`) : null;
    this.#pace = new ListingPace(turn, hasSecondSite);
    this.#saver = new HeldSaver({ ...deps, location: this.#location, isOurs });
    this.#checks = new PollLoop((nowMs) => this.#tick(nowMs), TICK_MS);
  }

  readonly hold: Hold = (webhook, isNeeded) => this.#holder.hold(webhook, isNeeded);

  get state(): HoldingState {
    const { files } = this.#location;
    const obstacle = this.#obstacle;
    return {
      webhooks: webhooksIn(files),
      bytes: files.reduce((sum, { size }) => sum + size, 0),
      sinceMs: files.length === 0 ? null : files.reduce((oldest, file) => Math.min(oldest, file.sinceMs), Infinity),
      canHold: obstacle === null,
      problems: this.#problems(files, obstacle),
    };
  }

  /** Asks Redis whose files are ours, and labels the location. Null if Redis does not answer. Never rejects. */
  async pair(): Promise<Label | null> {
    const owners = await this.#deps.store.owners().catch(() => null);
    if (owners === null) return null;
    this.#owners = owners;
    return this.#label(owners[0]).catch((): Label => 'unknown');
  }

  /** The saves of held webhooks that have begun are finished first. */
  stop(): void {
    this.#checks.close();
  }

  get #isPassive(): boolean {
    return this.#deps.isPassive?.() === true;
  }

  get #obstacle(): string | null {
    // Writes in a row make a listing slow, and show that the location responds.
    const silentSinceMs = Math.max(this.#checkBeganMs ?? Infinity, this.#location.writtenMs);
    const isHung = performance.now() - silentSinceMs > HUNG_AFTER_MS;
    return isHung ? 'it does not respond' : (this.#location.failure ?? this.#location.whyFull);
  }

  #problems(files: readonly HeldFile[], obstacle: string | null): string[] {
    const { location } = this.#deps.files;
    const isForeign = (file: HeldFile): boolean => this.#owners !== null && !this.#isPassive && !this.#isOurs(file);
    const foreign = webhooksIn(files.filter(isForeign));
    const [fault, ...others] = this.#saver.faultsOf(files);
    return [
      obstacle !== null && `Webhooks cannot be held in ${location}: ${obstacle}.`,
      this.#listFailure !== null &&
        obstacle === null &&
        `Held webhooks in ${location} cannot be found: ${this.#listFailure}.`,
      foreign > 0 &&
        `Held webhooks in ${location} wait, because Redis has other data than when they came (${foreign}). Restore or rebuild Redis. To save them into it as it is, make ${LABEL} there an empty file.`,
      fault !== undefined &&
        `In ${location}, ${fault}.${others.length > 0 ? ` Further files with a fault: ${others.length}.` : ''}`,
    ].filter((text) => text !== false);
  }

  #isOurs = ({ owner }: HeldFile): boolean => owner === ANYBODY || this.#owners?.includes(owner) === true;

  async #tick(nowMs: number): Promise<void> {
    const canSave = this.#deps.canSave();
    if (this.#couldSave || !canSave) {
      if (nowMs - this.#listedMs < this.#listTookMs / LIST_SHARE) return;
      if (!(await this.#pace.isDue(nowMs, this.#listedMs, this.#situation(canSave)))) return;
    }
    this.#couldSave = canSave;
    this.#checkBeganMs = nowMs;
    const isPaired = await this.#check(nowMs, canSave);
    this.#checkBeganMs = null;
    if (isPaired && this.#listFailure === null) this.#pace.listed();
    if (isPaired && !this.#isSavingHeld) void this.#saveAllHeld();
  }

  #situation(canSave: boolean): Situation {
    const { files } = this.#location;
    const isPassive = this.#isPassive;
    const awaitsRedis = !isPassive && (!canSave || this.#owners === null);
    const isTroubled = awaitsRedis || this.#obstacle !== null;
    const mayLeave = (file: HeldFile): boolean => isPassive || (this.#isOurs(file) && !this.#saver.isStuck(file));
    return {
      isTroubled,
      files: files.length === 0 ? 'none' : files.some(mayLeave) ? 'waiting' : 'stuck',
      isPassive,
      state: `${canSave} ${isTroubled} ${files.length} ${files.at(-1)?.name}`,
    };
  }

  /** Returns whether the owners are current. */
  async #check(nowMs: number, canSave: boolean): Promise<boolean> {
    this.#listFailure = await this.#location.list().then(() => null, reasonOf);
    this.#listedMs = nowMs;
    this.#listTookMs = Math.min(performance.now() - nowMs, this.#location.files.length * MAX_LIST_MS_PER_FILE);
    const label = canSave ? await this.pair() : null;
    const isFailing = this.#location.failure !== null || label === 'lost' || label === 'unknown';
    const isProbeDue = nowMs - this.#probedMs > (isFailing ? FAILED_PROBE_MS : PROBE_MS);
    // Until Redis has answered, a new location has no label, and that is no fault.
    if ((this.#owners !== null || this.#isPassive) && label !== 'unwritable' && isProbeDue) {
      this.#probedMs = nowMs;
      await this.#location.probe();
    }
    return label !== null;
  }

  /** Labels a new location, but none that has lost its label. */
  async #label(owner: string): Promise<Label> {
    const { files, store } = this.#deps;
    // In this order, because another instance writes the label first.
    const wasUsed = await store.wasUsed(files.location);
    const labelled = await readLabel(files);
    if (labelled === null && wasUsed) return 'lost';
    if (labelled !== owner) await store.confirm?.();
    if (labelled === ANYBODY) {
      await this.#location.list();
      await store.takeOver([...new Set(this.#location.files.map((file) => file.owner))]);
    }
    if (labelled !== owner && !(await this.#location.label(owner))) return 'unwritable';
    if (!wasUsed) await store.remember(files.location);
    return 'present';
  }

  async #saveAllHeld(): Promise<void> {
    const { store, canSave, observer } = this.#deps;
    const files = this.#saver.due(this.#location.files).filter(this.#isOurs);
    if (files.length === 0) return;
    this.#isSavingHeld = true;
    const takeTurn = async (): Promise<Turn | null> => {
      // A site that was cut off finds the held files as soon as it finds the claim. Files that stay are not worth that listing.
      if (!files.every((file) => this.#saver.isStuck(file))) await store.confirm?.();
      return store.takeTurn();
    };
    const turn = await takeTurn().catch(() => null);
    if (turn !== null) {
      const webhooks = await this.#saver.pass(files, () => canSave() && !turn.isLost && !this.#checks.isClosed);
      turn.release();
      const sinceMs = files.reduce((oldest, file) => Math.min(oldest, file.sinceMs), Infinity);
      if (webhooks > 0) observer.savedHeld(webhooks, sinceMs);
    }
    this.#isSavingHeld = false;
  }
}

const webhooksIn = (files: readonly HeldFile[]): number => files.reduce((sum, { webhooks }) => sum + webhooks, 0);
