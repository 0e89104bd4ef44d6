// Several instances can serve one backlog if each reads other partitions. Otherwise all would read the same items, and race for them.

/** A pull names its share with this header, as in `2/4`. */
export const SHARE_HEADER = 'item-integration-share';

/** One of `count` shares of the partitions, from 0. */
export type Share = { readonly index: number; readonly count: number };

export const shareText = ({ index, count }: Share): string => `${index}/${count}`;

/** Undefined for anything else, because a share is only a hint. */
export function shareIn(header: unknown): Share | undefined {
  const match = typeof header === 'string' ? /^(\d{1,3})\/([1-9]\d{0,2})$/.exec(header) : null;
  return match === null ? undefined : { index: Number(match[1]), count: Number(match[2]) };
}

/** With more shares than partitions, some shares have the same partition. */
export function partitionsIn<T>({ index, count }: Share, partitions: readonly T[]): T[] {
  const shares = Math.min(count, partitions.length);
  return partitions.filter((_, i) => i % shares === index % shares);
}
