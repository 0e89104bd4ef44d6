// The compact set of item ids, compared with a `Set`.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { IdSet } from '../../../src/features/archive/format/id-set.ts';
import { isAfter } from '../../../src/model/log-id.ts';

/** Around the borders of its groups, and the largest. */
const number = fc.constantFrom(0, 1, 9, 10, 2 ** 26 - 1, 2 ** 26, 2 ** 26 + 1, 1_800_000_000_000, 10 ** 15 - 1);
const position = fc.tuple(number, number, fc.nat(1)).map(([ms, seq, partition]) => ({ id: `${ms}-${seq}`, partition }));
const some = fc.array(position, { maxLength: 80, size: 'max' });

test('has exactly the ids that were added, also after a look', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(some, some), { maxLength: 3 }), (rounds) => {
      const [ids, model] = [new IdSet(), new Set<string>()];
      for (const [added, wanted] of rounds) {
        for (const one of added) {
          ids.add(one);
          model.add(JSON.stringify(one));
        }
        expect(wanted.map((one) => ids.has(one))).toEqual(wanted.map((one) => model.has(JSON.stringify(one))));
      }
      expect(ids.isEmpty).toBe(model.size === 0);
    }),
  );
});

test('counts the different ids of a partition after a mark', () => {
  fc.assert(
    fc.property(some, position, (added, mark) => {
      const ids = new IdSet();
      for (const one of added) ids.add(one);
      const later = added.filter(({ id, partition }) => partition === mark.partition && isAfter(id, mark.id));
      expect(ids.countAfter(mark)).toBe(new Set(later.map(({ id }) => id)).size);
    }),
  );
});
