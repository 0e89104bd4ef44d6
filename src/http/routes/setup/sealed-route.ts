// GET /v1/setup/sealed: the stored entries for the push workers, which have no access to Redis. Their secrets stay encrypted.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import { unlessPush } from '../../admission/access/authentication.ts';
import type * as schemas from '../contract/setup-schemas.ts';
import { sendFresh } from '../common/responses.ts';
import { parseQuery } from '../../server/request/validation.ts';
import { forbidden, whyNotSetup } from '../../admission/access/setup-access.ts';
import type { SetupRouteDeps } from './deps.ts';

/** Below the time that nginx waits. */
const WAIT_MS = 15_000;

export const sealedQuery = z.object({
  known: z.string().max(64).optional().meta({ description: 'The last `version`. The response waits for another one.' }),
});

function sealedOf({ known, inFile }: SetupDeps) {
  const records = known.entries
    .map(({ record }) => record)
    .filter(({ kind, name }) => !inFile(kind).has(name))
    .toSorted((a, b) => Number(a.sealed > b.sealed) - Number(a.sealed < b.sealed));
  return { version: hash('sha256', records.map(({ sealed }) => sealed).join(), 'base64url'), records };
}

export function sealedRoute(app: FastifyInstance, deps: SetupRouteDeps): void {
  const { setup } = deps;
  const waiting = new Set<AbortController>();
  app.addHook('preClose', async () => {
    for (const wait of waiting) wait.abort();
  });
  const config = {
    scope: unlessPush(deps.keys, 'items:deliver'),
    worksWithoutStore: true,
  };
  app.get('/v1/setup/sealed', { config }, async (request, reply) => {
    // Without PUSH_KEY and API keys, the push workers are clients like any other.
    const isOpen = deps.subscriptions?.pushMark === null && request.caller === null;
    if (request.caller !== PUSH_CALLER && !(isOpen && whyNotSetup(request, deps) === null))
      throw forbidden('this is only for the push workers, which need the PUSH_KEY of the instances');
    const { known } = parseQuery(sealedQuery, request.query);
    // Workers that start while Redis is away need the address of the chat to say so.
    if (!known && setup.known.snapshot.stamp !== '' && !deps.readiness.report().storeReachable)
      return sendFresh<typeof schemas.sealed>(reply, sealedOf(setup));
    // A site that is not active has only the copy from the holding location, and would fail each request until a takeover.
    const isActive = (): boolean => deps.readiness.passiveBecause === null;
    // An instance that is behind must not take the workers back.
    if (isActive()) await setup.known.refresh();
    if (sealedOf(setup).version === known && !deps.readiness.isDraining) {
      const wait = new AbortController();
      const timer = setTimeout(() => wait.abort(), WAIT_MS);
      reply.raw.once('close', () => wait.abort());
      waiting.add(wait);
      await once(setup.changes, 'change', { signal: wait.signal }).catch(() => {});
      waiting.delete(wait);
      clearTimeout(timer);
    }
    const { version, records } = sealedOf(setup);
    if (version === known) return sendFresh<typeof schemas.sealed>(reply, { version, records: null });
    // The first report of a push worker would be lost on a subscription that the store has not begun yet.
    const pushed = [...(deps.subscriptions?.subscriptionConfigs().values() ?? [])].filter(
      ({ push }) => push !== undefined,
    );
    if (isActive())
      await Promise.all(pushed.map(async (subscription) => deps.subscriptions?.deliveries.create(subscription)));
    return sendFresh<typeof schemas.sealed>(reply, { version, records });
  });
}
