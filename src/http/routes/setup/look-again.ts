// Asks the store before a request is told that a name does not exist: another instance may have stored it just now.
import { callbackify } from 'node:util';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { waitAtMost } from '../../../lib/timeout.ts';
import type { SetupDeps } from '../../../features/setup/ports.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { SetupRouteDeps } from './deps.ts';

/** A webhook must still have time to be held. */
const WAIT_MS = 500;

/** Whether the entries in force are the newest. */
export async function lookAgain({ known }: SetupDeps): Promise<boolean> {
  const refreshed = known.refresh().then(
    () => true,
    () => false,
  );
  return (await waitAtMost(refreshed, WAIT_MS)) === true;
}

/** Call it before the checks are installed, because they depend on the source. */
export function lookAgainForNames(app: FastifyInstance, { setup, sources, subscriptions }: SetupRouteDeps): void {
  const needsLook = ({ params, routeOptions: { url = '' } }: FastifyRequest): boolean => {
    const { source, name } = params as { readonly source?: string; readonly name?: string };
    if (source !== undefined) return sources.get(source)?.lacksSecret !== undefined || !sources.get(source);
    if (name !== undefined)
      return url.startsWith('/v1/subscriptions/') && !subscriptions?.subscriptionConfigs().has(name);
    return url === '/v1/sources' || url === '/v1/subscriptions';
  };
  const look = callbackify(async (request: FastifyRequest, reply: FastifyReply): Promise<void> => {
    const isNewest = await lookAgain(setup);
    const { source } = request.params as { readonly source?: string };
    if (source === undefined || request.method === 'OPTIONS' || sources.get(source) !== undefined) return;
    if (isNewest && setup.known.find('sources', source) === undefined) return;
    // After a 404, senders give up.
    void reply.header('x-request-id', request.id);
    throw new ProblemError('store-unavailable', 'this instance does not know the source now; retry the request');
  });
  // Not asynchronous, because nearly all requests need no look.
  app.addHook('onRequest', (request, reply, done) => {
    if (setup.isOn() && !request.is404 && needsLook(request)) look(request, reply, done);
    else done();
  });
}
