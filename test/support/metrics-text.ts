// Reads /metrics.

/** Parses the Prometheus text format into series and values. */
export function readSeries(text: string): Map<string, number> {
  const lines = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    lines.map((line) => {
      const space = line.lastIndexOf(' ');
      return [line.slice(0, space), Number(line.slice(space + 1))];
    }),
  );
}

/** The series of a running program. */
export async function scrape(url: string): Promise<Map<string, number>> {
  return readSeries(await (await fetch(`${url}/metrics`)).text());
}

/** The value of one series of a running program. */
export const sampleOf = async (url: string, series: string): Promise<number> =>
  (await scrape(url)).get(series) ?? Number.NaN;

/** The sum of all series of a metric whose labels contain all these texts; NaN if there is none. */
export function sumOf(series: ReadonlyMap<string, number>, name: string, ...labels: readonly string[]): number {
  const found = [...series].filter(
    ([key]) => (key === name || key.startsWith(`${name}{`)) && labels.every((label) => key.includes(label)),
  );
  return found.length === 0 ? Number.NaN : found.reduce((sum, [, value]) => sum + value, 0);
}
