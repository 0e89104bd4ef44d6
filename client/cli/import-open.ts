// Opens the input of an import as its options say, and tells the user how it is read.
import { type Context, listOf, textOf, UsageError, type Values } from './command.ts';
import { EqualRows } from './equal-rows.ts';
import { describeForm, findForm, type Form, type Format, FORMATS } from './import-form.ts';
import { type Bytes, openText } from './import-source.ts';

/** What an import reads and how. */
export type Opened = {
  readonly chunks: Bytes;
  readonly form: Form;
  /** All of this in words. An import continues only with the same. */
  readonly name: string;
  readonly dedupKey: readonly string[];
  /** Null if keys identify the rows. */
  readonly equalRows: EqualRows | null;
};

const NAMED_EQUAL_ROWS = { import: 10, dryRun: 1_000_000 } as const;

/** `path` is null for standard input. Throws a `UsageError`. */
export async function openImport({ values, output }: Context, bytes: Bytes, path: string | null): Promise<Opened> {
  const format = formatOf(values);
  const dedupKey = listOf(values, 'dedup-key');
  const items = textOf(values, 'items');
  for (const pointer of dedupKey) checkPointer('dedup-key', pointer);
  if (items) checkPointer('items', items);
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
  const events = textOf(values, 'source');
  const name = [
    source.encodedAs,
    asShown && 'as shown',
    describeForm(form),
    dedupKey.length > 0 && `identified by ${dedupKey.join(' and ')}`,
    events !== undefined && `events of the source ${events}`,
    values['keep-equal-rows'] === true && 'keeping equal rows',
  ]
    .filter(Boolean)
    .join(', ');
  if (values['quiet'] !== true) {
    output.say(`Reading ${path === null ? 'standard input' : 'the file'} as ${name}.`);
    for (const note of source.table?.notes ?? []) output.say(note);
  }
  return { chunks: source.chunks, form, name, dedupKey, equalRows };
}

function formatOf(values: Values): Format | undefined {
  const format = values['raw-lines'] === true ? 'text' : textOf(values, 'format');
  if (format === undefined || FORMATS.includes(format as Format)) return format as Format | undefined;
  throw new UsageError(`--format must be one of ${FORMATS.join(', ')}, not "${format}".`);
}

function checkPointer(option: string, pointer: string): void {
  if (!pointer.startsWith('/'))
    throw new UsageError(`--${option} must be a JSON pointer such as /id, not "${pointer}".`);
}

/** What the name of a file says about its format. */
function namedBy(path: string | null): 'csv' | 'json' | undefined {
  const [, extension] = /\.(csv|tsv|json|jsonl|ndjson)(\.\w+)?$/i.exec(path ?? '') ?? [];
  if (extension === undefined) return undefined;
  return /^[ct]sv$/i.test(extension) ? 'csv' : 'json';
}

function equalRowsFor(values: Values, form: Form): EqualRows | null {
  const areKept = values['keep-equal-rows'] === true;
  const hasKeys = form.format === 'items' || listOf(values, 'dedup-key').length > 0 || values['source'] !== undefined;
  if (!hasKeys) return new EqualRows(areKept, NAMED_EQUAL_ROWS[values['dry-run'] === true ? 'dryRun' : 'import']);
  if (!areKept) return null;
  throw new UsageError(
    '--keep-equal-rows cannot be used with --dedup-key, --source or exported items, which have keys.',
  );
}
