// Checks the addresses of an endpoint when a connection is opened.
import type { LookupFunction } from 'node:net';
import { addTarget, NO_TARGET, targetFor } from '../features/setup/push-targets.ts';
import type { AddressRules } from '../features/delivery/endpoint-address.ts';
import { NotConnected } from './failure-reasons.ts';

export function refusal(address: string, target: AddressRules & { readonly url: URL }): NotConnected {
  const refused = `the IP address of the endpoint is not allowed: ${address}.`;
  const entry = targetFor(target.url, address, target.allowsLoopback);
  if (entry === null) return new NotConnected(`${refused} The reason: ${NO_TARGET}`);
  return new NotConnected(
    target.stored === undefined
      ? `${refused} To allow it, add this to the push in the subscriptions file: "allow": ["${address}"]`
      : `${refused} To allow it, the operator ${addTarget(entry)}`,
  );
}

/**
 * Resolves a name for a connection, and rejects it if any of its addresses is forbidden. So the connection uses exactly
 * the checked addresses, although DNS can return others a second later.
 */
export const checkedLookup =
  (lookup: LookupFunction, refusalOf: (address: string) => Error | null): LookupFunction =>
  (hostname, options, callback) => {
    lookup(hostname, { ...options, all: true }, (error, found) => {
      const addresses = Array.isArray(found) ? found : [];
      const [first] = addresses;
      if (error !== null || first === undefined) return callback(error, '');
      const refused = addresses.map(({ address }) => refusalOf(address)).find((one) => one !== null);
      if (refused !== undefined) return callback(refused, '');
      if (options.all === true) callback(null, addresses);
      else callback(null, first.address, first.family);
    });
  };

/** Where only the proxy has a way out, DNS may never answer. */
const LOOKUP_BEHIND_PROXY_MS = 2_000;

/** Rejects if a checked lookup finds a forbidden address. A name that it cannot resolve is left to the proxy. */
export const checkIfKnown = (hostname: string, checked: LookupFunction): Promise<void> =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, LOOKUP_BEHIND_PROXY_MS);
    checked(hostname, {}, (error) => {
      clearTimeout(timer);
      if (error instanceof NotConnected) reject(error);
      else resolve();
    });
  });
