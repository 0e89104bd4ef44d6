// How far subscriptions are, as clients see it.
import type { FastifyRequest } from 'fastify';
import { figuresOf, readerOf } from '../../../features/history/attempt-figures.ts';
import { troubleOf } from '../../../features/history/attempt-trouble.ts';
import type { Range } from '../../../features/history/store.ts';
import { nameIn, spaceOf } from '../../../model/space.ts';
import { problemsOfSubscription } from '../../../features/status/problems.ts';
import type { SubscriptionState } from '../../../features/delivery/deliveries.ts';
import { expiryWarnings } from '../../../features/delivery/expiry.ts';
import { isSelective } from '../../../features/delivery/selection.ts';
import { shownSetup } from '../../../features/delivery/shown-setup.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import { behindSecondsOf, countsOf, limitOf, statusOf } from '../../../features/delivery/subscription-status.ts';
import type { SubscriptionWarnings } from '../../../features/delivery/subscription-warnings.ts';
import { takesSpace } from '../../../features/delivery/taken-spaces.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { isConfined } from '../../admission/access/authentication.ts';
import { seriesFor, visibleNames } from '../../admission/access/subscription-access.ts';
import { timeOf } from '../common/responses.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

export type StateDeps = SubscriptionRouteDeps & SubscriptionDeps & { readonly warnings: SubscriptionWarnings };

/** Of all that the API key may use. */
export async function statesOf(request: FastifyRequest, deps: StateDeps) {
  const names = await visibleNames(request, deps);
  return Promise.all([...names].map((name) => stateOf(request, deps, name)));
}

/** `withWeek` adds the attempts of the day and the week, which would be too much to read for a whole list. */
export async function stateOf(request: FastifyRequest, deps: StateDeps, name: string, { withWeek = false } = {}) {
  const subscription = deps.subscriptionConfigs().get(name);
  const read = readerOf(deps.history.store, seriesFor(request, subscription ?? { name }));
  // The state is also the response to an action, which must not seem to have failed.
  const figuresIn = (range: Range) => read(range).then(figuresOf, () => null);
  const [state, ofFilter = [], lastHour, ofWeek] = await Promise.all([
    deps.deliveries.state(name),
    subscription && deps.warnings.of(subscription),
    figuresIn('hour'),
    withWeek && Promise.all([figuresIn('day'), figuresIn('week')]),
  ]);
  const { contentRetentionMs } = deps.retention;
  const sources = new Set(deps.senders().flatMap((sender) => deps.sources.get(nameIn(sender)) ?? []));
  const warnings = [...ofFilter, ...(subscription ? expiryWarnings(subscription, sources, contentRetentionMs) : [])];
  const { unread = 0, leased = 0, waiting = 0, parked = 0, missed = 0, done = 0 } = state ?? {};
  const {
    filtered = 0,
    keyless = 0,
    oldestUnfinishedMs = null,
    pausedUntilMs = null,
    lastFailure = null,
  } = state ?? {};
  // Some figures include items of other spaces.
  const isWhole = !isConfined(request);
  const estimates = state === null ? [] : estimatesIn(state, subscription, deps.senders());
  const counts = state &&
    subscription && {
      ...countsOf(state, subscription, contentRetentionMs),
      ...(await troubleOf(subscription, state, read).catch(() => ({}))),
      ...(!isWhole && { behindSeconds: 0, missed: state.missedWanted ?? 0, missedDismissed: 0 }),
    };
  return {
    name,
    ...statusOf(subscription, state),
    kind: subscription === undefined ? null : kindOf(subscription),
    sources: subscription?.sources?.map(nameIn) ?? null,
    setup: subscription === undefined ? null : shownSetup(subscription),
    limit: state && limitOf(subscription, state),
    pausedUntil: timeOf(state?.halt?.untilMs ?? pausedUntilMs),
    pausedAt: timeOf(state?.halt?.atMs ?? null),
    pausedBy: state?.halt?.by || null,
    warnings: state?.versionsLostMs === undefined ? warnings : [...warnings, lostVersionsText(state.versionsLostMs)],
    problems: counts ? problemsOfSubscription(counts) : [],
    oldestUnfinishedAt: isWhole ? timeOf(oldestUnfinishedMs) : null,
    behindSeconds: isWhole ? (state === null ? 0 : behindSecondsOf(state, subscription)) : null,
    unread: isWhole ? unread : null,
    leased,
    waiting,
    parked,
    missed: isWhole ? missed : null,
    done,
    filtered: isWhole ? filtered : null,
    withoutOrderKey: keyless,
    outdated: subscription?.outdated === undefined ? null : (state?.versions ?? null),
    estimates: estimates.filter((figure) => isWhole || figure !== 'unread'),
    lastFailure: lastFailure && {
      id: lastFailure.itemId,
      at: timeOf(lastFailure.atMs),
      error: lastFailure.reason,
    },
    lastHour,
    ...(ofWeek && { lastDay: ofWeek[0], lastWeek: ofWeek[1] }),
  };
}

const lostVersionsText = (lostMs: number): string =>
  `Events are marked "unknown" in place of "newest", because the versions that were confirmed just before ${timeOf(lostMs)} may be lost. That ends after an hour if the versions are times, and otherwise after 30 days: see docs/reference/delivery.md#versions-after-a-rebuild-a-restore-or-a-takeover.`;

const kindOf = ({ push }: SubscriptionConfig): 'pull' | 'push' => (push === undefined ? 'pull' : 'push');

/** The figures that can include items which the subscription does not want, or that are guessed. */
function estimatesIn(
  state: SubscriptionState,
  subscription: SubscriptionConfig | undefined,
  senders: readonly string[],
) {
  const leavesOut = subscription === undefined || isSelective(subscription);
  const hasOtherSpaces = senders.some((sender) => !takesSpace(subscription ?? {}, spaceOf(sender)));
  const isUnreadExact = !state.isUnreadGuessed && (state.unread === 0 || !(leavesOut || hasOtherSpaces));
  return [
    ...(isUnreadExact ? [] : ['unread' as const]),
    ...(state.hasLegacyDone && leavesOut ? ['done' as const] : []),
  ];
}
