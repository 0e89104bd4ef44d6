// Keeps the rejected webhooks of this instance.
import { RejectedQueue } from '../features/rejected/rejected-queue.ts';
import type { RejectedStore } from '../features/rejected/rejected-store.ts';
import { isSignature } from '../features/sources/signing/auth-scheme.ts';
import type { Source } from '../features/sources/source.ts';
import { waitAtMost } from '../lib/timeout.ts';

/** A shutdown does not wait longer for the last ones. */
const GRACE_MS = 1_500;

const needsQuota = ({ keepsRejected, signer }: Source): boolean =>
  keepsRejected && signer?.ways.some(isSignature) === true;

export function openRejected(store: RejectedStore, sources: () => ReadonlyMap<string, Source>) {
  const queue = new RejectedQueue(store, () => [...sources().values()].filter(needsQuota).length);
  const close = (): Promise<void> => waitAtMost(queue.close(), GRACE_MS);
  return { queue, store, close };
}
