// Opens the input of an import as its options say, and tells the user how it is read.
import { ProblemError } from '../errors.ts';
import type { ImportOptions } from '../moving.ts';
import { type Context, listOf, textOf, UsageError, type Values } from './command.ts';
import type { CsvForm } from './csv-form.ts';
import { EqualRows } from './equal-rows.ts';
import { describeForm, findForm, type Form, type Format, FORMATS, hasTableOptions, type Hints } from './import-form.ts';
import { isPointer, FIELD_NAME } from './import-lines.ts';
import { type Bytes, openText, type SourceOptions, type TextSource } from './import-source.ts';
import { RepeatedKeys } from './import-versions.ts';
import { checkTable, type KeyAs } from './table/contents.ts';
import { tableOptionsIn } from './table/options.ts';
import { bytesIn, spooled, thenClose } from './table/spool.ts';

/** Where the lines go. Without `importing`, they are items of the API key. */
export type Target = { readonly source: string | undefined; readonly importing: ImportOptions | undefined };

/** What an import reads and how. */
export type Opened = {
  readonly chunks: Bytes;
  readonly form: Form;
  /** All of this in words. An import continues only with the same. */
  readonly name: string;
  /** These seven are as in `LineOptions`. */
  readonly dedupKey: readonly string[];
  readonly versionOf: readonly string[];
  readonly version: string | undefined;
  readonly repeatedKeys: RepeatedKeys | null;
  readonly keyAs: KeyAs | undefined;
  readonly type: string | undefined;
  readonly headers: string | undefined;
  readonly target: Target;
  /** Null if keys identify the rows. */
  readonly equalRows: EqualRows | null;
};

const NAMED_EQUAL_ROWS = { import: 10, dryRun: 1_000_000 } as const;

/** `read` begins at the first byte. `path` is null for standard input, which is read once. Throws a `UsageError`. */
export async function openImport(context: Context, read: () => Bytes, path: string | null): Promise<Opened> {
  const { values, output } = context;
  const format = formatOf(values);
  const items = textOf(values, 'items');
  const { dedupKey, versionOf, version, keyOption, keyPointers } = keysIn(values);
  const [events, type, headers] = ['source', 'type', 'headers'].map((name) => textOf(values, name));
  if (headers !== undefined) checkPointer('headers', headers);
  if (events === undefined && (type ?? headers) !== undefined)
    throw new UsageError('--type and --headers need --source.');
  const asShown = values['as-shown'] === true;
  const { keyAs, ...table } = tableOptionsIn(values);
  if (hasTableOptions(table) && ((format ?? 'csv') !== 'csv' || items !== undefined))
    throw new UsageError('--separator, --quotes, --header, --footer and --all-rows are for CSV files and workbooks.');
  const options = {
    encoding: textOf(values, 'encoding'),
    sheet: textOf(values, 'sheet'),
    asShown,
    // The lines of a sheet include its header.
    table: format === 'text' ? ({ header: 'none' } as const) : table,
    isLive: path === null,
  };
  const hints = { ...table, format, named: namedBy(path), items, isFile: path !== null };
  const { source, form, chunks, warnings } = await openChecked(read, options, hints, (text, csv) =>
    checkTable(text, csv, { dedupKey: keyPointers, keyAs, signal: context.signal }),
  );
  if (source.table !== undefined && (table.separator !== undefined || table.quotes !== undefined))
    throw new UsageError('A workbook has no --separator or --quotes.');
  if (form.format === 'text' && keyPointers.length > 0) throw new UsageError(`Lines of text have no --${keyOption}.`);
  const equalRows = equalRowsFor(values, form);
  const exported = form.format === 'export' || undefined;
  if (exported && (events !== undefined || keyPointers.length > 0))
    throw new UsageError(
      `The items of a complete export keep their sources and deduplication keys: no --source or --${keyOption}.`,
    );
  const noDelivery = values['no-delivery'] === true || undefined;
  if (noDelivery && values['deliver'] === true) throw new UsageError('Give --deliver or --no-delivery, not both.');
  if (exported && !noDelivery && values['deliver'] !== true && values['dry-run'] !== true)
    await needNoSubscription(context);
  const importing = (events ?? exported ?? noDelivery) === undefined ? undefined : { exported, noDelivery };
  const name = [
    source.encodedAs,
    asShown && 'as shown',
    describeForm(form),
    dedupKey.length > 0 && `identified by ${dedupKey.join(' and ')}`,
    versionOf.length > 0 && `versions of the object at ${versionOf.join(' and ')}`,
    keyAs !== undefined && `as ${keyAs}`,
    version !== undefined && `with the version at ${version}`,
    events !== undefined && `events of the source ${events}`,
    type !== undefined && `with the type ${isPointer(type) ? 'at ' : ''}${type}`,
    headers !== undefined && `with the headers at ${headers}`,
    noDelivery && 'without delivery',
    values['keep-equal-rows'] === true && 'keeping equal rows',
  ]
    .filter(Boolean)
    .join(', ');
  if (values['quiet'] !== true) {
    output.say(`Reading ${path === null ? 'standard input' : 'the file'} as ${name}.`);
    for (const note of [...(source.table?.notes ?? []), ...warnings]) output.say(note);
  }
  return {
    chunks,
    form,
    name,
    dedupKey,
    versionOf,
    version,
    repeatedKeys: versionOf.length > 0 || form.format === 'items' ? new RepeatedKeys() : null,
    keyAs,
    type,
    headers,
    equalRows,
    target: { source: events, importing },
  };
}

