// The scripts without a check differ from the real one in that check only.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { controlledScript, SCRIPT_CONTROLS } from '../../../chaos/controls/script-control.ts';

const script = readFileSync(new URL('../../../src/redis/save/save-items.lua', import.meta.url), 'utf8').split('\n');

test.each(SCRIPT_CONTROLS)('%s changes one line', (control) => {
  const changed = controlledScript(control).split('\n');
  expect(changed).toHaveLength(script.length);
  expect(changed.filter((line, i) => line !== script[i])).toHaveLength(1);
});
