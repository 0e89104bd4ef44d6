// Opens the input of an import as its options say, and tells the user how it is read.
import { ProblemError } from '../errors.ts';
import type { ImportOptions } from '../moving.ts';
import { type Context, listOf, textOf, UsageError, type Values } from './command.ts';
import { EqualRows } from './equal-rows.ts';
import { describeForm, findForm, type Form, type Format, FORMATS } from './import-form.ts';
import { isPointer } from './import-lines.ts';
import { type Bytes, openText } from './import-source.ts';

/** Where the lines go. Without `importing`, they are items of the API key. */
export type Target = { readonly source: string | undefined; readonly importing: ImportOptions | undefined };

/** What an import reads and how. */
export type Opened = {
  readonly chunks: Bytes;
  readonly form: Form;
  /** All of this in words. An import continues only with the same. */
  readonly name: string;
  /** These three are as in `LineOptions`. */
  readonly dedupKey: readonly string[];
  readonly type: string | undefined;
  readonly headers: string | undefined;
  readonly target: Target;
  /** Null if keys identify the rows. */
  readonly equalRows: EqualRows | null;
};

const NAMED_EQUAL_ROWS = { import: 10, dryRun: 1_000_000 } as const;

/** `path` is null for standard input. Throws a `UsageError`. */
export async function openImport(context: Context, bytes: Bytes, path: string | null): Promise<Opened> {
  const { values, output } = context;
  const format = formatOf(values);
  const dedupKey = listOf(values, 'dedup-key');
  const items = textOf(values, 'items');
  for (const pointer of dedupKey) checkPointer('dedup-key', pointer);
  const [events, type, headers] = ['source', 'type', 'headers'].map((name) => textOf(values, name));
  if (headers !== undefined) checkPointer('headers', headers);
  if (events === undefined && (type ?? headers) !== undefined)
    throw new UsageError('--type and --headers need --source.');
  const asShown = values['as-shown'] === true;
  const source = await openText(bytes, {
    encoding: textOf(values, 'encoding'),
    sheet: textOf(values, 'sheet'),
    asShown,
    isLive: path === null,
  });
  const form = findForm(source, { format, named: namedBy(path), items, isFile: path !== null });
  if (form.format === 'text' && dedupKey.length > 0) throw new UsageError('Lines of text have no --dedup-key.');
  const equalRows = equalRowsFor(values, form);
  const exported = form.format === 'export' || undefined;
  if (exported && (events !== undefined || dedupKey.length > 0))
    throw new UsageError(
      'The items of a complete export keep their sources and deduplication keys: no --source or --dedup-key.',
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
    for (const note of source.table?.notes ?? []) output.say(note);
  }
  return {
    chunks: source.chunks,
    form,
    name,
    dedupKey,
    type,
    headers,
    equalRows,
    target: { source: events, importing },
  };
}

/** The items of an export get new ids, so not even a handler that skips known ids would notice the repetition. */
async function needNoSubscription({ client, signal }: Context): Promise<void> {
  const found = await client.subscriptions({ signal }).catch((error: unknown) => {
    // The API key may not see them.
    if (error instanceof ProblemError && error.status === 403) return null;
    throw error;
  });
  if (found?.length === 0) return;
  throw new UsageError(
    'Subscriptions would get the items of this export as new ones. Add --no-delivery if your handlers have had them, or else --deliver.',
  );
}

function formatOf(values: Values): Format | undefined {
  const format = values['raw-lines'] === true ? 'text' : textOf(values, 'format');
  if (format === undefined || FORMATS.includes(format as Format)) return format as Format | undefined;
  throw new UsageError(`--format must be one of ${FORMATS.join(', ')}, not "${format}".`);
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
    listOf(values, 'dedup-key').length > 0 ||
    values['source'] !== undefined;
  if (!hasKeys) return new EqualRows(areKept, NAMED_EQUAL_ROWS[values['dry-run'] === true ? 'dryRun' : 'import']);
  if (!areKept) return null;
  throw new UsageError(
    '--keep-equal-rows cannot be used with --dedup-key, --source or exported items, which have keys.',
  );
}
