// Checks the addresses of a receiver when a connection is opened.
import type { LookupFunction } from 'node:net';
import type { AddressRules } from '../subscriptions/receiver-address.ts';
import { NotConnected } from './failure-reasons.ts';

export const refusal = ({ stored }: Pick<AddressRules, 'stored'> = {}): NotConnected =>
  new NotConnected(
    stored === undefined
      ? 'the address of the receiver is not allowed: list private networks in "allow", and use https:// for others'
      : 'the address of the receiver is not allowed: the operator lists hosts and private networks in PUSH_TARGETS',
  );

/**
 * Resolves a name for a connection, and rejects it if any of its addresses is forbidden. So the connection uses exactly
 * the checked addresses, although DNS can return others a second later.
 */
export const checkedLookup =
  (lookup: LookupFunction, isAllowed: (address: string) => boolean, rules?: AddressRules): LookupFunction =>
  (hostname, options, callback) => {
    lookup(hostname, { ...options, all: true }, (error, found) => {
      const addresses = Array.isArray(found) ? found : [];
      const [first] = addresses;
      if (error !== null || first === undefined) return callback(error, '');
      if (!addresses.every(({ address }) => isAllowed(address))) return callback(refusal(rules), '');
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
