// The comparison with the last release, which the gate demands.
import { expect, test } from 'vitest';
import { commitOf, VERSIONS } from '../support/operator.ts';
import { lossesSince } from '../support/same-traffic/compare.ts';

test.for(VERSIONS.slice(0, 1))('this commit saves, keeps and delivers whatever %s does', async (version, { skip }) => {
  const former = commitOf(version) ?? skip(`the git history does not have ${version}`);
  expect(await lossesSince(former)).toEqual([]);
});
