// The field `where` as the rows of a form, and back.
import type { EntryDefinition } from '../../../client/index.ts';
import { isObject, listIn, mayBeThousands, oneOrListIn, parsed, textOf } from './draft.ts';

/** `json` is for all that the others cannot express. */
export const TESTS = {
  is: 'is',
  not: 'is not',
  prefix: 'begins with',
  contains: 'contains',
  exists: 'exists',
  missing: 'is missing',
  gt: 'is over',
  gte: 'is at least',
  lt: 'is under',
  lte: 'is at most',
  json: 'meets this JSON',
};
export type Test = keyof typeof TESTS;
export type Row = { readonly fieldPath: string; readonly test: Test; readonly text: string };

export const needsValue = ({ test }: Row): boolean => test !== 'exists' && test !== 'missing';

/** Whether a text with commas gives exactly these values back. */
const isPlain = (value: unknown): boolean =>
  [value].flat().every((one) => typeof one !== 'object' && listIn(textOf(one))[0] === textOf(one));

export function rowsOf(where: unknown): Row[] {
  return Object.entries(isObject(where) ? where : {}).flatMap(([fieldPath, wanted]): Row[] => {
    if (isPlain(wanted)) return [{ fieldPath, test: 'is', text: textOf(wanted) }];
    const rows = Object.entries(isObject(wanted) ? wanted : {}).map(([test, value]): Row | null => {
      if (test === 'exists' && typeof value === 'boolean')
        return { fieldPath, test: value ? test : 'missing', text: '' };
      const isKnown = ['not', 'prefix', 'contains', 'gt', 'gte', 'lt', 'lte'].includes(test) && isPlain(value);
      return isKnown ? { fieldPath, test: test as Test, text: textOf(value) } : null;
    });
    const isExpressible = rows.length > 0 && rows.every((row) => row !== null);
    return isExpressible ? rows : [{ fieldPath, test: 'json', text: JSON.stringify(wanted) }];
  });
}

/** The words that name a value outside the body. */
const WORDS: ReadonlySet<string> = new Set(['path', 'versionOf', 'versionNumber']);

export const fieldPathOf = (typed: string): string => (WORDS.has(typed.trim()) ? typed.trim() : pointerOf(typed));

/** People write `type`, `data.object.amount` or `$.lines[0].sku` for a JSON pointer. Any other text stays as it is. */
function pointerOf(typed: string): string {
  const text = typed.trim();
  if (text === '' || /[/:]/.test(text)) return text;
  const steps = text
    .replace(/^\$(?=[.[])/, '')
    .replaceAll(/\[(\d+|\*)\]/g, '.$1')
    .replace(/^\./, '')
    .split('.');
  return `/${steps.map((step) => step.replaceAll('~', '~0')).join('/')}`;
}

/** As in `X-Event-Id` and `Idempotency-Key`. Fields of a body are hardly ever written so. */
const LIKE_HEADER = /^(?:[xX](?:-\w+)+|[A-Z]\w*(?:-\w+)+)$/;

/** The same for a part of `dedupKey`. */
export function keyPartOf(typed: string): string {
  if (LIKE_HEADER.test(typed)) return `header:${typed.toLowerCase()}`;
  const fieldPath = ['body', 'delivery', 'path'].includes(typed) ? typed : pointerOf(typed);
  return fieldPath.startsWith('/') ? `body:${fieldPath}` : fieldPath;
}

function wantedBy({ test, text }: Row): unknown {
  if (test === 'json') return parsed(text);
  if (test === 'is') return oneOrListIn(text);
  if (test === 'exists' || test === 'missing') return { exists: test === 'exists' };
  return { [test]: ['not', 'prefix', 'contains'].includes(test) ? oneOrListIn(text) : text.trim() };
}

/** A number that could be read in two ways. Null for all other values. */
function doubtAbout({ test, text }: Row): string | null {
  const typed = text.trim();
  if (['is', 'not'].includes(test) && /^-?\d+,\d+(?:\.\d+)?$/.test(typed))
    return 'For one number, write it like 1234.5. For two values, put a space after the comma.';
  // A stored limit such as 1.125 must stay editable, and has no zero at its end.
  if (['gt', 'gte', 'lt', 'lte'].includes(test) && mayBeThousands(typed) && typed.endsWith('0'))
    return `Write ${typed.replace('.', '')} or ${Number(typed)}, whichever you mean.`;
  return null;
}

/**
 * `mistakes` has a sentence for each row that is left out, and an empty text for the others. A condition of `before` whose
 * rows are the same stays as it is written.
 */
export function whereOf(rows: readonly Row[], before?: unknown): { where: EntryDefinition; mistakes: string[] } {
  const where = new Map<string, unknown>();
  const mistakes = rows.map((row) => {
    const fieldPath = fieldPathOf(row.fieldPath);
    if (fieldPath === '' || (needsValue(row) && listIn(row.text).length === 0))
      return 'Complete this condition, or remove it.';
    const doubt = doubtAbout(row);
    if (doubt !== null) return doubt;
    let wanted: unknown;
    try {
      wanted = wantedBy(row);
    } catch {
      return 'This is not valid JSON.';
    }
    const earlier = where.get(fieldPath);
    if (earlier === undefined) where.set(fieldPath, wanted);
    else if (isObject(earlier) && isObject(wanted) && !Object.keys(wanted).some((name) => name in earlier))
      where.set(fieldPath, { ...earlier, ...wanted });
    else return `${fieldPath} has a condition already. Put all its values into one, with commas between them.`;
    return '';
  });
  for (const [fieldPath, wanted] of Object.entries(isObject(before) ? before : {})) {
    const own = rows.filter((row) => row.fieldPath === fieldPath);
    if (JSON.stringify(own) === JSON.stringify(rowsOf({ [fieldPath]: wanted }))) where.set(fieldPath, wanted);
  }
  return { where: Object.fromEntries(where), mistakes };
}

const MAX_PATHS = 200;
const MAX_DEPTH = 5;

/** The field paths of an event that have a value, the upper ones first. */
export function fieldPathsIn(content: unknown, headers: Readonly<Record<string, string>> = {}): string[] {
  const fieldPaths = new Set(Object.keys(headers).map((name) => `header:${name}`));
  let level: (readonly [string, unknown])[] = [['', content]];
  for (let depth = 0; depth <= MAX_DEPTH; depth++) {
    level = level.slice(0, MAX_PATHS).flatMap(([fieldPath, value]): (readonly [string, unknown])[] => {
      if (Array.isArray(value)) return value.length === 0 ? [] : [[`${fieldPath}/*`, value[0]]];
      if (isObject(value))
        return Object.entries(value).map(([name, inner]) => [
          `${fieldPath}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`,
          inner,
        ]);
      if (fieldPath !== '' && value !== null) fieldPaths.add(fieldPath);
      return [];
    });
  }
  return [...fieldPaths].slice(0, MAX_PATHS);
}
