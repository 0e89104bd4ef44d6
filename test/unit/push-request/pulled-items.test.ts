// The response to a pull, read as bytes.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readPulled } from '../../../src/features/push-request/pulled-items.ts';
import { anyCharacter } from '../../support/any-character.ts';

const itemOf = (content: string): string =>
  `{"id":"1-0-0","content":${content},"source":"shöp","headers":{"item":"}"}}`;
const responseOf = (contents: readonly string[]): Buffer => {
  const deliveries = contents.map((content) => `{"receipt":"r","attempt":1,"item":${itemOf(content)}}`);
  return Buffer.from(`{"deliveries":[${deliveries.join()}],"results":[{"receipt":"q"}],"leaseSeconds":30}`);
};
const tricky = fc.constantFrom('"\\\\"', '"\\"}]"', '{"item":{"content":[]}}', '12345678901234567890.0', '"😀"');
const spaced = fc.jsonValue({ stringUnit: anyCharacter }).map((value) => JSON.stringify(value, null, 1));
const contents = fc.array(fc.oneof(tricky, spaced), { maxLength: 4 });

test('each item keeps its bytes, and the rest is parsed', () => {
  const holds = fc.property(contents, (texts) => {
    expect(readPulled(responseOf(texts))).toMatchObject({
      deliveries: texts.map((text) => ({
        receipt: 'r',
        attempt: 1,
        item: { id: '1-0-0', source: 'shöp', json: Buffer.from(itemOf(text)) },
      })),
      results: [{ receipt: 'q' }],
      leaseSeconds: 30,
    });
  });
  fc.assert(holds, { seed: 1, numRuns: 200 });
});

test('a response that ends early is an error', () => {
  const bytes = responseOf(['{"a":["\\"",1]}', '2']);
  for (let end = 0; end < bytes.length; end++) expect(() => readPulled(bytes.subarray(0, end))).toThrow(SyntaxError);
  expect(() => readPulled(Buffer.from('<html>{"a":]}</html>'))).toThrow(SyntaxError);
});
