// What a program that was written for one response would miss in another.

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

function shown(value: unknown): string {
  if (isObject(value)) return 'some';
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? 'none');
}

/** Input that was rejected as invalid can become valid. */
const isNowAccepted = (before: unknown, now: unknown): boolean =>
  [400, 415, 422].includes(Number(before)) && [200, 201].includes(Number(now));

/** A line for each value that is gone or has changed. New fields are no difference, but new elements of a list are. */
export function differences(before: unknown, now: unknown, fieldPath: string): string[] {
  // An age, which a slow machine makes greater.
  if (fieldPath.endsWith('/behindSeconds') && Number(before) > 0 && typeof now === 'number' && now > 0) return [];
  if (!isObject(before) || !isObject(now))
    return before === now ? [] : [`${fieldPath}: ${shown(before)} → ${shown(now)}`];
  if (isNowAccepted(before['status'], now['status'])) return [];
  // In a header of CORS, it stands for all names.
  if (now['*'] === true) return [];
  // With another outcome, everything else differs, too.
  const outcome = ['status', 'exitCode'].find((name) => name in before && before[name] !== now[name]);
  const names = outcome === undefined ? Object.keys(before) : [outcome];
  if (Array.isArray(before)) names.push('length');
  return names.flatMap((name) => differences(before[name], now[name], `${fieldPath}/${name}`));
}
