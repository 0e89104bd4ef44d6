// What all sheets of a workbook share: their list, texts, number formats and the date system.
import { UsageError } from '../command.ts';
import { checkLimit, limited } from './limits.ts';
import { builtInPattern, NumberFormat } from './number-format.ts';
import { isOn, Parts, wordOf } from './parts.ts';

export type SheetEntry = {
  readonly name: string;
  /** Null for a tab without cells, such as a chart. */
  readonly path: string | null;
  readonly isHidden: boolean;
  /** The workbook names it, but does not say where it is. */
  readonly isLost: boolean;
};

/** `1900`: Excel's, with a 29 February 1900. `1899`: the same from March 1900 on, without that day. */
export type DateSystem = '1899' | '1900' | '1904';

export type Book = {
  readonly parts: Parts;
  readonly sheets: readonly SheetEntry[];
  readonly texts: readonly string[];
  /** By the number of a cell's style. */
  readonly formats: readonly NumberFormat[];
  readonly dateSystem: DateSystem;
  /** The writer asks the spreadsheet to calculate all formulas, so their stored results may be placeholders. */
  readonly needsCalculation: boolean;
};

/** Throws a `UsageError` for another kind of ZIP archive. */
export async function openBook(file: Uint8Array): Promise<Book> {
  const parts = await Parts.open(file);
  const path = await workbookPath(parts);
  const links = await parts.linksOf(path);
  const sheets: SheetEntry[] = [];
  let date1904: string | undefined;
  let isOfLibreOffice = false;
  let needsCalculation = false;
  await parts.readList(path, {
    open(tag, attributes) {
      if (tag === 'workbookPr') date1904 ??= attributes()['date1904'];
      if (tag === 'fileVersion') isOfLibreOffice = attributes()['appName'] === 'Calc';
      if (tag === 'calcPr') needsCalculation = isOn(attributes()['fullCalcOnLoad']);
      if (tag !== 'sheet') return;
      checkLimit('sheets', sheets.length + 1);
      const { name = '', id, state } = attributes();
      const link = links.find((one) => one.id === id);
      sheets.push({
        name: unescaped(name),
        path: link?.type === 'worksheet' ? link.path : null,
        // Writers have many words for the ordinary state, such as `show`.
        isHidden: ['hidden', 'veryhidden'].includes(wordOf(state)),
        isLost: link === undefined,
      });
    },
  });
  const pathOf = (type: string): string => links.find((link) => link.type === wordOf(type))?.path ?? `xl/${type}.xml`;
  return {
    parts,
    sheets,
    texts: await sharedTexts(parts, pathOf('sharedStrings')),
    formats: await cellFormats(parts, pathOf('styles')),
    dateSystem: isOn(date1904) ? '1904' : isOfLibreOffice ? '1899' : '1900',
    needsCalculation,
  };
}

async function workbookPath(parts: Parts): Promise<string> {
  const path = (await parts.linksOf('')).find(({ type }) => type === 'officedocument')?.path ?? 'xl/workbook.xml';
  const cure = 'Save it as .xlsx, or as "CSV UTF-8".';
  if (path.endsWith('.bin')) throw new UsageError(`This is a binary Excel workbook (.xlsb). ${cure}`);
  if (parts.has(path) && !/^(word|ppt)\//.test(path)) return path;
  if (parts.has('content.xml')) throw new UsageError(`This is an OpenDocument file (.ods). ${cure}`);
  if (parts.has('Index/Document.iwa')) throw new UsageError(`This is a file of Apple Numbers. ${cure}`);
  throw new UsageError('This is a ZIP archive and no Excel workbook. Unpack it, or save the table as "CSV UTF-8".');
}

/** Workbooks write characters that XML forbids like `_x000D_`. */
export const unescaped = (text: string): string =>
  text.includes('_x')
    ? text.replaceAll(/_x([\dA-Fa-f]{4})_/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
    : text;

/** A copy. V8 keeps a long text in memory as long as any slice of it, and here that would be all the XML. */
export const detached = (text: string): string => ` ${text}`.slice(1);

/** Joins the pieces of a text with several fonts. Leaves out the reading aids (`rPh`) of Japanese text. */
export class RichText {
  #text = '';
  #isInText = false;
  #isInReadingAid = false;

  open(tag: string): void {
    if (tag === 'rPh') this.#isInReadingAid = true;
    this.#isInText = tag === 't' && !this.#isInReadingAid;
  }

  close(tag: string): void {
    if (tag === 'rPh') this.#isInReadingAid = false;
    this.#isInText = false;
  }

  add(text: string): void {
    if (this.#isInText) checkLimit('cellLength', (this.#text += text).length);
  }

  /** The text since the last call. */
  take(): string {
    const text = detached(unescaped(this.#text));
    this.#text = '';
    return text;
  }
}

async function sharedTexts(parts: Parts, path: string): Promise<string[]> {
  const texts: string[] = [];
  if (!parts.has(path)) return texts;
  const rich = new RichText();
  const addCharacters = limited('characters');
  checkLimit('sharedTextBytes', parts.sizeOf(path));
  await parts.checkSize(path, ['si'], 'sharedTexts');
  await parts.read(path, {
    open: (tag) => rich.open(tag),
    text: (text) => rich.add(text),
    close(tag) {
      rich.close(tag);
      if (tag !== 'si') return;
      const text = rich.take();
      addCharacters(text.length);
      checkLimit('sharedTexts', texts.push(text));
    },
  });
  return texts;
}

async function cellFormats(parts: Parts, path: string): Promise<NumberFormat[]> {
  if (!parts.has(path)) return [];
  const patterns = new Map<number, string>();
  const ids: number[] = [];
  // Other lists, such as that of conditional formats, have elements with the same names.
  let list = '';
  await parts.readList(path, {
    open(tag, attributes) {
      if (tag === 'numFmts' || tag === 'cellXfs') list = tag;
      if (list === '') return;
      const { numFmtId = '0', formatCode = '' } = attributes();
      if (tag === 'numFmt') patterns.set(Number(numFmtId), formatCode);
      if (tag === 'xf') ids.push(Number(numFmtId));
    },
    close(tag) {
      if (tag === list) list = '';
    },
  });
  const formats = new Map<string, NumberFormat>();
  return ids.map((id) => {
    const pattern = patterns.get(id) ?? builtInPattern(id);
    checkLimit('formatLength', pattern.length);
    const format = formats.get(pattern) ?? new NumberFormat(pattern);
    checkLimit('numberFormats', formats.set(pattern, format).size);
    return format;
  });
}
