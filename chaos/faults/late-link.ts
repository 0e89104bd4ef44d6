// Delays everything between a replica and its master, like a saturated link to another site.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { Network } from '../system/network.ts';

/** A link that works as usual until `delayMs` is set. It lasts until it is closed. */
export class LateLink implements AsyncDisposable {
  readonly #delay: { ms: number };
  readonly #close: () => Promise<void>;

  private constructor(delay: { ms: number }, close: () => Promise<void>) {
    this.#delay = delay;
    this.#close = close;
  }

  /** How late a reply to the other side arrives. */
  set delayMs(ms: number) {
    this.#delay.ms = ms;
  }

  static async between(network: Network, replica: RedisNode, master: RedisNode): Promise<LateLink> {
    const sockets = new Set<Socket>();
    const delay = { ms: 0 };
    const server = createServer((here) => {
      const there = connect(master.port, master.host);
      for (const [from, to] of [[here, there] as const, [there, here] as const]) {
        sockets.add(from.setNoDelay(true));
        let lastMs = 0;
        from.on('data', (data) => {
          // Keeps the order when the delay gets shorter.
          lastMs = Math.max(lastMs, performance.now() + delay.ms / 2);
          setTimeout(() => to.destroyed || to.write(data), Math.max(0, lastMs - performance.now()));
        });
        from.on('error', () => {});
        from.on('close', () => to.destroy());
      }
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const removeRoute = await network.reroute(replica, master, master.port, port);
    return new LateLink(delay, async () => {
      await removeRoute();
      for (const socket of sockets) socket.destroy();
      server.close();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close();
  }
}
