// The table of a run.
import type { AnyControl } from './flags.ts';
import type { NotRun } from './selection.ts';
import { errorsOf, type TrialResult } from './trial.ts';

const HEADS = [
  'scenario',
  'runs',
  'verdict',
  'saves',
  'faults',
  'lost',
  'duplicates',
  'false duplicates',
  'longest gap',
  '5xx',
  'unknown',
  'trimmed',
  'time',
];

/** `seen` says how the checker has noticed the missing protection. Null means that it has not. */
export type ControlResult = { readonly control: AnyControl; readonly seen: string | null };
type Row = readonly string[];

/** One line for each scenario, its runs together; the worst verdict counts. */
export function tableRows(results: readonly TrialResult[], notRun: readonly NotRun[]): Row[] {
  const rows = [...Map.groupBy(results, ({ scenario }) => scenario.name).values()].map(toRow);
  for (const { name, why } of notRun) rows.push([name, '0', `not run: ${why}`]);
  return rows;
}

/** What the sender that never repeats has seen, one line for each run. A busy machine makes it wait, so no verdict depends on it. */
export function renderSenders(results: readonly TrialResult[]): string[] {
  return results.flatMap(({ scenario, sender }) => {
    if (sender === null) return [];
    const { sent, held, failed, late, longestWaitMs } = sender;
    const waits = `${late} without a 2xx within 2 s, ${failed} without any, longest wait ${(longestWaitMs / 1_000).toFixed(1)} s`;
    return [`${scenario.name}: ${sent} webhooks, ${held} held, ${waits}`];
  });
}

/** Summarizes all runs. */
export function renderTotals(results: readonly TrialResult[]): string {
  const sum = (of: (result: TrialResult) => number): string =>
    results.reduce((total, one) => total + of(one), 0).toLocaleString('en');
  const found = (kind: 'lost' | 'duplicate' | 'falseDuplicate'): string =>
    sum(({ findings }) => findings?.counts[kind] ?? 0);
  const work = `${sum(({ load }) => load.saved)} saves, ${sum(({ load }) => load.duplicates)} duplicates`;
  const harm = `${found('lost')} lost, ${found('duplicate')} doubled, ${found('falseDuplicate')} false duplicates`;
  const archive = `${sum(({ trimmed }) => trimmed)} items left Redis for the archive, and ${sum(({ erased }) => erased)} were erased`;
  const scenarios = new Set(results.map(({ scenario }) => scenario)).size;
  return `${scenarios} scenarios, ${work}, ${sum(({ faults }) => faults)} faults: ${harm}.\n${archive}.`;
}

export function renderControl({ control, seen }: ControlResult): string {
  return seen === null
    ? `BLIND: with ${control}, the checker did not find the expected damage.`
    : `RED, as it must be: with ${control}, ${seen}.`;
}

/** As aligned columns. */
export function renderTable(rows: readonly Row[]): string {
  const all = [HEADS, ...rows];
  // The last cell of a short row can be longer than its column.
  const widths = HEADS.map((_, i) =>
    Math.max(
      ...all.map((row) =>
        i < row.length - 1 || row === HEADS || row.length === HEADS.length ? (row[i]?.length ?? 0) : 0,
      ),
    ),
  );
  return all
    .map((row) =>
      row
        .map((cell, i) => cell.padEnd(widths[i] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

function toRow(runs: readonly TrialResult[]): Row {
  const { scenario } = runs[0] as TrialResult;
  const sum = (of: (result: TrialResult) => number): string => `${runs.reduce((total, one) => total + of(one), 0)}`;
  const longestGapMs = Math.max(...runs.map(({ load }) => load.longestGapMs));
  return [
    scenario.name,
    `${runs.length}`,
    [...new Set(runs.map(({ verdict }) => verdict))].join(', '),
    sum(({ load }) => load.saved),
    sum(({ faults }) => faults),
    sum(({ findings }) => findings?.counts.lost ?? 0),
    sum(({ findings }) => findings?.counts.duplicate ?? 0),
    sum(({ findings }) => findings?.counts.falseDuplicate ?? 0),
    `${(longestGapMs / 1_000).toFixed(1)} s`,
    sum(({ load }) => errorsOf(load)),
    sum(({ load }) => load.unknown),
    sum(({ trimmed }) => trimmed),
    `${sum(({ durationMs }) => Math.round(durationMs / 1_000))} s`,
  ];
}
