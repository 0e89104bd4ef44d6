// Runs an import from a state: counts results, records failed lines, and saves the state regularly.
import { resultsIn } from '../batch-results.ts';
import type { BatchResult, FailedResult, KeptResult } from '../contract.ts';
import type { ItemsClient } from '../items-client.ts';
import type { LineResult } from '../line-stream.ts';
import type { OutLine } from '../read-ahead.ts';
import type { AppendedFile } from './appended-file.ts';
import type { FailedLines } from './failed-lines.ts';
import type { LineTag, LocalFailure } from './import-lines.ts';
import type { Target } from './import-open.ts';
import type { ImportReports } from './import-report.ts';
import type { ImportCounts, ImportState } from './import-state.ts';
import { countVersion } from './import-versions.ts';

/** End the import after this many failures without a success: the problem is the file or a setting. */
const TRIAL_LINES = 100;

export type ImportRun = {
  readonly client: ItemsClient;
  readonly target?: Target;
  /** Gets the report on each saved item. */
  readonly reports?: ImportReports;
  /** The lines after `state.lines`. */
  readonly lines: AsyncIterable<OutLine<LineTag>>;
  /** Updated with every result. */
  readonly state: ImportState;
  readonly failed: FailedLines;
  /** Gets the id of each saved item. Null if the import cannot be undone. */
  readonly savedIds: AppendedFile | null;
  /** Saves the state. */
  readonly save: (state: ImportState) => Promise<void>;
  readonly saveEveryMs: number;
  readonly signal: AbortSignal;
  readonly onInterruption?: (error: Error, pauseMs: number) => void;
};

/** None of the first lines was saved; the message says why. */
export class NothingSaved extends Error {}

/**
 * Ends when every line has a result. If it is interrupted, the saved state has exactly the results so far. Lines
 * without a recorded result are sent again with the same numbers, so interruptions do not change the totals. Throws
 * `NothingSaved` if the first hundred lines fail; then no other line was sent.
 */
export async function runImport(run: ImportRun): Promise<void> {
  const { client, state, failed, savedIds, saveEveryMs, signal, onInterruption } = run;
  let savedAtMs = performance.now();
  const save = async (): Promise<void> => {
    // The other files first, so that the state never counts a line that is missing there.
    state.failedBytes = await failed.flush();
    if (savedIds !== null) state.savedIdsBytes = await savedIds.flush();
    await run.save(state);
    savedAtMs = performance.now();
  };
  const trial = new Trial(state.counts);
  const results = client.sendLines(trial.hold(run.lines), {
    idempotencyKey: state.idempotencyKey,
    first: state.nextNumber,
    ...run.target,
    minimal: true,
    signal,
    ...(onInterruption === undefined ? {} : { onInterruption }),
  });
  try {
    for await (const answered of results) {
      await count(state, answered, failed, run.target);
      const ofItems = resultsIn(answered.result);
      for (const result of ofItems) {
        if (result.kind !== 'saved' && result.kind !== 'replayed') continue;
        run.reports?.add(result.report);
        if (result.report?.space === undefined) await savedIds?.add(result.id);
        else state.savedElsewhere = (state.savedElsewhere ?? 0) + 1;
      }
      if (ofItems.some(({ kind }) => kind !== 'failed')) trial.pass();
      else trial.check(failed);
      if (performance.now() - savedAtMs >= saveEveryMs) await save();
    }
    state.isFinished = true;
  } finally {
    trial.end();
    await save();
  }
}

/** Sends the first lines, and the others after the service has accepted one of the first. */
class Trial {
  readonly #counts: ImportCounts;
  #isPassed: boolean;
  #end = (): void => {};
  readonly #ended = new Promise<void>((resolve) => (this.#end = resolve));

  constructor(counts: ImportCounts) {
    this.#counts = counts;
    this.#isPassed = counts.saved + counts.replayed + counts.duplicates + doubtsIn(counts) > 0;
  }

