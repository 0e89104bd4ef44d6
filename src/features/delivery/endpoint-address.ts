// Decides which addresses an endpoint can have. With the agents that filter addresses, an allowed range also opens loopback and
// the metadata of clouds.
import ipaddr from 'ipaddr.js';
import type { PushTarget } from './push-target.ts';

export const LOOPBACK_NAME = /(^|\.)localhost\.?$/;
/** Credentials of the machine are there, and other parts of the service. */
const NEVER: ReadonlySet<string> = new Set(['loopback', 'linkLocal', 'unspecified', 'multicast', 'broadcast']);
/** Metadata of clouds outside the link-local ranges. */
const METADATA: ReadonlySet<string> = new Set([
  'fd00:ec2::254', // AWS
  'fd00:ec2::23', // AWS, the credentials of pods
  'fd20:ce::254', // Google Cloud
  'fd00:c1::a9fe:a9fe', // Oracle
  '192.0.0.192', // Oracle
  'fd00:a9fe:a9fe::1', // Akamai (Linode)
  'fd00:42::42', // Scaleway
  'fd00:100::100:200', // Alibaba
  '100.100.100.200', // Alibaba
  '168.63.129.16', // Azure
]);
/** NAT64 (RFC 6052) embeds an IPv4 address in the last two parts. */
const NAT64 = 'rfc6052';

/** Where containers and the machines of a LAN or VPN are: RFC 1918, RFC 6598 and RFC 4193. */
export const PRIVATE_RANGES: PushTarget['allow'] = [
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['100.64.0.0', 10],
  ['fc00::', 7],
];

type Address = ipaddr.IPv4 | ipaddr.IPv6;

export type AddressRules = Pick<PushTarget, 'allow'> & {
  /** Only for endpoints of a developer, on the machine of the service. */
  readonly allowsLoopback: boolean;
  /** Only of a stored push, whose `allow` is from PUSH_TARGETS. That can also exclude public addresses. */
  readonly stored?: { readonly allowsPublic: boolean };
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
  return reach === 'private' || (reach === 'public' && protocol === 'https:' && rules.stored?.allowsPublic !== false);
}
