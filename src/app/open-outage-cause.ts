// Gives features/status/outage-cause.ts the addresses of Redis, a way to connect, and the load of the machine.
import { connect } from 'node:net';
import { cpus, loadavg } from 'node:os';
import { type OutageCause, watchOutageCause } from '../features/status/outage-cause.ts';
import type { ShardReport } from '../redis/masters/shard-report.ts';
import { addressOf, type StoreTarget } from '../redis/connection/connection-options.ts';

/** Linux needs several seconds to find that nobody has an IP address, such as that of a stopped container. */
const CONNECT_MS = 10_000;

export function openOutageCause(target: StoreTarget, shards: () => readonly ShardReport[]): OutageCause {
  const sentinel = target.kind === 'migrating' ? target.from : target;
  const configured = addressesIn(target);
  const nodes = (): string[] => shards().flatMap((one) => one.nodes.map(({ address }) => address));
  // Counting them reads several files.
  let cpuCount: number | undefined;
  return watchOutageCause({
    addresses: () => [...new Set([...configured, ...nodes()])],
    sentinels: sentinel.kind === 'sentinel' ? addressesIn(sentinel) : [],
    accepts: (address) => accepts(address).catch(() => null),
    // The load is that of the whole machine, also in a container.
    machine: () => ({ load: loadavg()[0] ?? 0, cpus: (cpuCount ??= cpus().length) }),
  });
}

function addressesIn(target: StoreTarget): string[] {
  if (target.kind === 'migrating') return [target.from, target.to].flatMap(addressesIn);
  if (target.kind === 'node') return [];
  if (target.kind !== 'standalone')
    return (target.kind === 'sentinel' ? target.sentinels : target.nodes).map(({ host, port }) => `${host}:${port}`);
  const { hostname, port } = new URL(target.url);
  return [`${hostname.replace(/^\[|\]$/g, '')}:${port || 6_379}`];
}

function accepts(address: string): Promise<boolean | null> {
  return new Promise((resolve) => {
    const socket = connect(addressOf(address)).unref();
    const end = (isAccepted: boolean | null): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isAccepted);
    };
    const timer = setTimeout(() => end(null), CONNECT_MS).unref();
    socket.once('connect', () => end(true)).on('error', () => end(false));
  });
}
