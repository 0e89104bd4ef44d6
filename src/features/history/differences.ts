// Finds what differs between a saved item and a request that repeated it. Work and result are bounded.
import { Body } from '../../model/body/body.ts';
import { fieldsOf } from '../../model/body/form.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import { type NewItem, pathDiffers, queryBeside, queryDiffers } from '../../model/content.ts';
import { isCredentialParameter } from '../../model/credentials.ts';
import { decoded } from '../../model/long-text.ts';
import type { Steps } from '../../lib/slices.ts';
import { type Change, cut } from './store.ts';

/** Without a change, a `yield` is a pause. */
type Found = Generator<Omit<Change, 'in'> | void, void, void>;

export const MAX_CHANGES = 20;
const MAX_VALUE_LENGTH = 120;
/** Each level reads its text again. Deeper values are compared whole. */
const MAX_LEVELS = 16;
/** Larger bodies are compared as text. */
const MAX_STRUCTURED_BYTES = 262_144;
/** The same for more values, because each takes hundreds of bytes while it is compared. */
const MAX_STRUCTURED_VALUES = 20_000;
/** Equal characters that are shown before and after a difference in a text. */
const CONTEXT_LENGTH = 20;

export function* differences(saved: NewItem, repeated: NewItem): Steps<{ changes: Change[]; hasMoreChanges: boolean }> {
  const changes: Change[] = [];
  for (const change of allChanges(saved, repeated)) {
    if (!change) yield;
    else if (changes.length === MAX_CHANGES) return { changes, hasMoreChanges: true };
    else changes.push(change);
  }
  return { changes, hasMoreChanges: false };
}

/** Earlier releases noted the differences of parameters that count as credentials today. */
export function shownChange(change: Change): Change {
  const shown = (value: string | null): string | null =>
    change.in === 'query' && value !== null && isCredentialParameter(change.path, value) ? '(withheld)' : value;
  return { ...change, saved: shown(change.saved), repeated: shown(change.repeated) };
}

function* allChanges(saved: NewItem, repeated: NewItem): Generator<Change | void, void, void> {
  const [first, second] = [saved.original, repeated.original];
  if (pathDiffers(first, second)) yield { in: 'path', ...changeOf('', first?.path ?? null, second?.path ?? null) };
  if (first !== undefined && second !== undefined && queryDiffers(first, second)) {
    const [before, after] = [queryBeside(first, second), queryBeside(second, first)];
    const fields = inFields(JsonValue.of(fieldsOf(before, null)), JsonValue.of(fieldsOf(after, null)));
    for (const change of orAsText(fields, before, after)) yield change && { in: 'query', ...change };
  }
  for (const change of inBodies(Body.ofItem(saved), Body.ofItem(repeated))) yield change && { in: 'body', ...change };
}

function* inBodies(saved: Body, repeated: Body): Found {
  yield;
  if (Math.max(saved.utf8.length, repeated.utf8.length) > MAX_STRUCTURED_BYTES)
    return yield* inText(yield* decoded(saved.utf8), yield* decoded(repeated.utf8));
  yield* saved.readFields();
  yield* repeated.readFields();
  if (hasManyValues(saved) || hasManyValues(repeated)) return yield* inText(saved.text, repeated.text);
  if (saved.json !== null && repeated.json !== null) return yield* inJson(saved.json, repeated.json, []);
  if (saved.kind !== repeated.kind || saved.json !== repeated.json || !saved.tree || !repeated.tree)
    return yield* inText(saved.text, repeated.text);
  yield* orAsText(inFields(saved.tree, repeated.tree), saved.text, repeated.text);
}

const hasManyValues = ({ json, fields }: Body): boolean =>
  (json?.outline.values ?? fields?.size ?? 0) > MAX_STRUCTURED_VALUES;

/** Equal fields can be in another order, or be escaped in another way. */
function* orAsText(changes: Found, saved: string, repeated: string): Found {
  let hasChange = false;
  for (const change of changes) {
    if (change) hasChange = true;
    yield change;
  }
  if (!hasChange) yield* inText(saved, repeated);
}

const textOf = (value?: JsonValue): string | null => value?.scalar ?? value?.text ?? null;

