// The cursors of clients in a space.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { cursorsFor } from '../../../../src/http/server/request/cursors.ts';

const PARTITIONS = 3;
const part = fc.integer({ min: 0, max: 2 ** 48 - 2 });
const position = fc.option(fc.record({ ms: part, seq: part }));
const anyCursor = fc.record({
  order: fc.constantFrom('asc' as const, 'desc' as const),
  positions: fc.array(position, { minLength: PARTITIONS, maxLength: PARTITIONS }),
});

test('an encrypted cursor keeps its order and every position', async () => {
  const { encode, decode } = await cursorsFor(
    'acme',
    () => PARTITIONS,
    async () => Buffer.from('secret'),
  );
  fc.assert(
    fc.property(anyCursor, (cursor) => {
      expect(decode(encode(cursor))).toEqual(cursor);
    }),
  );
});
