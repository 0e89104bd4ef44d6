// What the archiver does for its site: as a standby it copies the other archive, and after stepping down it completes its own.
import { setTimeout as sleep } from 'node:timers/promises';
import { explain, isMissing, unlessLost } from '../../lib/object-store/errors.ts';
import { readLabel } from '../../features/archive/format/label.ts';
import { LABEL as HOLDING_LABEL, readLabel as readHoldingLabel } from '../../features/holding/label.ts';
import { PollLoop } from '../../lib/poll-loop.ts';
import { ConfigError } from '../../app/config.ts';
import { readReport, reportName, type SiteReport, writeReport } from '../../features/site/site-files.ts';
import { claimsIn, handOverNote, LEASE_MS, type SiteStore, SiteWatch } from '../../features/site/site-watch.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import type { Archiver } from '../archiver.ts';
import { readTakeovers, whyReplaced } from './replaced-archive.ts';
import type { SiteStores } from './site-stores.ts';
import { onlyWhile, StandbyCopy } from './standby-copy.ts';

const TICK_MS = 1_000;
const COPY_MS = 10_000;
/** Copying takes at most a fifth of the time, unless the pause would be longer than this. */
const MAX_PAUSE_MS = 60_000;
/** In a bucket, which charges for each write and may keep it as a version. About a third of the lag that is a problem. */
const REPORT_MS = 65_000;
/** By then, each instance has read the claim in Redis or has lost its lease, and has had its last replies. */
const STEP_DOWN_MS = LEASE_MS + 1_000;
/** A location or a Redis that is unavailable delays the start no longer. The copy job then reports the same error. */
const START_CHECK_MS = 5_000;

export type SiteJobDeps = SiteStores & {
  readonly store: SiteStore;
  /** Null until it runs. */
  readonly archiver: () => Archiver | null;
  /** `error` is null if the work ended well. */
  readonly onResult: (task: 'copy' | 'site', error: Error | null) => void;
  readonly say: (text: string) => void;
  /** See `Limits`. Only the simulation sets it. */
  readonly uploadMs?: number;
};

export class SiteJob {
  /** When the last complete copy began, since 1970; before the first one, when the standby was set up. */
  copiedAtMs = Date.now();
  readonly #deps: SiteJobDeps;
  readonly #watch: SiteWatch;
  readonly #copy: StandbyCopy | null;
  readonly #loop: PollLoop;
  #wasStandby = false;
  #isAnnounced = false;
  #copyDueMs = 0;
  /** The copy that was reported last. */
  #reported = { startedMs: -Infinity, hasFailed: false, sweptMs: 0 };
  /** The claim that Redis has been seen to know, and since when. */
  #noted = { key: '', sinceMs: 0 };

