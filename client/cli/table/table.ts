// The shape of a table: its header, and what its columns usually have.
import { UsageError } from '../command.ts';
import { areMost, columnOf, firstRecords, isData, isValue, type Row } from './cells.ts';
import { findHeader } from './header.ts';

/** What the user has said about the rows. */
export type TableOptions = {
  /** The number of its row, from 1. */
  readonly header?: number | 'none' | undefined;
  /** How many rows at the end are left out. Empty ones do not count. */
  readonly footer?: number | undefined;
  /** No row is taken for a sum, a remark or another header. */
  readonly allRows?: boolean | undefined;
};

export type Column = {
  /** Most of its cells are numbers, dates or ids. */
  readonly hasData: boolean;
  /** Most of its cells are ids with letters, which the name of a column can resemble. */
  readonly hasCodes: boolean;
  /** Most records have a value in it. */
  readonly isFilled: boolean;
};

export type Table = Pick<TableOptions, 'footer' | 'allRows'> & {
  /** From 1, or 0 without a header. Rows above it are not imported. */
  readonly headerRow: number;
  /** The names as the file has them. */
  readonly headerCells: readonly string[];
  /** The names of the fields; empty for a column without a name. */
  readonly header: readonly string[];
  readonly columns: readonly Column[];
  /** Most rows have no more cells than the header, not even empty ones. */
  readonly isExact: boolean;
  /** What the first column has if it has no name: the numbers of the rows, a name for each row, or headings of groups. */
  readonly rowNames?: 'numbers' | 'each' | 'groups' | undefined;
};

/** From the first rows, and those below the header. Throws a `UsageError` if the header is in doubt. */
export function tableIn(rows: readonly Row[], { header: given, footer, allRows }: TableOptions): Table {
  const { number: headerRow, cells } = given === 'none' ? { number: 0, cells: [] } : headerIn(rows, given);
  const below = rows.filter(({ number }) => number > headerRow);
  const records = firstRecords(below);
  const width = Math.max(cells.length, ...records.map((row) => row.cells.length));
  const columns = Array.from({ length: width }, (_, at): Column => {
    const values = columnOf(records, at);
    const hasData = areMost(values, isData);
    return {
      hasData,
      hasCodes: hasData && !areMost(values, isValue),
      isFilled: areMost(records, (row) => Boolean(row.cells[at])),
    };
  });
  const rowNames = cells[0] === '' ? rowNamesIn(below, allRows) : undefined;
  if (given === undefined && rowNames !== undefined && rowNames !== 'numbers') refuseUnnamedIds(below, headerRow);
  const isExact = areMost(below, (row) => row.cells.length <= cells.length);
  return { headerRow, headerCells: cells, header: namesOf(cells), columns, isExact, rowNames, footer, allRows };
}

function headerIn(rows: readonly Row[], given: number | undefined): Row {
  if (given !== undefined) {
    const row = rows.find(({ number }) => number === given);
    if (row !== undefined) return row;
    throw new UsageError(`Row ${given} cannot be the header: it is empty, or not at the beginning of the file.`);
  }
  const found = findHeader(rows);
  if (found === null)
    throw new UsageError('The table has no header at its beginning. If it has none at all, use --header none.');
  if (found.doubt !== null) throw new UsageError(found.doubt);
  return found.row;
}

function rowNamesIn(below: readonly Row[], allRows = false): Table['rowNames'] {
  if (below.every(({ cells }) => cells[0] === '')) return undefined;
  // pandas counts from 0, and R from 1.
  const countsFrom = (first: number): boolean =>
    below.every(({ cells: [cell] }, n) => !cell || cell === `${first + n}`);
  if (countsFrom(0) || countsFrom(1)) return 'numbers';
  return !allRows && below.some(({ cells }) => cells[0] === '') ? 'groups' : 'each';
}

function refuseUnnamedIds(below: readonly Row[], headerRow: number): void {
  if (!below.some(({ cells: [cell = ''] }) => /^\d+$/.test(cell))) return;
  throw new UsageError(
    `The first column of the table has numbers and no name. If they are ids, --header ${headerRow} saves them as "column 1". ` +
      'If they only count rows, write the file without them (index=False in pandas, row.names=FALSE in R).',
  );
}

/** A second column with a name gets its number. */
function namesOf(cells: readonly string[]): string[] {
  const used = new Set<string>();
  const times = new Map<string, number>();
  return cells.map((name) => {
    if (name === '') return name;
    let unique = name;
    let n = times.get(name) ?? 1;
    while (used.has(unique)) unique = `${name} (${++n})`;
    times.set(name, n);
    used.add(unique);
    return unique;
  });
}
