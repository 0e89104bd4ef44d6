// The scripts without a check differ from the real one in that check only.
import { expect, test } from 'vitest';
import { controlledScript, SCRIPT_CONTROLS } from '../../../chaos/controls/script-control.ts';
import { SAVE_SCRIPT } from '../../../src/features/items/redis/save/save-script.ts';

const script = SAVE_SCRIPT.split('\n');

test.each(SCRIPT_CONTROLS)('%s changes one line', (control) => {
  const changed = controlledScript(control, SAVE_SCRIPT).split('\n');
  expect(changed).toHaveLength(script.length);
  expect(changed.filter((line, i) => line !== script[i])).toHaveLength(1);
});
