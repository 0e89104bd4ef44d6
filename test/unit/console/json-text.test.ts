// The console reads JSON without parsing it.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isContainer, childrenOf, type Span, wholeOf } from '../../../console/src/event/json-text.ts';

function valueAt(text: string, span: Span): unknown {
  if (!isContainer(text, span)) return JSON.parse(text.slice(span.start, span.end));
  const children = childrenOf(text, span).map((child) => [child.name, valueAt(text, child)] as const);
  return text[span.start] === '[' ? children.map(([, value]) => value) : Object.fromEntries(children);
}

test('finds every value of any JSON, with or without white space', () => {
  const tricky = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', '[', ']', ',', ':', ' ', 'a') });
  const value = fc.oneof(fc.jsonValue(), fc.dictionary(tricky, fc.array(tricky)));
  const property = fc.property(value, fc.constantFrom('', '  ', '\t', '\r\n'), (sent, indent) => {
    const text = `${indent}${JSON.stringify(sent, null, indent)}${indent}`;
    expect(JSON.stringify(valueAt(text, wholeOf(text)))).toBe(JSON.stringify(sent));
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

test('keeps long numbers, the order of fields, and repeated fields', () => {
  const text = '{"b":820982911946154508,"2":1.50,"b":1e400}';
  const children = childrenOf(text, wholeOf(text)).map(({ name, start, end }) => `${name}=${text.slice(start, end)}`);
  expect(children).toEqual(['b=820982911946154508', '2=1.50', 'b=1e400']);
});
