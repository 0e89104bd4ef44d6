// A TCP relay on loopback, as a name in DNS or as the link between two nodes.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export class Relay implements Disposable {
  /** The port that new connections lead to. Open ones stay where they are, as after a change in DNS. Null refuses them. */
  to: number | null;
  /** The ports for the next connections, in place of `to`, as from DNS caches that expire at different times. */
  readonly next: number[] = [];
  /** How much longer a round trip takes. */
  delayMs = 0;
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  #isHeld = false;

  private constructor(to: number | null) {
    this.to = to;
  }

  /** `host` is where it listens. Containers cannot reach loopback. */
  static async start(to: number | null, host = '127.0.0.1'): Promise<Relay> {
    const relay = new Relay(to);
    await once(relay.#server.listen(0, host), 'listening');
    return relay;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Stops all bytes, and keeps the connections open. */
  hold(): void {
    this.#isHeld = true;
    for (const socket of this.#sockets) socket.pause();
  }

  release(): void {
    this.#isHeld = false;
    for (const socket of this.#sockets) socket.resume();
  }

  /** On the open connections, replies still arrive after a client has closed its side, as they do from a distant server. */
  keepHalfOpen(): void {
    for (const socket of this.#sockets) socket.allowHalfOpen = true;
  }

  /** Ends all connections with the bytes that were held. New ones lead to `to`. */
  reset(to: number | null): void {
    this.to = to;
    this.#isHeld = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.reset(null);
    this.#server.close();
  }

  #accept(client: Socket): void {
    if (this.to === null) return void client.destroy();
    const server = connect(this.next.shift() ?? this.to, '127.0.0.1');
    this.#forward(client, server);
    this.#forward(server, client);
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from.setNoDelay(true));
    let delayed: Promise<unknown> | undefined;
    from.on('data', (bytes) => {
      const due = this.delayMs === 0 ? undefined : sleep(this.delayMs / 2);
      if (due === undefined && delayed === undefined) to.write(bytes);
      // Keeps the order when the delay gets shorter.
      else delayed = Promise.all([delayed, due]).then(() => to.write(bytes));
    });
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
    if (this.#isHeld) from.pause();
  }
}
