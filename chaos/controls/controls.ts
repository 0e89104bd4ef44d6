// The red controls: each removes one protection from the service.

export const CONTROLS = [
  'acks-0',
  'acks-1',
  'no-index',
  'no-token',
  'no-replay',
  'no-marks',
  'no-guard',
  'no-disk',
  'acks-0-deliveries',
  'acks-1-managed',
] as const;

/** The removed part. */
export type Control = (typeof CONTROLS)[number];

/** Those that change the instances: the acknowledgement or the save script. See `instance.ts`. */
export const OF_INSTANCES: readonly Control[] = [
  'acks-0',
  'acks-1',
  'no-index',
  'no-token',
  'no-replay',
  'acks-0-deliveries',
  'acks-1-managed',
];
