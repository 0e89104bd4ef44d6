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
function isError(value: unknown): boolean {
  if (!isObject(value)) return false;
  if (Array.isArray(value)) return value.length === 1 && isError(value[0]);
  const members = Object.entries(value).filter(([, member]) => member !== null);
  return (
    members.every(([name, member]) => ABOUT_ERROR.test(name) && (name !== 'data' || isError(member))) &&
    members.some(([name, member]) => /^error|^data$/i.test(name) || (/^status/i.test(name) && Number(member) >= 400))
  );
}

/** Throws a `UsageError` for one document that is an error, or a table in another notation. */
export function refuseAnswer({ sample, isWhole }: TextSample, isDownload: boolean): void {
  if (isDownload && isWhole && isError(parse(sample))) {
    throw new UsageError(
      `The file has an error instead of data: ${sample.trim().slice(0, 200)} To save it as it is, use --format json.`,
    );
  }
  if (/^\s*\{\s*"[^"]*"\s*:\s*\{\s*"0"\s*:/.test(sample)) {
    throw new UsageError('The file has columns instead of objects. Write it with orient="records" in pandas.');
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

/** Members beside a list that say something about the list. */
const ABOUT_LIST =
  /^(@|_(?!embedded)|odata|schema$|done$|timed_out$|max_score$|object$|kind$|etag$|url$|href$|links?$|meta(data)?$|pag(e|ing|ination|es|e_?info|e_?size)$|per_?page$|limit$|offset$|(total|count|size)|has_?more$|next|prev|first$|last$|cursor|self$|status$|success$|ok$|error|message|version$|time(stamp)?$|took$|request)/i;

/** Throws a `UsageError` for documents that only wrap a list, as shops return it. */
export function refuseWrapper({ sample }: TextSample, lines: readonly string[]): void {
  if (!sample.trimStart().startsWith('{')) return;
  const isOnLines = isObject(parse(lines[0] ?? ''));
  // Several objects with a list of numbers or texts each are rather items.
  if (lines.length > 1 && isOnLines && !/\[\s*\{/.test(sample)) return;
  const [pointer = null, ...others] = new Set(isOnLines ? lines.map(wrappedList) : [wrappedList(sample)]);
  if (pointer === null || others.length > 0) return;
  throw new UsageError(
    `The file has a list within an object. --items ${pointer} imports the elements of the list, --items "" the whole object.`,
  );
}

/** The pointer of the first list, if the first document has only lists. The sample may be cut. */
function wrappedList(sample: string): string | null {
  // GeoJSON
  if (/^\s*\{\s*"type"\s*:\s*"FeatureCollection"/.test(sample)) return '/features';
  const path: string[] = [];
  let found: string | null = null;
  let name = '';
  let skipped = 0;
  for (const [token, , isName] of sample.matchAll(/("[^"\\]*(?:\\[^][^"\\]*)*")(\s*:)?|[{}[\]]|[^\s"{}[\],:]+/g)) {
    if (skipped > 0) {
      if (/^[{[]$/.test(token)) skipped++;
      else if (/^[}\]]$/.test(token)) skipped--;
    } else if (isName !== undefined) {
      name = JSON.parse(token.slice(0, token.lastIndexOf('"') + 1)) as string;
    } else if (token === '{') {
      if (ABOUT_LIST.test(name)) skipped = 1;
      else path.push(name);
    } else if (token === '}') {
      path.pop();
      if (path.length === 0) break;
    } else if (token === '[') {
      skipped = 1;
      if (ABOUT_LIST.test(name)) continue;
      found ??= [...path.slice(1), name].map((step) => `/${step.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('');
    } else if (!ABOUT_LIST.test(name)) {
      return null;
    }
  }
  return found;
}

export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

export function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
