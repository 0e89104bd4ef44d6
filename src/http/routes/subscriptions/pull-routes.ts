// Workers: POST …/pull takes items, POST …/settle says what became of them.
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { z } from 'zod';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { countAttempts, noteAttempts } from '../../../features/history/attempts.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { joinPieces, timeText } from '../../../model/item.ts';
import type { LocalPull, PulledOriginal } from '../../../features/push-request/pulled-items.ts';
import { DEFERS_HEADER, isDeferred } from '../../../features/delivery/deferred-content.ts';
import { isLongPoll } from '../../../features/delivery/deliveries.ts';
import { Dispatcher, type Receipted, type Report, type ReportOutcome } from '../../../features/delivery/dispatcher.ts';
import { type Share, SHARE_HEADER, shareIn } from '../../../features/delivery/partition-share.ts';
import { DIGEST_HEADER, digestIn } from '../../../features/delivery/request-digest.ts';
import { slotsForRetries } from '../../../features/delivery/retry-rules.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import { unauthorized } from '../../admission/access/authentication.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/subscription-schemas.ts';
import { giveWay } from '../../admission/overload/give-way.ts';
import { bodyOf, escapedAtOnce, type Piece } from '../../server/response/long-response.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';
import { shownItem } from '../../../features/sources/shown-item.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { deliveredPieces, withSpace } from './delivered-item.ts';
import { deferredJson, isOfPushWorker, pulledOriginalOf } from './pulled-original.ts';
import { subscriptionOf } from '../../admission/access/subscription-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import { pullBody, settleBody } from './subscription-bodies.ts';
import { WaitingPulls } from './waiting-pulls.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

/** Ends before the timeouts of proxies: nginx waits 20 s for a response. */
export const MAX_WAIT_MS = 15_000;
const IS_PUSHED =
  'this subscription is pushed, and its endpoint would miss the items that you pull; create another subscription for your worker';
const NO_STORE = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };

declare module 'fastify' {
  interface FastifyInstance {
    localPull?: LocalPull;
  }
}

/** `signal` ends the wait. If the worker `isGone` after it, its items are given back. */
type Puller = {
  readonly signal: AbortSignal;
  readonly isGone: () => boolean;
  readonly requestDigest: string | undefined;
  /** It fetches large contents afterwards. */
  readonly defers: boolean;
  readonly isPushWorker: boolean;
  readonly share?: Share | undefined;
};

