// Operators: what each subscription has left to do, its parked items, and its position.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { PUSH_CALLER } from '../../access/keyring.ts';
import { formatItemId, itemJson, parseItemId, withMember } from '../../items/item.ts';
import type { ParkedItem } from '../../subscriptions/deliveries.ts';
import { audit } from '../access/audit.ts';
import { ProblemError } from '../response/problems.ts';
import { matchesQuery, parkedQuery } from '../request/queries.ts';
import { JSON_TYPE } from '../response/responses.ts';
import { parseQuery } from '../request/validation.ts';
import { countMatches } from './count-matches.ts';
import { timeOf } from './item-history.ts';
import { consumerOf, nameIn, noSubscription, visibleNames } from './subscription-access.ts';
import { type StateDeps, stateOf, statesOf } from './subscription-states.ts';
import { readBody, receiverBody, resendBody, retryBody, seekBody } from './subscription-bodies.ts';

const READ = {
  config: { scope: ['items:read', 'items:deliver'] as const, statusCodes: [200, 401, 403, 404, 422, 429, 500, 503] },
};
const CHANGE = {
  config: {
    scope: 'subscriptions:manage' as const,
    statusCodes: [200, 204, 400, 401, 403, 404, 409, 413, 415, 422, 429, 500, 503],
  },
};
const REPORT = {
  config: {
    scope: 'items:deliver' as const,
    statusCodes: [204, 400, 401, 403, 404, 413, 415, 422, 429, 500, 503],
  },
};
const NO_STORE = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };

export function stateRoutes(app: FastifyInstance, deps: StateDeps): void {
  const { deliveries, consumers, auditLog, store } = deps;
  const isActive = (name: string): boolean => consumers().has(name);
  /** The name of a subscription that is in the file or was. */
  const known = async (request: FastifyRequest): Promise<string> => {
    const name = nameIn(request);
    if ((await visibleNames(request, deps)).has(name)) return name;
    throw noSubscription();
  };
  /** Also the audited event. */
  const change = async (request: FastifyRequest, outcome: string): Promise<string> => {
    const subscription = await known(request);
    audit(auditLog, request, { event: 'subscription', outcome, subscription });
    return subscription;
  };

  app.get('/v1/subscriptions', READ, async (request, reply) => {
    return reply.headers(NO_STORE).send(JSON.stringify({ subscriptions: await statesOf(request, deps) }));
  });

  app.get('/v1/subscriptions/:name', READ, async (request, reply) => {
    const name = await known(request);
    return reply.headers(NO_STORE).send(JSON.stringify(await stateOf(request, deps, name)));
  });

  app.get('/v1/subscriptions/:name/parked', READ, async (request, reply) => {
    const { limit, after } = parseQuery(parkedQuery, request.query);
    const name = await known(request);
    app.responseShare.rejectWhenFull();
    const { items, next } = await deliveries.parked(name, after ?? null, limit);
    const rest = JSON.stringify({ next: next && formatItemId(next) });
    return reply.headers(NO_STORE).send(`{"parked":[${items.map(parkedJson).join()}],${rest.slice(1)}`);
  });

  app.get('/v1/subscriptions/:name/matches', READ, async (request, reply) => {
    const { since = '1970-01-01T00:00:00Z' } = parseQuery(matchesQuery, request.query);
    const isWanted = (): boolean => !reply.raw.destroyed;
    const consumer = consumerOf(request, deps);
    const { matching, untilMs } = await countMatches(consumer, Date.parse(since), store, deps.partitions(), isWanted);
    return reply.headers(NO_STORE).send(JSON.stringify({ matching, countedUntil: timeOf(untilMs) }));
  });

  app.post('/v1/subscriptions/:name/parked/retry', CHANGE, async (request, reply) => {
    const wanted = readBody(retryBody, request.body);
    const name = await change(request, 'retry');
    const retried = await deliveries.retryParked(name, 'all' in wanted ? 'all' : wanted.ids);
    return reply.headers(NO_STORE).send(JSON.stringify({ retried }));
  });

  app.delete('/v1/subscriptions/:name/parked/:id', CHANGE, async (request, reply) => {
    const position = parseItemId((request.params as { readonly id: string }).id);
    const name = await change(request, 'drop');
    if (position === null || (await deliveries.dropParked(name, [position])) === 0) {
      throw new ProblemError('item-not-found', 'no parked item has this id');
    }
    return reply.code(204).send();
  });

  app.post('/v1/subscriptions/:name/resend', CHANGE, async (request, reply) => {
    const wanted = readBody(resendBody, request.body);
    const consumer = consumerOf(request, deps);
    await change(request, 'resend');
    if ('all' in wanted) {
      return reply.headers(NO_STORE).send(JSON.stringify({ resent: await deliveries.resendWaiting(consumer.name) }));
    }
    const results = [];
    // One after the other, because each reads its content.
    for (const [id, position] of new Map(wanted.ids.map((one) => [formatItemId(one), one]))) {
      results.push({ id, outcome: await deliveries.resend(consumer, position) });
    }
    const resent = results.filter(({ outcome }) => outcome === 'resent').length;
    return reply.headers(NO_STORE).send(JSON.stringify({ resent, results }));
  });

  app.post('/v1/subscriptions/:name/seek', CHANGE, async (request, reply) => {
    const { to } = readBody(seekBody, request.body);
    const name = await change(request, 'seek');
    await deliveries.seek(name, to);
    return reply.headers(NO_STORE).send(JSON.stringify(await stateOf(request, deps, name)));
  });

  // The push workers have no access to the store.
  app.put('/v1/subscriptions/:name/receiver', REPORT, async (request, reply) => {
    const { problem } = readBody(receiverBody, request.body);
    if (request.caller !== null && request.caller !== PUSH_CALLER) throw noSubscription();
    await deliveries.reportReceiver(consumerOf(request, deps).name, problem);
    return reply.code(204).send();
  });

  app.delete('/v1/subscriptions/:name', CHANGE, async (request, reply) => {
    const name = await change(request, 'delete');
    if (isActive(name)) {
      throw new ProblemError('subscription-in-use', 'remove it from the subscriptions file first');
    }
    await deliveries.remove(name);
    return reply.code(204).send();
  });
}

function parkedJson({ item, position, parkedAtMs, attempts, reason }: ParkedItem): string {
  const rest = JSON.stringify({ id: formatItemId(position), parkedAt: timeOf(parkedAtMs), attempts, error: reason });
  return withMember(rest, 'item', item === null ? 'null' : itemJson(item));
}
