// A short run of the simulation of saves, and whether the controls and guards of all simulations fit the source.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { CONTROLS, edited } from '../simulation/controls.ts';
import CATCHERS from '../simulation/guards/catchers.json' with { type: 'json' };
import { NO_GUARDS } from '../simulation/guards/exclusions.ts';
import { candidatesIn, guardsIn } from '../simulation/guards/find.ts';
import { SURVIVORS } from '../simulation/guards/survivors.ts';
import { expectFirstSeedsRight, SIMULATION_TIMEOUT_MS } from '../support/simulate.ts';

test('the first seeds of the simulation of saves keep all invariants', { timeout: SIMULATION_TIMEOUT_MS }, () =>
  expectFirstSeedsRight('saves', '20'),
);

test.each(Object.entries(CONTROLS))('the control %s still fits the product', (_, { edits }) => {
  for (const edit of edits) expect(edited(ROOT, edit)).not.toBe(readFileSync(join(ROOT, edit.file), 'utf8'));
});

test('the lists of excluded, surviving and caught guards still fit the product', () => {
  const [candidates, guards] = [candidatesIn(ROOT), guardsIn(ROOT)].map((all) => all.map(({ name }) => name));
  const [excluded, surviving] = [NO_GUARDS, SURVIVORS].map((byReason) => Object.values(byReason).flat());
  expect(excluded?.filter((start) => !candidates?.some((name) => name.startsWith(start)))).toEqual([]);
  expect(surviving?.filter((name) => !guards?.includes(name))).toEqual([]);
  expect(Object.keys(CATCHERS).toSorted(), 'run npm run simulate:guards -- --remember').toEqual(guards?.toSorted());
});
