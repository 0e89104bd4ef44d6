// The content and the deduplication key of a record of a table.
import { UsageError } from '../command.ts';
import type { CsvForm } from '../csv-form.ts';
import { recordsIn } from './records.ts';

/** What a deduplication key such as `4711.0` is. */
export const KEY_AS = ['text', 'number'] as const;
export type KeyAs = (typeof KEY_AS)[number];

/** As JSON. A cell without a name is a field only if it is filled. */
export function contentOf(cells: readonly string[], { header, separator, hasSpaces, rowNames }: CsvForm): string {
  const fields: [string, string][] = [];
  for (let at = 0; at < Math.max(header.length, cells.length); at++) {
    const name = header[at] ?? '';
    // Spreadsheets leave out empty cells at the end of a row, and databases align their bars.
    const cell = hasSpaces && separator === '|' ? (cells[at] ?? '').trimEnd() : (cells[at] ?? '');
    if (name !== '') fields.push([name, cell]);
    else if (cell !== '' && !(at === 0 && rowNames === 'numbers' && /^\d+$/.test(cell)))
      fields.push([`column ${at + 1}`, cell]);
  }
  return JSON.stringify(Object.fromEntries(fields));
}

/** Spreadsheets and pandas write a long number like this, without its last digits. */
const ROUNDED = /^\d([.,]\d+)?e\+0?[12]\d$/i;
/** pandas writes whole numbers like this if their column has an empty cell. */
const WITH_POINT = /^-?\d+\.0$/;

/** The deduplication key in a cell, or why it cannot be one. */
export function keyIn(cell: string, keyAs: KeyAs | undefined): string | { code: string; detail: string } {
  if (keyAs === 'text') return cell;
  if (!ROUNDED.test(cell)) return keyAs === 'number' && WITH_POINT.test(cell) ? cell.slice(0, -'.0'.length) : cell;
  const detail = `the id ${cell} seems to have lost its last digits. Export the ids again as text. If it is right, use --key-as text`;
  return { code: 'rounded-dedup-key', detail };
}

type CheckOptions = {
  /** JSON pointers. */
  readonly dedupKey?: readonly string[];
  readonly keyAs?: KeyAs | undefined;
  readonly signal?: AbortSignal;
};

/**
 * Reads a whole table, and returns warnings for the user. Throws a `UsageError` for every doubt that the import would meet
 * later.
 */
export async function checkTable(
  chunks: AsyncIterable<Uint8Array>,
  form: CsvForm,
  { dedupKey = [], keyAs, signal }: CheckOptions = {},
): Promise<string[]> {
  const keys = (keyAs === undefined ? dedupKey : []).map((pointer) => {
    const name = pointer.slice(1).replaceAll('~1', '/').replaceAll('~0', '~');
    const at = form.header.includes(name) ? form.header.indexOf(name) : Number(/^column (\d+)$/.exec(name)?.[1]) - 1;
    return { name, at, withPoint: '', areWhole: true };
  });
  const warnings: string[] = [];
  for await (const records of recordsIn(chunks, form)) {
    signal?.throwIfAborted();
    for (const { number, cells, fault } of records) {
      if (fault !== undefined) continue;
      for (const key of keys) {
        const cell = cells[key.at] ?? '';
        if (WITH_POINT.test(cell)) key.withPoint ||= cell;
        else if (!/^-?\d*$/.test(cell)) key.areWhole = false;
      }
      const rounded = warnings.length === 0 && form.rows === undefined && cells.find((cell) => ROUNDED.test(cell));
      if (rounded)
        warnings.push(
          `Row ${number} has ${rounded}. If that is an id, a spreadsheet has rounded it: export it again as text.`,
        );
    }
  }
  const key = keys.find(({ withPoint, areWhole }) => withPoint !== '' && areWhole);
  if (key === undefined) return warnings;
  throw new UsageError(
    `The column "${key.name}" has ids such as ${key.withPoint}, which other files may have without the ".0". ` +
      'To identify its rows without it, use --key-as number. To take the ids as they are written, use --key-as text.',
  );
}
