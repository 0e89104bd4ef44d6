// What a person must know about the sites. Both report a lagging standby, because only the active one can be relied on to alert.
import { type Claim, type RecoveryState, reportName, type SiteReport } from './site-files.ts';
import type { Role, Site } from './site-watch.ts';

/** The threshold of the alert StandbyLags. A copy begins at least once a minute. */
export const MAX_LAG_MS = 180_000;

export type SiteView = {
  readonly site: Site;
  readonly role: Role;
  readonly newest: Claim | null;
  /** Null until they were read. */
  readonly reports: readonly SiteReport[] | null;
  /** Why the holding location cannot be read, or null. */
  readonly failure: string | null;
  readonly startedAtMs: number;
  /** Whether an archive of an old site waits for the recovery. */
  readonly isRecoveryDue?: boolean;
  /** The standbys that cannot decrypt stored secrets, see standby-keys.ts. */
  readonly locked?: readonly { readonly site: string; readonly text: string }[];
  /** That of this site's own archive. */
  readonly recovery?: RecoveryState | null;
};

export type SiteProblem = { readonly kind: 'site' | 'standby-lag'; readonly name: string; readonly text: string };

type Copy = { readonly site: string; readonly atMs: number; readonly failure: string | null };

function copiesIn({ site, role, newest, reports, startedAtMs }: SiteView): Copy[] {
  // The site of the newest claim copies no longer, whatever it has last reported.
  const copies = (reports ?? []).flatMap(({ site: name, copy }) =>
    copy === null || name === newest?.site ? [] : [{ site: name, atMs: Date.parse(copy.at), failure: copy.failure }],
  );
  if (role !== 'standby' || copies.some((copy) => copy.site === site.name)) return copies;
  const failure = site.isStandby ? 'its archiver does not report' : 'STANDBY_OF is unset';
  return [...copies, { site: site.name, atMs: startedAtMs, failure }];
}

/** Of the standby that lags most; null without one. */
export function lagSecondsIn(view: SiteView, nowMs: number): number | null {
  const copies = copiesIn(view);
  return copies.length === 0 ? null : Math.max(0, ...copies.map(({ atMs }) => Math.round((nowMs - atMs) / 1_000)));
}

/** No sentence changes while its problem lasts, so that all instances report the same one. */
export function siteProblemsIn(view: SiteView, nowMs: number): SiteProblem[] {
  const lagging = copiesIn(view).filter(({ atMs }) => nowMs - atMs > MAX_LAG_MS);
  const own = problemOfRole(view);
  return [
    ...(own === null ? [] : [{ kind: 'site', name: view.site.name, text: own } as const]),
    ...(view.role === 'active' && view.isRecoveryDue === true ? [recoveryDue(view.site)] : []),
    ...lagging.map(({ site, atMs, failure }): SiteProblem => {
      const since = new Date(atMs).toISOString().replace(/\.\d+/, '');
      const why = failure ?? 'its archiver is stopped or slow';
      const cure = `If the standby is gone for good, delete ${reportName(site)} at HOLD_URL.`;
      const text = `The standby ${site} has no copy of the items since ${since}, which a takeover would miss: ${why}. ${cure}`;
      return { kind: 'standby-lag', name: site, text };
    }),
    ...(view.locked ?? []).map(({ site, text }): SiteProblem => ({ kind: 'standby-lag', name: site, text })),
  ];
}

/** It has a name of its own, because it can last for days, and must not hide the notice of another problem. */
const recoveryDue = ({ name }: Site): SiteProblem => ({
  kind: 'site',
  name: 'recovery',
  text: `The site ${name} has taken over, and may lack the last items that the old site has acknowledged. Keep the data of the old site, start it, and run "archive recover" at ${name}. If that data is lost for good, add --accept-loss. See docs/second-site.md#recover.`,
});

function problemOfRole({ site: { name }, role, newest, reports, failure, recovery }: SiteView): string | null {
  if (role === 'stepped-down' && recovery === 'done')
    return `The site ${name} has stepped down, and only holds webhooks. It can be emptied, because ${newest?.site} has all its items. To make it the standby, see docs/second-site.md#switch-back.`;
  if (role === 'stepped-down')
    return `The site ${name} has stepped down, because ${newest?.site} has taken over: it only holds webhooks. Run "archive recover" there, see docs/second-site.md#recover.`;
  if (role === 'taking-over')
    return `The site ${name} has claimed the service, but its Redis lacks the items: it only holds webhooks. Unless "archive take-over --yes" is running, run it again.`;
  if (failure !== null)
    return `The site ${name} would not notice a takeover: ${failure}. Let it reach HOLD_URL again. If the other site takes over before that, turn this one off.`;
  const other = reports?.find(({ site, copy }) => site !== name && copy === null)?.site;
  if (role === 'active' && newest === null && other !== undefined)
    return `The sites ${name} and ${other} are both active, so each lacks the other's items. Give the standby STANDBY_OF, see docs/second-site.md#set-it-up. If ${other} is only a former name, delete ${reportName(other)} at HOLD_URL.`;
  if (role === 'standby' && reports !== null && other === undefined)
    return `The standby ${name} finds no active site at HOLD_URL, so nobody may save what it holds. Give both the same HOLD_URL, and each its own SITE.`;
  return null;
}
