// Collects commands that Redis nodes and Sentinels rejected for lack of permission.
import { askRedis, fields, type RedisAddress } from './ask-redis.ts';

type Named = RedisAddress & { readonly name: string };

/** The maximum (acllog-max-len is 128). -1 would return none. */
const ALL = '1000';

/**
 * Returns a line for each kind of entry in the ACL LOG of all running nodes. Throws if a node responds with an error.
 */
export async function refusals(nodes: readonly Named[]): Promise<string[]> {
  const logs = await Promise.allSettled(nodes.map((node) => askRedis(node, ['ACL', 'LOG', ALL], 2_000)));
  return logs.flatMap((log, i) => {
    if (log.status === 'rejected') {
      if ((log.reason as Error).name === 'ReplyError') throw log.reason;
      return [];
    }
    return (log.value as unknown[]).flatMap((entry) => {
      const { username, reason, object, count, 'client-info': client = '' } = fields(entry);
      // The fence works by such logins, and a node without it does not list its users.
      if ((username === 'follower' && reason === 'auth') || object === 'acl|users') return [];
      return `${nodes[i]?.name}: ${username}, ${reason} ${object}, ${count} times (${/name=\S*/.exec(client)?.[0]})`;
    });
  });
}
