// How many rejected webhooks of a source are valid now. Consoles ask every few seconds, so each is verified only once.
import type { RejectedState } from './rejected-store.ts';
import { inSpace } from '../../model/space.ts';
import { inSlices } from '../../lib/slices.ts';
import type { Source } from '../sources/source.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { type RejectedDeps, verifyRejected } from './accept-rejected.ts';
import type { RejectedWebhooks } from './rejected-queue.ts';

/** A response does not wait longer. The verifying goes on, for a later one. */
const WAIT_MS = 1_000;

export type VerifiedState = RejectedState & { readonly valid: number | null };

type Progress = {
  /** Oldest first. */
  verified: { readonly position: number; readonly isValid: boolean }[];
  state: RejectedState | null;
  running: Promise<VerifiedState> | null;
};

export type RejectedStatesDeps = RejectedDeps & { readonly rejected: RejectedWebhooks };

export class RejectedStates {
  readonly #deps: RejectedStatesDeps;
  /** A change of a secret or of the sources file makes a new `Source`. */
  readonly #progress = new WeakMap<Source, Progress>();

  constructor(deps: RejectedStatesDeps) {
    this.#deps = deps;
  }

  /** `valid` is null if it is not known yet. Throws `ServiceFailure`. */
  async of(source: Source): Promise<VerifiedState> {
    const progress = this.#progress.get(source) ?? { verified: [], state: null, running: null };
    this.#progress.set(source, progress);
    const running = (progress.running ??= this.#verifyNew(source, progress).finally(() => (progress.running = null)));
    const result = await waitAtMost(running, WAIT_MS);
    return result ?? (progress.state === null ? running : { ...progress.state, valid: null });
  }

  async #verifyNew(source: Source, progress: Progress): Promise<VerifiedState> {
    const { rejected } = this.#deps;
    progress.state = null;
    let isWhole = progress.verified.length === 0;
    for (;;) {
      const after = progress.verified.at(-1)?.position ?? 0;
      const { webhooks, ...state } = await rejected.store.read(inSpace(source.space, source.name), after);
      progress.state = state;
      for (const one of webhooks) {
        const isValid = typeof (await inSlices(verifyRejected(one, source, this.#deps))) !== 'string';
        progress.verified.push({ position: one.position, isValid });
      }
      if ((state.newest ?? 0) > (webhooks.at(-1)?.position ?? after)) continue;
      progress.verified = progress.verified.filter(({ position }) => position >= (state.oldest ?? Infinity));
      if (progress.verified.length === state.count)
        return { ...state, valid: progress.verified.filter(({ isValid }) => isValid).length };
      // Some were removed, and it is not known which. While that goes on, verifying all again is of no use.
      progress.verified = [];
      if (isWhole) return { ...state, valid: null };
      isWhole = true;
    }
  }
}