  constructor(deps: SiteJobDeps) {
    const { site, holding, store, other, own } = deps;
    this.#deps = deps;
    this.#watch = new SiteWatch(site, holding, store, (role) => deps.say(`the site ${site.name} is ${role}`));
    const guarded = onlyWhile(own, () => this.#watch.confirm('standby'));
    this.#copy = other && new StandbyCopy(other, guarded, deps.uploadMs);
    this.#loop = new PollLoop(() => this.#tick().catch((error: Error) => deps.onResult('site', error)), TICK_MS);
  }

  /** Whether the site has no data of its own yet, so that there is nothing to archive. */
  get isWaiting(): boolean {
    return this.#watch.role === 'standby' || this.#watch.role === 'taking-over';
  }

  /** Whether the archive and Redis are this site's own. Never rejects. */
  async mayArchive(): Promise<boolean> {
    const { role, archive, newest } = this.#watch;
    if (role !== 'taking-over') return role === 'active' || (role === 'stepped-down' && typeof archive === 'string');
    // A Redis that was lost after the takeover is rebuilt as usual. During one, the command does that.
    return !this.#wasStandby && (await readLabel(this.#deps.own).catch(() => null)) === newest?.archive;
  }

  /** Throws `ConfigError` for a standby whose copy would never be current. */
  async checkStart(): Promise<void> {
    if (!this.#deps.site.isStandby) return;
    const reading = readTakeovers(this.#deps).then((takeovers) => whyReplaced(this.#deps, takeovers));
    const why = await waitAtMost(reading, START_CHECK_MS).catch(() => null);
    if (!why) return;
    const untilMs = performance.now() + START_CHECK_MS;
    while (this.#watch.archive === undefined && performance.now() < untilMs) await sleep(TICK_MS / 10);
    // A site that has stepped down has an earlier archive, too, and must start to complete it.
    if (this.#watch.archive === null) throw new ConfigError(`${why}. See "Switch back" in docs/second-site.md`);
  }

  close(): void {
    this.#loop.close();
    this.#watch.close();
  }

  async #tick(): Promise<void> {
    const { role } = this.#watch;
    if (role === 'standby' && performance.now() >= this.#copyDueMs) await this.#copyOnce();
    else if (role === 'stepped-down') await this.#handOver();
    else if (role === 'active' && !this.#isAnnounced) this.#isAnnounced = await this.#report(null);
  }

  async #copyOnce(): Promise<void> {
    const { holding, site, onResult } = this.#deps;
    const [startedAtMs, startedMs] = [Date.now(), performance.now()];
    this.#copyDueMs = startedMs + COPY_MS;
    if (!this.#wasStandby) {
      // A restart must not make an old copy look new.
      const former = await unlessLost(readReport(holding, reportName(site.name)));
      if (former?.copy) this.copiedAtMs = Date.parse(former.copy.at);
      this.#wasStandby = true;
    }
    const error = await this.#pass().then(
      () => null,
      (thrown: Error) => thrown,
    );
    // The cause can be this site's own takeover.
    if (error !== null && holding.isBucket === true) await this.#watch.refresh();
    if (this.#watch.role !== 'standby') return;
    if (error === null) this.copiedAtMs = startedAtMs;
    const tookMs = performance.now() - startedMs;
    // A file is missing if a sweep has just replaced it.
    const pauseMs = isMissing(error) ? TICK_MS : COPY_MS;
    this.#copyDueMs = startedMs + Math.min(MAX_PAUSE_MS, Math.max(pauseMs, 5 * tookMs));
    onResult('copy', error);
    const hasFailed = error !== null;
    const sweptMs = this.#copy?.sweptMs ?? 0;
    const isSame = hasFailed === this.#reported.hasFailed && sweptMs === this.#reported.sweptMs;
    const mayWait = isSame && this.#copyDueMs - this.#reported.startedMs <= REPORT_MS;
    if (mayWait && holding.isBucket === true) return;
    const copy = {
      at: new Date(this.copiedAtMs).toISOString(),
      failure: error && explain(error),
      ...(sweptMs > 0 && { sweptAt: new Date(sweptMs).toISOString() }),
    };
    if (!(await this.#report(copy))) throw new Error(`${holding.location} has no ${HOLDING_LABEL}`);
    this.#reported = { startedMs, hasFailed, sweptMs };
  }

  async #pass(): Promise<void> {
    if (this.#copy === null) throw new Error('STANDBY_OF is unset');
    if (typeof this.#watch.archive === 'string')
      throw new Error('its Redis has data, and that of a standby must be empty');
    const { newest, listing } = this.#watch;
    const why = listing && (await whyReplaced(this.#deps, { newest, listing }));
    if (why) throw new Error(why);
    await this.#copy.pass();
  }

  /** Returns false while the location has no label: it is new, or its volume is not mounted. */
  async #report(copy: SiteReport['copy']): Promise<boolean> {
    const { holding, site, onResult } = this.#deps;
    if ((await readHoldingLabel(holding)) === null) return false;
    await writeReport(holding, { site: site.name, copy });
    onResult('site', null);
    return true;
  }

  /** A complete journal file with the note tells the other site that nothing more will come. */
  async #handOver(): Promise<void> {
    const { newest, notes } = this.#watch;
    const archiver = this.#deps.archiver();
    if (newest === null || archiver === null || notes.includes(handOverNote(newest))) return;
    if (!claimsIn(notes).some(({ key }) => key === newest.key)) return;
    if (this.#noted.key !== newest.key) this.#noted = { key: newest.key, sinceMs: performance.now() };
    else if (performance.now() - this.#noted.sinceMs < STEP_DOWN_MS) return;
    else await this.#deps.store.note(handOverNote(newest));
    // Also the first time: that file shows the other site that waiting is worthwhile.
    await archiver.journal.write();
    this.#deps.onResult('site', null);
  }
}
