// A verified webhook that is saved after its sender has got a response.
import { type NewItem, prepareIdentity } from './content.ts';
import { prepareOriginal } from './original.ts';

export type LateItem = {
  readonly item: NewItem;
  /** The same event as old data can have it. */
  readonly earlier: readonly NewItem[];
  /** Only with the first event of JSON lines: the whole webhook, as old data can have it. */
  readonly whole?: readonly NewItem[] | undefined;
  /** That of the first attempt to save it, so that an attempt which succeeded after all is recognised. */
  readonly token: string;
  /** See `eventTokenOf`. */
  readonly eventToken?: string | undefined;
};

/** It has all that a save needs, so later changes of its source do not matter. */
export type LateWebhook = {
  /** With its space. */
  readonly source: string;
  /** When it arrived, in milliseconds since 1970. An item that was erased after this time is not saved again. */
  readonly receivedMs: number;
  /** For the audit log. */
  readonly request: {
    readonly requestId: string;
    readonly address: string;
    readonly client?: string | undefined;
    readonly keyId?: string | undefined;
    readonly space?: string | undefined;
  };
  readonly items: readonly LateItem[];
};

/** Await it before the save, which then keeps nobody waiting. Within the save, later webhooks would overtake this one. */
export async function prepareLate({ source, items }: LateWebhook): Promise<void> {
  for (const { item } of items) {
    await prepareIdentity(item, source);
    await prepareOriginal(item);
  }
}
