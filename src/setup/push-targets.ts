// Where a stored push may go: to public HTTPS addresses, as far as the operator's PUSH_TARGETS does not narrow or widen that.
import { isIP } from 'node:net';
import { rangeIn } from '../subscriptions/push-target.ts';
import { type AddressRules, hostOf, LOOPBACK_NAME, mayConnect } from '../subscriptions/receiver-address.ts';

const HOST = /^(?:\*\.)?(?:[a-z\d_-]{1,63}\.){0,10}[a-z][a-z\d_-]{0,62}$/;
const LOOPBACK: AddressRules['allow'] = [
  ['127.0.0.0', 8],
  ['::1', 128],
];

/** Like `hooks.slack.com`, `*.shop.example`, `10.2.0.0/16` or `loopback`, in lower case. */
export const isPushTarget = (text: string): boolean => HOST.test(text) || rangeIn(text) !== null;

/** With host names among the targets, other hosts are reached only inside the listed ranges. */
export function rulesFor(url: URL, targets: readonly string[], allowsLoopback: boolean): AddressRules {
  const names = targets.filter((target) => target !== 'loopback' && HOST.test(target));
  const host = url.hostname.replace(/\.$/, '');
  const isNamed = names.some((name) => (name.startsWith('*.') ? host.endsWith(name.slice(1)) : host === name));
  const ranges = targets.map(rangeIn).filter((range) => range !== null);
  return {
    allow: targets.includes('loopback') ? [...ranges, ...LOOPBACK] : ranges,
    allowsLoopback,
    stored: { allowsPublic: names.length === 0 || isNamed },
  };
}

/** Why no push could ever go there, or null. The push workers check the addresses of a name when they connect. */
export function whyNotAllowed(url: URL, targets: readonly string[]): string | null {
  const rules = rulesFor(url, targets, true);
  const host = hostOf(url);
  const known = isIP(host) !== 0 ? [host] : LOOPBACK_NAME.test(host) ? ['127.0.0.1', '::1'] : null;
  const mayBePublic = url.protocol === 'https:' && rules.stored?.allowsPublic === true;
  // Names other than localhost rarely stand for this machine, and `npm run up` always lists it.
  const mayBeListed = targets.some((target) => rangeIn(target) !== null);
  if (known?.some((address) => mayConnect(address, url, rules)) ?? (mayBePublic || mayBeListed)) return null;
  return rules.stored?.allowsPublic === true
    ? 'is not allowed: a stored push goes to public https:// addresses, and to the private networks that the operator lists in PUSH_TARGETS; never to link-local or metadata addresses'
    : 'is not allowed: the operator has not listed this host in PUSH_TARGETS';
}
