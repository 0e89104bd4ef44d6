// Chooses a sheet of an Excel workbook, and reads its table.
import { UsageError } from '../command.ts';
import type { TableOptions } from '../table/table.ts';
import { type Book, openBook, type SheetEntry } from './book.ts';
import { textOf } from './cell-value.ts';
import { limited } from './limits.ts';
import { damaged } from './parts.ts';
import { readSheet } from './read-sheet.ts';
import { type Table, tableOf } from './sheet-table.ts';

export type WorkbookOptions = {
  /** By default the first one with cells that is not hidden. */
  readonly sheet?: string | undefined;
  /** Amounts and dates as the texts that the sheet shows. */
  readonly asShown?: boolean | undefined;
  readonly table?: TableOptions | undefined;
};

/** `name`: the sheet, and others that are not read. */
export type SheetTable = Table & { readonly name: string };

/** A first sheet with one column and fewer rows may be a cover or notes. */
const NOTES_ROWS = 20;

/** A sheet with the size of its first rows, and the beginning of the widest of them, which is usually its header. */
type Glimpse = SheetEntry & { readonly rowCount: number; readonly width: number; readonly header: string };

/** Throws a `UsageError` for other files. */
export async function readWorkbook(bytes: AsyncIterable<Uint8Array>, options: WorkbookOptions): Promise<SheetTable> {
  const book = await openBook(await wholeFile(bytes));
  const sheets: Glimpse[] = [];
  for (const sheet of book.sheets) sheets.push(await glimpse(book, sheet));
  const found = options.sheet === undefined ? defaultSheet(sheets) : namedSheet(sheets, options.sheet);
  if (found?.path === undefined || found.path === null || found.rowCount === 0) {
    throw new UsageError(found === undefined ? 'The workbook is empty.' : `The sheet "${found.name}" has no cells.`);
  }
  const others = sheets.filter((sheet) => sheet !== found && sheet.rowCount > 0);
  return {
    ...tableOf(await readSheet(book, found.path), options.asShown === true, options.table),
    name: `the sheet "${found.name}" of an Excel workbook${others.length === 0 ? '' : ` without ${namesOf(others)}`}`,
  };
}

async function wholeFile(bytes: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  const addBytes = limited('fileBytes');
  for await (const chunk of bytes) {
    addBytes(chunk.length);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

async function glimpse(book: Book, sheet: SheetEntry): Promise<Glimpse> {
  // `Object.values` skips the holes before a far cell at once.
  const rows = Object.values(sheet.path === null ? [] : (await readSheet(book, sheet.path, NOTES_ROWS)).rows);
  const width = rows.reduce((widest, cells = []) => Math.max(widest, Object.values(cells).length), 0);
  const widest = rows.map((cells = []) => Object.values(cells)).find(({ length }) => length === width) ?? [];
  const header = JSON.stringify(widest.slice(0, 100).map((cell) => textOf(cell).slice(0, 100)));
  return { ...sheet, rowCount: rows.length, width, header };
}

const namesOf = (sheets: readonly SheetEntry[]): string => sheets.map(({ name }) => `"${name}"`).join(', ');

function namedSheet(sheets: readonly Glimpse[], wanted: string): Glimpse {
  const found = sheets.find(({ name }) => name === wanted);
  if (found === undefined) throw new UsageError(`There is no sheet "${wanted}", only ${namesOf(sheets)}.`);
  return found;
}

function defaultSheet(sheets: readonly Glimpse[]): Glimpse | undefined {
  const lost = sheets.find(({ isHidden, isLost, rowCount }) => !isHidden && (isLost || rowCount > 0));
  if (lost?.isLost === true) throw damaged(`the sheet "${lost.name}" is missing`);
  const used = sheets.filter(({ rowCount }) => rowCount > 0);
  const [first, ...later] = used.filter(({ isHidden }) => !isHidden);
  if (first === undefined && used.length > 0) {
    throw new UsageError(`Only hidden sheets have cells: ${namesOf(used)}. Choose one with --sheet.`);
  }
  const sequels = later.filter(({ rowCount, header }) => rowCount > 1 && header === first?.header);
  if (first !== undefined && sequels.length > 0) {
    throw new UsageError(
      `The sheets ${namesOf([first, ...sequels])} have the same columns, and an import reads only one. Import each with --sheet.`,
    );
  }
  const tables = later.filter(({ rowCount, width }) => rowCount > 1 && width > 1);
  if (first?.width !== 1 || first.rowCount >= NOTES_ROWS || tables.length === 0) return first;
  throw new UsageError(
    `The first sheet, "${first.name}", looks like notes. Choose it or another one with --sheet: ${namesOf(tables)}.`,
  );
}
