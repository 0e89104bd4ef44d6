// Detects the format of an import from its first lines.
import { POSTED_FIELDS } from '../contract.ts';
import { UsageError } from './command.ts';
import { csvForm, type CsvForm, type CsvOptions, SEPARATORS } from './csv-form.ts';
import type { TextSource } from './import-source.ts';
import { type ItemsPath, itemsPathOf } from './items-path.ts';
import { refuseTwoReadings } from './json-readings.ts';
import { JsonSplitter } from './json-splitter.ts';
import { isObject, parse, refuseAnswer, refuseOther } from './not-items.ts';
import { postedFieldsOf } from './posted-fields.ts';

export const FORMATS = ['items', 'json', 'csv', 'text'] as const;
export type Format = (typeof FORMATS)[number];

/**
 * `items`: what `items export` writes, or `{"content": …}`; also in pages of `GET /v1/items`, and in the feed entries of
 * `items tail --json`. `json`: each value is a content. `csv`: each row is an object with the names of the header. `text`:
 * each line is a string. `export`: what `items export` writes with `--requests` or `--all`.
 */
export type Form =
  | { readonly format: 'items' | 'json'; readonly layout: 'lines' | 'array' | 'values' | 'pages' | 'entries' }
  | { readonly format: 'export'; readonly layout: 'lines' | 'array' | 'values' }
  | ({ readonly format: 'json'; readonly layout: 'list' } & ItemsPath)
  | CsvForm
  | { readonly format: 'text' };

const SAMPLE_LINES = 100;

/** As text for the user. */
export function describeForm(form: Form): string {
  if (form.format === 'text') return 'text, each line is an item';
  if (form.format === 'csv') return describeTable(form);
  const where = {
    lines: 'each line',
    array: 'each element of the array',
    values: 'each value',
    pages: 'each element of "items"',
    entries: 'each "item"',
    list: 'pointer' in form ? `each ${form.list === form.pointer ? 'element of' : 'value at'} ${form.pointer}` : '',
  }[form.layout];
  if (form.format === 'export') return `a complete export, ${where} is an item with its space, source and request`;
  return form.format === 'json' ? `JSON, ${where} is an item` : `items, ${where} has a "content"`;
}

function describeTable({ rows, separator, quotes, header, headerRow, rowNames, footer = 0, allRows }: CsvForm): string {
  const name = SEPARATORS.find(([one]) => one === separator)?.[2] ?? JSON.stringify(separator);
  const hasRowNames = rowNames === 'each' || rowNames === 'groups';
  const names = [...(hasRowNames ? ['column 1'] : []), ...header.filter(Boolean)].join(', ');
  return [
    rows === undefined && (separator === null ? 'CSV with one column' : `CSV separated by ${name}`),
    quotes !== undefined && `quotes: ${quotes}`,
    headerRow === 0 ? 'without a header, each row is an item' : `each row is an item with ${names}`,
    header[0] === '' && !hasRowNames && 'without the first column',
    headerRow > 1 && `without the ${headerRow - 1} above the header`,
    footer > 0 && `without the last ${footer}`,
    allRows === true && 'also sums and remarks',
  ]
    .filter(Boolean)
    .join(', ');
}

export type Hints = CsvOptions & {
  readonly format?: Format | undefined;
  /** What the name of the file says. */
  readonly named?: 'csv' | 'json' | undefined;
  /** Standard input may be empty, such as after a filter. */
  readonly isFile?: boolean;
  /** The path of the items, see `itemsPathOf`; empty for the whole document. */
  readonly items?: string | undefined;
};

/** The format of a text, from its first lines. Throws a `UsageError` for what can only be saved by mistake. */
export function findForm(source: TextSource, hints: Hints = {}): Form {
  const { format, named, items, isFile = false } = hints;
  const lines = sampleLines(source);
  if (source.table !== undefined && (format ?? 'csv') === 'csv' && !items) return source.table.form;
  if (items !== undefined && items !== '') return { format: 'json', layout: 'list', ...itemsPathOf(items, source) };
  if (lines.length === 0 && source.isWhole && format !== undefined) return { format: 'text' };
  if (lines.length === 0 && named === 'csv')
    throw new UsageError('The CSV file is empty. To accept an empty file, name its --format.');
  if (lines.length === 0 && source.isWhole && isFile) {
    throw new UsageError(
      'The file is empty; its download may have failed. To accept an empty file, name its --format.',
    );
  }
  if (format === 'text' || lines.length === 0) return { format: 'text' };
  if (format === 'csv') return csvForm(source, 'certain', hints);
  if (format === undefined) refuseOther(source.sample);
  const isTable = named === 'csv' || hasTableOptions(hints);
  const isJson = looksLikeJson(source.sample);
  if (format === undefined && isTable) {
    if (!isJson) return csvForm(source, 'likely', hints);
    throw new UsageError('The file should be CSV, but contains JSON. If that is right, use --format json.');
  }
  const layout = format === 'json' ? undefined : wrappedLayout(source);
  if (layout !== undefined) return { format: 'items', layout };
  const json = jsonForm(source, lines);
  if (format !== 'json' && isCompleteExport(source.sample, lines))
    return { format: 'export', layout: json?.layout ?? 'lines' };
  if (format !== undefined) return { layout: 'lines', ...json, format };
  if (items === undefined) refuseAnswer(source, named === 'json');
  if (json !== null || isJson) {
    const form = json ?? { format: 'json', layout: source.sample.trimStart().startsWith('[') ? 'array' : 'values' };
    if (items === undefined && form.format === 'json') refuseTwoReadings(source.sample, form.layout);
    return form;
  }
  if (named !== 'json') return csvForm(source, 'possible');
  throw new UsageError('The file has the name of a JSON file, but contains text. If that is right, use --format text.');
}