export function pullRoutes(app: FastifyInstance, deps: SubscriptionRouteDeps & SubscriptionDeps): void {
  const { deliveries, keys, readiness, logger } = deps;
  const dispatcher = new Dispatcher({
    deliveries,
    nowMs: Date.now,
    random: Math.random,
    onReported: (subscription, reported) => noteAttempts(deps.history.recorder, subscription, reported),
    onEnded: (subscription, ended) => countAttempts(deps.history.recorder, subscription, ended),
  });
  const waitingPulls = new WaitingPulls(deps);

  /** Reports the finished items, and takes the next ones. Resolves with the body of the response. */
  async function pull<Body>(
    subscription: SubscriptionConfig,
    body: z.output<typeof pullBody>,
    { signal, isGone, requestDigest, defers, share, isPushWorker }: Puller,
    bodyFrom: (pieces: readonly Piece[]) => Body,
  ): Promise<Body> {
    const { max, maxRetries, waitSeconds, leaseSeconds, original, done } = body;
    const { name, space, push, orderKey } = subscription;
    const end = new AbortController();
    const abort = (): void => end.abort();
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    const options = {
      max,
      maxRetries,
      share,
      signal: end.signal,
      waitMs: Math.min(waitSeconds * 1_000, MAX_WAIT_MS),
      leaseMs: leaseSeconds === undefined ? subscription.leaseMs : leaseSeconds * 1_000,
      limits: push && {
        leased: push.concurrency,
        leasedRetries: slotsForRetries(push.concurrency),
        perSecond: push.perSecond,
      },
      current: () => {
        const current = deps.subscriptionConfigs().get(name);
        // The caller was checked for this space, and may not pull what has become a push.
        return current?.space === space && (push !== undefined || current?.push === undefined) ? current : undefined;
      },
    };
    const reports = withDigest(done.map(doneReport), requestDigest);
    // The lease of a push has time to spare. With an order key, the next item may wait for this report.
    const mayWait = push !== undefined && orderKey === undefined && isLongPoll(options);
    // Together, so that the store gets both in one round trip.
    const reporting = dispatcher.report(subscription, reports, { mayWait });
    reporting.catch(abort);
    const take = () => dispatcher.take(subscription, options);
    const [reported, taken] = await Promise.allSettled([
      reporting,
      giveWay(subscription, deps.scheduler)?.then(take) ?? take(),
    ]);
    signal.removeEventListener('abort', abort);
    let items = taken.status === 'fulfilled' ? taken.value : [];
    const giveBack = (): void => {
      const released = items.map(({ receipt }) => ({ receipt, disposition: 'release' }) as const);
      // If this fails, somebody else gets them after the lease.
      dispatcher.report(subscription, released).catch(() => {});
      items = [];
    };
    if (reported.status === 'rejected' || isGone()) giveBack();
    if (reported.status === 'rejected') throw reported.reason;
    if (taken.status === 'rejected') throw taken.reason;
    const results = done.length === 0 ? '' : `,"results":${JSON.stringify(resultsOf(reports, reported.value))}`;
    const isPush = push !== undefined;
    const entries = items.flatMap((one, index) => {
      const isWhole = !(defers && isPush && isDeferred(one.item));
      const shown = shownItem(one.item, deps.sources);
      const ofRequest = isPushWorker && push?.as === 'original' ? one.item : shown;
      const request = original ? pulledOriginalOf(ofRequest, deps.sources, isWhole) : null;
      const item = isWhole
        ? deliveredPieces(subscription, shown)
        : [withSpace(deferredJson(shown), subscription, shown)];
      return deliveryJson(one, item, request, index === 0);
    });
    try {
      const response = bodyFrom([
        '{"deliveries":[',
        ...entries,
        `],"leaseSeconds":${options.leaseMs / 1_000}${results}}`,
      ]);
      // Later, the items of a refused response would wait for the end of their leases.
      if (Buffer.isBuffer(response)) app.responseShare.rejectWhenFull(response.length);
      return response;
    } catch (error) {
      giveBack();
      throw error;
    }
  }

  app.post(
    '/v1/subscriptions/:name/pull',
    { config: { scope: 'items:deliver', isEndless: true } },
    async (request, reply) => {
      const subscription = subscriptionOf(request, deps);
      // Without PUSH_KEY, the push workers are clients like any other.
      if (subscription.push !== undefined && request.caller !== PUSH_CALLER && deps.pushMark !== null)
        throw new ProblemError('subscription-in-use', IS_PUSHED);
      const body = await readBody(pullBody, request.body);
      app.responseShare.rejectWhenFull();
      const isRevoked = (): boolean => keys?.isStillValid(request.caller) === false;
      const isGone = (): boolean => reply.raw.destroyed || isRevoked();
      const requestDigest = digestIn(request.headers[DIGEST_HEADER]);
      const share = shareIn(request.headers[SHARE_HEADER]);
      const pulled = await waitingPulls.run(request, reply, (signal) =>
        pull(
          subscription,
          body,
          {
            signal,
            isGone,
            requestDigest,
            share,
            defers: DEFERS_HEADER in request.headers,
            isPushWorker: isOfPushWorker(request, deps),
          },
          (pieces) => bodyOf(reply, pieces),
        ),
      );
      if (isRevoked()) throw unauthorized();
      return reply.headers(NO_STORE).send(pulled);
    },
  );

  // These workers stop before the instance does, and so end their own waits.
  const localPull: LocalPull = (name, given, signal, requestDigest) => {
    const subscription = deps.subscriptionConfigs().get(name);
    const { data: body } = pullBody.safeParse(given);
    if (subscription === undefined || body === undefined || !readiness.canServe || readiness.isDraining) return null;
    const puller = { signal, isGone: () => signal.aborted, requestDigest, defers: true, isPushWorker: true };
    return pull(subscription, body, puller, (pieces) => joinPieces(pieces.map(escapedAtOnce))).catch((error: Error) => {
      if (error instanceof ServiceFailure) logger.warn({ subscription: name, reason: error.message }, 'a pull failed');
      else logger.error({ subscription: name, err: error }, 'a pull failed');
      throw error;
    });
  };
  app.decorate('localPull', localPull);

  app.post('/v1/subscriptions/:name/settle', { config: { scope: 'items:deliver' } }, async (request, reply) => {
    const subscription = subscriptionOf(request, deps);
    const body = await readBody(settleBody, request.body);
    const reports = withDigest(reportsIn(body), digestIn(request.headers[DIGEST_HEADER]));
    // First, or another worker would get the released items.
    if (body.pauseSeconds !== undefined)
      await deliveries.pause(subscription.name, Math.ceil(body.pauseSeconds * 1_000));
    return settle(reply, reports, await dispatcher.report(subscription, reports));
  });
}

