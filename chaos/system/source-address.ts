// Preloaded into a part (node --import): sends from its own address, so that network cuts by address affect its
// connections, too. The Redis client has no setting for that.
import net from 'node:net';

const source = process.env['CHAOS_SOURCE'] ?? process.env['HOST'];
// oxlint-disable-next-line typescript/unbound-method -- called with its own `this` below
const connect = net.Socket.prototype.connect as (this: net.Socket, ...args: unknown[]) => net.Socket;

if (source !== undefined) {
  net.Socket.prototype.connect = function (this: net.Socket, ...args: unknown[]): net.Socket {
    // net.connect() passes its normalized arguments as one array.
    const list = Array.isArray(args[0]) ? (args[0] as unknown[]) : args;
    const [options] = list;
    // A copy: an HTTP agent finds its sockets by these options, and would wait for ever once it had lost all of them.
    if (typeof options === 'object' && options !== null && 'host' in options)
      list[0] = { ...options, localAddress: source };
    return connect.apply(this, args);
  };
}