function* inFields(saved: JsonValue, repeated: JsonValue): Found {
  for (const [name, before, after] of yield* fieldPairs(saved, repeated)) {
    yield before?.text === after?.text ? undefined : changeOf(name, textOf(before), textOf(after));
  }
}

function* inJson(saved: JsonValue | undefined, repeated: JsonValue | undefined, path: readonly string[]): Found {
  if (saved !== undefined && repeated !== undefined) {
    if (isEqual(saved, repeated)) return yield;
    if (saved.isContainer && repeated.isContainer && saved.isList === repeated.isList && path.length < MAX_LEVELS) {
      const pairs = yield* (saved.isList ? elementPairs : fieldPairs)(saved, repeated);
      for (const [step, before, after] of pairs) yield* inJson(before, after, [...path, step]);
      return;
    }
  }
  const pointer = path.map((step) => `/${step.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('');
  yield changeOf(pointer, saved?.text.trim() ?? null, repeated?.text.trim() ?? null);
}

/** `1.0` equals `1`, and an escape equals its character. */
const isEqual = (a: JsonValue, b: JsonValue): boolean =>
  a.bytes.equals(b.bytes) || (a.isString === b.isString && a.scalar !== undefined && a.scalar === b.scalar);

type Pair = readonly [step: string, saved: JsonValue | undefined, repeated: JsonValue | undefined];

function* fieldPairs(saved: JsonValue, repeated: JsonValue): Steps<Iterable<Pair>> {
  const before = new Map(saved.fields);
  yield;
  const after = new Map(repeated.fields);
  yield;
  return new Set([...before.keys(), ...after.keys()]).values().map((name) => [name, before.get(name), after.get(name)]);
}

/** Leaves out the equal end, so that one inserted element is one change. */
function* elementPairs(savedList: JsonValue, repeatedList: JsonValue): Steps<Iterable<Pair>> {
  const saved = savedList.elements;
  yield;
  const repeated = repeatedList.elements;
  let [savedEnd, repeatedEnd] = [saved.length, repeated.length];
  while (savedEnd > 0 && repeatedEnd > 0 && isEqual(saved[savedEnd - 1]!, repeated[repeatedEnd - 1]!)) {
    savedEnd--;
    repeatedEnd--;
    yield;
  }
  const [before, after] = [saved.slice(0, savedEnd), repeated.slice(0, repeatedEnd)];
  return (savedEnd > repeatedEnd ? before : after).keys().map((i) => [String(i), before[i], after[i]]);
}

/** Long values are cut so that their first difference stays visible. */
function changeOf(path: string, saved: string | null, repeated: string | null): Omit<Change, 'in'> {
  const equalLength = equalStartOf(saved ?? '', repeated ?? '');
  const from = equalLength > MAX_VALUE_LENGTH - CONTEXT_LENGTH ? equalLength - CONTEXT_LENGTH : 0;
  const shown = (text: string | null): string | null =>
    text === null ? null : cut(from === 0 ? text : `…${text.slice(from)}`, MAX_VALUE_LENGTH);
  return { path: cut(path, MAX_VALUE_LENGTH), saved: shown(saved), repeated: shown(repeated) };
}

/** One change, from the first difference to the last one. */
function* inText(saved: string, repeated: string): Found {
  if (saved === repeated) return;
  const equalStart = equalStartOf(saved, repeated);
  const most = Math.min(saved.length, repeated.length) - equalStart;
  const equalEnd = equalLengthOf(
    most,
    (from, to) => saved.slice(-to, saved.length - from) === repeated.slice(-to, repeated.length - from),
  );
  const offset = Math.max(0, equalStart - CONTEXT_LENGTH);
  const shown = (text: string): string =>
    cut(text.slice(offset, text.length - equalEnd + CONTEXT_LENGTH), MAX_VALUE_LENGTH);
  yield { path: '', offset, saved: shown(saved), repeated: shown(repeated) };
}

const equalStartOf = (a: string, b: string): number =>
  equalLengthOf(Math.min(a.length, b.length), (from, to) => a.slice(from, to) === b.slice(from, to));

/** Whole blocks first, because that is much quicker than single characters. */
function equalLengthOf(most: number, areEqual: (from: number, to: number) => boolean): number {
  let length = 0;
  for (const step of [4_096, 64, 1]) while (length + step <= most && areEqual(length, length + step)) length += step;
  return length;
}
