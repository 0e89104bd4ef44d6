// Reads what INFO says about a master and its replicas (redis.io/commands/info). Providers can hide any field. No I/O.
import type { NodeInfo } from '../connection/node-info.ts';
import type { Sighting } from './awaited-replicas.ts';

type Fields = NodeInfo['fields'];

/** Empty if the node hides it. */
export const nodeIdIn = (fields: Fields): string => fields.get('run_id') ?? fields.get('master_replid') ?? '';

export const isReplicaIn = (fields: Fields): boolean => fields.get('role') === 'slave';

/** The replicas that WAIT can count. One that still copies the data has another state than `online`. */
export function listedIn(fields: Fields): string[] {
  const names: string[] = [];
  for (let i = 0; fields.has(`slave${i}`); i++) {
    const pairs = (fields.get(`slave${i}`) ?? '').split(',').map((pair) => pair.split('=') as [string, string]);
    const { ip, port, state } = Object.fromEntries(pairs);
    if (state !== 'online') continue;
    // Behind a proxy, several replicas can have the same address.
    let name = `${ip}:${port}`;
    while (names.includes(name)) name += '+';
    names.push(name);
  }
  return names;
}

export function sightingIn(fields: Fields, confirming: number): Sighting {
  const syncs = Number(fields.get('sync_full')) + Number(fields.get('sync_partial_ok'));
  return {
    id: nodeIdIn(fields),
    wasPromoted: !/^0+$/.test(fields.get('master_replid2') ?? ''),
    // Redis frees the backlog an hour after its last replica has left.
    hadReplica: syncs > 0 && fields.get('repl_backlog_active') === '1',
    listed: listedIn(fields),
    confirming,
  };
}
