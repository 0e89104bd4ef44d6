// Fits a plot to the time in which something happened.

/** Fewer bars would not read as a course over time. */
const MIN_STEPS = 10;

/** Leaves out the empty steps at the beginning. Those at the end stay, because they show that something has stopped. */
export function fitRange<Point>(points: readonly Point[], isEmpty: (point: Point) => boolean): readonly Point[] {
  const first = points.findIndex((point) => !isEmpty(point));
  if (first === -1) return points;
  return points.slice(Math.max(0, Math.min(first, points.length - MIN_STEPS)));
}
