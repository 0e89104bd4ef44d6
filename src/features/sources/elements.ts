// Finds the elements of a webhook that has several events, and its body with only one of them.
import type { Body } from '../../model/body/body.ts';
import { type JsonLine, MAX_WEBHOOK_ITEMS } from '../../model/body/json-lines.ts';
import { endOfParts } from '../../model/body/json-parts.ts';
import { JsonValue } from '../../model/body/json-value.ts';
import { isJsonLinesType } from '../../model/body/media-type.ts';
import type { Steps } from '../../lib/slices.ts';
import { hasComparedTree } from './dedup-key.ts';

/** A short list needs no pause. */
const VALUES_PER_STEP = 256;

export type Element = {
  /** Its JSON, or the text of a line that is none. */
  readonly bytes: Buffer;
  /** The text of the body without the other elements. */
  readonly alone: () => string;
  /** Only in a body of JSON lines: the line that it is in. */
  readonly line?: JsonLine;
};

/**
 * The values at the path. If it leads to a single list, its elements. None if it finds nothing. It stops at one more than
 * `MAX_WEBHOOK_ITEMS`, which callers must reject.
 */
export function* elementsOf(body: Body, path: readonly string[]): Steps<Element[]> {
  const fields = yield* body.readFields();
  if (!hasComparedTree(body)) return [];
  if (fields === null) return yield* elementsIn(body.tree as JsonValue, path);
  // A form can have JSON in a field.
  const [name = '', ...rest] = path;
  const [field, ...others] = fields.get(name) ?? [];
  if (field === undefined && path.length > 0) return [];
  const inner = typeof field === 'string' && others.length === 0 ? yield* JsonValue.read(Buffer.from(field)) : null;
  if (inner === null) return yield* elementsIn(body.tree as JsonValue, path);
  return within(yield* elementsIn(inner, rest), (text) => body.withField(name, text));
}

const within = (elements: readonly Element[], envelope: (text: string) => string): Element[] =>
  elements.map(({ bytes, alone }) => ({ bytes, alone: () => envelope(alone()) }));

/**
 * The same for a body of JSON lines. Each line gives the same elements however its sender groups the lines, and at least
 * one: a line in which the path finds nothing stays whole, so that nothing is lost.
 */
export function* elementsOfLines(body: Body, path: readonly string[]): Steps<Element[]> {
  if (body.json !== null && !isSingleLine(body, path)) return [];
  const all: Element[] = [];
  for (const [index, line] of (yield* body.readLines()).entries()) {
    if (index % VALUES_PER_STEP === VALUES_PER_STEP - 1) yield;
    const inside = line.json === null ? [] : yield* elementsInLine(line.json, path);
    const elements = inside.length > 0 ? inside : [{ bytes: line.utf8, alone: () => line.utf8.toString() }];
    for (const { bytes, alone } of elements)
      if (all.push({ bytes, alone: () => `${alone()}\n`, line }) > MAX_WEBHOOK_ITEMS) return all;
  }
  return all;
}

/** Without a sign, one value is a document that lacks its list. Shippers that name no type get that of a form from libcurl. */
const isSingleLine = ({ type, kind, utf8 }: Body, path: readonly string[]): boolean =>
  isJsonLinesType(type) || (path[0] === '*' && (kind === 'form' || utf8.at(-1) === '\n'.charCodeAt(0)));

/** A line is a body like any other. If it is no list, a `*` at the beginning of the path stands for the line. */
const elementsInLine = (json: JsonValue, path: readonly string[]): Steps<Element[]> =>
  path[0] !== '*' || json.isList ? elementsIn(json, path) : found(json, path.slice(1), false);

function* elementsIn(root: JsonValue, path: readonly string[]): Steps<Element[]> {
  // JSON can have JSON in a string.
  const [name = '', ...rest] = path;
  const [field, other] = root.isList && name === '*' ? root.firstElements(2) : [yield* root.part(name)];
  const text = other === undefined ? field?.scalar : undefined;
  const inner = text === undefined ? null : yield* JsonValue.read(Buffer.from(text));
  if (field == null || inner === null) return yield* found(root, path, !path.includes('*'));
  return within(yield* elementsIn(inner, rest), (innerText) => withText(root, field, innerText));
}

/** Where other elements stand in the outermost value. */
type Gap = readonly [start: number, end: number];

/** With `opensList`, a list at the end of the path gives its elements. */
function* found(root: JsonValue, path: readonly string[], opensList: boolean): Steps<Element[]> {
  const elements: Element[] = [];
  const add = ({ bytes }: JsonValue, gaps: readonly Gap[]) =>
    elements.push({ bytes, alone: () => without(root, gaps) });
  let passed = 0;
  function* visit(value: JsonValue, index: number, gaps: readonly Gap[]): Steps<void> {
    const name = path[index];
    if (value.isList && (name === '*' || (opensList && index === path.length))) {
      const end = value.offset + endOfParts(value.bytes);
      let start: number | undefined;
      for (const one of value.eachElement()) {
        if (++passed % VALUES_PER_STEP === 0) yield;
        start ??= one.offset;
        yield* visit(one, index + 1, [...gaps, [start, one.offset], [one.end, end]]);
        if (elements.length > MAX_WEBHOOK_ITEMS) return;
      }
    } else if (name === undefined) add(value, gaps);
    else {
      const part = yield* value.part(name);
      if (part !== null) yield* visit(part, index + 1, gaps);
    }
  }
  yield* visit(root, 0, []);
  return elements;
}

function without({ bytes }: JsonValue, gaps: readonly Gap[]): string {
  let text = '';
  let at = 0;
  for (const [start, end] of gaps.toSorted(([a, first], [b, second]) => a - b || first - second)) {
    text += bytes.toString('utf8', at, start);
    at = end;
  }
  return text + bytes.toString('utf8', at);
}

function withText(root: JsonValue, { offset, end, isString }: JsonValue, text: string): string {
  return (
    root.bytes.toString('utf8', 0, offset) + (isString ? JSON.stringify(text) : text) + root.bytes.toString('utf8', end)
  );
}
