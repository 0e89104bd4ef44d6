// The findings of the checker: counts, and a few examples of each kind.
import type { Attempt, Outcome } from '../journal/attempt.ts';

/** All kinds of findings. */
export const FINDING_KINDS = {
  lost: 'acknowledged by a 201 or 409 or as held, and absent',
  duplicate: 'one content stored twice, or acknowledged under different ids',
  falseDuplicate: 'a 409 with an item that has another content',
  wrongReplay: 'a 201 for a request that did not save the item, or a retry with another response',
  selfDuplicate: 'a 409 for the request that saved the item',
  phantom: 'stored, and never sent',
  altered: 'stored or shown with other bytes than were sent',
  revived: 'erased, and still there or back again',
  hidden: 'acknowledged, and reported as absent',
  stray: 'in a file of the archive, and unknown to Redis',
  stranded: 'a file of the holding place that remains although all faults have ended',
  unreadable: 'a listing that fails although all faults have ended',
  indexFault: 'log, index and counts of one node disagree',
  brokenChain: 'the versions of an object have a gap, a fork or another order than their requests, or a wrong head',
  differingNodes: 'two nodes have different data',
  undelivered: 'acknowledged, and never finished by a subscription',
  redelivered: 'delivered again after its acknowledgement was confirmed',
  disordered: 'delivered before an earlier one with the same order key was done',
  steppedBack: 'an older version without a mark after a newer one was confirmed, or written last',
  suppressed: 'skipped or marked as outdated, although no higher version was confirmed',
  early: 'delivered before the end of its delay, or during a pause',
  vanished: 'delivered, and absent',
} as const;

export type FindingKind = keyof typeof FINDING_KINDS;

export type Finding = {
  /** One sentence. */
  readonly what: string;
  readonly content?: string;
  /** The numbers of the attempts that prove it. */
  readonly attempts?: readonly number[];
};

export type Totals = {
  readonly attempts: number;
  readonly contents: number;
  readonly saved: number;
  readonly replayed: number;
  readonly duplicates: number;
  readonly held: number;
  /** By status and code, as "503 not-replicated". */
  readonly refused: Readonly<Record<string, number>>;
  readonly unknown: Readonly<Record<string, number>>;
  /** Bodies of webhooks whose bytes were compared, in all places. */
  readonly comparedBodies: number;
  /** Items with `versionOf`. */
  readonly versions: number;
  /** Items by place: each node, and the listing. */
  readonly stored: Readonly<Record<string, number>>;
};

export type Findings = {
  /** Nothing was found. */
  readonly clean: boolean;
  readonly counts: Readonly<Record<FindingKind, number>>;
  readonly examples: Readonly<Record<FindingKind, readonly Finding[]>>;
  /** The attempts in the examples, by number. */
  readonly attempts: ReadonlyMap<number, Attempt>;
  readonly totals: Totals;
};

const KINDS = Object.keys(FINDING_KINDS) as readonly FindingKind[];
const MAX_EXAMPLES = 20;
const MAX_CONTENT_LENGTH = 80;

/** Counts findings, and keeps the first of each kind. */
export class FindingList {
  readonly counts = byKind(() => 0);
  readonly examples = byKind((): Finding[] => []);

  /** `make` is called only for kept examples, because a red control can have a million findings. */
  add(kind: FindingKind, make: () => Finding): void {
    if (this.counts[kind]++ < MAX_EXAMPLES) this.examples[kind].push(make());
  }

  get clean(): boolean {
    return KINDS.every((kind) => this.counts[kind] === 0);
  }

  /** The numbers of the attempts in the examples. */
  attemptNumbers(): Set<number> {
    return new Set(KINDS.flatMap((kind) => this.examples[kind]).flatMap(({ attempts = [] }) => attempts));
  }
}

/** Formats the totals, the count of each kind and up to `examples` of each. */
export function renderFindings(findings: Findings, examples = 5): string {
  const { totals, counts } = findings;
  const lines = [
    `${totals.attempts} requests with ${totals.contents} contents: ${totals.saved} saved, ${totals.replayed} replayed, ` +
      `${totals.duplicates} duplicates, ${totals.held} held, refused: ${counter(totals.refused)}, unknown: ${counter(totals.unknown)}`,
    `stored: ${counter(totals.stored)}; ${totals.comparedBodies} bodies of webhooks compared; ${totals.versions} versions of objects`,
    ...KINDS.flatMap((kind) => [
      `${kind}: ${counts[kind]}${counts[kind] === 0 ? '' : ` (${FINDING_KINDS[kind]})`}`,
      ...findings.examples[kind].slice(0, examples).flatMap((finding) => renderFinding(finding, findings.attempts)),
    ]),
  ];
  return lines.join('\n');
}

function renderFinding({ what, content, attempts = [] }: Finding, known: ReadonlyMap<number, Attempt>): string[] {
  return [
    `  - ${what}${content === undefined ? '' : `: ${shortened(content)}`}`,
    ...attempts.map((n) => {
      const attempt = known.get(n);
      return attempt === undefined ? `      attempt ${n}` : `      ${renderAttempt(attempt)}`;
    }),
  ];
}

function renderAttempt({ n, client, idempotencyKey, sentAtMs, answeredAtMs, outcome }: Attempt): string {
  const tookMs = answeredAtMs === null ? '' : ` after ${(answeredAtMs - sentAtMs).toFixed(1)} ms`;
  const key = idempotencyKey === null ? 'no key' : `key ${idempotencyKey}`;
  const sentAt = new Date(sentAtMs).toISOString();
  return `attempt ${n} of client ${client}, ${key}, sent ${sentAt}: ${renderOutcome(outcome)}${tookMs}`;
}

function renderOutcome(outcome: Outcome): string {
  switch (outcome.kind) {
    case 'saved':
      return `201 ${outcome.replayed ? 'replayed ' : ''}${outcome.id}`;
    case 'duplicate':
      return `409 duplicate ${outcome.id}`;
    case 'held':
      return '200 held';
    case 'refused':
      return `${outcome.status} ${outcome.code}`;
    case 'unknown':
      return `unknown (${outcome.why})`;
  }
}

function counter(counts: Readonly<Record<string, number>>): string {
  return (
    Object.entries(counts)
      .map(([name, n]) => `${n} × ${name}`)
      .join(', ') || 'none'
  );
}

function shortened(content: string): string {
  const text = JSON.stringify(content);
  return text.length <= MAX_CONTENT_LENGTH ? text : `${text.slice(0, MAX_CONTENT_LENGTH)}… (${content.length} units)`;
}

function byKind<T>(make: () => T): Record<FindingKind, T> {
  return Object.fromEntries(KINDS.map((kind) => [kind, make()])) as Record<FindingKind, T>;
}
