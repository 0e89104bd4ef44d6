// items import: saves what is in a file, and continues where an earlier call stopped.
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { ProblemError } from '../errors.ts';
import { MAX_VERSION_RETRY_MS } from '../retry.ts';
import { AppendedFile } from './appended-file.ts';
import { type Command, type Context, EXIT, onlyArgument, textOf, UsageError } from './command.ts';
import { FailedLines } from './failed-lines.ts';
import { importLines } from './import-lines.ts';
import { lockImport } from './import-lock.ts';
import { type Opened, openImport } from './import-open.ts';
import { previewImport } from './import-preview.ts';
import { countsText, type FilePosition, ImportProgress } from './import-progress.ts';
import { ImportReports } from './import-report.ts';
import { doubtsIn, NothingSaved, runImport } from './import-run.ts';
import {
  type FileMark,
  type ImportState,
  isSameFile,
  markOf,
  newState,
  obstacle,
  readState,
  savedIdsPath,
  writeState,
} from './import-state.ts';
import { changesIn } from './import-versions.ts';

const SAVE_EVERY_MS = 1_000;
/** A hundredth of the file, so that its progress does not jump, but within these limits. */
const CHUNK_BYTES = { min: 16_384, max: 65_536 } as const;

export const importItems: Command = {
  summary:
    'Saves what is in a file: JSON, CSV, an Excel workbook or lines of text, also compressed. Continues if it was interrupted.',
  usage: '(FILE | -) [options]',
  help: `  --dry-run           show the first items, what would fail and which subscriptions would get the items; save nothing
  --no-delivery       no subscription gets these items, such as old events that the handlers have had
  --deliver           subscriptions get the items of a complete export, although they had them under other ids
  --dedup-key POINTER the field that identifies an item, such as /id; by default the whole content does. Give it
                      several times if only several fields together identify an item. @name is the name of a member
  --version-of POINTER
                      in place of --dedup-key, for rows that change: the key of an object, such as /sku. A row is
                      saved if it differs from the newest version of its object
  --version POINTER   with --version-of: the row's own whole number or time. A lower one than before is outdated
  --source NAME       save events that were fetched from the sender of this webhook source, and add only those that it
                      missed. Their rule is that of the source
  --type TYPE         with --source: the type of the events, if the sender has it in a header such as X-GitHub-Event.
                      A name such as push, or a pointer such as /event
  --headers POINTER   with --source: the field that has the headers of each webhook
  --items PATH        where the items are in a JSON document: a list such as /orders, or a path such as
                      '/data/*/payload'. A pointer such as ../id then names a field beside the payload.
                      A star also stands for each member of an object: '/*' reads {"17": {…}, "18": {…}}
  --format FORMAT     what the file is, if its first lines do not show it:
                      json   each value is a content
                      csv    each row is a content, an object with the names of the header
                      text   each line is a content
                      items  {"content": …} each, or what "items export" writes
  --separator SIGN    of a CSV file: comma, semicolon, tab, bar, another character, or none for a single column
  --quotes STYLE      how a CSV file writes a quote in a cell: double (""), backslash (\\"), or none if its quotes are
                      ordinary characters
  --header ROW        the number of the row with the names of the columns; the rows above it are left out. With none,
                      the fields are "column 1", "column 2" and so on
  --footer COUNT      leave out the last COUNT rows of a table that are not empty, such as sums
  --all-rows          every row below the header is a record, also one that looks like a sum, a remark or a header
  --key-as KIND       for ids in a table such as 4711.0: number makes the key 4711, text keeps it
  --sheet NAME        of an Excel workbook; by default the first one with cells that is not hidden
  --as-shown          save the amounts and dates of a workbook as its sheet shows them ($1,234.50), and not as plain
                      values (1234.5)
  --keep-equal-rows   save each of several equal rows, such as two equal payments; by default they are one item
  --encoding NAME     of the text, such as windows-1252; by default UTF-8, or what its byte order mark says
  --raw-lines         the same as --format text
  --state FILE        how far the import has come (FILE.items-import.json)
  --failed FILE       the lines that could not be saved, and why (FILE.failed.ndjson)
  --restart           start again at the first line
  --quiet             no messages but errors`,
  options: {
    'dry-run': { type: 'boolean', default: false },
    'dedup-key': { type: 'string', multiple: true },
    'version-of': { type: 'string', multiple: true },
    version: { type: 'string' },
    source: { type: 'string' },
    type: { type: 'string' },
    headers: { type: 'string' },
    deliver: { type: 'boolean', default: false },
    'no-delivery': { type: 'boolean', default: false },
    items: { type: 'string' },
    format: { type: 'string' },
    separator: { type: 'string' },
    quotes: { type: 'string' },
    header: { type: 'string' },
    footer: { type: 'string' },
    'all-rows': { type: 'boolean', default: false },
    'key-as': { type: 'string' },
    sheet: { type: 'string' },
    'as-shown': { type: 'boolean', default: false },
    'keep-equal-rows': { type: 'boolean', default: false },
    encoding: { type: 'string' },
    'raw-lines': { type: 'boolean', default: false },
    state: { type: 'string' },
    failed: { type: 'string' },
    restart: { type: 'boolean', default: false },
    quiet: { type: 'boolean', default: false },
  },
  deadlineSeconds: 120,
  async run(context) {
    const path = onlyArgument(context, 'FILE');
    return path === '-' ? await importStdin(context) : await importFile(context, resolve(path));
  },
};

