// Shows that the comparison with the last release can fail: a copy of this commit gets two faults.
import { expect, test } from 'vitest';
import { lossesSince } from '../support/same-traffic/compare.ts';

const FAULTS = [
  { file: 'src/features/sources/source.ts', from: 'holds: entry.hold ??', to: 'holds: entry.hold ?? false ??' },
  {
    file: 'src/features/sources/webhook-events.ts',
    from: 'of elements.entries()',
    to: 'of elements.toReversed().entries()',
  },
];

test('it finds a source that does not hold, and pushes out of order', { timeout: 900_000 }, async () => {
  const losses = (await lossesSince('HEAD', FAULTS)).join('\n');
  console.log(losses);
  expect(losses).toMatch(/^a burst without Redis: \d+ no longer acknowledged/m);
  // Any kind of traffic shows it: a run can keep the order of one.
  expect(losses).toMatch(/^lists.*: \d+ no longer pushed in order/m);
});
