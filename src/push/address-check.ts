// Decides which addresses a receiver can have. With the agents that filter addresses, an allowed range also opens loopback and
// the metadata of clouds.
import ipaddr from 'ipaddr.js';
import type { LookupFunction } from 'node:net';
import type { PushTarget } from '../subscriptions/push-target.ts';
import { NotConnected } from './failure-reasons.ts';

/** Credentials of the machine are there, and other parts of the service. */
const NEVER: ReadonlySet<string> = new Set(['loopback', 'linkLocal', 'unspecified', 'multicast', 'broadcast']);
/** Metadata of clouds outside the link-local ranges: AWS, Alibaba, Azure. */
const METADATA: ReadonlySet<string> = new Set(['fd00:ec2::254', '100.100.100.200', '168.63.129.16']);
/** NAT64 (RFC 6052) embeds an IPv4 address in the last two parts. */
const NAT64 = 'rfc6052';

type Address = ipaddr.IPv4 | ipaddr.IPv6;

export type AddressRules = Pick<PushTarget, 'allow'> & {
  /** Only for receivers of a developer, on the machine of the service. */
  readonly allowsLoopback: boolean;
};

/** Whether a literal address can be reached: `private` only because the subscription lists it. */
export function reachOf(text: string, { allow, allowsLoopback }: AddressRules): 'public' | 'private' | 'refused' {
  const address = unwrapped(ipaddr.parse(text));
  const range = address.range();
  const isListed = allow.some(([network, bits]) => {
    const listed = unwrapped(ipaddr.parse(network));
    return listed.kind() === address.kind() && address.match(listed, bits);
  });
  if (METADATA.has(address.toString())) return 'refused';
  if (NEVER.has(range) && !(range === 'loopback' && allowsLoopback)) return 'refused';
  if (isListed) return 'private';
  return range === 'unicast' ? 'public' : 'refused';
}

function unwrapped(address: Address): Address {
  if (address.kind() === 'ipv4') return address;
  const six = address as ipaddr.IPv6;
  if (six.isIPv4MappedAddress()) return six.toIPv4Address();
  if (six.range() !== NAT64) return six;
  return new ipaddr.IPv4(six.toByteArray().slice(12));
}

/** Without the brackets of an IPv6 address. */
export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');

/** A signature does not hide the content, so plain HTTP is only for listed networks. */
export function mayConnect(address: string, { protocol }: URL, rules: AddressRules): boolean {
  const reach = reachOf(address, rules);
  return reach === 'private' || (reach === 'public' && protocol === 'https:');
}

export const refusal = (): NotConnected =>
  new NotConnected(
    'the address of the receiver is not allowed: list private networks in "allow", and use https:// for others',
  );

/**
 * Resolves a name for a connection, and rejects it if any of its addresses is forbidden. So the connection uses exactly
 * the checked addresses, although DNS can return others a second later.
 */
export const checkedLookup =
  (lookup: LookupFunction, isAllowed: (address: string) => boolean): LookupFunction =>
  (hostname, options, callback) => {
    lookup(hostname, { ...options, all: true }, (error, found) => {
      const addresses = Array.isArray(found) ? found : [];
      const [first] = addresses;
      if (error !== null || first === undefined) return callback(error, '');
      if (!addresses.every(({ address }) => isAllowed(address))) return callback(refusal(), '');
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
