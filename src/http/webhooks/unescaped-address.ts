// Takes a webhook with spaces or letters like ü in its address, as devices send them. The parser of Node rejects these.
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { MAX_HEADER_BYTES, REQUEST_TIMEOUT_MS } from '../limits/limits.ts';

const REQUEST_LINE = /^([A-Z]+ )(.*)( HTTP\/1\.[01]\r?\n)$/s;
/** For the body and the save. The usual limit for bodies applies only to real sockets. */
const CONNECTION_MS = 2 * REQUEST_TIMEOUT_MS;

/**
 * Gives the request to the server again, with an escaped address. `start` is what the parser has read of it. A parser
 * cannot go on after an error, so a stream stands in for the socket, and the connection ends after this request.
 */
export function retryEscaped(server: Server, socket: Socket, start: Buffer): void {
  const stream = new Duplex({
    read: () => void socket.resume(),
    write: (chunk: Buffer, _encoding, done) => void socket.write(chunk, done),
    final: (done) => void socket.end(done),
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  Object.assign(stream, { remoteAddress: socket.remoteAddress });

  /** Null once the request line is passed on. */
  let head: Buffer | null = Buffer.alloc(0);
  const receive = (chunk: Buffer): void => {
    let bytes = chunk;
    if (head !== null) {
      head = Buffer.concat([head, chunk]);
      if (!head.includes('\n') && head.length <= MAX_HEADER_BYTES) return;
      [bytes, head] = [withEscapedLine(head), null];
    }
    if (!stream.push(bytes)) socket.pause();
  };
  const timer = setTimeout(() => socket.destroy(), CONNECTION_MS).unref();
  socket.removeAllListeners('data').on('data', receive);
  socket.once('end', () => stream.push(null));
  socket.once('close', () => {
    clearTimeout(timer);
    stream.destroy();
  });
  server.emit('connection', stream);
  receive(start);
}

/** Each byte by itself, because their charset is unknown. */
function withEscapedLine(head: Buffer): Buffer {
  const end = head.indexOf('\n') + 1;
  const [, method, target, version] = REQUEST_LINE.exec(head.toString('latin1', 0, end)) ?? [];
  if (target === undefined) return head;
  const escaped = target.replaceAll(
    /[^!-~]/g,
    (char) => `%${Buffer.from(char, 'latin1').toString('hex').toUpperCase()}`,
  );
  return Buffer.concat([Buffer.from(`${method}${escaped}${version}Connection: close\r\n`), head.subarray(end)]);
}
