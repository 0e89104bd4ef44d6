// Divides CSV into rows, line by line, so that a stray quote costs no other row. csv-parse would reject the file or join rows.

export type CsvSyntax = {
  readonly delimiter: string;
  /** Cells may begin with spaces. */
  readonly hasSpaces: boolean;
  /** In front of a quote inside a quoted cell. */
  readonly escape: '"' | '\\';
  /** Databases write their tables without quotes, and a backslash before tabs and line breaks within cells. */
  readonly isDump?: boolean;
};

export type CsvRow = {
  readonly cells: readonly string[];
  /** Why the row cannot be read. */
  readonly fault?: string | undefined;
  /** The kind of the fault, if it is not `malformed-csv`. */
  readonly code?: 'unreadable-cell' | undefined;
};

/** A quoted cell with more lines has probably lost its closing quote. */
const MAX_LINES = 1_000;
const NOT_CLOSED = 'a " is not closed or not doubled; correct it';

type Split = { readonly cells: string[]; readonly isOpen: boolean; readonly hasStray: boolean };

/** Also what chats and databases write around a table, and the mark at the end of a file of DOS. */
export const isEmptyCell = (cell: string): boolean =>
  cell === '' || cell === '\u001a' || /^\s*(```\w*|:?--[-+]*:?|\(\d+ rows?( affected)?\))?\s*$/.test(cell);

/** Python writes two of them on Windows. */
function withoutReturn(line: string): string {
  let end = line.length;
  while (line[end - 1] === '\r') end--;
  return line.slice(0, end);
}

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', 0: '\0', b: '\b', Z: '\u001a' };

const cellsOfDump = (row: string): string[] =>
  Array.from(`\t${row}`.matchAll(/\t((?:[^\t\\]|\\[^])*)/g), ([, cell = '']) =>
    cell === '\\N' ? '' : cell.replace(/\\([^])/g, (_, character: string) => ESCAPED[character] ?? character),
  );

export class CsvRows {
  readonly #syntax: CsvSyntax;
  readonly #width: number;
  readonly #quoted: RegExp;
  readonly #open: RegExp;
  /** The first line of a row, and the lines that were read to find its end. */
  #lines: string[] = [];
  /** After a cell without an end, until a whole row: the lines can be the rest of its text. */
  #isLost = false;

  /** Rows have up to `width` cells. */
  constructor(syntax: CsvSyntax, width = Infinity) {
    const text = syntax.escape === '"' ? '[^"]*(?:""[^"]*)*' : '[^"\\\\]*(?:\\\\[^][^"\\\\]*)*';
    const delimiter = syntax.delimiter === '|' ? '\\|' : syntax.delimiter;
    this.#syntax = syntax;
    this.#width = width;
    this.#quoted = new RegExp(`"(${text})" *(?=${delimiter}|$)`, 'y');
    this.#open = new RegExp(`"${text}$`, 'y');
  }

  /** The rows that end with this line. */
  push(line: string): CsvRow[] {
    this.#lines.push(line);
    if (this.#syntax.isDump === true) return /^(?:[^\\]|\\[^])*$/.test(line) ? this.end() : [];
    // Only a quote can end an open cell.
    if (this.#lines.length > 1 && this.#lines.length < MAX_LINES && !line.includes('"')) return [];
    return this.#take(false);
  }

  /** The rows after the last line. */
  end(): CsvRow[] {
    if (this.#syntax.isDump === true) {
      const lines = this.#lines.splice(0);
      return lines.length === 0 ? [] : [{ cells: cellsOfDump(withoutReturn(lines.join('\n'))) }];
    }
    return this.#take(true);
  }

  #take(isEnd: boolean): CsvRow[] {
    const rows: CsvRow[] = [];
    while (this.#lines.length > 0) {
      const row = this.#next(isEnd);
      if (row === null) break;
      rows.push(row);
    }
    return rows;
  }

  /** Null if the row needs more lines. */
  #next(isEnd: boolean): CsvRow | null {
    const [first = '', second] = this.#lines;
    const alone = this.#split(first);
    if (!alone.isOpen) {
      const cells = withoutReturn(first).split(this.#syntax.delimiter);
      // Two names with a quote each, and not a cell with a tab.
      const isLiteral =
        this.#syntax.delimiter === '\t' && alone.cells.length < this.#width && cells.length === this.#width;
      return this.#whole(1, isLiteral ? cells : alone.cells);
    }
    for (let count = 2; count <= this.#lines.length; count++) {
      if (this.#lines[count - 1]?.includes('"') !== true) continue;
      const { cells, isOpen, hasStray } = this.#split(this.#lines.slice(0, count).join('\n'));
      if (isOpen) continue;
      // Cells of a spreadsheet contain no tabs.
      const hasTabs = this.#syntax.delimiter === '\t' && cells.some((cell) => cell.includes('\t'));
      if (!hasStray && !hasTabs && cells.length <= this.#width) return this.#whole(count, cells);
      return this.#literal(first, second);
    }
    return isEnd || this.#lines.length >= MAX_LINES ? this.#literal(first, second) : null;
  }

  /** A quote that nothing closes is a character like others, if the next line is a row of its own. */
  #literal(first: string, next: string | undefined): CsvRow {
    this.#lines.shift();
    const cells = withoutReturn(first).split(this.#syntax.delimiter);
    if (next?.split(this.#syntax.delimiter).length === cells.length) return { cells };
    this.#isLost = true;
    return { cells, fault: NOT_CLOSED };
  }

  #whole(lineCount: number, cells: string[]): CsvRow {
    this.#lines.splice(0, lineCount);
    if (this.#isLost && cells.length < this.#width) return { cells, fault: NOT_CLOSED };
    this.#isLost = false;
    return { cells };
  }

  #split(lines: string): Split {
    const text = withoutReturn(lines);
    const { delimiter, hasSpaces, escape } = this.#syntax;
    if (!text.includes('"')) {
      const cells = text.split(delimiter);
      return { cells: hasSpaces ? cells.map((cell) => cell.trimStart()) : cells, isOpen: false, hasStray: false };
    }
    const cells: string[] = [];
    let hasStray = false;
    for (let at = 0; ;) {
      if (hasSpaces) while (text[at] === ' ') at++;
      this.#quoted.lastIndex = at;
      const [whole, inner = ''] = this.#quoted.exec(text) ?? [];
      let end: number;
      if (whole !== undefined) {
        end = at + whole.length;
        cells.push(escape === '"' ? inner.replaceAll('""', '"') : inner.replace(/\\([^])/g, '$1'));
      } else {
        this.#open.lastIndex = at;
        if (this.#open.test(text)) return { cells, isOpen: true, hasStray };
        hasStray ||= text[at] === '"';
        end = text.indexOf(delimiter, at);
        if (end === -1) end = text.length;
        cells.push(text.slice(at, end));
      }
      if (end === text.length) return { cells, isOpen: false, hasStray };
      at = end + 1;
    }
  }
}
