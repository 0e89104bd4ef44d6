// What holding needs of Redis, and what it offers to routes.
import type { ListingTurn } from '../../lib/object-store/listing-turn.ts';
import type { LateWebhook } from '../../model/late-webhook.ts';

/** A Redlock lock that is extended until it is released. */
export type Turn = { readonly isLost: boolean; release(): void };

/** All methods throw if the store does not respond. */
export interface HoldingStore {
  /** The owners whose files belong to this data, see label.ts. The first one is for new files. */
  owners(): Promise<readonly [string, ...string[]]>;
  takeOver(owners: readonly string[]): Promise<void>;
  /** Whether this location has had a label. */
  wasUsed(location: string): Promise<boolean>;
  remember(location: string): Promise<void>;
  /** Null while another instance saves the held webhooks, or Redis is full. It only saves work: two at once would save nothing twice. */
  takeTurn(): Promise<Turn | null>;
  listingTurn(folder: string): ListingTurn;
  /** Only with a second site, before a change in the location that both share. Throws unless this site is still the active one. */
  confirm?(): Promise<void>;
}

/** Resolves with whether the webhook is on disk. It is left out if `isNeeded` is false when its write begins. Never rejects. */
export type Hold = (webhook: LateWebhook, isNeeded: () => boolean) => Promise<boolean>;

/** The holding location as this instance last saw it. */
export type HoldingState = {
  readonly webhooks: number;
  readonly bytes: number;
  /** When the oldest one arrived, in milliseconds since 1970. */
  readonly sinceMs: number | null;
  readonly canHold: boolean;
  /** What needs a person, one sentence each. */
  readonly problems: readonly string[];
};
