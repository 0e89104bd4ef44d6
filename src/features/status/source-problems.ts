// The problems of a webhook source, from what Redis has kept about it. So they outlast the restart of an instance.
import { counted, durationText, problem, sourcePath } from './problems.ts';
import { problemsOfRefusals, type Refusals } from './refusal-problems.ts';
import type { Problem } from './report.ts';

const DAY_MS = 86_400_000;
/** As long as rejected webhooks are kept. */
const REJECTED_FOR_MS = 7 * DAY_MS;
/** Fewer rejections among accepted webhooks are strays. */
const MIN_PARTLY_REJECTED = 3;
/** Rejections that last longer are reported as `source-rejected`. */
const BURST_MS = 25_000;
const MAX_UNKNOWN_NAMES = 5;
/** A scan tries each name once. */
const MIN_UNSIGNED_REQUESTS = 3;

type Rejected = {
  readonly atMs: number;
  readonly reason: string;
  readonly count: number;
  /** It looks like a webhook, and not like the scan of a stranger. */
  readonly isOfSender: boolean;
  readonly acceptedBeforeMs?: number;
};

/** Times are in ms since 1970. */
export type SourceFacts = {
  readonly name: string;
  readonly space?: string | undefined;
  readonly lastEventMs: number | null;
  /** Since when events are expected, and how often. Null without `expectEvery`. */
  readonly expected: { readonly sinceMs: number; readonly everyMs: number } | null;
  /** Newest first. */
  readonly rejections: readonly Rejected[];
  readonly refusals?: Refusals;
  /** When a rejected webhook was last accepted. */
  readonly recoveredMs: number | null;
  readonly rejectedLastHour: number;
  readonly savedLateLastHour: number;
  readonly differingLastDay: number;
  /** The rejected webhooks that can be recovered, which the API calls `kept`. */
  readonly kept: { readonly count: number; readonly valid: number | null; readonly oldestMs?: number | null };
};

const REASONS: Readonly<Record<string, string>> = {
  'signature-missing': 'no signature',
  'signature-wrong': 'wrong signature',
  'signature-format': 'signature in another format',
  'signature-stale': 'signature too old',
  'address-not-allowed': 'IP address not allowed',
  'not-replicated': 'not confirmed in time',
  'store-unavailable': 'Redis did not respond',
};
const reasonText = (reason: string): string => REASONS[reason] ?? reason.replaceAll('-', ' ');

const CURES: Readonly<Record<string, string>> = {
  'signature-wrong': "Compare its secret with the sender's",
  'signature-format': 'Correct the prefix, encoding or algorithm of its signature',
  'signature-stale': 'Check the clock of the server',
  'address-not-allowed':
    'If the rejected IP address belongs to your proxy, platform or CDN, name it in TRUST_PROXY. Otherwise compare "allow" with the IP addresses that the sender publishes',
  'secret-missing': 'Enter its secret',
};

/** `kept` webhooks can be accepted afterwards. */
export function sourceRejected(name: string, reason: string, kept = 0): Problem {
  const summary = `Source ${name} has rejected its last webhook (${reasonText(reason)}).`;
  const back = kept > 0 ? `, to get up to ${counted(kept, 'webhook')} back` : '';
  const cure = `${CURES[reason] ?? 'Read its rejections'}${back}.`;
  return problem('source-rejected', name, sourcePath(name), summary, cure);
}

export function problemsOfSource(facts: SourceFacts, nowMs: number): Problem[] {
  const { name, lastEventMs, expected, differingLastDay } = facts;
  const problems = rejectionProblems(facts, nowMs);
  const quietMs = nowMs - (lastEventMs ?? expected?.sinceMs ?? nowMs);
  if (quietMs > (expected?.everyMs ?? Infinity)) {
    const summary = `Source ${name}: no webhook has come for ${durationText(quietMs)}.`;
    const cure = 'Check at the sender that the webhook is still on, and has the right URL.';
    problems.push(problem('source-quiet', name, sourcePath(name), summary, cure));
  }
  if (differingLastDay > 0) {
    const summary = `Source ${name} has sent ${counted(differingLastDay, 'duplicate')} with other content in the last day.`;
    const doubt =
      differingLastDay === 1
        ? 'It was not saved, and may be another event.'
        : 'They were not saved, and may be other events.';
    const path = `/console/events?source=${name}&repeat=differs${facts.space === undefined ? '' : `&space=${facts.space}`}`;
    problems.push(problem('source-repeats', name, path, summary, doubt));
  }
  return problems;
}

const OF_SECRET: ReadonlySet<string> = new Set([
  'signature-wrong',
  'signature-format',
  'secret-missing',
  'secrets-locked',
]);