type Checked = {
  readonly source: TextSource;
  readonly form: Form;
  readonly chunks: Bytes;
  readonly warnings: string[];
};

/** A table is read to its end before the import begins, so that a doubt in its last row stops it, too. */
async function openChecked(
  read: () => Bytes,
  options: SourceOptions,
  hints: Hints,
  check: (chunks: Bytes, form: CsvForm) => Promise<string[]>,
): Promise<Checked> {
  const source = await openText(read(), options);
  const isPipe = options.isLive === true && source.table === undefined;
  if (isPipe && (hints.format === 'csv' || hasTableOptions(hints) || findForm(source, hints).format === 'csv')) {
    const file = await spooled(source.chunks, 'A table from standard input', 'import a file');
    try {
      const checked = await openChecked(() => bytesIn(file), {}, hints, check);
      return { ...checked, source, chunks: thenClose(checked.chunks, file) };
    } catch (error) {
      await file.close();
      throw error;
    }
  }
  const form = findForm(source, hints);
  if (form.format !== 'csv') return { source, form, chunks: source.chunks, warnings: [] };
  const warnings = await check(source.chunks, form);
  return {
    source,
    form,
    warnings,
    chunks: form.rows === undefined ? (await openText(read(), options)).chunks : source.chunks,
  };
}

/** The items of an export get new ids, so not even a handler that skips known ids would notice the repetition. */
async function needNoSubscription({ client, signal }: Context): Promise<void> {
  // Only an admin sees the subscriptions of all spaces, and only in the traffic.
  const [access, traffic] = await Promise.all([client.access({ signal }), client.traffic('hour', { signal })]).catch(
    (error: unknown) => {
      // The API key may not see them.
      if (error instanceof ProblemError && error.status === 403) return [];
      throw error;
    },
  );
  if (Array.isArray(access?.spaces) && access.subscriptions === null && traffic?.subscriptions.length === 0) return;
  throw new UsageError(
    'Subscriptions could get the items of this export as new ones. Add --no-delivery if your handlers have had them, or else --deliver.',
  );
}

function formatOf(values: Values): Format | undefined {
  const format = values['raw-lines'] === true ? 'text' : textOf(values, 'format');
  if (format === undefined || FORMATS.includes(format as Format)) return format as Format | undefined;
  throw new UsageError(`--format must be one of ${FORMATS.join(', ')}, not "${format}".`);
}

function keysIn(values: Values) {
  const [dedupKey, versionOf] = [listOf(values, 'dedup-key'), listOf(values, 'version-of')];
  const version = textOf(values, 'version');
  if (dedupKey.length > 0 && versionOf.length > 0) throw new UsageError('Give --dedup-key or --version-of, not both.');
  if (version !== undefined && versionOf.length === 0) throw new UsageError('--version needs --version-of.');
  if (version !== undefined) checkPointer('version', version);
  const keyOption = versionOf.length > 0 ? 'version-of' : 'dedup-key';
  const keyPointers = [...dedupKey, ...versionOf];
  for (const pointer of keyPointers)
    if (pointer !== FIELD_NAME || values['items'] === undefined) checkPointer(keyOption, pointer);
  return { dedupKey, versionOf, version, keyOption, keyPointers };
}

function checkPointer(option: string, pointer: string): void {
  if (!isPointer(pointer)) throw new UsageError(`--${option} must be a JSON pointer such as /id, not "${pointer}".`);
}

/** What the name of a file says about its format. */
function namedBy(path: string | null): 'csv' | 'json' | undefined {
  const [, extension] = /\.(csv|tsv|json|jsonl|ndjson)(\.\w+)?$/i.exec(path ?? '') ?? [];
  if (extension === undefined) return undefined;
  return /^[ct]sv$/i.test(extension) ? 'csv' : 'json';
}

function equalRowsFor(values: Values, form: Form): EqualRows | null {
  const areKept = values['keep-equal-rows'] === true;
  const hasKeys =
    form.format === 'items' ||
    form.format === 'export' ||
    keysIn(values).keyPointers.length > 0 ||
    values['source'] !== undefined;
  if (!hasKeys) return new EqualRows(areKept, NAMED_EQUAL_ROWS[values['dry-run'] === true ? 'dryRun' : 'import']);
  if (!areKept) return null;
  throw new UsageError(
    '--keep-equal-rows cannot be used with --dedup-key, --version-of, --source or exported items, which have keys.',
  );
}
