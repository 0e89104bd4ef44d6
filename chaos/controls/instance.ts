// An instance with a fault for red controls. CHAOS_CONTROL is the check to remove from the save script, or the number of
// replicas to wait for, whichever they are: `acks-0` or `acks-1`, also with `-deliveries` or `-managed`. See also version-controls.ts.
import { loadConfig } from '../../src/process/config.ts';
import { runAsProcess } from '../../src/process/entry.ts';
import { start } from '../../src/process/runtime.ts';
import { SAVE_SCRIPT } from '../../src/redis/save/save-script.ts';
import { controlledScript } from './script-control.ts';
import { applyVersionControl } from './version-controls.ts';

const control = process.env['CHAOS_CONTROL'];
const acks = /^acks-(\d)/.exec(control ?? '')?.[1];
const keepsScript = control === undefined || acks !== undefined || applyVersionControl(control);
const saveScript = keepsScript ? undefined : controlledScript(control, SAVE_SCRIPT);

await runAsProcess(loadConfig, (settings, version, logger, onFatal) => {
  const config = acks === undefined ? settings : { ...settings, ACKS: Number(acks) };
  return start(config, version, logger, onFatal, { saveScript });
});
