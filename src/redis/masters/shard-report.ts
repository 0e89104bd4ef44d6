// What the status page shows of a master and its replicas.

export type Failover = {
  readonly from: string;
  readonly to: string;
  /** When the new master was first seen, in milliseconds since 1970. */
  readonly at: number;
  /** The time from the last poll that found the former master to the first that found the new one. */
  readonly withoutMasterMs: number;
};

/** A Redis node, as `host:port`. */
export type DataNode = {
  readonly address: string;
  /** `absent`: known to the electors, but not connected to the master. `unknown`: there is no master to query. */
  readonly state: 'master' | 'in-sync' | 'behind' | 'absent' | 'down' | 'unknown';
  /** Bytes that the replica has not acknowledged; null if unknown. */
  readonly lagBytes: number | null;
  /** Whether it could be promoted, so that saves wait for it. */
  readonly isRequired: boolean;
};

/** A master and its replicas as one instance sees them. */
export type ShardReport = {
  /** The value of the metrics label `shard`. */
  readonly name: string;
  /** Null unless a majority of the electors and the node itself agree on the master. */
  readonly master: string | null;
  readonly isFailingOver: boolean;
  /** The electors, which choose the next master: how many respond, and how many exist. The status has this name. */
  readonly voters: { readonly kind: 'Sentinels' | 'Masters'; readonly answering: number; readonly all: number };
  readonly nodes: readonly DataNode[];
  readonly failover: Failover | null;
};
