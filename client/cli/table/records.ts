// Decides for each row below the header whether it is a record, fails, or stops the import.
import { UsageError } from '../command.ts';
import type { CsvForm } from '../csv-form.ts';
import { type CsvRow, csvRows, ROWS_AT_A_TIME } from '../csv-rows.ts';
import { extentOf, isData, isEmptyRow, type Row, trimmed } from './cells.ts';
import { quoted, SAMPLE_ROWS } from './header.ts';
import { type Place, RowDoubts } from './row-doubts.ts';

/** A record, or a row that fails. `number` counts all rows, from 1. */
export type TableRecord = CsvRow & { readonly number: number };

/** Rows at the end of a table wait in memory, until it is known that no record follows. */
export const MAX_FOOTER_ROWS = 1_000;

/** A row with its trimmed cells. */
type Line = Row & { readonly row: CsvRow };

/**
 * Several at a time. The last one has no cells if the last row is left out. Throws a `UsageError` at a row that puts other
 * rows in doubt.
 */
export async function* recordsIn(chunks: AsyncIterable<Uint8Array>, form: CsvForm): AsyncGenerator<TableRecord[]> {
  const reader = new RecordReader(form);
  const footer: Line[] = [];
  let number = 0;
  let lastNumber = 0;
  for await (const rows of form.rows === undefined ? csvRows(chunks, form, form.columns.length) : slicesOf(form.rows)) {
    const records: TableRecord[] = [];
    for (const row of rows) {
      if (++number <= form.headerRow) continue;
      const cells = trimmed(row.cells);
      if (row.fault === undefined && (form.allRows === true ? !cells.some(Boolean) : isEmptyRow(cells))) continue;
      if (footer.push({ number, cells, row }) > (form.footer ?? 0)) records.push(...reader.push(footer.shift()!));
    }
    lastNumber = records.at(-1)?.number ?? lastNumber;
    yield records;
  }
  const rest = reader.end();
  yield number > (rest.at(-1)?.number ?? lastNumber) ? [...rest, { number, cells: [] }] : rest;
}

function* slicesOf(rows: readonly CsvRow[]): Generator<readonly CsvRow[]> {
  for (let at = 0; at < rows.length; at += ROWS_AT_A_TIME) yield rows.slice(at, at + ROWS_AT_A_TIME);
}

class RecordReader {
  readonly #form: CsvForm;
  readonly #doubts: RowDoubts;
  readonly #width: number;
  /** Rows that are sums or remarks in some places. What follows them decides. */
  #waiting: { readonly line: Line; place: Place | 'heading' }[] = [];
  /** An empty row or a remark is between the last record and this row. */
  #isApart = false;
  #previous: Line | undefined;
  #otherHeader: Line | undefined;
  #fewestCells = Infinity;
  readonly #groups: string[] = [];

  constructor(form: CsvForm) {
    this.#form = form;
    this.#doubts = new RowDoubts(form);
    this.#width = extentOf(form.header);
  }

