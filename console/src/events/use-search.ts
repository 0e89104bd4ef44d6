// Runs a search: collects its results as they come, until there are enough or somebody stops it.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { FoundEvent, ItemsClient, SearchCall, SearchPage, Unreadable } from '../../../client/index.ts';
import { rowsToReturn } from './opened-row.ts';

/** It pauses after this many further results. */
const ENOUGH = 50;

type Found = {
  readonly events: readonly FoundEvent[];
  readonly unreadable: readonly Unreadable[];
  readonly last: SearchPage | null;
  /** How many events have the text as a whole number or code, once the search goes on inside longer ones. */
  readonly wholeCount: number | null;
  readonly isRunning: boolean;
  readonly error: unknown;
};
export type Search = Found & { readonly isComplete: boolean; stop(): void; resume(): void };

/** One search for the life of the component. */
export function useSearch(client: ItemsClient, text: string, call: SearchCall): Search {
  const [found, setFound] = useState<Found>({
    events: [],
    unreadable: [],
    last: null,
    wholeCount: null,
    isRunning: true,
    error: null,
  });
  const running = useRef<AbortController>(null);

  async function run(cursor: string | undefined, enough = ENOUGH): Promise<void> {
    running.current = new AbortController();
    const { signal } = running.current;
    setFound((before) => ({ ...before, isRunning: true, error: null }));
    let count = 0;
    let error: unknown = null;
    try {
      for await (const page of client.searchEvents(text, { ...call, cursor, signal })) {
        setFound((before) => ({
          ...before,
          events: [...before.events, ...page.events],
          unreadable: [...before.unreadable, ...page.unreadable],
          last: page,
          wholeCount:
            page.match === 'whole' && page.nextMatch === 'anywhere'
              ? before.events.length + page.events.length
              : before.wholeCount,
        }));
        count += page.events.length;
        if (count >= enough) break;
      }
    } catch (thrown) {
      if (!signal.aborted) error = thrown;
    }
    setFound((before) => ({ ...before, isRunning: false, error }));
  }
  const stop = (): void => running.current?.abort();
  useEffect(() => {
    void run(undefined, Math.max(ENOUGH, rowsToReturn()));
    return stop;
  }, []);

  const resume = (): void => void run(found.last?.nextCursor ?? undefined);
  return { ...found, isComplete: found.last?.nextCursor === null, stop, resume };
}