async function importFile(context: Context, path: string): Promise<number> {
  const { values, url, space } = context;
  const statePath = textOf(values, 'state') ?? `${path}.items-import.json`;
  const failedPath = textOf(values, 'failed') ?? `${path}.failed.ndjson`;
  const own = [path, resolve(statePath), resolve(failedPath)];
  if (new Set(own).size < own.length) throw new UsageError('FILE, --state and --failed must be three files.');
  await using file = await open(path).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT' ? new Error(`There is no file ${path}.`) : error;
  });
  // Such as a pipe, which has no size and cannot be read again.
  if (!(await file.stat()).isFile()) throw new UsageError(`${path} is not a file. Use: items import - < ${path}`);
  await using _ = await lockImport(`${statePath}.lock`);
  const mark = await markOf(file);
  const position = { bytes: 0, sizeBytes: mark.sizeBytes };
  const opened = await openImport(context, () => bytesOf(file, mark, position), path);
  if (values['dry-run'] === true) return await previewImport(context, opened);
  const state = await stateFor(context, statePath, opened, { url, space, form: opened.name, file: mark });
  try {
    const savedIds = await AppendedFile.open(savedIdsPath(statePath), state.savedIdsBytes ?? 0);
    return await run(context, state, opened, position, failedPath, savedIds, (now) => writeState(statePath, now));
  } catch (error) {
    if (error instanceof NothingSaved) await abandon(statePath, state);
    throw error;
  }
}

/** There is nothing to continue, and the next call may have other options. Earlier imports can still be undone. */
async function abandon(statePath: string, state: ImportState): Promise<void> {
  if ((state.savedIdsBytes ?? 0) === 0 && state.savedElsewhere === undefined) await rm(statePath, { force: true });
  else await writeState(statePath, { ...state, isFinished: true });
}

