// Opens connections to an endpoint: only to allowed addresses, with its certificates, and through the proxy if there is one.
import { Agent as HttpAgent, type ClientRequestArgs } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import type { Duplex } from 'node:stream';
import { createSecureContext } from 'node:tls';
import { callbackify } from 'node:util';
import type { Certificates } from '../features/push-request/certificates.ts';
import { type AddressRules, hostOf, mayConnect } from '../features/delivery/endpoint-address.ts';
import { checkedLookup, checkIfKnown, refusal } from './address-check.ts';
import { AGENT_OPTIONS } from './connection.ts';
import { openTunnel, type Proxy, proxyFor } from './proxy.ts';

type Target = AddressRules & {
  readonly url: URL;
  readonly certificates: Certificates;
  readonly timeoutSeconds: number;
};

/** How this process reaches others. */
export type Network = { readonly lookup: LookupFunction; readonly proxy: Proxy | null };

export function agentFor(target: Target, network: Network): HttpAgent {
  const { url, certificates, timeoutSeconds } = target;
  const host = hostOf(url);
  const refusalOf = (address: string) => (mayConnect(address, url, target) ? null : refusal(address, target));
  const options = { ...AGENT_OPTIONS, lookup: checkedLookup(network.lookup, refusalOf) };
  const agent =
    url.protocol === 'https:'
      ? new HttpsAgent({ ...options, secureContext: createSecureContext(certificates) })
      : new HttpAgent(options);
  // A proxy would also connect to a name that cannot be checked here.
  const proxy = target.stored?.allowsPublic === false ? null : proxyFor(url, network.proxy);
  const connectWith = agent.createConnection.bind(agent);

  async function connect(asked: ClientRequestArgs): Promise<Duplex> {
    // Node does not look up literal addresses.
    const refused = isIP(host) === 0 ? null : refusalOf(host);
    if (refused !== null) throw refused;
    if (proxy === null) return connectWith(asked) as Duplex;
    if (isIP(host) === 0) await checkIfKnown(host, options.lookup);
    const socket = await openTunnel(proxy, url, timeoutSeconds);
    return connectWith({ ...asked, socket } as ClientRequestArgs) as Duplex;
  }
  agent.createConnection = callbackify(connect) as HttpAgent['createConnection'];
  return agent;
}
