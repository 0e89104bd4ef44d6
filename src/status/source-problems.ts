// The problems of a webhook source, from what Redis has kept about it. So they outlast the restart of an instance.
import { counted, durationText, problem, sourcePath } from './problems.ts';
import type { Problem } from './report.ts';

/** As long as rejected webhooks are kept. */
const REJECTED_FOR_MS = 7 * 86_400_000;

/** Times are in ms since 1970. */
export type SourceFacts = {
  readonly name: string;
  readonly lastEventMs: number | null;
  /** Since when events are expected, and how often. Null without `expectEvery`. */
  readonly expected: { readonly sinceMs: number; readonly everyMs: number } | null;
  /** Newest first. `isOfSender`: it looks like a webhook, and not like the scan of a stranger. */
  readonly rejections: readonly { readonly atMs: number; readonly reason: string; readonly isOfSender: boolean }[];
  readonly rejectedLastHour: number;
  readonly savedLateLastHour: number;
  readonly differingLastDay: number;
  readonly kept: { readonly count: number; readonly valid: number | null };
};

const REASONS: Readonly<Record<string, string>> = {
  'signature-missing': 'no signature',
  'signature-wrong': 'wrong signature',
  'signature-stale': 'signature too old',
  'not-replicated': 'not confirmed in time',
  'store-unavailable': 'Redis did not respond',
};
const reasonText = (reason: string): string => REASONS[reason] ?? reason.replaceAll('-', ' ');

const CURES: Readonly<Record<string, string>> = {
  'signature-wrong': "Compare its secret with the sender's",
  'signature-stale': 'Check the clock of the server',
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
    const cure = 'Check at the sender that the webhook is still on, and has the right address.';
    problems.push(problem('source-quiet', name, sourcePath(name), summary, cure));
  }
  if (differingLastDay > 0) {
    const summary = `Source ${name} has sent ${counted(differingLastDay, 'repeat')} with another content in the last day.`;
    const doubt =
      differingLastDay === 1
        ? 'It was not saved, and may be another event.'
        : 'They were not saved, and may be other events.';
    problems.push(problem('source-repeats', name, `/console/events?source=${name}&repeat=differs`, summary, doubt));
  }
  return problems;
}

function rejectionProblems(facts: SourceFacts, nowMs: number): Problem[] {
  const { name, lastEventMs, rejections, rejectedLastHour, savedLateLastHour, kept } = facts;
  const valid = kept.valid ?? 0;
  const last = rejections.find(({ isOfSender }) => isOfSender);
  const isRejecting = last !== undefined && last.atMs >= Math.max(lastEventMs ?? 0, nowMs - REJECTED_FOR_MS);
  // If all that is kept verifies, the secret has been corrected.
  const isCorrected = valid > 0 && valid === kept.count && last?.reason === 'signature-wrong';
  const problems = isRejecting && !isCorrected ? [sourceRejected(name, last.reason, kept.count - valid)] : [];
  if (valid > 0) {
    const summary = `Source ${name}: ${valid.toLocaleString('en')} of ${counted(kept.count, 'rejected webhook')} ${valid === 1 ? 'is' : 'are'} valid now.`;
    const cure = `Accept ${valid === 1 ? 'it' : 'them'} before the seven days are over.`;
    problems.push(problem('webhooks-kept', name, sourcePath(name), summary, cure));
  }
  if (problems.length > 0 || rejectedLastHour <= savedLateLastHour) return problems;
  const late =
    savedLateLastHour > 0 ? `, and saved at least ${savedLateLastHour.toLocaleString('en')} of them later` : '';
  const summary = `Source ${name} has rejected ${counted(rejectedLastHour, 'request')} in the last hour${late}.`;
  const why = rejections[0] === undefined ? '' : `The last reason: ${reasonText(rejections[0].reason)}.`;
  return [problem('source-rejections', name, sourcePath(name), summary, why)];
}
