// POST /v1/setup/sources/{name}/test: saves a signed test event. That forges one, so it needs the right to set up.
import { hash, randomUUID } from 'node:crypto';
import type { FastifyInstance, RouteShorthandOptions } from 'fastify';
import { inSpace } from '../../../model/space.ts';
import type { Source } from '../../../features/sources/source.ts';
import { TEST_TYPE, testEventFor } from '../../../features/sources/test-event.ts';
import { itemsOf } from '../../../features/sources/webhook-items.ts';
import { waitAtMost } from '../../../lib/timeout.ts';
import { audit } from '../../admission/access/audit.ts';
import type * as schemas from '../contract/setup-schemas.ts';
import { sendFresh } from '../common/responses.ts';
import { idempotencyKeyOf } from '../../server/request/request-headers.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { nameIn } from '../../admission/access/subscription-access.ts';
import { proxyAttemptOf } from '../../admission/access/forwarded.ts';
import { noSource } from '../../admission/access/source-access.ts';
import { noteTestEvent } from '../webhooks/webhook-records.ts';
import { saveWebhook } from '../webhooks/webhook-save.ts';
import { lookAgain } from './look-again.ts';
import type { SetupRouteDeps } from './deps.ts';

const API_VERSION = /"api_version"\s*:\s*"([\w.-]{1,50})"/;
/** A test event does not wait longer for the last one. */
const LOOKUP_MS = 2_000;

/** Undefined if the source has no recent event, or if Redis is down. */
async function lastApiVersion({ space = '', name }: Source, { store }: SetupRouteDeps): Promise<string | undefined> {
  const listing = store.list('desc', 10, { space, source: inSpace(space, name) }).catch(() => undefined);
  const { items = [] } = (await waitAtMost(listing, LOOKUP_MS)) ?? {};
  return items.map(({ content }) => API_VERSION.exec(content.text)?.[1]).find(Boolean);
}

/** `options` has the guard of the configuration. */
export function testEventRoute(app: FastifyInstance, options: RouteShorthandOptions, deps: SetupRouteDeps): void {
  app.post('/v1/setup/sources/:name/test', options, async (request, reply) => {
    // Another instance may have stored its secret just now.
    if (deps.setup.isOn()) await lookAgain(deps.setup);
    const source = deps.sources.get(nameIn(request));
    if (source === undefined) throw noSource();
    // A retry of the client or the proxy then has the same deduplication key.
    const attempt = idempotencyKeyOf(request.headers) ?? proxyAttemptOf(request, deps) ?? randomUUID();
    const id = `test_${hash('sha256', attempt).slice(0, 24)}`;
    const apiVersion = source.senderName === 'stripe' ? await lastApiVersion(source, deps) : undefined;
    const event = testEventFor(source, { id, origin: 'https://localhost', nowMs: Date.now(), apiVersion });
    if (typeof event === 'string') throw new ProblemError('cannot-sign', event);
    audit(deps.auditLog, request, { event: 'setup', outcome: 'test', source: source.name });
    noteTestEvent(request);
    const stored = await saveWebhook(itemsOf(source, event.webhook, event.proof), source, request, deps);
    const itemId = stored === 'held' ? null : (stored[0]?.item.id ?? null);
    return sendFresh<typeof schemas.testEvent>(reply.code(itemId === null ? 200 : 201), {
      id: itemId,
      type: TEST_TYPE,
    });
  });
}
