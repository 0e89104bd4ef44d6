// Webhooks that a source has refused because they were too many or too large. Even one can be a lost event.
import { counted, problem, sourcePath } from './problems.ts';
import type { Problem } from './report.ts';

/** Long enough for a notice. After it, the next burst or webhook gets a notice of its own. */
const RECENT_MS = 180_000;
const MAX_NAMED = 3;

/** Those of the last day, oldest first. Times are in ms since 1970. */
export type Refusals = {
  readonly senderRetries: boolean | null;
  readonly spans: readonly {
    readonly fromMs: number;
    readonly toMs: number;
    readonly overloaded: number;
    readonly limited: number;
  }[];
  /** `detail` names the limit and the sender's id of the delivery. */
  readonly tooLarge: readonly { readonly atMs: number; readonly count: number; readonly detail: string }[];
};

type Text = readonly [summary: string, fix: string];

const timeText = (ms: number): string => new Date(ms).toISOString().slice(0, 16).replace('T', ' ');
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

const FATES = {
  true: 'Its sender retries them, so they should only be late.',
  false: 'Its sender does not retry, so they are lost until you have it send them again.',
  null: 'They are lost unless its sender retries them.',
};

/** From the start of the burst that was going on at `sinceMs`. Null if there was none since. */
export function tooManyText(name: string, { spans: all, senderRetries }: Refusals, sinceMs: number): Text | null {
  let start = all.findIndex(({ toMs }) => toMs > sinceMs - RECENT_MS);
  if (start === -1) return null;
  while ((all[start - 1]?.toMs ?? -Infinity) > (all[start]?.fromMs ?? 0) - RECENT_MS) start--;
  const spans = all.slice(start);
  const [overloaded, limited] = [sum(spans.map((one) => one.overloaded)), sum(spans.map((one) => one.limited))];
  const causes = [
    ...(overloaded > 0
      ? [
          [
            'they came faster than the service could save them',
            'Some may have been saved when nginx tried again: the delivery log of the sender shows which. If Redis was slow then, fix that, and let the source hold webhooks. Otherwise add CPU cores and instances.',
          ],
        ]
      : []),
    ...(limited > 0
      ? [
          [
            'they were over its "rateLimit" or a limit for each client',
            'Check whether the sender is in a loop, or raise the limit that its rejections name.',
          ],
        ]
      : []),
  ];
  const endMs = Math.ceil((spans.at(-1)?.toMs ?? 0) / 60_000) * 60_000;
  const when = `between ${timeText(spans[0]?.fromMs ?? 0)} and ${timeText(endMs)} UTC`;
  return [
    `Source ${name} has refused ${counted(overloaded + limited, 'webhook')} ${when}, because ${causes.map(([cause]) => cause).join(', or ')}.`,
    [FATES[`${senderRetries}`], ...causes.map(([, fix]) => fix)].join(' '),
  ];
}

/** Null if there was none shortly before `sinceMs`, or since. */
export function tooLargeText(name: string, { tooLarge: all, senderRetries }: Refusals, sinceMs: number): Text | null {
  const recent = all.filter(({ atMs }) => atMs > sinceMs - RECENT_MS);
  if (recent.length === 0) return null;
  const named = recent.slice(-MAX_NAMED).map(({ atMs, detail }) => `At ${timeText(atMs)} UTC: ${detail}.`);
  const fate = senderRetries === false ? 'Its sender does not retry.' : 'A retry fails in the same way.';
  return [
    `Source ${name} has rejected at least ${counted(sum(recent.map(({ count }) => count)), 'webhook that was', 'webhooks that were')} too large.`,
    `${named.join(' ')} ${fate} Fetch the event from the sender, or resend it once it fits.`,
  ];
}

/** What is over stays visible for a day, without further notices. */
export function problemsOfRefusals(name: string, refusals: Refusals, nowMs: number): Problem[] {
  return (
    [
      ['source-overloaded', tooManyText],
      ['source-too-large', tooLargeText],
    ] as const
  ).flatMap(([kind, textOf]) => {
    const recent = textOf(name, refusals, nowMs);
    const text = recent ?? textOf(name, refusals, 0);
    return text === null ? [] : [problem(recent === null ? 'source-refusals' : kind, name, sourcePath(name), ...text)];
  });
}
