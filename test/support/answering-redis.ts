// Lets a test answer in the place of Redis, for code that opens its own connections.
import { Redis } from 'ioredis';
import { onTestFinished, vi } from 'vitest';
import { addressOf } from '../../src/redis/connection/connection-options.ts';

/** An error that Redis itself has sent. */
export const replyError = (message: string): Error => Object.assign(new Error(message), { name: 'ReplyError' });

/** The text of INFO with these fields. */
export const infoText = (fields: Iterable<readonly [string, string]>): string =>
  [...fields].map((field) => field.join(':')).join('\r\n');

const nodeOf = ({ options }: Redis): string => (options as { address: string }).address;

/**
 * Until the end of the test, no client opens a socket. `answer` gets each command as one line, and the address of its node. It
 * returns the reply or an error. `open` has the clients that have connected and not left.
 */
export function answerForRedis(answer: (command: string, node: string) => unknown) {
  const open = new Set<Redis>();
  const spies = [
    vi.spyOn(Redis.prototype, 'connect').mockImplementation(async function (this: Redis) {
      const { host, port } = addressOf(nodeOf(this));
      open.add(Object.assign(this, { stream: { remoteAddress: host, remotePort: port } }));
    }),
    vi.spyOn(Redis.prototype, 'disconnect').mockImplementation(function (this: Redis) {
      open.delete(this);
    }),
    vi.spyOn(Redis.prototype, 'sendCommand').mockImplementation(function (this: Redis, command) {
      const line = [command.name.toUpperCase(), ...command.args].join(' ');
      const reply = line === 'QUIT' ? 'OK' : answer(line, nodeOf(this));
      if (reply instanceof Error) command.reject(reply);
      else command.resolve(reply);
      return command.promise;
    }),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  return { open, openNodes: () => [...open].map(nodeOf).toSorted() };
}
