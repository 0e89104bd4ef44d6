// How many kept webhooks of a source are valid now. Consoles ask every few seconds, so each is verified only once.
import type { KeptState } from './kept-store.ts';
import { inSpace } from '../../model/space.ts';
import { inSlices } from '../../lib/slices.ts';
import type { Source } from '../sources/source.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { type KeptDeps, verifyKept } from './accept-kept.ts';
import type { KeptWebhooks } from './kept-queue.ts';

/** A response does not wait longer. The verifying goes on, for a later one. */
const WAIT_MS = 1_000;

export type VerifiedState = KeptState & { readonly valid: number | null };

type Progress = {
  /** Oldest first. */
  verified: { readonly position: number; readonly isValid: boolean }[];
  state: KeptState | null;
  running: Promise<VerifiedState> | null;
};

export type KeptStatesDeps = KeptDeps & { readonly kept: KeptWebhooks };

export class KeptStates {
  readonly #deps: KeptStatesDeps;
  /** A change of a secret or of the sources file makes a new `Source`. */
  readonly #progress = new WeakMap<Source, Progress>();

  constructor(deps: KeptStatesDeps) {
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
    const { kept } = this.#deps;
    progress.state = null;
    let isWhole = progress.verified.length === 0;
    for (;;) {
      const after = progress.verified.at(-1)?.position ?? 0;
      const { webhooks, ...state } = await kept.store.read(inSpace(source.space, source.name), after);
      progress.state = state;
      for (const one of webhooks) {
        const isValid = typeof (await inSlices(verifyKept(one, source, this.#deps))) !== 'string';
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
