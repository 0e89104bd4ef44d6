// Reads the JSON of a request in steps, and only as far as somebody asks. The bytes must be valid UTF-8.
import { checkJsonSteps, type Outline, skipSpace } from '../../../model/body/json-check.ts';
import type { Steps } from '../../../lib/slices.ts';
import { isBlank, notJson } from './malformed.ts';
import { ProblemError } from '../response/problems.ts';

export type SentJson = Outline & { readonly bytes: Buffer };
export type Field = readonly [name: string, value: Buffer];

/** Finds the first `maxParts` fields or elements. Throws a `malformed-json` problem. */
export function* checkedJson(bytes: Buffer | undefined, maxParts: number): Steps<SentJson> {
  if (bytes === undefined) throw new ProblemError('malformed-json', 'the request has no body');
  const found = yield* checkJsonSteps(bytes, maxParts);
  if (typeof found === 'number') {
    if (found === bytes.length && isBlank(bytes)) throw new ProblemError('malformed-json', 'the body is empty');
    throw notJson(bytes, found);
  }
  const { levels, values, parts, partCount } = found;
  return { bytes, levels, values, parts, partCount };
}

const beginsWith = (char: string) => {
  const code = char.charCodeAt(0);
  return (json: Buffer): boolean => json[skipSpace(json, 0)] === code;
};
export const isObject = beginsWith('{');
export const isList = beginsWith('[');
export const isString = beginsWith('"');
export const isNull = beginsWith('n');

export const partsOf = ({ bytes, parts }: SentJson): Buffer[] =>
  parts.map(({ start, end }) => bytes.subarray(start, end));

/** No field has such a name, and a problem shows only the beginning of an unknown one. */
const MAX_NAME_BYTES = 1_024;

/** In their order, also those whose name is repeated. Null for other values than objects. */
export function fieldsOf({ bytes, parts }: SentJson): Field[] | null {
  if (!isObject(bytes)) return null;
  return parts.map(({ nameStart, nameEnd, start, end }) => {
    const isCut = nameEnd - nameStart > MAX_NAME_BYTES;
    const written = bytes.toString('utf8', nameStart + 1, isCut ? nameStart + MAX_NAME_BYTES : nameEnd - 1);
    const name = !isCut && written.includes('\\') ? (JSON.parse(`"${written}"`) as string) : written;
    return [name, bytes.subarray(start, end)];
  });
}
