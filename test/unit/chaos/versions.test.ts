// The checker finds a step back and a wrong skip, and accepts what the service may do.
import { expect, test } from 'vitest';
import { checkVersions } from '../../../chaos/check/check-versions.ts';
import { FindingList } from '../../../chaos/check/findings.ts';
import { BURSTING, type Copied, MARKING, SKIPPING } from '../../../chaos/journal/version-journal.ts';

/** Versions 2, 1 and 3 were saved. Each step is a version, its freshness, and whether it was confirmed. */
function findings(name: string, steps: string, written = 3, more: Partial<Copied> = {}): string[] {
  const copy: Copied = { deliveries: [], confirmations: [], written: new Map([['a', written]]), ...more };
  for (const [i, step] of steps.split(', ').entries()) {
    const [version, freshness = '', end] = step.split(' ');
    const [one, atMs] = [{ object: 'a', version: Number(version) }, 10 * i];
    copy.deliveries.push({ ...one, freshness, askedAtMs: atMs, atMs: atMs + 1 });
    if (end !== 'failed')
      copy.confirmations.push({ ...one, toldAtMs: atMs + 2, doneAtMs: end === 'lost' ? Infinity : atMs + 3 });
  }
  const found = new FindingList();
  checkVersions({ saved: new Map([['a', [2, 1, 3]]]), copies: new Map([[name, copy]]) }, found);
  return Object.entries(found.counts).flatMap(([kind, count]) => (count > 0 ? [kind] : []));
}

test.each([
  [MARKING, '2 newest, 1 outdated, 3 newest', []],
  [MARKING, '2 newest failed, 1 newest, 3 newest, 2 outdated', []],
  [MARKING, '2 newest, 1 newest, 3 newest', ['steppedBack']],
  [MARKING, '2 newest failed, 1 outdated, 3 newest, 2 outdated', ['suppressed']],
  [MARKING, '2 newest, 3 newest', ['undelivered']],
  [SKIPPING, '2 newest, 3 newest', []],
  [SKIPPING, '2 newest lost, 3 newest', []],
  [SKIPPING, '2 newest failed, 1 newest, 3 newest', []],
  [SKIPPING, '2 newest, 1 outdated, 3 newest', ['steppedBack']],
  [SKIPPING, '2 newest failed, 3 newest', ['suppressed']],
  [SKIPPING, '2 newest', ['suppressed']],
  [BURSTING, '3 newest', []],
  [BURSTING, '3 newest failed', ['suppressed']],
  [BURSTING, '3 newest, 2 newest', ['steppedBack']],
])('in %s, "%s" has the findings %j', (name, steps, expected) => {
  expect(findings(name, steps)).toEqual(expected);
});

const skippedAt = (atMs: number) => ({ skips: [{ object: 'a', version: 2, atMs }] });

test('in a burst, a skip before the confirmation is a finding, and so is a delivery within the delay', () => {
  expect(findings(BURSTING, '3 newest', 3, skippedAt(1))).toEqual(['suppressed']);
  expect(findings(BURSTING, '3 newest', 3, skippedAt(5))).toEqual([]);
  expect(findings(BURSTING, '3 newest', 3, { early: [{ object: 'a', version: 3 }] })).toEqual(['early']);
});

test('a consumer that ends on an older version is a finding', () => {
  expect(findings(SKIPPING, '2 newest, 3 newest', 2)).toEqual(['steppedBack']);
});
