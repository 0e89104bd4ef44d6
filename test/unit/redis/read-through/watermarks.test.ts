// Each id of a range is in exactly one place.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isAfter, isIn } from '../../../../src/model/log-id.ts';
import { divide } from '../../../../src/features/archive/redis/watermarks.ts';

const ids = fc.tuple(fc.nat(11), fc.nat(1)).map(([ms, seq]) => `${ms}-${seq}`);

test('an id has expired, or else it is archived if it is trimmed, or else it is in Redis', () => {
  fc.assert(
    fc.property(
      ids,
      fc.record({ after: ids, last: ids }),
      fc.record({ expired: ids, trimmed: ids }),
      (id, range, marks) => {
        const found = Object.entries(divide(range, marks)).flatMap(([name, part]) => (isIn(id, part) ? [name] : []));
        const unlessExpired = isAfter(id, marks.trimmed) ? 'inRedis' : 'archived';
        expect(found).toEqual(isIn(id, range) ? [isAfter(id, marks.expired) ? unlessExpired : 'expired'] : []);
      },
    ),
    { numRuns: 1_000 },
  );
});
