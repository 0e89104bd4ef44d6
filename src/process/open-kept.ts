// Keeps the rejected webhooks of this instance.
import { setTimeout } from 'node:timers/promises';
import { KeptQueue } from '../evidence/kept-queue.ts';
import type { KeptStore } from '../evidence/kept-store.ts';
import { isSignature } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';

/** A shutdown does not wait longer for the last ones. */
const GRACE_MS = 1_500;

const needsRoom = ({ keepsRejected, signer }: Source): boolean =>
  keepsRejected && signer?.ways.some(isSignature) === true;

export function openKept(store: KeptStore, sources: () => ReadonlyMap<string, Source>) {
  const queue = new KeptQueue(store, () => [...sources().values()].filter(needsRoom).length);
  const close = (): Promise<void> => Promise.race([queue.close(), setTimeout(GRACE_MS, undefined, { ref: false })]);
  return { queue, store, close };
}
