// Loads the data of a view, and keeps it fresh.
import { useEffect, useRef, useState } from 'preact/hooks';
import { isUnauthorized, KEY_REJECTED } from './session.ts';

export type Data<T> = {
  /** Undefined until the first response. It stays if a later request fails. */
  readonly value: T | undefined;
  readonly error: unknown;
};

export const LIVE_MS = 2_000;
export const SLOW_MS = 10_000;
/** A slow request is followed by a pause this many times as long, so that open consoles leave a busy service room. */
const PAUSE_FACTOR = 4;
const MAX_PAUSE_MS = 30_000;
const CHANGED = 'changed';

/** After an action: all views load their data now. */
export const refreshAll = (): void => void dispatchEvent(new Event(CHANGED));

/**
 * `key` names what is loaded; another key starts anew. With `everyMs` null, it loads until it succeeds once.
 * Another `hint` says that the data has changed: it loads at once, and keeps the value meanwhile.
 */
export function useData<T>(
  key: string,
  load: (signal: AbortSignal) => Promise<T>,
  everyMs: number | null,
  hint = '',
): Data<T> {
  const [state, setState] = useState<Data<T> & { key: string }>({ key, value: undefined, error: null });
  const loadedKey = useRef<string | null>(null);

  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    const pauses = pausesUntil(signal);
    const isWanted = (): boolean => !signal.aborted && (everyMs !== null || loadedKey.current !== key);
    async function keepLoading(): Promise<void> {
      while (isWanted()) {
        const startMs = performance.now();
        try {
          const value = await load(signal);
          signal.throwIfAborted();
          loadedKey.current = key;
          setState({ key, value, error: null });
        } catch (error) {
          if (signal.aborted) return;
          if (isUnauthorized(error)) dispatchEvent(new Event(KEY_REJECTED));
          setState((last) => ({ key, value: last.key === key ? last.value : undefined, error }));
        }
        const fairMs = Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * (performance.now() - startMs));
        await pauses.next(Math.max(everyMs ?? SLOW_MS, fairMs));
      }
    }
    if (state.key !== key) loadedKey.current = null;
    void keepLoading();
    return () => stop.abort();
  }, [key, everyMs, hint]);

  return state.key === key ? state : { value: undefined, error: null };
}

/** A pause lasts while the tab is hidden. `refreshAll` ends it, or the next one if a request is on its way. */
function pausesUntil(signal: AbortSignal): { next(ms: number): Promise<void> } {
  let woken = Promise.withResolvers<void>();
  const wakeIfSeen = (): void => {
    if (!document.hidden) woken.resolve();
  };
  addEventListener(CHANGED, wakeIfSeen, { signal });
  document.addEventListener('visibilitychange', wakeIfSeen, { signal });
  signal.addEventListener('abort', () => woken.resolve());
  return {
    async next(ms) {
      const timer = setTimeout(wakeIfSeen, ms);
      await woken.promise;
      clearTimeout(timer);
      woken = Promise.withResolvers();
    },
  };
}
