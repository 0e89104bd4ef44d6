// Reads files as `items import` does, without a service.
import { expect } from 'vitest';
import type { CsvOptions } from '../../client/cli/csv-form.ts';
import type { KeyAs } from '../../client/cli/table/contents.ts';
import type { EqualRows } from '../../client/cli/equal-rows.ts';
import { describeForm, findForm, type Format } from '../../client/cli/import-form.ts';
import { importLines } from '../../client/cli/import-lines.ts';
import { openText } from '../../client/cli/import-source.ts';

export type Options = CsvOptions & {
  readonly keyAs?: KeyAs;
  readonly format?: Format;
  readonly encoding?: string;
  readonly dedupKey?: readonly string[];
  readonly named?: 'csv' | 'json';
  readonly items?: string;
  readonly isFile?: boolean;
  readonly sheet?: string;
  readonly asShown?: boolean;
  readonly chunkBytes?: number;
  readonly equalRows?: EqualRows;
};

async function* inChunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** The detected format, and for each line the content or the error. */
export async function read(
  bytes: Uint8Array | string,
  options: Options = {},
): Promise<{ form: string; sent: string[] }> {
  const { dedupKey = [], chunkBytes = 1_000, ...hints } = options;
  const source = await openText(inChunks(Buffer.from(bytes), chunkBytes), { ...options, table: options });
  const form = findForm(source, hints);
  const sent: string[] = [];
  for await (const { bytes: body, tag } of importLines(source.chunks, form, { ...options, dedupKey })) {
    if (body !== null) sent.push(Buffer.from(body).toString());
    else if (tag.failure !== null) sent.push(`line ${tag.line}: ${tag.failure.code}`);
  }
  return { form: [source.encodedAs, describeForm(form)].filter(Boolean).join(', '), sent };
}

/** The rows of a table, with the reason for a failed one, and the notes about a workbook. */
export async function readRows(
  bytes: Uint8Array,
  options: Options = {},
): Promise<{ rows: (Record<string, string> | string)[]; notes: string }> {
  const source = await openText(inChunks(bytes, 1_000), { ...options, table: options });
  const rows: (Record<string, string> | string)[] = [];
  for await (const { bytes: body, tag } of importLines(source.chunks, findForm(source, options))) {
    if (body !== null)
      rows.push((JSON.parse(Buffer.from(body).toString()) as { content: Record<string, string> }).content);
    else if (tag.failure !== null) rows.push(`line ${tag.line}: ${tag.failure.detail}`);
  }
  return { rows, notes: source.table?.notes.join('\n') ?? '' };
}

export const contents = (...values: unknown[]): string[] => values.map((content) => JSON.stringify({ content }));
export const utf16 = (text: string): Buffer => Buffer.from(`\u{feff}${text}`, 'utf16le');

/** Expects this format and these lines, however the bytes arrive. */
export async function expectRead(
  bytes: Uint8Array | string,
  form: RegExp,
  sent: readonly string[],
  options?: Options,
): Promise<void> {
  // Single bytes take too long for a long text.
  for (const chunkBytes of bytes.length > 100_000 ? [1_000] : [1, 1_000]) {
    const seen = await read(bytes, { ...options, chunkBytes });
    expect(seen.form).toMatch(form);
    expect(seen.sent).toEqual(sent);
  }
}
