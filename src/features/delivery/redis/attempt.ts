// The names of attempts, as clients get them inside receipts.
import { FRESHNESS, type Freshness } from '../deliveries.ts';
import type { Versioned } from '../versions.ts';

/** An attempt as the script names it. */
export type Attempt = Partial<Versioned> & {
  readonly partition: number;
  /** The stream id of the item. */
  readonly id: string;
  /** A digest of its order key, or empty. */
  readonly key: string;
  /** Counts the attempts of the item. */
  readonly serial: number;
  /** Counts how often the subscription was replayed. */
  readonly replay: number;
  /** What the worker was told. Only with `outdated`, like `object` and `version`, which its confirmation stores. */
  readonly freshness?: Freshness;
};

const ATTEMPT =
  /^(\d{1,4})-(\d{1,15}-\d{1,15})\.(\d{1,9})\.(\d{1,9})\.(v?[0-9a-f]{0,16})(?:\.([0-3])(?:\.([0-9a-f]+)\.([nts]\d*-\d*))?)?$/;

export function formatAttempt({ partition, id, key, serial, replay, freshness, object, version }: Attempt): string {
  const start = `${partition}-${id}.${serial}.${replay}.${key}`;
  if (freshness === undefined) return start;
  return `${start}.${FRESHNESS.indexOf(freshness)}${object === undefined ? '' : `.${object}.${version}`}`;
}

/** Throws a `TypeError` for a text that is not from `formatAttempt`. */
export function parseAttempt(text: string): Attempt {
  const match = ATTEMPT.exec(text);
  if (match === null) throw new TypeError('not an attempt');
  const [, partition, id = '', serial, replay, key = '', told, object, version = ''] = match;
  const attempt = { partition: Number(partition), id, key, serial: Number(serial), replay: Number(replay) };
  const freshness = told === undefined ? undefined : FRESHNESS[Number(told)];
  return freshness === undefined ? attempt : { ...attempt, freshness, ...(object && { object, version }) };
}