/** The rejected webhooks of the sender, newest first, without those whose secret has proven to be right since. */
export function uncorrectedIn({ rejections, kept, recoveredMs }: SourceFacts): Rejected[] {
  const areAllValid = kept.count > 0 && kept.valid === kept.count;
  // What was left behind then needs yet another secret.
  const correctedMs = recoveredMs !== null && (kept.oldestMs ?? Infinity) > recoveredMs ? recoveredMs : 0;
  const isCorrected = ({ reason, atMs }: Rejected): boolean =>
    OF_SECRET.has(reason) && (areAllValid || atMs <= correctedMs);
  return rejections.filter((one) => one.isOfSender && !isCorrected(one));
}

/** As with a second endpoint of the sender, which has a secret of its own. `rejected` is newest first. */
function partlyRejected({ name, lastEventMs }: SourceFacts, rejected: readonly Rejected[], nowMs: number): Problem[] {
  const [last, first] = [rejected[0], rejected.at(-1)];
  const count = rejected.reduce((total, one) => total + one.count, 0);
  if (last === undefined || first === undefined || count < MIN_PARTLY_REJECTED || nowMs - last.atMs > DAY_MS) return [];
  const acceptedMs = Math.max(...rejected.map(({ acceptedBeforeMs = 0 }) => acceptedBeforeMs));
  const isBurst = last.atMs - acceptedMs < BURST_MS && (lastEventMs ?? 0) > last.atMs;
  if (acceptedMs <= first.atMs && !isBurst) return [];
  const summary = `Source ${name} accepts some webhooks, but has rejected at least ${count.toLocaleString('en')} others (${reasonText(last.reason)}).`;
  const cure =
    last.reason === 'signature-wrong'
      ? 'If a second endpoint of the sender posts to this URL, add its secret, or give it a source of its own.'
      : 'Read its rejections.';
  return [problem('source-partly-rejected', name, sourcePath(name), summary, cure)];
}

function rejectionProblems(facts: SourceFacts, nowMs: number): Problem[] {
  const { name, lastEventMs, rejections, rejectedLastHour, savedLateLastHour, kept } = facts;
  const valid = kept.valid ?? 0;
  const rejected = uncorrectedIn(facts).filter(({ atMs }) => nowMs - atMs <= REJECTED_FOR_MS);
  const [last] = rejected;
  const isRejecting = last !== undefined && last.atMs >= (lastEventMs ?? 0);
  const problems = [
    ...(isRejecting ? [sourceRejected(name, last.reason, kept.count - valid)] : []),
    ...partlyRejected(facts, rejected, nowMs),
  ];
  if (valid > 0) {
    const summary = `Source ${name}: ${valid.toLocaleString('en')} of ${counted(kept.count, 'rejected webhook')} ${valid === 1 ? 'is' : 'are'} valid now.`;
    const cure = `Accept ${valid === 1 ? 'it' : 'them'} before the seven days are over.`;
    problems.push(problem('webhooks-kept', name, sourcePath(name), summary, cure));
  }
  if (facts.refusals !== undefined) problems.push(...problemsOfRefusals(name, facts.refusals, nowMs));
  if (problems.length > 0 || rejectedLastHour <= savedLateLastHour) return problems;
  const late =
    savedLateLastHour > 0 ? `, and saved at least ${savedLateLastHour.toLocaleString('en')} of them later` : '';
  const summary = `Source ${name} has rejected ${counted(rejectedLastHour, 'request')} in the last hour${late}.`;
  const why = rejections[0] === undefined ? '' : `The last reason: ${reasonText(rejections[0].reason)}.`;
  return [problem('source-rejections', name, sourcePath(name), summary, why)];
}

type ToUnknownName = {
  readonly name: string;
  readonly atMs: number;
  readonly count: number;
  readonly isSigned: boolean;
};

/** `requests` are newest first. */
export function problemsOfUnknownNames(requests: readonly ToUnknownName[], nowMs: number): Problem[] {
  const recent = requests.filter(({ atMs }) => Math.abs(nowMs - atMs) < DAY_MS);
  return [...Map.groupBy(recent, ({ name }) => name)]
    .map(([name, all]) => ({
      name,
      count: all.reduce((total, { count }) => total + count, 0),
      isSigned: all.some(({ isSigned }) => isSigned),
    }))
    .filter(({ count, isSigned }) => isSigned || count >= MIN_UNSIGNED_REQUESTS)
    .toSorted((a, b) => Number(b.isSigned) - Number(a.isSigned) || b.count - a.count)
    .slice(0, MAX_UNKNOWN_NAMES)
    .map(({ name, count }) => {
      const summary = `No source is named ${name}, but at least ${counted(count, 'webhook was', 'webhooks were')} sent to it in the last day, and got 404.`;
      const cure = 'Correct the URL at the sender, or create this source. Then have the sender send them again.';
      return problem('unknown-source', name, '/console/sources', summary, cure);
    });
}
