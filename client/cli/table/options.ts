// Reads the options of an import that say the shape of a table.
import { textOf, UsageError, type Values } from '../command.ts';
import { type CsvOptions, SEPARATORS } from '../csv-form.ts';
import { QUOTES } from '../csv-rows.ts';
import { KEY_AS, type KeyAs } from './contents.ts';
import { MAX_FOOTER_ROWS } from './records.ts';

/** Throws a `UsageError`. */
export function tableOptionsIn(values: Values): CsvOptions & { readonly keyAs: KeyAs | undefined } {
  const [separator, header, footer] = ['separator', 'header', 'footer'].map((name) => textOf(values, name));
  if (header !== undefined && !/^(none|[1-9]\d{0,7})$/.test(header))
    throw new UsageError(`--header must be the number of a row, from 1, or none, not "${header}".`);
  if (footer !== undefined && !(/^\d+$/.test(footer) && Number(footer) <= MAX_FOOTER_ROWS))
    throw new UsageError(`--footer must be a number of rows up to ${MAX_FOOTER_ROWS}, not "${footer}".`);
  return {
    separator: separator === undefined ? undefined : separatorOf(separator),
    quotes: oneOf(values, 'quotes', QUOTES),
    header: header === undefined || header === 'none' ? header : Number(header),
    footer: footer === undefined ? undefined : Number(footer),
    allRows: values['all-rows'] === true || undefined,
    keyAs: oneOf(values, 'key-as', KEY_AS),
  };
}

function separatorOf(given: string): string | null {
  if (given === 'none') return null;
  const separator = SEPARATORS.find(([, name]) => name === given)?.[0] ?? given.replace('\\t', '\t');
  if (/^[^"\r\n\p{L}\p{N}]{1,4}$/u.test(separator)) return separator;
  throw new UsageError(`--separator must be comma, semicolon, tab, bar, none, or a sign such as ^, not "${given}".`);
}

function oneOf<T extends string>(values: Values, name: string, allowed: readonly T[]): T | undefined {
  const given = textOf(values, name);
  const found = allowed.find((one) => one === given);
  if (given === undefined || found !== undefined) return found;
  throw new UsageError(`--${name} must be one of ${allowed.join(', ')}, not "${given}".`);
}
