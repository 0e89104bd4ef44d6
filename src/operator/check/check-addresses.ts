// Judges the address of an endpoint by the rules of the push workers.
import { ADDRCONFIG } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import type { Endpoint } from '../../features/push-request/read-endpoints.ts';
import {
  type AddressRules,
  hostOf,
  LOOPBACK_NAME,
  mayConnect,
  reachOf,
} from '../../features/delivery/endpoint-address.ts';

/** The addresses of a name on this machine; none if they are not known. */
export type AddressesOf = (name: string) => readonly string[];

const LOOKUP_MS = 2_000;
const LOOPBACK = ['127.0.0.1', '::1'];
const ALL_LISTED: AddressRules['allow'] = [
  ['0.0.0.0', 0],
  ['::', 0],
];

/** Why every push would be refused wherever the workers run, or null. */
export function addressMistake(endpoint: Endpoint): string | null {
  const host = hostOf(endpoint.url);
  if (isIP(host) !== 0) return refusalOf(host, endpoint);
  if (LOOPBACK_NAME.test(host)) {
    const mayWork = LOOPBACK.some((address) => refusalOf(address, endpoint) === null);
    return mayWork
      ? null
      : `nothing is pushed to this machine; with "npm run up", add "127.0.0.1" and "::1" to "allow"`;
  }
  return endpoint.url.protocol === 'http:' && endpoint.allow.length === 0
    ? 'nothing is pushed to http:// outside the networks in "allow"; use https://, or list the private network of the endpoint'
    : null;
}

/** Only warnings, because a name can have other addresses where the workers run. */
export function addressWarnings(endpoint: Endpoint, addressesOf: AddressesOf): string[] {
  const host = hostOf(endpoint.url);
  return (isIP(host) === 0 ? addressesOf(host) : []).flatMap((address) => {
    const refusal = refusalOf(address, endpoint);
    return refusal === null ? [] : [`the host name of the endpoint resolves to ${address} here, and ${refusal}`];
  });
}

function refusalOf(address: string, endpoint: Endpoint): string | null {
  if (mayConnect(address, endpoint.url, endpoint)) return null;
  if (reachOf(address, endpoint) === 'public')
    return `nothing is pushed to the public address ${address} without https://`;
  return reachOf(address, { ...endpoint, allow: ALL_LISTED }) === 'refused'
    ? `nothing is ever pushed to ${address}, which is link-local, reserved or for the metadata of a cloud; use another address`
    : `nothing is pushed to the private address ${address}; add "${address}" to "allow"`;
}

/** Resolves a name as a connection would. Without an answer in time, there are no addresses. */
export const lookUp = (name: string, lookup: LookupFunction): Promise<string[]> =>
  new Promise((resolve) => {
    const timer = setTimeout(() => resolve([]), LOOKUP_MS);
    lookup(name, { all: true, hints: ADDRCONFIG }, (_error, found) => {
      clearTimeout(timer);
      resolve(Array.isArray(found) ? found.map(({ address }) => address) : []);
    });
  });
