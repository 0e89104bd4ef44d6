// items import --dry-run: what an import would save, and who would get it. It also works without a service.
import { randomUUID } from 'node:crypto';
import { resultsIn } from '../batch-results.ts';
import type { LineResult } from '../line-stream.ts';
import type { OutLine } from '../read-ahead.ts';
import { type Context, EXIT } from './command.ts';
import { reasonFor } from './failed-lines.ts';
import { importLines, type LineTag } from './import-lines.ts';
import type { Opened } from './import-open.ts';
import { ImportReports, NO_LISTS, WITHOUT_DELIVERY } from './import-report.ts';
import { failureOf } from './import-run.ts';
import type { ImportCounts } from './import-state.ts';
import { changesIn, countVersion } from './import-versions.ts';

const SHOWN_ITEMS = 3;
const SHOWN_FAILURES = 5;

type Lines = AsyncIterable<OutLine<LineTag>>;

/** Prints the first items as they would be sent, and the reasons of the first failed lines. Returns the exit code. */
export async function previewImport(context: Context, opened: Opened): Promise<number> {
  const { client, output, signal } = context;
  const { chunks, form, equalRows, target } = opened;
  // Rows of an ordinary file never leave the machine in a dry run. Only the service knows which versions have changed.
  const isOrdinary = target.importing === undefined && opened.versionOf.length === 0;
  const answer = isOrdinary && !context.isUrlGiven ? null : await tryService(context, opened);
  const isAsked = !isOrdinary && answer !== null;
  const counts = { items: 0, failed: 0 };
  const lines = shown(importLines(chunks, form, opened), context, () => counts.items++);
  const call = { ...target, importing: { ...target.importing, dryRun: true }, signal } as const;
  const reports = new ImportReports();
  const foreseen: ImportCounts = { saved: 0, replayed: 0, duplicates: 0, failed: 0, blank: 0 };
  for await (const answered of isAsked ? client.sendLines(lines, call) : unsent(lines)) {
    const { tag, result } = answered;
    const failure = failureOf(answered, target.source);
    if (failure !== null) {
      if (++counts.failed <= SHOWN_FAILURES) output.say(reasonFor(tag.line, failure));
      if (result !== null) counts.items--;
    }
    if (result?.events)
      counts.items += result.events.filter(({ kind }) => kind !== 'failed').length - Number(failure === null);
    for (const one of resultsIn(result)) {
      if (one.kind === 'failed') continue;
      if (one.kind === 'saved') reports.add(one.report);
      const name = one.outdated ? 'outdated' : one.kind === 'saved' ? 'saved' : 'duplicates';
      foreseen[name] = (foreseen[name] ?? 0) + 1;
      countVersion(foreseen, one, tag.isVersion === true);
    }
  }
  for (const note of equalRows?.notes() ?? opened.repeatedKeys?.notes(isAsked) ?? []) output.say(note);
  if (isOrdinary && answer !== null) sayWhoTakes(answer, context);
  if (isAsked && reports.count > 0) for (const note of [reports.forecast(), ...reports.warnings()]) output.say(note);
  const { count, subscriptions } = reports;
  const totals = `Items in the file: ${counts.items}. Lines that fail: ${counts.failed}.`;
  const changes = changesIn(foreseen);
  const effects =
    changes === null
      ? `New items: ${count}.`
      : `New: ${changes.new}. Changed: ${changes.changed}. Unchanged: ${changes.unchanged}. Outdated: ${changes.outdated}.`;
  if (output.isJson)
    await output.json({ dryRun: true, ...counts, ...(isAsked && { new: count, ...changes, subscriptions }) });
  else output.say(isAsked ? `Nothing was saved. ${totals} ${effects}` : `Nothing was sent. ${totals}`);
  return counts.failed === 0 ? EXIT.ok : EXIT.failed;
}

async function* madeUp(): AsyncGenerator<OutLine<null>> {
  yield { bytes: Buffer.from(JSON.stringify({ content: randomUUID() })), tag: null };
}

function giveUp(error: Error): never {
  throw error;
}

/** The result of a made-up item. Null if the service cannot be asked; it gets one attempt. */
async function tryService({ client, output, signal }: Context, { target }: Opened): Promise<LineResult<null> | null> {
  const importing = { ...target.importing, dryRun: true } as const;
  try {
    for await (const answer of client.sendLines(madeUp(), { ...target, importing, signal, onInterruption: giveUp }))
      return answer;
    return null;
  } catch (error) {
    signal.throwIfAborted();
    output.say(`The service did not say which subscriptions would get the items: ${(error as Error).message}`);
    return null;
  }
}

function sayWhoTakes({ result }: LineResult<null>, { output }: Context): void {
  const { subscriptions, filteredBy = [] } = result?.report ?? {};
  if (subscriptions === undefined) return output.say(NO_LISTS);
  const names = [...subscriptions, ...filteredBy].toSorted().join(', ');
  if (names !== '')
    output.say(`These subscriptions would get the new items that pass their filters: ${names}. ${WITHOUT_DELIVERY}`);
}

async function* shown(lines: Lines, { output, signal }: Context, onItem: () => void): AsyncGenerator<OutLine<LineTag>> {
  let count = 0;
  for await (const line of lines) {
    signal.throwIfAborted();
    if (line.bytes !== null && ++count <= SHOWN_ITEMS) await output.line(Buffer.from(line.bytes).toString());
    if (line.bytes !== null) onItem();
    yield line;
  }
}

async function* unsent(lines: Lines): AsyncGenerator<LineResult<LineTag>> {
  for await (const { tag } of lines) yield { tag, number: 0, result: null };
}
