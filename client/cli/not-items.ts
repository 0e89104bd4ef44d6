// Rejects what can only be imported by mistake, such as the error that a service returned instead of a file.
import { UsageError } from './command.ts';
import type { TextSample } from './text-encoding.ts';

const OTHER = [
  [/^BEGIN:V(CARD|CALENDAR)\b/, 'contacts or dates'],
  [/^(--.*\n|\s)*((CREATE|DROP) TABLE\b|-- (MySQL|MariaDB|PostgreSQL|phpMyAdmin))/i, 'commands for a database'],
] as const;

/** Throws a `UsageError` for text whose lines are no items. */
export function refuseOther(sample: string): void {
  const start = sample.slice(0, 1_000).trimStart();
  if (/^<(!doctype html|html|head|body)\b/i.test(start)) {
    throw new UsageError('This is a web page, perhaps the one to sign in. Download the file again.');
  }
  const other = OTHER.find(([pattern]) => pattern.test(start));
  if (other !== undefined) {
    throw new UsageError(`These are ${other[1]}. Export them as CSV. To save the lines as texts, use --format text.`);
  }
  const [, name = ''] = /^<(?:\?xml\b|!--|([a-z_][\w:.-]*)[\s>/])/i.exec(start) ?? [null, null];
  if (name === null || (name !== '' && !sample.includes(`</${name}>`) && sample.includes('\n<'))) return;
  throw new UsageError('This is XML. Convert it to JSON or CSV. To save its lines as texts, use --format text.');
}

const ABOUT_ERROR =
  /^(error\w*|message|code|status(_?code)?|detail|title|type|instance|success|ok|data|extensions|path|timestamp|documentation_url|(request|trace)_?id)$/i;

/** Whether a service returned this instead of data. */
function isError(value: unknown, depth = 0): boolean {
  if (!isObject(value) || depth > 2) return false;
  if (Array.isArray(value)) return value.length === 1 && isError(value[0], depth + 1);
  const fields = Object.entries(value).filter(([, field]) => field !== null);
  return (
    fields.every(([name, field]) => ABOUT_ERROR.test(name) && (name !== 'data' || isError(field, depth + 1))) &&
    fields.some(([name, field]) => /^error|^data$/i.test(name) || (/^status/i.test(name) && Number(field) >= 400))
  );
}

/** Throws a `UsageError` for one document that is an error, or a table in another notation. */
export function refuseAnswer({ sample, isWhole }: TextSample, isDownload: boolean): void {
  if (isDownload && isWhole && isError(parse(sample))) {
    throw new UsageError(
      `The file has an error instead of data: ${sample.trim().slice(0, 200)} To save it as it is, use --format json.`,
    );
  }
  if (/^\s*\{\s*"(index|create|update|delete)"\s*:\s*\{\s*("_(id|index|type)"[^\n]*)?\}\s*\}\s*\n/.test(sample)) {
    throw new UsageError(
      'Every other line is a command for Elasticsearch. Remove them (awk "NR % 2 == 0"). To save all lines, use --format json.',
    );
  }
  if (/^\s*\[\s*\{"type":"header",[^\n]*phpmyadmin/i.test(sample)) {
    throw new UsageError('phpMyAdmin puts all rows into one object. Export the table as CSV.');
  }
}

export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

export function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
