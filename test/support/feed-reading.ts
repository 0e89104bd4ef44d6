// Saves to a store and reads its feed.
import { expect } from 'vitest';
import { comparePositions, formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type { FeedEvent, FeedReader, FeedStart } from '../../src/model/ports.ts';
import { command, confirmed, type TestStore } from './open-store.ts';

export const saveAll = (target: TestStore, ...texts: readonly string[]) =>
  confirmed(
    target,
    texts.map((text) => command(text)),
  );

export async function withReader<T>(
  target: TestStore,
  from: FeedStart,
  work: (reader: FeedReader) => Promise<T>,
): Promise<T> {
  const reader = await target.feed.open(from);
  try {
    return await work(reader);
  } finally {
    reader.close();
  }
}

/**
 * Reads until it has this many events, or until none arrive for a while. The limit is long, because nothing is
 * confirmed while a returning former master is redirected (8 s) and copies everything.
 */
export async function read(reader: FeedReader, count: number): Promise<FeedEvent[]> {
  const events: FeedEvent[] = [];
  while (events.length < count) {
    const next = await reader.next(120_000);
    if (next === null || next.length === 0) throw new Error(`${events.length} of ${count} came`);
    events.push(...next);
  }
  return events;
}

export const textsOf = (events: readonly FeedEvent[]) => events.map(({ item }) => item.content.text);
export const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, n) => `${prefix} ${n}`);

/** Each item came once, after the earlier ones of its partition. */
export function expectOrder(items: readonly { readonly id: string }[]): void {
  const positions = items.map(({ id }) => parseItemId(id) as ItemPosition);
  for (const own of Map.groupBy(positions, ({ partition }) => partition).values()) {
    expect(own).toEqual(own.toSorted(comparePositions));
    expect(new Set(own.map(formatItemId)).size).toBe(own.length);
  }
}
