// Reads the cells of one sheet.
import { type Book, detached, RichText, unescaped } from './book.ts';
import { type Cell, isoCell, numberCell, textCell, textOf } from './cell-value.ts';
import { checkLimit, limited } from './limits.ts';
import { NumberFormat } from './number-format.ts';
import { damaged, isOn, wordOf } from './parts.ts';
import { nameOf, type CellAddress, type Range, type Rows, type Sheet } from './sheet.ts';
import type { Attributes } from './xml.ts';

/** Excel has 1,048,576 rows, LibreOffice can have 16 times as many. */
const MAX_ROWS = 16_777_216;
const MAX_COLUMNS = 16_384;
const GENERAL = new NumberFormat('General');
const NO_RESULT = 'has a formula without a result. Open the workbook in a spreadsheet, recalculate it and save it';

function placeOf(name: string): CellAddress {
  const [, letters = '', digits = ''] = /^\$?([A-Z]+)\$?(\d+)$/i.exec(name) ?? [];
  let column = 0;
  for (const letter of letters.toUpperCase()) column = column * 26 + letter.charCodeAt(0) - 64;
  return { row: Number(digits) - 1, column: column - 1 };
}

const isOnSheet = ({ row, column }: CellAddress): boolean =>
  Number.isInteger(row) && row >= 0 && row < MAX_ROWS && column >= 0 && column < MAX_COLUMNS;

function rangeOf(name: string): Range {
  const [first = '', last = first] = name.split(':');
  const range = { first: placeOf(first), last: placeOf(last) };
  if (!isOnSheet(range.first) || !isOnSheet(range.last)) throw damaged(`there are no cells "${name}"`);
  return range;
}

/** A cell as the file has it. `formula` is the range that its formula fills. */
type Stored = { place: CellAddress; type: string; style: number; value: string | undefined; formula?: Range };

/**
 * All cells are in memory, because a sheet says only at its end which are merged. With `enoughRows`, it may stop after so
 * many rows that have cells. Throws a `UsageError`.
 */
export async function readSheet(book: Book, path: string, enoughRows = Infinity): Promise<Sheet> {
  const reader = new SheetReader(book);
  if (enoughRows === Infinity) await book.parts.checkSize(path, ['v', 'is'], 'cells');
  await book.parts.read(path, {
    open: (tag, attributes) => reader.open(tag, attributes),
    close: (tag) => reader.close(tag),
    text: (text) => reader.add(text),
    hasEnough: () => reader.usedRows >= enoughRows,
  });
  if (enoughRows === Infinity) reader.complete();
  return reader.sheet;
}

class SheetReader {
  readonly #book: Book;
  readonly #rows: Rows = [];
  readonly #merged: Range[] = [];
  readonly #hiddenRows: number[] = [];
  readonly #hiddenColumns: [number, number][] = [];
  readonly #inlineText = new RichText();
  /** Formulas whose result is 0 or empty, as long as no other result was found. */
  #placeholders: Range[] | null;
  /** Rows and cells without a name follow the one before. */
  #place: CellAddress = { row: -1, column: -1 };
  #cell: Stored | null = null;
  #isInValue = false;
  readonly #addCell = limited('cells');
  readonly #addSpan = limited('span');
  readonly #addCharacters = limited('characters');
  readonly #addRange = limited('ranges');
  #newestRow = 0;
  usedRows = 0;

  constructor(book: Book) {
    this.#book = book;
    this.#placeholders = book.needsCalculation ? [] : null;
  }

  open(tag: string, attributes: () => Attributes): void {
    const cell = this.#cell;
    if (cell === null) return this.#openOutsideCell(tag, attributes);
    this.#inlineText.open(tag);
    this.#isInValue = tag === 'v';
    if (tag === 'v') cell.value = '';
    if (tag !== 'f') return;
    const { t: type, ref } = attributes();
    cell.formula =
      wordOf(type) === 'array' && ref !== undefined ? rangeOf(ref) : { first: cell.place, last: cell.place };
  }

