// Where a stored push may go: to public HTTPS addresses, as far as the operator's PUSH_TARGETS does not narrow or widen that.
import { isIP } from 'node:net';
import { rangeIn } from '../../lib/json-file/ip-range.ts';
import { type AddressRules, hostOf, LOOPBACK_NAME, mayConnect, PRIVATE_RANGES } from '../delivery/endpoint-address.ts';

const NAME = String.raw`(?:[a-z\d_-]{1,63}\.){0,10}[a-z][a-z\d_-]{0,62}`;
const HOST = new RegExp(String.raw`^(?:\*\.)?${NAME}$`);
/** No wildcard: whoever can add a name below a domain could point it at any private address. */
const PRIVATE_HOST = new RegExp(`^private:${NAME}$`);
const LOOPBACK: AddressRules['allow'] = [
  ['127.0.0.0', 8],
  ['::1', 128],
];

/** Like `hooks.slack.com`, `*.shop.example`, `private:handler`, `10.2.0.0/16` or `loopback`, in lower case. */
export const isPushTarget = (text: string): boolean =>
  HOST.test(text) || PRIVATE_HOST.test(text) || rangeIn(text) !== null;

const nameOf = ({ hostname }: URL): string => hostname.replace(/\.$/, '');

/** With host names among the targets, other hosts are reached only inside the listed ranges. */
export function rulesFor(url: URL, targets: readonly string[], allowsLoopback: boolean): AddressRules {
  const names = targets.filter((target) => target !== 'loopback' && HOST.test(target));
  const host = nameOf(url);
  const isNamed = names.some((name) => (name.startsWith('*.') ? host.endsWith(name.slice(1)) : host === name));
  return {
    allow: [
      ...targets.map(rangeIn).filter((range) => range !== null),
      ...(targets.includes(`private:${host}`) ? PRIVATE_RANGES : []),
      ...(targets.includes('loopback') ? LOOPBACK : []),
    ],
    allowsLoopback,
    stored: { allowsPublic: names.length === 0 || isNamed },
  };
}

/** The narrowest entry of PUSH_TARGETS that allows `url` at this address, or null if none can. */
export function targetFor(url: URL, address: string, allowsLoopback: boolean): string | null {
  const entries = [`private:${nameOf(url)}`, 'loopback', nameOf(url)].filter(isPushTarget);
  const allows = (entry: string): boolean => mayConnect(address, url, rulesFor(url, [entry], allowsLoopback));
  // No entry allows a public address but its name, and plain HTTP must not be advised for one.
  if (mayConnect(address, new URL('https://host'), rulesFor(url, [], false)))
    return url.protocol === 'https:' ? (isIP(hostOf(url)) === 0 ? nameOf(url) : address) : null;
  return [...entries, address].find(allows) ?? null;
}

export const NO_TARGET =
  'public addresses need https://, and no setting, not even PUSH_TARGETS, allows link-local or metadata addresses, or the loopback address of a container';

/** For the errors of a push. Consumers read those too, and the other entries are not their business. */
export const addTarget = (entry: string): string =>
  `adds PUSH_TARGETS=${entry} to the settings, or appends the entry to that line with a comma`;

/**
 * Why no push could ever go there, or null. The push workers check the addresses of a name when they connect. `fix` says what
 * the operator does with the missing entry.
 */
export function whyNotAllowed(url: URL, targets: readonly string[], fix = wholeLine(url, targets)): string | null {
  const rules = rulesFor(url, targets, true);
  const host = hostOf(url);
  const known = isIP(host) !== 0 ? [host] : LOOPBACK_NAME.test(host) ? ['127.0.0.1', '::1'] : null;
  const mayBePublic = url.protocol === 'https:' && rules.stored?.allowsPublic === true;
  // Names other than localhost rarely stand for this machine, and `npm run up` always lists it.
  const mayBeListed = targets.some((target) => rangeIn(target) !== null || target === `private:${nameOf(url)}`);
  if (known?.some((address) => mayConnect(address, url, rules)) ?? (mayBePublic || mayBeListed)) return null;
  return `is not allowed: ${adviceFor(url, known?.[0], targets, fix)}`;
}

/** An entry with the bare name of a private host is a failed attempt at the same, and would only narrow the list. */
const wholeLine =
  (url: URL, targets: readonly string[]) =>
  (entry: string): string =>
    `sets PUSH_TARGETS=${[...targets.filter((target) => target !== nameOf(url) || target.includes('.')), entry].join()} in .env and runs "./items apply", or without Compose restarts the service with that setting`;

function adviceFor(url: URL, address: string | undefined, targets: readonly string[], fix: typeof addTarget): string {
  const host = nameOf(url);
  if (address !== undefined) {
    const entry = targetFor(url, address, true);
    return entry === null ? `for ${host}, ${NO_TARGET}` : `to allow ${host}, the operator ${fix(entry)}`;
  }
  if (url.protocol === 'https:' && host.includes('.')) return `to allow ${host}, the operator ${fix(host)}`;
  const narrows = targets.includes(host) ? 'A host name alone allows no private range. ' : '';
  return `${host} needs https:// if it is public. ${narrows}If it is a container or in a private network, the operator ${fix(`private:${host}`)}. A container must also join the network "outside" (docs/install.md#files-of-your-own)`;
}
