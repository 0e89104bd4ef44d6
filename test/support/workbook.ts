// Writes Excel workbooks for tests.
import { strToU8, zipSync } from 'fflate';

const MAIN = 'xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"';
const RELATIONS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';

/** `value`: as the file has it. `format`: a pattern, or the number of a built-in one. `xml`: instead of the value. */
export type StoredCell = {
  readonly value?: string | number;
  readonly format?: string | number;
  readonly type?: string;
  readonly xml?: string;
};
export type TestCell = string | number | null | StoredCell;

export type TestSheet = {
  readonly name?: string;
  readonly rows: readonly (readonly TestCell[])[];
  readonly merged?: readonly string[];
  readonly isHidden?: boolean;
  readonly isChart?: boolean;
};

export type TestBook = {
  /** XML in the workbook's own part, such as its date system. */
  readonly settings?: string;
  /** Changes the XML of each part. */
  readonly edit?: (xml: string, path: string) => string;
};

const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');

export function workbook(sheets: readonly TestSheet[], { settings = '', edit = (xml) => xml }: TestBook = {}): Buffer {
  const texts: string[] = [];
  const formats: (string | number)[] = [0];
  const cellXml = (cell: TestCell, place: string): string => {
    if (cell === null) return '';
    if (typeof cell === 'string') return `<c r="${place}" t="s"><v>${texts.push(cell) - 1}</v></c>`;
    const stored: StoredCell = typeof cell === 'number' ? { value: cell } : cell;
    const { value, format = 0, type = 'n', xml = `<v>${value}</v>` } = stored;
    if (!formats.includes(format)) formats.push(format);
    return `<c r="${place}" s="${formats.indexOf(format)}" t="${type}">${xml}</c>`;
  };
  const parts: Record<string, string> = {};
  for (const [n, { rows, merged = [], isChart }] of sheets.entries()) {
    const data = rows.map((cells, row) => {
      const xml = cells.map((cell, column) => cellXml(cell, `${String.fromCharCode(65 + column)}${row + 1}`));
      return `<row r="${row + 1}">${xml.join('')}</row>`;
    });
    const merges = merged.map((range) => `<mergeCell ref="${range}"/>`).join('');
    parts[`xl/sheets/${n}.xml`] = isChart
      ? `<chartsheet ${MAIN}/>`
      : `<worksheet ${MAIN}><sheetData>${data.join('')}</sheetData><mergeCells>${merges}</mergeCells></worksheet>`;
  }
  const entries = sheets.map(
    ({ name = 'Sheet', isHidden }, n) => `<sheet name="${name}" ${isHidden ? 'state="hidden" ' : ''}r:id="r${n}"/>`,
  );
  const links = sheets.map(
    ({ isChart }, n) =>
      `<Relationship Id="r${n}" Type="${RELATIONS}/${isChart ? 'chart' : 'work'}sheet" Target="sheets/${n}.xml"/>`,
  );
  const patterns = formats.map((format, n) =>
    typeof format === 'string' ? `<numFmt numFmtId="${164 + n}" formatCode="${escaped(format)}"/>` : '',
  );
  const styles = formats.map((format, n) => `<xf numFmtId="${typeof format === 'string' ? 164 + n : format}"/>`);
  const shared = texts.map((text) => `<si><t xml:space="preserve">${escaped(text)}</t></si>`);
  Object.assign(parts, {
    'xl/workbook.xml': `<workbook ${MAIN} xmlns:r="${RELATIONS}">${settings}<sheets>${entries.join('')}</sheets></workbook>`,
    'xl/_rels/workbook.xml.rels': `<Relationships>${links.join('')}</Relationships>`,
    'xl/sharedStrings.xml': `<sst ${MAIN}>${shared.join('')}</sst>`,
    'xl/styles.xml':
      `<styleSheet ${MAIN}><numFmts>${patterns.join('')}</numFmts><cellStyleXfs><xf numFmtId="14"/></cellStyleXfs>` +
      `<cellXfs>${styles.join('')}</cellXfs></styleSheet>`,
  });
  return archive(Object.fromEntries(Object.entries(parts).map(([path, xml]) => [path, edit(xml, path)])));
}

export const archive = (files: Readonly<Record<string, string>>): Buffer =>
  Buffer.from(zipSync(Object.fromEntries(Object.entries(files).map(([path, text]) => [path, strToU8(text)]))));
