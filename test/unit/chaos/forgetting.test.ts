// The check of the scenario with FORGET_AFTER sees each kind of damage.
import { expect, test } from 'vitest';
import { damageIn } from '../../../chaos/forgetting/forget-trial.ts';

const DAY_MS = 86_400_000;
const at = (day: number): string => `${day * DAY_MS}-0-0`;

test.each([
  ['a young item that is there', [10, 90], false, 200, 90, []],
  ['an old item that is forgotten', [10], false, 410, 100, []],
  ['an erased item that is gone', [90], true, 404, 100, []],
  ['a young item that is gone', [90], false, 404, 100, ['lost']],
  ['a young item that has given way to its old self', [10, 90], false, 200, 10, ['lost']],
  ['a duplicate that was saved within the period', [70, 90], false, 200, 90, ['early']],
  ['an old item that is still known', [10], false, 410, 10, ['remembered']],
  ['an erased item that is back', [90], true, 200, 90, ['unerased']],
])('%s', (_name, days, isErased, status, day, kinds) => {
  const entry = { content: '', ids: days.map(at), isErased, found: { status, id: at(day) } };
  const damage = Object.entries(damageIn([entry], 100 * DAY_MS));
  expect(damage.flatMap(([kind, count]) => (count > 0 ? [kind] : []))).toEqual(kinds);
});
