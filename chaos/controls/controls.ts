// The red controls: each removes one protection from the service.

export const CONTROLS = [
  'acks-0',
  'acks-1',
  'no-index',
  'no-token',
  'no-replay',
  'no-fence-paused',
  'no-fence-cut',
  'no-fence-replica',
  'no-fence-empty',
  'no-fence-by-hand',
  'no-fence-older',
  'no-disk',
  'acks-0-deliveries',
  'acks-1-managed',
  'archive-no-read-back',
  'archive-acks-0',
  'archive-no-sync',
  'hold-answer-first',
  'hold-delete-first',
  'no-turns',
  'small-no-sync',
  'versions-not-raised',
  'versions-unconfirmed',
] as const;

/** The removed part. */
export type Control = (typeof CONTROLS)[number];

/** Those that change the instances: the acknowledgement, the save script or the versions. See `instance.ts`. */
export const OF_INSTANCES: readonly Control[] = [
  'acks-0',
  'acks-1',
  'no-index',
  'no-token',
  'no-replay',
  'acks-0-deliveries',
  'acks-1-managed',
  'versions-not-raised',
  'versions-unconfirmed',
];

/** Those whose protection works differently on a Redis Cluster, and those of the archive. */
export const IN_CLUSTER: readonly Control[] = [
  'acks-1',
  'no-fence-paused',
  'no-fence-replica',
  'no-fence-by-hand',
  'archive-no-read-back',
  'archive-acks-0',
  'archive-no-sync',
];
