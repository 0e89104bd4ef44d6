// Shows that the comparison of two releases can fail: 1.1.0 lost events that 1.0.0 saved.
import { expect, test } from 'vitest';
import { commitOf } from '../support/operator.ts';
import { lossesSince } from '../support/same-traffic/compare.ts';

test('the comparison finds what 1.1.0 lost', async ({ skip }) => {
  const commit = (version: string): string => commitOf(version) ?? skip(`the git history does not have ${version}`);
  const losses = (await lossesSince(commit('1.0.0'), commit('1.1.0'))).join('\n');
  console.log(losses);
  // What it loses of the bursts depends on the machine.
  expect(losses).toMatch(/^a long list with a distant Redis: \d+ no longer acknowledged/m);
  // Either kind shows it: a run can keep the order of one.
  expect(losses).toMatch(/^lists (without|and a large body with a full) Redis: \d+ no longer pushed in order/m);
});
