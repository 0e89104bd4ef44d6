// Works through the items of one webhook.

/** A list begins this many of its events at a time, so that it blocks neither the event loop nor the save queue. */
export const PART_EVENTS = 100;

/**
 * Saves the items in parts, with up to `window` items unconfirmed, because a round trip for each part is too slow with a distant
 * Redis. Begins no further part after a failure. `between` runs before each part but the first. The results are in the order of
 * the items.
 */
export async function saveEach<Item, Result>(
  items: readonly Item[],
  window: number,
  save: (item: Item, index: number) => Promise<Result>,
  between: (events: number) => Promise<void> | void = () => {},
): Promise<Result[]> {
  if (items.length === 1) return [await save(items[0] as Item, 0)];

  const size = Math.min(window, PART_EVENTS);
  const parts: Promise<Result[]>[] = [];
  let hasFailed = false;
  for (let first = 0; first < items.length; first += size) {
    const part = items.slice(first, first + size);
    if (first > 0) {
      await parts.at(-Math.floor(window / size));
      await between(part.length);
    }
    if (hasFailed) break;
    const saved = Promise.all(part.map((item, i) => save(item, first + i)));
    saved.catch(() => (hasFailed = true));
    parts.push(saved);
  }
  return (await Promise.all(parts)).flat();
}