const settle = (reply: FastifyReply, reports: readonly Report[], outcomes: readonly ReportOutcome[]): FastifyReply =>
  reply
    .headers(NO_STORE)
    .send(JSON.stringify({ results: resultsOf(reports, outcomes) } satisfies BodyOf<typeof schemas.settled>));

const resultsOf = (reports: readonly Report[], outcomes: readonly ReportOutcome[]) =>
  reports.map(({ receipt }, index) => ({ receipt, outcome: outcomes[index]! }));

const msOf = (seconds: number | undefined): number | undefined =>
  seconds === undefined ? undefined : Math.ceil(seconds * 1_000);

type Settle = z.output<typeof settleBody>;

const doneReport = (one: Settle['done'][number]): Report =>
  typeof one === 'string'
    ? { receipt: one, disposition: 'done' }
    : { receipt: one.receipt, disposition: 'done', details: one };

const withDigest = (reports: Report[], requestDigest: string | undefined): Report[] =>
  requestDigest === undefined
    ? reports
    : reports.map((report) => ({ ...report, details: { ...report.details, requestDigest } }));

function reportsIn({ done, release, retry, park, extend }: Settle): Report[] {
  return [
    ...done.map(doneReport),
    ...release.map((one): Report => {
      if (typeof one === 'string') return { receipt: one, disposition: 'release' };
      const { receipt, afterSeconds, error, ...details } = one;
      return { receipt, disposition: 'release', afterMs: msOf(afterSeconds), reason: error, details };
    }),
    ...retry.map(({ receipt, afterSeconds, error, ...details }) => ({
      receipt,
      disposition: 'retry' as const,
      afterMs: msOf(afterSeconds),
      reason: error,
      details,
    })),
    ...park.map(
      ({ receipt, error, ...details }) => ({ receipt, disposition: 'park', reason: error, details }) as const,
    ),
    ...extend.map(({ receipt, leaseSeconds }) => ({
      receipt,
      disposition: 'extend' as const,
      leaseMs: msOf(leaseSeconds),
    })),
  ];
}

/** In pieces of bytes, so that the content is not decoded and encoded again. */
function deliveryJson(
  delivery: Receipted,
  item: readonly Piece[],
  original: PulledOriginal | null,
  isFirst: boolean,
): Piece[] {
  const { receipt, attemptNumber, leasedUntilMs, isRetry, freshness, outdatedBy } = delivery;
  const leasedUntil = timeText(Math.floor(leasedUntilMs));
  const redelivered = isRetry ? '"redelivered":true,' : '';
  const compared = freshness === undefined ? '' : `${JSON.stringify({ freshness, outdatedBy }).slice(1, -1)},`;
  const start = `{"receipt":"${receipt}","attempt":${attemptNumber},"leasedUntil":"${leasedUntil}",${redelivered}${compared}"item":`;
  return [isFirst ? start : `,${start}`, ...item, ...(original === null ? [] : originalPieces(original)), '}'];
}

/** Base64 needs no escapes, so a large body is not copied for them. */
function originalPieces({ bodyBase64, ...head }: PulledOriginal): string[] {
  return [`,"original":${JSON.stringify(head).slice(0, -1)},"bodyBase64":"`, bodyBase64, '"}'];
}