  async *hold<T extends OutLine<LineTag>>(lines: AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    let sent = this.#counts.failed;
    for await (const line of lines) {
      const isBlank = line.bytes === null && line.tag.failure === null;
      if (!isBlank && sent++ >= TRIAL_LINES && !this.#isPassed) await this.#ended;
      yield line;
    }
  }

  pass(): void {
    this.#isPassed = true;
    this.end();
  }

  /** After a failed line. Throws `NothingSaved`. */
  check({ firstReason }: FailedLines): void {
    if (this.#isPassed || this.#counts.failed < TRIAL_LINES) return;
    throw new NothingSaved(`None of the first ${TRIAL_LINES} lines can be saved. ${firstReason}`);
  }

  end(): void {
    this.#end();
  }
}

/** A changed row, another row with the same key, or an item of another source. Nothing of it is saved. */
const lossOf = (result: BatchResult): LocalFailure | null =>
  result.kind !== 'failed' && result.contentDiffers === true && result.outdated !== true
    ? { code: 'dedup-key-taken', detail: `the item ${result.id} has the same key, but another content` }
    : null;

export const doubtsIn = ({ differing = 0, uncompared = 0, outdated = 0, warned = 0 }: ImportCounts): number =>
  differing + uncompared + outdated + warned;

const outdatedOf = ({ id, outdated }: KeptResult): LocalFailure | null =>
  outdated ? { code: 'outdated', detail: `the item ${id} is a newer version of the object` } : null;

const unknownOf = (result: BatchResult): LocalFailure | null =>
  result.kind !== 'failed' && result.uncompared === true
    ? {
        code: 'content-expired',
        detail: `the item ${result.id} has the same key, and its content has expired, so it may have been another one`,
      }
    : null;

/** Why nothing of a line is saved, or null. `source` is that of `--source`. */
export function failureOf(
  { tag, result }: LineResult<LineTag>,
  source: string | undefined,
): LocalFailure | FailedResult | null {
  if (result === null) return tag.failure;
  if (result.kind === 'failed') return result;
  // Senders change an event that they have delivered, such as its number of attempts.
  return source === undefined ? lossOf(result) : null;
}

async function count(
  state: ImportState,
  answered: LineResult<LineTag>,
  failed: FailedLines,
  target?: Target,
): Promise<void> {
  const { tag, number, result } = answered;
  const { counts } = state;
  if (result !== null && result.kind !== 'failed') {
    // The next run asks for this item, and cannot read one of another space.
    const mayBeElsewhere = result.kind === 'duplicate' ? target?.importing?.exported : result.report?.space;
    if (mayBeElsewhere === undefined && (result.kind !== 'duplicate' || counts.saved + counts.replayed === 0))
      state.lastId = result.id;
  }
  const failure = failureOf(answered, target?.source);
  if (failure !== null) {
    counts.failed++;
    await failed.add(tag, failure);
  } else if (result === null) counts.blank++;
  // A list can have saved events beside a failed one.
  let doubt: Parameters<FailedLines['list']>[1] | null = null;
  for (const one of failure === null ? resultsIn(result) : (result?.events ?? [])) {
    if (one.kind === 'failed') continue;
    const [loss, unknown, outdated] = [lossOf(one), unknownOf(one), outdatedOf(one)];
    const kind = one.kind === 'duplicate' ? 'duplicates' : one.kind;
    const name = outdated ? 'outdated' : loss ? 'differing' : unknown ? 'uncompared' : kind;
    countVersion(counts, one, tag.isVersion === true);
    doubt ??= outdated;
    counts[name] = (counts[name] ?? 0) + 1;
    doubt ??= loss ?? unknown;
    if (one.warnings === undefined) continue;
    counts.warned = (counts.warned ?? 0) + 1;
    doubt ??= {
      code: 'saved-with-warnings',
      detail: 'the item is saved, but violates the schema',
      errors: one.warnings,
    };
  }
  if (failure === null && doubt !== null) await failed.list(tag, doubt);
  state.lines = tag.line;
  state.nextNumber = result === null ? number : number + 1;
}
