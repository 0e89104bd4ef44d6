// Works through the items of one webhook.

/** Saves up to `window` items at a time, and begins no further one after a failure. The results are in the order of the items. */
export async function saveEach<Item, Result>(
  items: readonly Item[],
  window: number,
  save: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  if (items.length === 1) return [await save(items[0] as Item, 0)];

  const results: Result[] = [];
  const waiting = items.entries();
  let hasFailed = false;
  const saveWaiting = async (): Promise<void> => {
    for (const [index, item] of waiting) {
      if (hasFailed) return;
      results[index] = await save(item, index);
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(items.length, window) }, saveWaiting));
    return results;
  } catch (error) {
    hasFailed = true;
    throw error;
  }
}
