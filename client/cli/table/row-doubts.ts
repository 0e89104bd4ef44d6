// Tells the rows below a header that may be no records: sums, remarks, and the header of another table.
import { extentOf, filledIn, isData, isId, isMissing, isUsualName, isValue, kindOf } from './cells.ts';
import type { Table } from './table.ts';

/** Where such a row is taken for a sum or remark. Elsewhere it is a record, such as that of a payee called Total. */
export type Place = 'anywhere' | 'before-empty-row' | 'at-end' | 'before-header';

const TOTAL =
  'totals?|totale|totaal|totalt|totaux|sum|average|count|summe|summa|suma|gesamt|razem|итого|всего|合計|合计|总计';
const BALANCE =
  '(grand|sub)[- ]?totals?|zwischensumme|gesamt(summe|betrag)|(anfangs|end)?saldo|kontostand|(opening|closing|beginning|ending) balance';
const IS_TOTAL = new RegExp(`^(${TOTAL})(:.*|\\P{L}*)$`, 'iu');
const IS_BALANCE = new RegExp(`^(${BALANCE})(:.*|\\P{L}*)$`, 'iu');
const HAS_SUM = new RegExp(`(?<!\\p{L})(${TOTAL}|${BALANCE})(?!\\p{L})`, 'iu');
/** The sum of a group, as spreadsheets and reports call it. */
const GROUP_TOTAL = /\S total:?$|^total for /i;
const REMARK =
  /^[*=<#-]{2}|^# |:( |$)|^(end|eof|ende)$|^(end of|generated|exported|printed|created|page \d)|^\d+ (rows|records)/i;

export class RowDoubts {
  readonly #table: Table;
  readonly #names: ReadonlySet<string>;
  /** How many cells most records fill. */
  readonly #usual: number;

  constructor(table: Table) {
    this.#table = table;
    this.#names = new Set(table.headerCells.filter(Boolean).map((name) => name.toLowerCase()));
    this.#usual = table.columns.filter(({ isFilled }) => isFilled).length;
  }

  /** Whether the cell is a text in a column of numbers, dates or ids. */
  isMisplaced(cell: string, at: number): boolean {
    return this.#table.columns[at]?.hasData === true && !isMissing(cell) && !isData(cell);
  }

  /** Files that were joined have a header each. */
  isSameHeader(cells: readonly string[]): boolean {
    const { headerCells } = this.#table;
    return headerCells.every((name, at) => name === (cells[at] ?? '')) && extentOf(cells) === extentOf(headerCells);
  }

  /** `isApart`: an empty row or a remark is above the row. */
  isOtherHeader(cells: readonly string[], isApart: boolean): boolean {
    const isName = (cell: string): boolean => this.#names.has(cell.toLowerCase());
    if (cells.some((cell) => isValue(cell) && !isName(cell))) return false;
    const filled = filledIn(cells);
    // A file with another separator was joined to this one.
    const parts = filled === 1 ? (cells[0] ?? '').split(/[,;\t|]/, 100) : [];
    if (parts.length > 1 && parts.some(isName) && !parts.some(isValue)) return true;
    const known = new Set(cells.filter(isName)).size;
    if (known === this.#names.size ? known > 0 : known > 1 && known * 2 >= filled) return true;
    if (filled < 2 || cells.some((cell, at) => this.#table.columns[at]?.hasCodes === true && isId(cell))) return false;
    const { columns } = this.#table;
    const misplaced = new Set(
      cells.filter((cell, at) => columns[at]?.hasData === true && !isMissing(cell) && !isId(cell)),
    );
    const isWider = this.#names.size > 0 && extentOf(cells) > columns.length;
    const usual = cells.filter(isUsualName).length;
    // One sign alone is no doubt: a record can have a word such as "open" in place of an amount.
    const signs = misplaced.size + Number(isWider) + Number(isApart) + Number(known + usual > 0);
    return usual > 1 || (signs > 1 && (misplaced.size > 0 || isWider || usual > 0));
  }

  /** Null for a row that is a record wherever it stands. */
  placeOfRemark(cells: readonly string[], isApart: boolean): Place | null {
    const { columns } = this.#table;
    const at = cells.findIndex(Boolean);
    const label = (cells[at] ?? '').slice(0, 200);
    const filled = filledIn(cells);
    const lacking = columns.filter(({ isFilled }, column) => isFilled && !cells[column]);
    const isMisplaced = this.isMisplaced(label, at);
    if (HAS_SUM.test(label) && (isMisplaced || cells.some((cell) => /\d/.test(cell)))) {
      if (isMisplaced || (IS_BALANCE.test(label) && (isApart || filled < columns.length))) return 'anywhere';
      const isPlain = IS_TOTAL.test(label) || IS_BALANCE.test(label);
      if (lacking.some(({ hasData }) => hasData) && (isPlain || at > 0)) return 'anywhere';
      if (filled < this.#names.size && GROUP_TOTAL.test(label)) return 'anywhere';
      if (isPlain || lacking.length > 0) return 'before-empty-row';
    }
    if (lacking.length === 0) return isApart && (isMisplaced || REMARK.test(label)) ? 'at-end' : null;
    if (isMisplaced) return filled * 2 <= this.#usual ? 'anywhere' : 'at-end';
    // A sum without a label.
    if (!cells[0] && columns[0]?.isFilled === true && this.#hasOnlyNumbers(cells)) return 'before-empty-row';
    const beginsRecord = columns[at]?.hasData === true && isData(label) && (filled > 1 || columns[at].hasCodes);
    if (filled > 2 || beginsRecord) return null;
    const isShort = filled === 1 || filled * 3 <= columns.length;
    const lacksSeparators = cells.length === 1 && !isData(label) && lacking.length > 1;
    if ((isApart && isShort) || lacksSeparators || REMARK.test(label)) return 'at-end';
    // Each of several joined files has its title.
    return this.#table.headerRow > 1 ? 'before-header' : null;
  }

  #hasOnlyNumbers(cells: readonly string[]): boolean {
    return cells.every((cell) => cell === '' || kindOf(cell) === 'number');
  }
}
