// Finds the connection of an instance at a Redis node.
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Host } from '../system/network.ts';
import type { Chaos } from './chaos.ts';

/** The source port of the commit connection. Only this one is cut, so that the instance still sends commits. */
export async function commitPort(chaos: Chaos, master: RedisNode, { host }: Host): Promise<number> {
  const find = async (): Promise<number | null> => {
    const clients = String(await chaos.ask(master, 'CLIENT', 'LIST', 'TYPE', 'normal'));
    const line = clients.split('\n').find((one) => one.includes(` addr=${host}:`) && one.includes('name=items-commit'));
    return line === undefined ? null : Number(/ addr=[^ ]+:(\d+) /.exec(line)?.[1]);
  };
  return waitFor(find, { timeoutMs: 20_000, what: `${host} did not connect to ${master.name}` });
}
