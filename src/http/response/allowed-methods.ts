// Responds to unsupported methods with 405 and Allow, and to OPTIONS with 204 and Allow, unless a route does so itself.
import { METHODS } from 'node:http';
import type { FastifyInstance, HTTPMethods } from 'fastify';
import { ProblemError } from './problems.ts';

/** Records all routes that are registered later. The returned function adds the missing methods to each. */
export function collectAllowedMethods(app: FastifyInstance): () => void {
  // All methods that Node parses, except CONNECT, which is never a request to a route.
  const known = METHODS.filter((method) => method !== 'CONNECT') as HTTPMethods[];
  for (const method of known) if (!app.supportedMethods.includes(method)) app.addHttpMethod(method);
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
      const others = known.filter((method) => method !== 'OPTIONS' && !methods.has(method));
      // Both respond without reading the body.
      if (!methods.has('OPTIONS')) {
        app.route({
          url,
          method: 'OPTIONS',
          config: { statusCodes: [204] },
          onRequest: async (_request, reply) => reply.code(204).header('allow', allow).send(),
          handler: async () => {},
        });
      }
      app.route({
        url,
        method: others,
        config: { statusCodes: [405] },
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
