// Durations in the operator's files, such as `90m` or `1d`.
export const UNITS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Null if the text is no duration. */
export function durationMs(text: string): number | null {
  const [, count, unit] = /^([1-9]\d{0,3})([smhd])$/.exec(text) ?? [];
  return unit === undefined ? null : Number(count) * UNITS[unit as keyof typeof UNITS];
}
