// Operators: send items again, park and drop them, and pause, move or delete a subscription. Each action is in the audit log.
import { hash, randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { type Mark, setMark } from '../../../features/history/marks.ts';
import type { Action } from '../../../features/history/store.ts';
import { comparePositions, formatItemId, type ItemPosition, parseItemId } from '../../../model/log-id.ts';
import { nameIn } from '../../../model/space.ts';
import type { ResendOptions } from '../../../features/delivery/item-delivery.ts';
import { wants } from '../../../features/delivery/selection.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import { waitAtMost } from '../../../lib/timeout.ts';
import { audit } from '../../admission/access/audit.ts';
import { rejectOtherWebsites } from '../../admission/access/other-websites.ts';
import type * as schemas from '../contract/subscription-schemas.ts';
import { findFor } from './delivered-item.ts';
import { membersOfGroup } from './error-routes.ts';
import { sendFresh, timeOf } from '../common/responses.ts';
import { idempotencyKeyOf } from '../../server/request/request-headers.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { continueAfterGone } from '../../../features/delivery/continue-after-gone.ts';
import { rejectSkipping } from './reject-skipping.ts';
import { replaySpan } from './replay-span.ts';
import { subscriptionOf, knownName } from '../../admission/access/subscription-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import { idsBody, readPause, resendBody, retryBody, seekBody } from './subscription-bodies.ts';
import { type StateDeps, stateOf } from './subscription-states.ts';

const config = { scope: 'subscriptions:manage' as const };
const SUCCESSES: Readonly<Record<Action, string>> = { resend: 'resent', park: 'parked', drop: 'dropped' };
/** A response does not wait longer for its notes. */
const NOTE_WAIT_MS = 500;

export function actionRoutes(app: FastifyInstance, deps: StateDeps): void {
  const { deliveries, subscriptionConfigs, store } = deps;
  const options = {
    config,
    preHandler: async (request: FastifyRequest) => rejectOtherWebsites(request, deps.corsOrigins),
  };
  const actingFor = async (request: FastifyRequest) => new Acting(request, await knownName(request, deps), deps);

  /** One after the other, because each reads its content. */
  const actOnEach = async <Outcome extends string>(
    request: FastifyRequest,
    action: Action,
    ids: readonly ItemPosition[],
    act: (subscription: SubscriptionConfig, position: ItemPosition, acting: Acting) => Promise<Outcome>,
  ) => {
    const subscription = subscriptionOf(request, deps);
    const acting = await actingFor(request);
    const positions = new Map(ids.map((one) => [formatItemId(one), one]));
    const oldestFirst = [...positions.values()].toSorted(comparePositions);
    const outcomes = new Map<ItemPosition, Outcome>();
    // Dropping the oldest first would let the next one with its order key be delivered.
    for (const position of action === 'drop' ? oldestFirst.toReversed() : oldestFirst) {
      acting.audit(action, [position]);
      const outcome = await act(subscription, position, acting);
      if (outcome === SUCCESSES[action]) acting.note(action, [position]);
      outcomes.set(position, outcome);
    }
    await acting.written();
    return [...positions].map(([id, position]) => ({ id, outcome: outcomes.get(position)! }));
  };

  app.post('/v1/subscriptions/:name/resend', options, async (request, reply) => {
    const wanted = await readBody(resendBody, request.body);
    if ('ids' in wanted) {
      const { keepOrder, unlessResentSince: since } = wanted;
      const unlessResentSinceMs = since === undefined ? undefined : Date.parse(since);
      // The client sends a long list in several requests with one Idempotency-Key.
      const batch = wanted.ids.length > 1 ? (idempotencyKeyOf(request.headers) ?? randomUUID()) : undefined;
      const results = await actOnEach(request, 'resend', wanted.ids, (subscription, position, acting) =>
        deliveries.resend(subscription, position, { ...acting.once(wanted), keepOrder, batch, unlessResentSinceMs }),
      );
      await continueAfterGone(subscriptionOf(request, deps).name, deps);
      return sendFresh<typeof schemas.resent>(reply, {
        resent: results.filter(({ outcome }) => outcome === 'resent').length,
        results,
      });
    }
    const { name } = subscriptionOf(request, deps);
    const acting = await actingFor(request);
    if ('all' in wanted) {
      acting.audit('resend');
      return sendFresh<typeof schemas.resent>(reply, { resent: await deliveries.resendWaiting(name) });
    }
    const positions =
      'group' in wanted
        ? (await membersOfGroup(deps, name, wanted.group)).map(({ position }) => position)
        : [...new Map(wanted.unfinished.map((one) => [formatItemId(one), one])).values()];
    acting.audit('resend', positions);
    const resent = await deliveries.resendUnfinished(name, positions, 'group' in wanted ? {} : acting.once(wanted));
    acting.note('resend', resent);
    await continueAfterGone(name, deps);
    await acting.written();
    return sendFresh<typeof schemas.resent>(reply, { resent: resent.length });
  });

  for (const action of ['park', 'drop'] as const) {
    app.post(`/v1/subscriptions/:name/${action}`, options, async (request, reply) => {
      const act = async (subscription: SubscriptionConfig, position: ItemPosition) => {
        const item = await findFor(subscription, store, position);
        if (item === null) return 'not-found';
        if (action === 'park') return deliveries.park(subscription, position);
        return deliveries.drop(subscription.name, position, !('contentExpired' in item) && wants(subscription, item));
      };
      return sendFresh<typeof schemas.setAsideResults>(reply, {
        results: await actOnEach(request, action, (await readBody(idsBody, request.body)).ids, act),
      });
    });
  }

  app.post('/v1/subscriptions/:name/parked/retry', options, async (request, reply) => {
    const wanted = await readBody(retryBody, request.body);
    const acting = await actingFor(request);
    acting.audit('retry', 'ids' in wanted ? wanted.ids : []);
    const noteRetried = (positions: readonly ItemPosition[]): void => acting.note('resend', positions);
    const retried = await deliveries.retryParked(
      acting.subscription,
      'ids' in wanted ? wanted.ids : 'all',
      noteRetried,
    );
    await continueAfterGone(acting.subscription, deps);
    await acting.written();
    return sendFresh<typeof schemas.retried>(reply, { retried });
  });

  app.delete<{ Params: { id: string } }>('/v1/subscriptions/:name/parked/:id', options, async (request, reply) => {
    const position = parseItemId(request.params.id);
    const positions = position === null ? [] : [position];
    const acting = await actingFor(request);
    acting.audit('drop', positions);
    if ((await deliveries.dropParked(acting.subscription, positions)) === 0)
      throw new ProblemError('item-not-found', 'no parked item has this id');
    acting.note('drop', positions);
    await acting.written();
    return reply.code(204).send();
  });

  app.post('/v1/subscriptions/:name/seek', options, async (request, reply) => {
    const { to, until, acceptLoss, dryRun } = await readBody(seekBody, request.body);
    const acting = await actingFor(request);
    if (dryRun !== true) acting.audit('seek');
    const isWanted = (): boolean => !reply.raw.destroyed;
    if (until === undefined && typeof to !== 'string' && acceptLoss !== true)
      await rejectSkipping(acting.subscription, to.timeMs, deps, isWanted);
    if (dryRun === true)
      return sendFresh<typeof schemas.state>(reply, await stateOf(request, deps, acting.subscription));
    let replay = {};
    if (until === undefined) {
      await deliveries.seek(acting.subscription, to);
      acting.mark('skipped');
    } else {
      const span = { sinceMs: typeof to === 'string' ? 0 : to.timeMs, endMs: Date.parse(until) };
      const { matching, untilMs } = await replaySpan(subscriptionOf(request, deps), span, deps, isWanted);
      if (matching > 0) acting.mark('retried');
      replay = { replayed: matching, replayedUntil: timeOf(untilMs) };
    }
    await continueAfterGone(acting.subscription, deps);
    return sendFresh<typeof schemas.state>(reply, {
      ...(await stateOf(request, deps, acting.subscription)),
      ...replay,
    });
  });

  app.post('/v1/subscriptions/:name/pause', options, async (request, reply) => {
    const subscription = subscriptionOf(request, deps);
    const end = await readPause(request.body);
    const acting = await actingFor(request);
    acting.audit('pause');
    await deliveries.halt(subscription, nameIn(request.caller?.client ?? ''), end);
    return sendFresh<typeof schemas.state>(reply, await stateOf(request, deps, acting.subscription));
  });

  app.post('/v1/subscriptions/:name/resume', options, async (request, reply) => {
    const acting = await actingFor(request);
    acting.audit('resume');
    await deliveries.resume(acting.subscription);
    return sendFresh<typeof schemas.state>(reply, await stateOf(request, deps, acting.subscription));
  });

  app.delete('/v1/subscriptions/:name/versions', options, async (request, reply) => {
    const acting = await actingFor(request);
    acting.audit('forget-versions');
    await deliveries.forgetVersions(acting.subscription);
    return reply.code(204).send();
  });

  app.delete('/v1/subscriptions/:name/missed', options, async (request, reply) => {
    const acting = await actingFor(request);
    acting.audit('dismiss-missed');
    await deliveries.dismissMissed(acting.subscription);
    acting.mark('skipped');
    return reply.code(204).send();
  });

  app.delete('/v1/subscriptions/:name', options, async (request, reply) => {
    const acting = await actingFor(request);
    acting.audit('delete');
    if (subscriptionConfigs().has(acting.subscription))
      throw new ProblemError('subscription-in-use', 'remove it from the subscriptions file first');
    await deliveries.remove(acting.subscription);
    return reply.code(204).send();
  });
}

/** Records what one request does to a subscription. */
class Acting {
  readonly subscription: string;
  readonly #request: FastifyRequest;
  readonly #deps: StateDeps;
  /** From before the action, so that a timeline shows it before the attempt that it causes. */
  readonly #atMs = Date.now();
  readonly #repeated = new Set<ItemPosition>();

  constructor(request: FastifyRequest, subscription: string, deps: StateDeps) {
    this.#request = request;
    this.subscription = subscription;
    this.#deps = deps;
  }

  /** Call it before the action, which can have an effect even if it fails. A line for each item, or one without an item. */
  audit(outcome: string, positions: readonly ItemPosition[] = []): void {
    const { subscription } = this;
    for (const itemId of positions.length === 0 ? [undefined] : positions.map(formatItemId))
      audit(this.#deps.auditLog, this.#request, { event: 'subscription', outcome, subscription, itemId });
  }

  /** With an Idempotency-Key, a repetition of this request neither resends nor notes an item again. */
  once(body: object): ResendOptions {
    const key = idempotencyKeyOf(this.#request.headers);
    return {
      token: key && hash('sha256', JSON.stringify([this.subscription, key, body])).slice(0, 24),
      onRepeated: (position) => void this.#repeated.add(position),
    };
  }

  /** For the timelines of the items. */
  note(action: Action, positions: readonly ItemPosition[]): void {
    const { caller } = this.#request;
    const by = caller && nameIn(caller.client);
    const note = { kind: 'action', subscription: this.subscription, atMs: this.#atMs, action, by } as const;
    for (const position of positions)
      if (!this.#repeated.has(position)) this.#deps.history.recorder.note(position, note);
    if (positions.length > 0 && action !== 'park') this.mark(action === 'drop' ? 'skipped' : 'retried');
  }

  mark(mark: Mark): void {
    setMark(this.#deps.history.recorder, { kind: 'subscription', name: this.subscription }, mark, this.#atMs);
  }

  /** Whoever has acted looks at the timeline next. */
  async written(): Promise<void> {
    await waitAtMost(this.#deps.history.recorder.writeNotes(), NOTE_WAIT_MS);
  }
}
