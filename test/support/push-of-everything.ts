// A subscription that pushes every item to this machine, for deployments that run on other machines.
import { Endpoint } from '../../chaos/load/endpoint.ts';

/** `address` is that of this machine, as the push workers reach it. */
export async function pushOfEverything(address: string) {
  const endpoint = await Endpoint.start(address);
  // With this concurrency, several instances serve a backlog.
  const push = { url: endpoint.url, secretFile: 'all.secret', allow: [address], concurrency: 100, timeoutSeconds: 10 };
  return {
    subscriptions: { all: { from: 'beginning', retryAfter: ['1s'], push } },
    secretFiles: { [push.secretFile]: endpoint.secret.toString('base64') },
    missingOf: (ids: readonly string[]): string[] => ids.filter((id) => !endpoint.items.has(id)),
    stop: () => endpoint[Symbol.asyncDispose](),
  };
}
