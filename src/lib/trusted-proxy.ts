// Decides whether a connection comes from a trusted proxy.
import { BlockList, isIP } from 'node:net';

export type IsTrustedProxy = (address: string | undefined) => boolean;

// The private networks of RFC 1918 and RFC 4193.
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7'];
const LOOPBACK = ['127.0.0.0/8', '::1/128'];
// Require digits: `10.0.0.0/` would count as a prefix of 0 and trust every address.
const RANGE = /^([^/%]+)(?:\/(\d{1,3}))?$/;
/** Cache results, because every request needs one and most come from the same few addresses. */
const MAX_ANSWERS = 1_000;

/** The entries of TRUST_PROXY, with ranges in place of the words. ops/nginx/trusted-proxies.sh and the Helm chart have the same. */
const rangesOf = (entries: readonly string[]): string[] =>
  entries.flatMap((entry) => (entry === 'loopback' ? LOOPBACK : entry === 'private' ? PRIVATE : [entry]));

/** Returns a test for addresses. Entries are addresses, CIDR ranges, `loopback` or `private`. Throws for others. */
export function trustedProxies(entries: readonly string[]): IsTrustedProxy {
  const list = new BlockList();
  for (const range of rangesOf(entries)) addRange(list, range);
  const isInList = (address: string): boolean => {
    const version = isIP(address);
    return version !== 0 && list.check(address, version === 6 ? 'ipv6' : 'ipv4');
  };
  const answers = new Map<string, boolean>();
  return (address) => {
    if (address === undefined) return false;
    const known = answers.get(address);
    if (known !== undefined) return known;
    // Direct clients can have any address, so limit the cache.
    if (answers.size === MAX_ANSWERS) answers.clear();
    const answer = isInList(address);
    answers.set(address, answer);
    return answer;
  };
}

/** X-Forwarded-For without the ports that Azure Application Gateway and others add. They change with each connection. */
export const withoutPorts = (forwardedFor: string): string =>
  forwardedFor
    .split(',')
    .map((entry) => entry.trim().replace(/^(?:\[([^\]]+)\](?::\d+)?|(\d+\.\d+\.\d+\.\d+):\d+)$/, '$1$2'))
    .join(', ');

function addRange(list: BlockList, range: string): void {
  const [, address = '', bits] = RANGE.exec(range) ?? [];
  const version = isIP(address);
  const most = version === 6 ? 128 : 32;
  const prefix = bits === undefined ? most : Number(bits);
  if (version === 0 || prefix > most) {
    throw new Error(`TRUST_PROXY: ${range} is not an IP address, a CIDR range, loopback or private`);
  }
  list.addSubnet(address, prefix, version === 6 ? 'ipv6' : 'ipv4');
}

/** Whether an IP address is not one of the internet. */
export const isNearby = trustedProxies(['loopback', 'private', '100.64.0.0/10']);
