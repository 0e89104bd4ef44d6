// What a request asks of the save queue, and what it gets.
import type { Identity, NewItem } from './content.ts';
import { ServiceFailure } from './errors.ts';
import type { ExpiredItem, Item } from './item.ts';
import type { TokenKind } from './request-token.ts';

/** The steps of a save, see save-queue.ts. `join`: the request waits for another one that is saving the same item here. */
export type SaveStep = 'queue' | 'join' | 'commit' | 'busy' | 'retry';

/** Records how long a request is in each step. Must not throw. */
export interface SaveTrace {
  enter(step: SaveStep): void;
}

/** A request to save one item. It fails after `deadlineMs` (monotonic clock). */
export type SaveRequest = {
  readonly identity: Identity;
  readonly item: NewItem;
  readonly source: string;
  /** Who takes turns with others in the queue. Saves without one, such as held webhooks, keep their common order. */
  readonly sender?: string | undefined;
  readonly token: string;
  readonly tokenKind: TokenKind;
  /** The token that the same item of the same batch has in data of release 0.1.0. */
  readonly formerToken?: string | undefined;
  readonly deadlineMs: number;
  /** Ends the request like its deadline, once somebody else has promised to save the item. */
  readonly isWithdrawn?: (() => boolean) | undefined;
  /** Asked about a duplicate. If that is another item after all, returns what to save instead. Must not throw. */
  readonly instead?: ((duplicate: Duplicate) => Pick<SaveRequest, 'identity' | 'item' | 'instead'> | null) | undefined;
  /** For a version in a batch or stream. */
  readonly upload?: Upload | undefined;
  /** For a version with the id of an event, see `eventTokenOf`. */
  readonly eventToken?: string | undefined;
  /** For a version that is saved late and has no `receivedMs`: when it first arrived, since 1970. */
  readonly arrivedMs?: number | undefined;
  /** Absent unless the request is traced. */
  readonly trace?: SaveTrace | undefined;
};

/** The batch or stream that a version came in. */
export type Upload = {
  /** The token of its first item, which all retries share. */
  readonly token: string;
  /** Random, and another one for each retry. */
  readonly attempt: string;
  /** The number of the line in a stream; 0 in a batch, whose retry may have another order. */
  readonly line: number;
  /** The stream is a whole file. So a retry has no line that is newer than the first attempt, wherever that broke off. */
  readonly isWhole?: boolean;
  /** Of an unchanged object, only the id is wanted, so nothing is read from the log or the archive. */
  readonly wantsOnlyId: boolean;
};

/** The expected outcomes of a save. Failures are `ServiceFailure`. */
export type SaveOutcome =
  | {
      readonly kind: 'saved' | 'replayed';
      readonly item: Item;
      /** A replay with the same deduplication key has another content. An equal one gets exactly its first response. */
      readonly contentDiffers?: true;
    }
  | {
      readonly kind: 'duplicate';
      readonly item: Item | ExpiredItem;
      /** See content.ts. */
      readonly contentDiffers?: boolean | undefined;
      /** Only for a `LateWebhook`: the item was erased after the webhook had arrived. */
      readonly isErased?: true;
      /** A version that was not saved, because `item` is a newer one. */
      readonly isOutdated?: true;
    }
  | { readonly kind: 'busy' | 'key_reused' };

type Duplicate = Extract<SaveOutcome, { kind: 'duplicate' }>;

/** Called once with the result of a request. Must not throw. Not a promise, because those took a fifth of the CPU of a stream. */
export type Waiter = (result: SaveOutcome | Error) => void;

/** See `SaveQueue`. */
export type Submit = (request: SaveRequest, waiter: Waiter) => void;

/** What became of an item that is stored now. */
export type StoredOutcome = Extract<SaveOutcome, { item: unknown }>;

/** Saves an item for which no client waits. Throws unless it is confirmed; calling it again with the same token is safe. */
export async function saveConfirmed(submit: Submit, request: SaveRequest): Promise<StoredOutcome> {
  const outcome = await new Promise<SaveOutcome | Error>((resolve) => submit(request, resolve));
  if (outcome instanceof Error) throw outcome;
  if (!('item' in outcome)) throw new ServiceFailure('not-replicated', 'another instance is saving this item');
  return outcome;
}

export const senderOf = ({ sender }: SaveRequest): string => sender ?? '';
