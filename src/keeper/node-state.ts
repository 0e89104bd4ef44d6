// What the keeper reads from a node. No I/O.
import { parseInfo } from '../redis/connection/node-info.ts';
import type { Marks } from '../redis/masters/fence-marks.ts';

export type NodeState = {
  /** The master that it follows, as `host:port`; null if it is a master. */
  readonly follows: string | null;
  /** Whether it has the data of that master, and gets its writes. */
  readonly isLinked: boolean;
  /** Whether it receives a full copy. */
  readonly isCopying: boolean;
  /** Since when it has lost that master; 0 if it is linked, or never was. */
  readonly unlinkedSeconds: number;
  /** Two nodes with the same id have the same data up to the lower offset. */
  readonly replicationId: string;
  readonly offset: number;
  /** Whether it rewrites its append-only file. After a full copy, its data is on disk only when that has ended. */
  readonly isRewriting: boolean;
  /** Null if it was not started for the fence. */
  readonly marks: Marks | null;
};

export const READ_STATE = ['INFO', 'replication', 'persistence'] as const;

/** Reads the reply to `READ_STATE`. Throws while the node loads its data. */
export function parseState<M extends Marks | null>(info: unknown, marks: M): NodeState & { readonly marks: M } {
  const fields = parseInfo(String(info));
  if (fields.get('loading') !== '0') throw new Error('the node loads its data');
  const isMaster = fields.get('role') === 'master';
  return {
    follows: isMaster ? null : `${fields.get('master_host')}:${fields.get('master_port')}`,
    isLinked: fields.get('master_link_status') === 'up',
    isCopying: fields.get('master_sync_in_progress') === '1',
    unlinkedSeconds: Math.max(0, Number(fields.get('master_link_down_since_seconds') ?? 0)),
    replicationId: fields.get('master_replid') ?? '',
    offset: Number(fields.get(isMaster ? 'master_repl_offset' : 'slave_repl_offset')),
    isRewriting: fields.get('aof_rewrite_in_progress') === '1' || fields.get('aof_rewrite_scheduled') === '1',
    marks,
  };
}
