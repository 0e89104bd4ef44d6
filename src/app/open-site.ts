// Runs an instance as part of a site: it uses Redis only while that site is active. See docs/second-site.md.
import { correctedCuts } from '../features/site/cut-notes.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { inTime } from '../lib/object-store/in-time.ts';
import type { HoldingStore } from '../features/holding/ports.ts';
import { ServiceFailure } from '../model/errors.ts';
import { NO_ID } from '../model/log-id.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { ownerOf, wasUsedIn } from '../features/holding/redis/holding-store.ts';
import { firstOf, sharedUpTo } from '../features/site/history.ts';
import { type Cut, readCuts } from '../features/site/site-files.ts';
import { SiteSurvey } from '../features/site/site-survey.ts';
import { type Role, ROLES, type SiteStore, SiteWatch } from '../features/site/site-watch.ts';
import { lagSecondsIn, type SiteProblem, siteProblemsIn } from '../features/site/standby-lag.ts';
import type { TakeoverHistory } from '../model/ports.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import { type Config, siteOf } from './config.ts';

const CUTS_MS = 10_000;
const RETRY_MS = 1_000;
/** Of an archive's id, in cursors. */
const MARK_LENGTH = 8;

const WHY_PASSIVE: Readonly<Record<Role, string | null>> = {
  active: null,
  undecided: null,
  standby: 'this site is a standby, and takes only webhooks; send the request to the active site',
  'stepped-down': 'another site has taken over, and this one takes only webhooks; send the request to the active site',
  'taking-over': 'this site is taking over, and takes only webhooks until then; retry the request',
};

export type OpenSite = {
  isActive(): boolean;
  /** Resolves when it first turns out not to be. */
  readonly passive: Promise<void>;
  problems(): readonly SiteProblem[];
  /** To compare the encryption keys of the sites. */
  useSetup(setup: SiteSurvey['setup']): void;
  /** The same store, which lets only the active site save held webhooks, also those of former sites. */
  holdingIn(store: HoldingStore): HoldingStore;
  readonly takeovers: TakeoverHistory;
  close(): void;
};

type Needs = {
  readonly readiness: Readiness;
  readonly metrics: Metrics;
  readonly logger: Logger;
  readonly store: SiteStore;
  /** The holding location. */
  readonly files: FileStore | undefined;
};

/** Null without SITE. */
export function openSite(config: Config, { store, files, readiness, metrics, logger }: Needs): OpenSite | null {
  const site = siteOf(config);
  if (site === null || files === undefined) return null;
  const holding = files;
  let cuts: readonly Cut[] = [];
  /** The newest claim that had ended its takeover when the cuts were read. A cut can change until then. */
  let cutsAreFor: string | null = null;
  const passive = Promise.withResolvers<void>();

  const watch = new SiteWatch(site, holding, store, (role) => {
    readiness.passiveBecause = WHY_PASSIVE[role];
    if (WHY_PASSIVE[role] !== null) passive.resolve();
    logger[role === 'stepped-down' ? 'warn' : 'info']({ site: site.name, role }, 'the role of this site');
    void reading.now();
  });
  const survey = new SiteSurvey(site, holding, watch, () => wasUsedIn(watch.notes, holding.location));
  const lagSeconds = (): number | null => lagSecondsIn(survey.view, Date.now());

  async function read(): Promise<void> {
    const key = watch.role === 'active' ? (watch.newest?.key ?? null) : null;
    if (key === cutsAreFor || key === null) return;
    await watch.confirm('active');
    if (watch.listing === null) return;
    const [written, metas] = await Promise.all([readCuts(holding, watch.listing), store.readMetas()]);
    [cuts, cutsAreFor] = [correctedCuts(written, (partition) => metas[partition]), key];
  }
  const reading: PollLoop = new PollLoop(async () => {
    const isRead = await inTime(read).then(
      () => true,
      () => false,
    );
    return isRead || watch.failure !== null ? CUTS_MS : RETRY_MS;
  }, CUTS_MS);

  readiness.site = () => {
    const { view } = survey;
    return { role: view.role, standbyLagSeconds: lagSecondsIn(view, Date.now()), seesClaims: view.failure === null };
  };
  addSiteGauges(metrics.set, () => watch.role, lagSeconds);
  return {
    isActive: () => watch.isActive,
    passive: passive.promise,
    problems: () => siteProblemsIn(survey.view, Date.now()),
    useSetup: (setup) => void (survey.setup = setup),
    holdingIn: (inner) => ({
      takeOver: (owners) => inner.takeOver(owners),
      wasUsed: (name) => inner.wasUsed(name),
      remember: (name) => inner.remember(name),
      takeTurn: () => inner.takeTurn(),
      listingTurn: (folder) => inner.listingTurn(folder),
      confirm: () => watch.confirm('active'),
      async owners() {
        const formerOwners = watch.claims.flatMap(({ from, archive }) => [ownerOf(from), ownerOf(archive)]);
        return [...(await inner.owners()), ...formerOwners];
      },
    }),
    takeovers: {
      get mark() {
        const isFork = watch.claims.some(({ from, archive }) => archive === watch.archive && from !== archive);
        return isFork ? String(watch.archive).slice(0, MARK_LENGTH) : '';
      },
      sharedWith(mark) {
        const own = String(watch.archive);
        if (watch.newest !== null && cutsAreFor !== watch.newest.key)
          throw new ServiceFailure('store-unavailable', 'the cuts of the takeovers were not read yet');
        const other = mark === '' ? firstOf(cuts, own) : cuts.find(({ archive }) => archive.startsWith(mark))?.archive;
        // If a cut is lost, the reader gets all items again.
        return (other !== undefined && other !== own && sharedUpTo(cuts, own, other)) || (() => NO_ID);
      },
    },
    close() {
      reading.close();
      survey.close();
      watch.close();
    },
  };
}

export function addSiteGauges(set: Metrics['set'], role: () => Role, lagSeconds: () => number | null): void {
  set.gauge('site_role', '1 for the role that this site has. Only with SITE.', { role: ROLES }, (gauge) => {
    for (const one of ROLES) gauge.set({ role: one }, one === role() ? 1 : 0);
  });
  set.gauge(
    'standby_lag_seconds',
    'Time since the last complete copy of the standby began; 0 without one. Both sites report it. Only with SITE.',
    {},
    (gauge) => gauge.set(lagSeconds() ?? 0),
  );
}
