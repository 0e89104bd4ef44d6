// Says what is wrong with a field of a file, and how to correct it.
import { z } from 'zod';
import { isLongNumber } from './json-syntax.ts';

const KINDS: Readonly<Record<string, string>> = {
  string: 'a text in double quotes',
  number: 'a number, without quotes',
  int: 'a whole number',
  boolean: 'true or false, without quotes',
  array: 'a list in [ ]',
  object: 'an object in { }',
  record: 'an object in { }',
};

/** Of one object. Each is compared with all known names. */
const MAX_UNKNOWN_FIELDS = 20;

/** For zod's option `error`. A schema's own message comes first. There is a line for each unknown field. */
export function messageOf(issue: z.core.$ZodRawIssue): string | undefined {
  switch (issue.code) {
    case 'unrecognized_keys':
      return issue.keys
        .slice(0, MAX_UNKNOWN_FIELDS)
        .map((name) => unknownField(name, fieldsOf(issue.inst)))
        .join('\n');
    case 'invalid_type':
      if (issue.expected === 'number' && typeof issue.input === 'string' && isLongNumber(issue.input))
        return 'has too many digits';
      return `${issue.input === undefined ? 'is missing; it ' : ''}must be ${KINDS[issue.expected] ?? issue.expected}`;
    case 'invalid_value':
      return `${issue.input === undefined ? 'is missing; it ' : ''}must be ${issue.values.join(' or ')}`;
    case 'too_small':
      if (issue.origin === 'array' || issue.origin === 'string') return 'must not be empty';
      return `must be at least ${issue.minimum}`;
    case 'too_big':
      if (issue.origin === 'array') return `can have at most ${issue.maximum} entries`;
      return issue.origin === 'string'
        ? `can have at most ${issue.maximum} characters`
        : `must be at most ${issue.maximum}`;
    default:
      return undefined;
  }
}

/** The fields of an object, without those that only our own code can add. */
export function fieldsOf(schema: unknown): string[] {
  if (!(schema instanceof z.ZodObject)) return [];
  return Object.entries(schema.shape as Record<string, z.ZodType>).flatMap(([name, field]) =>
    field instanceof z.ZodOptional && field.unwrap() instanceof z.ZodCustom ? [] : [name],
  );
}

function unknownField(name: string, known: readonly string[]): string {
  const meant = nearest(name, known);
  const cure = meant === undefined ? `remove it, or use one of ${known.join(', ')}` : `did you mean "${meant}"?`;
  return `has the unknown field ${JSON.stringify(name.slice(0, 64))}; ${cure}`;
}

const MAX_TYPING_ERRORS = 2;
const simplified = (name: string): string => name.toLowerCase().replaceAll(/[-_\s]/g, '');

/** The known name that this one is a misspelling or the beginning of. */
export function nearest(name: string, known: Iterable<string>): string | undefined {
  const typed = simplified(name.slice(0, 64));
  const limit = Math.min(MAX_TYPING_ERRORS, Math.floor(typed.length / 3));
  const ranked = Array.from(known, (one) => ({ one, errors: typingErrors(typed, simplified(one)) }));
  const [best] = ranked.filter(({ errors }) => errors <= limit).toSorted((a, b) => a.errors - b.errors);
  return (best ?? ranked.find(({ one }) => typed.length > 3 && simplified(one).startsWith(typed)))?.one;
}

/** The Levenshtein distance. */
function typingErrors(a: string, b: string): number {
  let above = Array.from({ length: b.length + 1 }, (_, n) => n);
  for (let i = 0; i < a.length; i++) {
    const row = [i + 1];
    for (let j = 0; j < b.length; j++)
      row.push(Math.min(row[j]! + 1, above[j + 1]! + 1, above[j]! + Number(a[i] !== b[j])));
    above = row;
  }
  return above[b.length]!;
}
