// Responds to unsupported methods with 405 and Allow, and to OPTIONS with 204 and Allow, unless a route does so itself.
import type { FastifyInstance, HTTPMethods } from 'fastify';
import { ProblemError } from './problems.ts';

/** No route of ours supports TRACE. */
const ROUTED: readonly HTTPMethods[] = ['DELETE', 'GET', 'HEAD', 'OPTIONS', 'PATCH', 'POST', 'PUT', 'TRACE'];

type Routed = { method?: string | undefined };
const rareMethods = new WeakMap<Routed, string>();

/**
 * Lets the router take any other method for TRACE, until `restoreMethod`. It compiles a function for each pair of method and
 * URL, and Node knows 35 methods, so routes for all took most of the time to build an application.
 */
export function hideRareMethod(request: Routed): void {
  const { method = 'GET' } = request;
  if (ROUTED.includes(method)) return;
  rareMethods.set(request, method);
  request.method = 'TRACE';
}

export function restoreMethod(request: Routed): void {
  if (request.method === 'TRACE') request.method = rareMethods.get(request) ?? 'TRACE';
}

/** Records all routes that are registered later. The returned function adds the missing methods to each. */
export function collectAllowedMethods(app: FastifyInstance): () => void {
  // Some clients send a Content-Type with every DELETE. Ignore the body.
  app.addHttpMethod('DELETE', { hasBody: false, overrideExisting: true });
  const methodsByUrl = new Map<string, Set<string>>();
  app.addHook('onRoute', ({ method, url }) => {
    const methods = methodsByUrl.get(url) ?? new Set();
    for (const name of [method].flat()) methods.add(name);
    methodsByUrl.set(url, methods);
  });
  return () => {
    for (const [url, methods] of methodsByUrl) {
      const allow = [...new Set([...methods, 'OPTIONS'])].toSorted().join(', ');
      const others = ROUTED.filter((method) => method !== 'OPTIONS' && !methods.has(method));
      // Both respond without reading the body.
      if (!methods.has('OPTIONS')) {
        app.route({
          url,
          method: 'OPTIONS',
          onRequest: async (_request, reply) => reply.code(204).header('allow', allow).send(),
          handler: async () => {},
        });
      }
      app.route({
        url,
        method: others,
        onRequest: async (request) => {
          throw new ProblemError('method-not-allowed', `this URL supports ${allow}, not ${request.method}`, {
            headers: { allow },
          });
        },
        handler: async () => {},
      });
    }
  };
}
