// Takes a webhook whose head the parser of Node rejects: with spaces or letters like ü in its address, as devices send them,
// or with a header name like `a[b]`.
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { MAX_HEADER_BYTES, REQUEST_TIMEOUT_MS } from '../../server/limits.ts';

const REQUEST_LINE = /^([A-Z]+ )(.*)( HTTP\/1\.[01]\r?\n)$/s;
export const END_OF_HEAD = /\n\r?\n/;
/** A name without white space, and with a sign that HTTP forbids. Nobody can take it for a header that frames the body. */
const ODD_HEADER = /(?<=\n)(?=[^:\n]*[^\w!#$%&'*+.^`|~:\n-])[!-9;-~\x80-\xff]+:.*\r\n(?![ \t])/g;
/** For the body and the save. The usual limit for bodies applies only to real sockets. */
const CONNECTION_MS = 2 * REQUEST_TIMEOUT_MS;

/**
 * Gives the request to the server again, with a mended head. `start` is what the parser has read of it. A parser
 * cannot go on after an error, so a stream stands in for the socket, and the connection ends after this request.
 */
export function retryMended(server: Server, socket: Socket, start: Buffer): void {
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

  /** Null once the head is passed on. */
  let head: Buffer | null = Buffer.alloc(0);
  const receive = (chunk: Buffer): void => {
    let bytes = chunk;
    if (head !== null) {
      head = Buffer.concat([head, chunk]);
      if (!END_OF_HEAD.test(head.toString('latin1')) && head.length <= MAX_HEADER_BYTES) return;
      [bytes, head] = [mended(head), null];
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

/** Escapes each byte of the address by itself, because their charset is unknown, and leaves out odd headers. */
function mended(head: Buffer): Buffer {
  const end = head.indexOf('\n') + 1;
  const [, method, target, version] = REQUEST_LINE.exec(head.toString('latin1', 0, end)) ?? [];
  if (target === undefined) return head;
  const escaped = target.replaceAll(
    /[^!-~]/g,
    (char) => `%${Buffer.from(char, 'latin1').toString('hex').toUpperCase()}`,
  );
  const bodyAt = Math.max(end, head.toString('latin1').search(END_OF_HEAD) + 1);
  const text = `${method}${escaped}${version}Connection: close\r\n${head.toString('latin1', end, bodyAt)}`;
  return Buffer.concat([Buffer.from(text.replaceAll(ODD_HEADER, ''), 'latin1'), head.subarray(bodyAt)]);
}
