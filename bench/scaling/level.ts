// Decides whether a rate could go on, or whether work has piled up behind it.

export type Reading = { readonly memoryBytes: number; readonly lagSeconds: number };

/** The mean memory and the lowest lag in the first and in the last quarter of a run. */
export type Trend = {
  readonly first: Reading;
  readonly last: Reading;
  readonly maxLagSeconds: number;
  readonly isLevel: boolean;
};

type Run = { readonly savedItems: number; readonly limitBytes: number };

export const INDEX_BYTES_PER_ITEM = 60;
/** Both go up and down: memory with each segment, and the lag with each journal file. */
const SLACK = { shareOfLimit: 0.1, lagSeconds: 10 };

/** The lag has a peak whenever all partitions get full, minutes apart on slow cores. Only a backlog keeps it from returning. */
const summaryOf = (readings: readonly Reading[]): Reading => ({
  memoryBytes: readings.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0) / readings.length,
  lagSeconds: Math.min(...readings.map(({ lagSeconds }) => lagSeconds)),
});

/** The index grows with every item, whatever the archiver does. */
export function trendOf(readings: readonly Reading[], { savedItems, limitBytes }: Run): Trend {
  const quarter = Math.ceil(readings.length / 4);
  const [first, last] = [summaryOf(readings.slice(0, quarter)), summaryOf(readings.slice(-quarter))];
  const allowedBytes = Math.max(savedItems * INDEX_BYTES_PER_ITEM, limitBytes * SLACK.shareOfLimit);
  const isLevel =
    last.memoryBytes - first.memoryBytes <= allowedBytes && last.lagSeconds - first.lagSeconds <= SLACK.lagSeconds;
  return { first, last, maxLagSeconds: Math.max(...readings.map(({ lagSeconds }) => lagSeconds)), isLevel };
}