/** Throws at the end if the file has changed, because the import is then incomplete. */
async function* bytesOf(file: FileHandle, mark: FileMark, position: FilePosition): AsyncGenerator<Uint8Array> {
  position.bytes = 0;
  const chunkBytes = Math.min(CHUNK_BYTES.max, Math.max(CHUNK_BYTES.min, Math.ceil(mark.sizeBytes / 100)));
  while (position.bytes < mark.sizeBytes) {
    const length = Math.min(chunkBytes, mark.sizeBytes - position.bytes);
    const { bytesRead, buffer } = await file.read(Buffer.allocUnsafeSlow(length), 0, length, position.bytes);
    if (bytesRead === 0) break;
    position.bytes += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
  if (isSameFile(await markOf(file), mark)) return;
  throw new UsageError('The file was changed while it was imported. --restart imports it as it is now.');
}

async function importStdin(context: Context): Promise<number> {
  const { values, url, space } = context;
  if (textOf(values, 'state') !== undefined) throw new UsageError('An import from "-" cannot be resumed: no --state.');
  const position = { bytes: 0, sizeBytes: null };
  const opened = await openImport(context, () => stdin(position, context.signal), null);
  if (values['dry-run'] === true) return await previewImport(context, opened);
  const state = newState({ url, space, form: opened.name, file: null, idempotencyKey: randomUUID() });
  const failedPath = textOf(values, 'failed') ?? 'stdin.failed.ndjson';
  return await run(context, state, opened, position, failedPath, null, async () => {});
}

async function* stdin(position: FilePosition, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for await (const chunk of addAbortSignal(signal, process.stdin) as AsyncIterable<Buffer>) {
    position.bytes += chunk.length;
    yield chunk;
  }
}

async function stateFor(
  context: Context,
  path: string,
  opened: Opened,
  given: Pick<ImportState, 'url' | 'space' | 'form' | 'file'>,
): Promise<ImportState> {
  const { values, output } = context;
  const before = await readState(path).catch((error: Error) => {
    if (values['restart'] === true) return null;
    throw error;
  });
  const fresh = { ...newState({ ...given, idempotencyKey: randomUUID() }), startedMs: Date.now() };
  // What earlier imports of this file have saved can still be undone. But a catalogue has the same name each night, and
  // its undo must not erase the versions of all nights.
  const isNextUpload =
    before?.isFinished === true && (opened.versionOf.length > 0 || before.counts.changed !== undefined);
  const keepsIds = before?.url === given.url && before.space === given.space && !isNextUpload;
  if (keepsIds && before.savedIdsBytes !== undefined) fresh.savedIdsBytes = before.savedIdsBytes;
  if (keepsIds && before.savedElsewhere !== undefined) fresh.savedElsewhere = before.savedElsewhere;
  const left = values['restart'] === true ? null : before;
  if (left === null) return fresh;
  const isQuiet = values['quiet'] === true;
  if (left.isFinished) {
    if (!isQuiet) output.say('This file was imported before; importing it again.');
    return fresh;
  }
  const why = obstacle(left, given) ?? forgotten(left, opened) ?? (await missingItem(context, left));
  if (why !== null) {
    throw new UsageError(
      `The import that was started before (${path}) cannot continue: ${why}. --restart starts over.`,
    );
  }
  if (!isQuiet) output.say(`Continuing after line ${left.lines}.`);
  return left;
}

/** Why an import cannot continue if the service may no longer tell its repeated lines from new ones. */
function forgotten({ startedMs = 0, counts }: ImportState, { form, versionOf, version }: Opened): string | null {
  const hasVersions = versionOf.length > 0 || counts.changed !== undefined;
  const isOrdered = version !== undefined || form.format === 'export';
  if (!hasVersions || isOrdered || Date.now() - startedMs < MAX_VERSION_RETRY_MS.givenKey) return null;
  return `it began over ${MAX_VERSION_RETRY_MS.givenKey / 3_600_000} hours ago, so its rows could undo newer versions`;
}

/** Why an import cannot continue if the service has lost items, such as after restoring an older backup. */
async function missingItem({ client, signal }: Context, { lastId }: ImportState): Promise<string | null> {
  try {
    if (lastId === undefined || (await client.get(lastId, { signal })) !== null) return null;
    return `the service no longer has the item ${lastId}`;
  } catch (error) {
    // The API key may allow saving only.
    if (error instanceof ProblemError && error.status < 500) return null;
    throw error;
  }
}

async function run(
  { client, output, values, signal }: Context,
  state: ImportState,
  opened: Opened,
  position: FilePosition,
  failedPath: string,
  savedIds: AppendedFile | null,
  save: (state: ImportState) => Promise<void>,
): Promise<number> {
  const { chunks, form, equalRows, target } = opened;
  const isQuiet = values['quiet'] === true;
  const reports = new ImportReports();
  const startedAtMs = performance.now();
  const failed = await FailedLines.open(failedPath, state.failedBytes);
  let canContinue = state.file !== null;
  try {
    // Before the first line, so that the next run knows the key if this one is killed.
    await save(state);
    using progress = new ImportProgress(state, position, process.stderr, isQuiet);
    await runImport({
      client,
      target,
      reports,
      lines: importLines(chunks, form, { ...opened, skippedLines: state.lines }),
      state,
      failed,
      savedIds,
      save,
      saveEveryMs: SAVE_EVERY_MS,
      signal,
      onInterruption: (error, pauseMs) =>
        progress.note(`${error.message}; continuing after line ${state.lines} in ${(pauseMs / 1_000).toFixed(1)} s.`),
    });
  } catch (error) {
    if (error instanceof UsageError || error instanceof NothingSaved) canContinue = false;
    throw error;
  } finally {
    await failed.close();
    await savedIds?.close();
    const { counts, lines, isFinished: finished } = state;
    const seconds = Math.round(performance.now() - startedAtMs) / 1_000;
    const failedFile = counts.failed + doubtsIn(counts) === 0 ? null : failedPath;
    const { format } = form;
    if (finished && !isQuiet) for (const note of (equalRows ?? opened.repeatedKeys)?.notes() ?? []) output.say(note);
    if (!isQuiet) for (const warning of reports.warnings()) output.say(warning);
    if (!isQuiet && reports.lacksType && savedIds !== null)
      output.say('To import them again with their type, first erase them with "items undo".');
    if (output.isJson) {
      const totals = { ...counts, ...changesIn(counts) };
      await output.json({ finished, format, lines, bytes: position.bytes, ...totals, seconds, failedFile });
    } else if (!isQuiet) {
      output.say(`${finished ? 'Done' : 'Stopped'} after line ${lines}: ${countsText(counts)}`);
      if (state.counts.saved > 0 && savedIds !== null && target.source !== undefined && !target.importing?.noDelivery)
        output.say(`The source had missed ${counts.saved}. Their ids: ${savedIds.path}`);
      if (counts.saved > 0 && form.format === 'export')
        output.say('The items have new ids and a new "createdAt". Their delivery history was not in the export.');
      if (counts.outdated !== undefined) output.say('"outdated": these objects have a newer version, which stays.');
      if (counts.differing !== undefined)
        output.say('"differing": the source has these events with another content, which stays.');
      if (counts.uncompared !== undefined)
        output.say(
          '"uncompared": items with these keys exist, but have expired. Whether their contents were the same is unknown.',
        );
      if (counts.warned !== undefined)
        output.say('"warned": these items are saved, but violate the schema of the client.');
      if (failedFile !== null)
        output.say(
          `${doubtsIn(counts) === 0 ? 'Failed lines' : 'These lines, failed ones'} and reasons: ${failedFile}`,
        );
      if (finished && failed.firstReason !== '') output.say(failed.firstReason);
      if (finished && failed.hasTakenKey && target.source === undefined && opened.dedupKey.length > 0)
        output.say('To save the changes of rows, use --version-of in place of --dedup-key.');
      if (!finished && canContinue) output.say('The same command continues from here.');
    }
  }
  return state.counts.failed === 0 ? EXIT.ok : EXIT.failed;
}
