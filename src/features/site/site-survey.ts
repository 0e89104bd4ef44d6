// What an instance knows about both sites, from the files that they write into the holding location.
import { isMissing } from '../../lib/object-store/errors.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { inTime } from '../../lib/object-store/in-time.ts';
import { LABEL as HOLDING_LABEL, readLabel as readHoldingLabel } from '../holding/label.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import type { KnownSetup } from '../setup/known-setup.ts';
import { idOf } from '../setup/encryption.ts';
import { dueRecoveries, recoveryOf } from './recovery.ts';
import { readKeyIds, readReport, type SiteReport } from './site-files.ts';
import type { Site, SiteWatch } from './site-watch.ts';
import { KeyReport, whyLocked } from './standby-keys.ts';
import { siteProblemsIn, type SiteView } from './standby-lag.ts';

const TICK_MS = 1_000;
const READ_MS = 10_000;
/** In a bucket, while there is no problem whose end a person may be waiting for. */
const CALM_READ_MS = 30_000;

export class SiteSurvey {
  /** Null until the instance has opened it. */
  setup: Pick<KnownSetup, 'keys' | 'entries'> | null = null;
  readonly #site: Site;
  readonly #holding: FileStore;
  readonly #watch: SiteWatch;
  readonly #wasLabelled: () => boolean;
  readonly #keyReport: KeyReport;
  readonly #loop: PollLoop;
  readonly #startedAtMs = Date.now();
  #reports: readonly SiteReport[] | null = null;
  #standbys: readonly { readonly site: string; readonly keyIds: readonly string[] | null }[] = [];
  /** The folder of a volume that is not mounted can be listed, and has no claims. */
  #hasLostLabel = false;
  /** A change of `state` is worth reading again at once. */
  #last = { state: '', startedMs: -Infinity, hasFailed: false };

  /** `wasLabelled`: whether the location has ever had its label. A new one has none yet. */
  constructor(site: Site, holding: FileStore, watch: SiteWatch, wasLabelled: () => boolean) {
    this.#site = site;
    this.#holding = holding;
    this.#watch = watch;
    this.#wasLabelled = wasLabelled;
    this.#keyReport = new KeyReport(holding, site.name);
    this.#loop = new PollLoop((nowMs) => this.#readIfDue(nowMs), TICK_MS);
  }

  get view(): SiteView {
    const { role, newest, failure, archive, claims, marks } = this.#watch;
    return {
      site: this.#site,
      role,
      newest,
      failure: failure ?? (this.#hasLostLabel ? `${this.#holding.location} has no ${HOLDING_LABEL}` : null),
      reports: this.#reports,
      startedAtMs: this.#startedAtMs,
      recovery: typeof archive === 'string' ? recoveryOf(archive, { claims, marks }) : null,
      isRecoveryDue: dueRecoveries({ claims, marks }).length > 0,
      locked: role === 'active' ? this.#locked : [],
    };
  }

  close(): void {
    this.#loop.close();
  }

  get #locked(): NonNullable<SiteView['locked']> {
    return this.#standbys.flatMap(({ site, keyIds }) => {
      // What this site cannot decrypt either is its own problem.
      const records = (this.setup?.entries ?? []).flatMap(({ record, secrets }) => (secrets === null ? [] : [record]));
      const text = keyIds && whyLocked(site, keyIds, records);
      return text === null ? [] : [{ site, text }];
    });
  }

  async #readIfDue(nowMs: number): Promise<void> {
    const { role, listing } = this.#watch;
    if (listing === null) return;
    const keyIds = this.setup?.keys.map(idOf) ?? null;
    const state = JSON.stringify([role, listing.reports.map(({ name }) => name), keyIds]);
    const hasProblem = siteProblemsIn(this.view, Date.now()).length > 0;
    const isCalm = this.#holding.isBucket === true && !hasProblem && !this.#last.hasFailed;
    if (state === this.#last.state && nowMs - this.#last.startedMs < (isCalm ? CALM_READ_MS : READ_MS) - TICK_MS / 2)
      return;
    if (hasProblem) await this.#watch.refresh();
    const results = await Promise.allSettled([inTime(() => this.#read()), inTime(() => this.#reportKeys(keyIds))]);
    this.#last = { state, startedMs: nowMs, hasFailed: results.some(({ status }) => status === 'rejected') };
  }

  async #read(): Promise<void> {
    const holding = this.#holding;
    const reading = (this.#watch.listing?.reports ?? []).map(({ name }) =>
      readReport(holding, name).catch(noneIfDeleted),
    );
    const reports = (this.#reports = (await Promise.all(reading)).flat());
    this.#hasLostLabel = reports.length === 0 && this.#wasLabelled() && (await readHoldingLabel(holding)) === null;
    const standbys = reports.filter(({ site, copy }) => site !== this.#site.name && copy !== null);
    this.#standbys = await Promise.all(
      standbys.map(async ({ site }) => ({ site, keyIds: await readKeyIds(holding, site) })),
    );
  }

  async #reportKeys(keyIds: readonly string[] | null): Promise<void> {
    if (keyIds === null || this.#watch.role !== 'standby') return;
    await this.#keyReport.keep(keyIds, this.setup?.entries.map(({ record }) => record) ?? []);
  }
}

function noneIfDeleted(error: unknown): [] {
  if (isMissing(error)) return [];
  throw error;
}
