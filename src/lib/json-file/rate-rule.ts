// The field `rateLimit` of a source or client.
import { z } from 'zod';

export type RateRule = { readonly perSecond: number; readonly burst: number };

/** `what` is counted, such as `webhooks`. */
export const rateEntry = (what: string) =>
  z.strictObject({
    perSecond: z
      .number()
      .min(0.001)
      .max(1_000_000)
      .describe(`${what.charAt(0).toUpperCase()}${what.slice(1)} a second, on average. \`0.5\` is 30 a minute.`),
    burst: z
      .int()
      .min(1)
      .max(1_000_000)
      .optional()
      .describe(`How many ${what} can come at once. Unset: ten times \`perSecond\`.`),
  });

export const rateRuleOf = (entry: z.output<ReturnType<typeof rateEntry>> | undefined): RateRule | null =>
  entry === undefined ? null : { perSecond: entry.perSecond, burst: entry.burst ?? Math.ceil(10 * entry.perSecond) };
