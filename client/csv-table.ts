// Items as CSV, for the command and the console: a row for each item, and a column for each field. The header comes first and
// needs all items, so each item is given twice, to `addColumnsOf` and then to `rowsOf`. Only the columns stay in memory.
import { stringify } from 'csv-stringify/browser/esm/sync';
import { fieldsOf } from './json-parts.ts';

/** The service writes the first two, and no spreadsheet changes them. */
const FIRST_COLUMNS = ['id', 'createdAt', 'source', 'dedupKey'];
const TRUSTED_COLUMNS = 2;
/** The fields without a column of their own, as a JSON object. */
const REST_COLUMN = 'otherFields';
/** LibreOffice up to 7.3 shows 1,024. */
const MAX_COLUMNS = 1_000;
const MAX_NAME_LENGTH = 200;
/** A deeper object stays JSON, because each level reads its text again. */
const MAX_LEVELS = 8;
/** A cell of Excel holds 32,767 characters. */
const MAX_CELL_LENGTH = 32_000;

/** Also a text that begins with the mark itself, so that a program can always remove the first one. */
const FORMULA = /^(?:['\t\r\n]|\s*[=+\-@＝＋－＠])/;
/**
 * Where the semicolon is the separator, as in much of Europe, a spreadsheet ignores our quotes, and begins a cell after each
 * semicolon and line break. A dash there is mostly that of a list, so it counts only before a call.
 */
const INNER_FORMULA = /[;\r\n](?=[ \t"']*(?:=|[+@-][^;\r\n]*(?:\w\(|\|)))/g;
const CONSTANT = /^\s*(?:true|false|#[a-z/\d]+[!?]|#n\/a)\s*$/i;
const WORDS_IN_NUMBERS = /(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}|[ap]m?|e/gi;
const NO_PART_OF_NUMBER = /[^\p{Nd}\p{Sc}\s.,:/%()'’+-]/u;
/** From 12 digits on, a spreadsheet shows 1.23457E+11, and it rounds after 15. */
const SHORT_INTEGER = /^(?:0|[1-9]\d{0,10})$/;
const SHORT_NUMBER = /^-?(?=.{1,16}$)(?:0|[1-9]\d{0,10})(?:\.\d+)?$/;

/** Such as `007`, `1E5`, `1-2` and `MARCH1`. */
const looksLikeNumberOrDate = (text: string): boolean =>
  /\p{Nd}/u.test(text) && !NO_PART_OF_NUMBER.test(text.replaceAll(WORDS_IN_NUMBERS, ''));

/** Quotes do not keep a spreadsheet from running or converting a cell. An apostrophe before it does. */
function asText(given: string): string {
  // LibreOffice removes NUL characters before it reads a cell, which could uncover a formula.
  const text = given.replaceAll('\0', '␀');
  const isMarked =
    FORMULA.test(text) || CONSTANT.test(text) || (looksLikeNumberOrDate(text) && !SHORT_INTEGER.test(text));
  return (isMarked ? "'" : '') + text.replaceAll(INNER_FORMULA, "$&'");
}

type Field = readonly [name: string, json: string];

function addFields(fields: Field[], json: string, prefix: string, level: number): Field[] {
  for (const [key, value] of fieldsOf(json)) {
    const name = prefix + key;
    if (level < MAX_LEVELS && name.length < MAX_NAME_LENGTH && /^\{\s*"/.test(value))
      addFields(fields, value, `${name}.`, level + 1);
    else fields.push([name, value]);
  }
  return fields;
}

/** Some spreadsheets also split at a semicolon, a tab or a space, unless the cell is quoted. */
const csvOf = (rows: (string | null)[][], bom = false): string =>
  stringify(rows, { bom, record_delimiter: '\r\n', quoted_match: /[;\s]/ });

/** An item is the text of its JSON, because parsing would round long numbers. */
export class CsvTable {
  /** How many cells were too long for a spreadsheet. */
  cutCells = 0;
  readonly #columns = new Map(FIRST_COLUMNS.map((name, at) => [name, at]));
  #hasRest = false;

  addColumnsOf(item: string): void {
    const fields = addFields([], item, '', 1);
    for (const [name] of fields) {
      const fits = this.#columns.size < MAX_COLUMNS && name.length <= MAX_NAME_LENGTH;
      // A name can be a part of a long text, which it would keep in memory.
      if (fits && !this.#columns.has(name)) this.#columns.set(structuredClone(name), this.#columns.size);
    }
    this.#hasRest ||= this.#place(fields).rest.length > 0;
  }

  /** With a byte order mark, without which Excel does not read UTF-8. */
  get header(): string {
    return csvOf([[...this.#columns.keys(), ...(this.#hasRest ? [REST_COLUMN] : [])].map(asText)], true);
  }

  rowsOf(items: readonly string[]): string {
    return csvOf(items.map((item) => this.#rowOf(item)));
  }

  #rowOf(item: string): (string | null)[] {
    const { placed, rest } = this.#place(addFields([], item, '', 1));
    const row = Array<string | null>(this.#columns.size + Number(this.#hasRest)).fill(null);
    for (const [at, json] of placed) row[at] = at < TRUSTED_COLUMNS ? (JSON.parse(json) as string) : this.#cellOf(json);
    if (rest.length > 0)
      row[this.#columns.size] = this.#cellOf(
        `{${rest.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join()}}`,
      );
    return row;
  }

  /** Two fields can have one name, such as `{"a.b": 1, "a": {"b": 2}}`. */
  #place(fields: readonly Field[]) {
    const placed = new Map<number, string>();
    const rest: Field[] = [];
    for (const field of fields) {
      const at = this.#columns.get(field[0]);
      if (at === undefined || placed.has(at)) rest.push(field);
      else placed.set(at, field[1]);
    }
    return { placed, rest };
  }

  #cellOf(json: string): string | null {
    if (json === 'null') return null;
    if (json === 'true' || json === 'false' || SHORT_NUMBER.test(json)) return json;
    const text = json.startsWith('"') ? (JSON.parse(json) as string) : json;
    const cell = asText(text.slice(0, MAX_CELL_LENGTH + 1));
    if (cell.length <= MAX_CELL_LENGTH) return cell;
    this.cutCells++;
    return `${cell.slice(0, MAX_CELL_LENGTH)}… (cut, of ${text.length} characters)`;
  }
}

export const cutCellsText = (count: number): string =>
  `Cells that were cut at ${MAX_CELL_LENGTH.toLocaleString('en')} characters, because a spreadsheet takes no more: ${count}. NDJSON has them whole.`;