  #openOutsideCell(tag: string, attributes: () => Attributes): void {
    if (tag === 'c') {
      const { r: name, t: type, s: style = '0' } = attributes();
      this.#place = name === undefined ? { ...this.#place, column: this.#place.column + 1 } : placeOf(name);
      if (!isOnSheet(this.#place)) throw damaged(`there is no cell "${name ?? nameOf(this.#place)}"`);
      this.#cell = { place: this.#place, type: wordOf(type), style: Number(style), value: undefined };
    } else if (tag === 'row') {
      const { r: number, hidden } = attributes();
      this.#place = { row: number === undefined ? this.#place.row + 1 : Number(number) - 1, column: -1 };
      if (isOn(hidden)) checkLimit('rows', this.#hiddenRows.push(this.#place.row));
    } else if (tag === 'col') {
      const { min, max, hidden } = attributes();
      if (isOn(hidden)) this.#addRange();
      if (isOn(hidden)) this.#hiddenColumns.push([Number(min) - 1, Number(max) - 1]);
    } else if (tag === 'mergeCell') {
      this.#addRange();
      this.#merged.push(rangeOf(attributes()['ref'] ?? ''));
    }
  }

  add(text: string): void {
    if (this.#cell === null) return;
    if (this.#isInValue) checkLimit('cellLength', (this.#cell.value += text).length);
    else this.#inlineText.add(text);
  }

  close(tag: string): void {
    const stored = this.#cell;
    if (stored === null) return;
    this.#inlineText.close(tag);
    this.#isInValue = false;
    if (tag === 'is') stored.value = this.#inlineText.take();
    if (tag !== 'c') return;
    this.#cell = null;
    const cell = this.#cellOf(stored);
    if (cell !== '') this.#put(stored.place, cell);
    if (stored.formula === undefined) return;
    if (cell === '') this.#addCell();
    if (['', '0'].includes(stored.value ?? '')) this.#placeholders?.push(stored.formula);
    else this.#placeholders = null;
  }

  get sheet(): Sheet {
    return { rows: this.#rows, merged: this.#merged, hiddenRows: this.#hiddenRows, hiddenColumns: this.#hiddenColumns };
  }

  /** Does what needs the whole sheet. */
  complete(): void {
    for (const { first, last } of this.#placeholders ?? []) {
      for (let row = first.row; row <= Math.min(last.row, this.#rows.length - 1); row++) {
        const place = { row, column: first.column };
        this.#put(place, { text: textOf(this.#rows[row]?.[place.column]) || '=', fault: NO_RESULT });
      }
    }
    this.#checkMerged();
  }

  /** Ranges can overlap, and each row of a range gets its value. */
  #checkMerged(): void {
    const addMerged = limited('mergedCells');
    for (const { first, last } of this.#merged) {
      const { length } = textOf(this.#rows[first.row]?.[first.column]);
      for (let row = first.row; row <= Math.min(last.row, this.#rows.length - 1); row++) {
        const width = this.#rows[row]?.length ?? 0;
        addMerged(width === 0 ? 1 : Math.max(1, Math.min(last.column + 1, width) - first.column, first.column - width));
        if (width > 0 && row > first.row) this.#addCharacters(length);
      }
    }
  }

  #put({ row, column }: CellAddress, cell: Cell): void {
    checkLimit('rows', row + 1);
    if (this.#rows[row] === undefined) {
      // An array that has grown has spare room, and its copy has none.
      if (this.usedRows++ > 0) this.#rows[this.#newestRow] = this.#rows[this.#newestRow]?.slice();
      this.#newestRow = row;
    }
    const cells = (this.#rows[row] ??= []);
    this.#addCell();
    this.#addSpan(Math.max(0, column + 1 - cells.length));
    this.#addCharacters(textOf(cell).length);
    cells[column] = cell;
  }

  #cellOf({ type, style, value, formula }: Stored): Cell {
    const format = this.#book.formats[style] ?? GENERAL;
    const isText = type === 'str' || type === 'inlinestr';
    if (isText && value !== undefined) return textCell(type === 'str' ? detached(unescaped(value)) : value, format);
    const stored = detached(value?.trim() ?? '');
    if (stored === '') return formula === undefined ? '' : { text: '=', fault: NO_RESULT };
    switch (type) {
      case 's': {
        const text = this.#book.texts[Number(stored)];
        return text === undefined ? { text: '?', fault: 'has a text that the file has lost' } : textCell(text, format);
      }
      case 'b':
        return isOn(stored) ? 'TRUE' : 'FALSE';
      case 'e':
        return { text: stored, fault: `has the error ${stored}. Correct or clear it` };
      case 'd':
        return isoCell(stored, format, this.#book);
      default:
        return numberCell(stored, format, this.#book);
    }
  }
}
