// The network addresses behind a connection and behind a name, to tell whether both are the same node.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Redis } from 'ioredis';
import { addressOf } from './connection-options.ts';

/** The remote `ip:port`, or `:0` if it was never connected. */
export function peerOf({ stream }: Redis): string {
  const { remoteAddress = '', remotePort = 0 } = (stream ?? {}) as { remoteAddress?: string; remotePort?: number };
  return `${remoteAddress.replace(/^::ffff:/, '')}:${remotePort}`;
}

/** The resolved addresses of the node, as `ip:port`. */
export async function peersOf(address: string): Promise<ReadonlySet<string>> {
  const { host, port } = addressOf(address);
  if (isIP(host) !== 0) return new Set([address]);
  try {
    return new Set((await lookup(host, { all: true })).map((found) => `${found.address}:${port}`));
  } catch {
    return new Set();
  }
}