export const hasTableOptions = ({ separator, quotes, header, footer, allRows }: CsvOptions): boolean =>
  [separator, quotes, header, footer, allRows].some((option) => option !== undefined);

/** Also broken JSON, such as with NaN or comments. Its lines must not be saved as texts. */
const looksLikeJson = (sample: string): boolean =>
  /^\s*(\{\s*("|\}|[\r\n])|\[\s*([[{"\]]|[\r\n]))/.test(sample.replace(/^(\s*(\/\/|```).*\n|\s*\/\*[^]*?\*\/)+/, ''));

/** Complete lines that are not empty. */
function sampleLines({ sample, isWhole }: TextSource): string[] {
  const lines = sample.split('\n');
  if (!isWhole && lines.length > 1) lines.pop();
  return lines.filter((line) => line.trim() !== '').slice(0, SAMPLE_LINES);
}

/** How the text wraps exported items. Throws a `UsageError` for the failed lines of an import. */
function wrappedLayout({ sample }: TextSource): 'pages' | 'entries' | undefined {
  const start = sample.slice(0, 1_000).replace(/\s+/g, '');
  if (/^\{"line":\d+,"code":"[\w-]+","detail":"/.test(start)) {
    throw new UsageError(
      'These are the failed lines of an earlier import. Correct them in its file, and import that file again. ' +
        'To save them as they are, use --format json.',
    );
  }
  if (/^\{"items":\[(\],"nextCursor"|\{"id":"\d+-\d+-\d+","content"):/.test(start)) return 'pages';
  return /^\{"cursor":"[^"]*","item":\{"id":"\d+-\d+-\d+","content":/.test(start) ? 'entries' : undefined;
}

/** The first line can be longer than the sample, and a tool may have sorted its fields. */
function isCompleteExport(sample: string, [first = '']: readonly string[]): boolean {
  if (/^\s*\[?\s*\{\s*"id"\s*:\s*"\d+-\d+-\d+"\s*,\s*"space"\s*:/.test(sample)) return true;
  const item = parse(first);
  return isObject(item) && ['space', 'source', 'content', 'request'].every((name) => name in item) && isExported(item);
}

type JsonForm = { readonly format: 'items' | 'json'; readonly layout: 'lines' | 'array' | 'values' };

function jsonForm({ sample, isWhole }: TextSource, lines: readonly string[]): JsonForm | null {
  const start = sample.trimStart();
  const isArray = start.startsWith('[');
  // Numbers count as text, such as a list of ids. A few broken lines do not make a JSON file text.
  const values = lines.map(parse).filter((value) => typeof value === 'string' || isObject(value));
  // Such as one below a comment, or the pages of a list.
  const isOnlyArray = values.length === 1 && Array.isArray(values[0]);
  const arePages = values.length > 1 && values.every((value) => Array.isArray(value) && value.every(isRecord));
  if (arePages || (isOnlyArray && !isArray)) return { format: formatOf(values), layout: 'array' };
  if (values.length * 2 >= lines.length && !(isArray && lines.length === 1)) {
    return { format: formatOf(values), layout: 'lines' };
  }
  if (!isArray && !start.startsWith('{')) return null;
  const splitter = new JsonSplitter(Infinity, isArray ? 1 : 0);
  const cut = splitter.push(Buffer.from(sample)).map(({ bytes }) => Buffer.from(bytes).toString());
  const whole = cut.filter((text) => text.trim() !== '').map(parse);
  if (whole.includes(undefined)) {
    // Objects in another notation fail, with the reason.
    return lines.every((line) => /^\s*\{\s*["']/.test(line)) ? { format: 'json', layout: 'lines' } : null;
  }
  if (whole.length > 0 || (isWhole && !splitter.isOpen)) {
    return { format: formatOf(whole), layout: isArray ? 'array' : 'values' };
  }
  // The first value is longer than the sample.
  if (isWhole || !/^\[?\s*\{\s*"/.test(start)) return null;
  const layout = isArray ? 'array' : start.includes('\n') ? 'values' : 'lines';
  return { format: ITEM_START.test(start) ? 'items' : 'json', layout };
}

/** Other objects that begin like this fail as items. As JSON, an item would be saved as the content of another one. */
const ITEM_START = /^\[?\s*\{\s*("id"\s*:\s*"\d+-\d+-\d+"\s*,\s*)?"(content|dedupKey|versionOf)"\s*:/;

const formatOf = (values: readonly unknown[]): 'items' | 'json' =>
  values.filter(isItem).length * 2 > values.length ? 'items' : 'json';

/** What `items export` writes, with or without `--content-only`. Other objects may have a field "content", too. */
function isItem(value: unknown): boolean {
  if (!isObject(value) || !('content' in value)) return false;
  const fields: readonly string[] = 'versionOf' in value ? POSTED_FIELDS : postedFieldsOf(false);
  return isExported(value) || Object.keys(value).every((name) => fields.includes(name));
}

/** Whether these are the fields of an item that was read from a service. */
export const isExported = (item: object): boolean =>
  'id' in item &&
  typeof item.id === 'string' &&
  /^\d+-\d+-\d+$/.test(item.id) &&
  'source' in item &&
  'createdAt' in item;

const isRecord = (value: unknown): boolean => isObject(value) && !Array.isArray(value);