  /** The rows that are decided with this one. */
  push(line: Line): TableRecord[] {
    const { cells, number } = line;
    const previous = this.#previous;
    this.#previous = line;
    if (this.#form.rows === undefined) this.#refuseJoinedRows(line);
    if (this.#form.allRows === true) return [this.#record(line)];
    if (this.#otherHeader !== undefined) throw otherHeader(this.#otherHeader);
    if (this.#doubts.isSameHeader(cells)) return this.#decide('at-header');
    const isAfterEmpty = previous !== undefined && number > previous.number + 1;
    if (!isAfterEmpty && previous !== undefined && this.#form.rows === undefined) this.#refuseBrokenRow(previous, line);
    const last = this.#waiting.at(-1);
    if (isAfterEmpty && last?.place === 'before-empty-row') last.place = 'anywhere';
    this.#isApart = isAfterEmpty || (last !== undefined && (this.#isApart || last.place === 'anywhere'));
    if (this.#form.rowNames === 'groups' && this.#endsGroup(cells)) return this.#decide('at-record');
    const place = this.#placeOf(line, isAfterEmpty || (last !== undefined && last.place !== 'before-header'));
    if (place === null) return [...this.#decide('at-record'), this.#record(line)];
    const decided = this.#waiting.length < MAX_FOOTER_ROWS ? [] : this.#decide('at-record');
    this.#waiting.push({ line, place });
    return decided;
  }

  end(): TableRecord[] {
    return this.#decide('at-end');
  }

  #placeOf(line: Line, isApart: boolean): Place | 'heading' | null {
    if (this.#form.rowNames === 'groups' && this.#beginsGroup(line.cells)) return 'heading';
    if (!this.#doubts.isOtherHeader(line.cells, this.#isApart)) return this.#doubts.placeOfRemark(line.cells, isApart);
    // Without rows below it, it is only a remark.
    this.#otherHeader = line;
    return 'anywhere';
  }

  #decide(where: 'at-record' | 'at-header' | 'at-end'): TableRecord[] {
    if (this.#waiting.length === 0) return [];
    const waiting = this.#waiting.splice(0);
    const footerCount =
      waiting.length - waiting.findIndex(({ place }) => place !== 'before-header') + (this.#form.footer ?? 0);
    return waiting.flatMap(({ line, place }) => {
      if (where === 'at-record' && place === 'heading') return [];
      if (where === 'at-record' ? place !== 'anywhere' : where === 'at-end' && place === 'before-header')
        return this.#record(line);
      const way = where === 'at-end' ? `use --footer ${footerCount}` : 'delete it';
      const fault = `the row seems to be a sum or remark. If it is, ${way}. If it is a record, use --all-rows`;
      return { fault, ...line.row, number: line.number };
    });
  }

  #record({ row, number }: Line): TableRecord {
    const fault = row.fault ?? (this.#form.rows === undefined ? this.#faultOf(row) : undefined);
    this.#fewestCells = Math.min(this.#fewestCells, row.cells.length);
    const isInGroup = this.#groups.length > 0 && row.cells[0] === '';
    const cells = isInGroup ? [this.#groups.join(':'), ...row.cells.slice(1)] : row.cells;
    return { number, cells, fault, code: row.code };
  }

  /** Only for CSV, because a sheet has no separators that could be wrong. */
  #faultOf({ cells, isUnterminated }: CsvRow): string | undefined {
    const { header, headerRow, isExact, allRows } = this.#form;
    if (headerRow > 0 && cells.length > header.length) {
      const fault = `the row has ${cells.length} columns, the header ${header.filter(Boolean).length}`;
      if (extentOf(cells) > header.length) return fault;
      // A separator within a cell has moved an empty cell out of the table.
      if (isExact && allRows !== true && cells[header.length - 1] !== '')
        return `${fault}. If a cell has the separator in it, put it in quotes. If the row is right, use --all-rows`;
    }
    if (isUnterminated !== true || allRows === true || cells.length >= Math.min(this.#width, this.#fewestCells))
      return undefined;
    return 'the file ends within this row; it may be incomplete. If the row is whole, use --all-rows';
  }

  /** Two quotes that are ordinary characters, such as for inches, join what is between them. */
  #refuseJoinedRows(line: Line): void {
    const { separator, quotes, header, columns } = this.#form;
    if (separator === null || quotes !== undefined) return;
    const { cells } = line.row;
    const joined = cells.filter((cell) => cell.includes(separator));
    const hasLines = joined.some((cell) => cell.includes('\n'));
    const isRecord = (text: string): boolean => {
      const parts = trimmed(text.split(separator));
      return parts.length === header.length && !parts.some((cell, at) => this.#doubts.isMisplaced(cell, at));
    };
    // Files with tabs often have no quoting, and their cells rarely have tabs.
    const isInDoubt =
      separator === '\t'
        ? hasLines || (joined.length > 0 && cells.length < this.#width)
        : hasLines && columns.some(({ hasData }) => hasData) && cells.join(separator).split('\n').every(isRecord);
    if (!isInDoubt) return;
    throw new UsageError(
      `Row ${quoted(line)} seems to have several cells or rows between two quotes. If that is one cell, use --quotes double. ` +
        'If the quotes of this file are ordinary characters, use --quotes none.',
    );
  }

  /** A line break in a cell without quotes leaves two short rows. Dumps of databases write a backslash before it. */
  #refuseBrokenRow(upper: Line, lower: Line): void {
    const [one, other] = [upper.cells.length, lower.cells.length];
    if (Math.min(one, other) >= this.#width) return;
    const beginsRecord = this.#form.columns[0]?.hasData === true && isData(lower.cells[0] ?? '');
    const isEscaped = this.#form.separator === '\t' && !beginsRecord && upper.cells.at(-1)?.endsWith('\\') === true;
    const fitTogether = other > 1 && one + other - 1 === this.#form.header.length;
    if (!isEscaped && !(fitTogether && this.#doubts.isMisplaced(lower.cells[0] ?? '', 0))) return;
    throw new UsageError(
      `Rows ${quoted(upper)} and ${quoted(lower)} look like one row with a line break in a cell. If they are, export the ` +
        'table as CSV with quotes. If each is a record, use --all-rows.',
    );
  }

  /** QuickBooks writes the heading and the sum of a group into a column without a name. The rows between get that name. */
  #beginsGroup([name = '', ...cells]: readonly string[]): boolean {
    if (!/\D/.test(name) || cells.some(Boolean) || this.#groups.length >= MAX_GROUP_DEPTH) return false;
    this.#groups.push(name);
    return true;
  }

  #endsGroup([name = '']: readonly string[]): boolean {
    const at = this.#groups.lastIndexOf(/^total (?:for )?(.+)/i.exec(name)?.[1] ?? '');
    if (at !== -1) this.#groups.length = at;
    return at !== -1;
  }
}

const MAX_GROUP_DEPTH = 20;

function otherHeader(row: Row): UsageError {
  const option = row.number <= SAMPLE_ROWS ? `, or use --header ${row.number} to leave out all rows above it` : '';
  return new UsageError(
    `Row ${quoted(row)} looks like another header, so the rows below it may have other columns. If it is one, put each ` +
      `table into a file of its own${option}. If it is a record, use --all-rows.`,
  );
}
