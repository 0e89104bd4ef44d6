// Reads and changes single fields of an entry. A form leaves all others as they are.
import type { EntryDefinition } from '../../../client/index.ts';

export const isObject = (value: unknown): value is EntryDefinition =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** `path` is like `push.url`. */
export const valueAt = (entry: EntryDefinition, path: string): unknown =>
  path.split('.').reduce<unknown>((value, name) => (isObject(value) ? value[name] : undefined), entry);

/** Undefined and an empty text remove the field, so that its default applies. */
export function withValue(entry: EntryDefinition, path: string, value: unknown): EntryDefinition {
  const [name = '', ...rest] = path.split('.');
  const present = entry[name];
  if (rest.length > 0) return { ...entry, [name]: withValue(isObject(present) ? present : {}, rest.join('.'), value) };
  const { [name]: _, ...others } = entry;
  return value === undefined || value === '' ? others : { ...entry, [name]: value };
}

/** A list has commas between its elements. */
export const textOf = (value: unknown): string =>
  value === undefined
    ? ''
    : [value]
        .flat()
        .map((one) => (typeof one === 'string' ? one : JSON.stringify(one)))
        .join(', ');

export const listIn = (text: string): string[] => text.split(',').flatMap((one) => one.trim() || []);

export function oneOrListIn(text: string): string | string[] | undefined {
  const list = listIn(text);
  return list.length > 1 ? list : list[0];
}

/** `1.000` is a thousand in much of the world. */
export const mayBeThousands = (text: string): boolean => /^-?[1-9]\d{0,2}\.\d{3}$/.test(text.trim());

/** Any other text stays as it is, so that the service names the mistake. */
export const numberIn = (text: string): number | string =>
  /^\d{1,9}(\.\d{1,6})?$/.test(text.trim()) && !mayBeThousands(text) ? Number(text) : text.trim();

const TIME = /^(\d+) *(s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|weeks?)$/;

/** `2 days` becomes `2d`. Any other text stays as it is. */
export function timeIn(text: string): string {
  const [, count, unit] = TIME.exec(text.trim().replace(/[a-z]{2,}$/i, (word) => word.toLowerCase())) ?? [];
  if (unit === undefined) return text.trim();
  return unit.startsWith('w') ? `${7 * Number(count)}d` : `${count}${unit.charAt(0)}`;
}

/** As in the files, a number that a double would round becomes a text. Throws a `SyntaxError`. */
export const parsed = (json: string): unknown =>
  JSON.parse(json, (_, value: unknown, { source = '' }: { source?: string } = {}) =>
    typeof value === 'number' && source.replaceAll(/\D/g, '').length > 15 ? source : value,
  );

export const formatted = (value: unknown): string => JSON.stringify(value, null, 2);

/** `stripe`, or else `stripe-2`. */
export function freeName(wanted: string, taken: readonly { readonly name: string }[]): string {
  for (let count = 1; ; count++) {
    const name = count === 1 ? wanted : `${wanted}-${count}`;
    if (!taken.some((one) => one.name === name)) return name;
  }
}

export type Difference = { readonly path: string; readonly before: string | null; readonly after: string | null };

/** Field by field. A list counts as one value. */
export function differences(before: unknown, after: unknown, path = ''): Difference[] {
  if ([before, after].every((one) => isObject(one) || one === undefined)) {
    const [old = {}, next = {}] = [before, after] as (EntryDefinition | undefined)[];
    const names = [...new Set([...Object.keys(old), ...Object.keys(next)])];
    if (names.length > 0 || path === '')
      return names.flatMap((name) => differences(old[name], next[name], path === '' ? name : `${path}.${name}`));
  }
  const [old = null, next = null] = [before, after].map((one) => JSON.stringify(one) as string | undefined);
  return old === next ? [] : [{ path, before: old, after: next }];
}
