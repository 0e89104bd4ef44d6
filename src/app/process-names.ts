// Finds processes in the DNS, and the names by which an operator knows them.
import { getServers } from 'node:dns';
import { lookup, Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';

/** The DNS server in each container of Compose. It knows the name of the container at an IP address. */
const DOCKER_DNS = '127.0.0.11';
const CONTAINER_ID = /^[0-9a-f]{12}$/;

const hasDockerDns = (): boolean => getServers().includes(DOCKER_DNS);
const resolver = (): Resolver => new Resolver({ timeout: 1_000, tries: 2 });

/** Empty if the name does not resolve. */
export async function addressesOf(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  // Docker needs seconds for the name of a stopped service, and `lookup` would block a thread meanwhile. Kubernetes needs
  // its search domains.
  const finding = hasDockerDns()
    ? resolver().resolve4(host)
    : lookup(host, { all: true, family: 4 }).then((all) => all.map(({ address }) => address));
  return finding.catch(() => []);
}

/** As `docker compose ps` shows it. Null outside of Docker. */
export async function containerAt(address: string): Promise<string | null> {
  if (isIP(address) !== 4 || !hasDockerDns()) return null;
  // `reverse` would find the container's id in /etc/hosts.
  const [name] = await resolver()
    .resolvePtr(`${address.split('.').toReversed().join('.')}.in-addr.arpa`)
    .catch(() => []);
  return name?.split('.')[0] ?? null;
}

/** The name of its container. Otherwise the host name identifies a pod, and the port a process on a machine. */
export async function ownName(port: number): Promise<string> {
  const interfaces = CONTAINER_ID.test(hostname()) ? Object.values(networkInterfaces()).flat() : [];
  const own = interfaces.find((one) => one?.family === 'IPv4' && !one.internal);
  return (own && (await containerAt(own.address))) ?? `${hostname()}:${port}`;
}
