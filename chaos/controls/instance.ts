// An instance with a fault for red controls. CHAOS_CONTROL is the check to remove from the save script, or the number of
// replicas to wait for, whichever they are: `acks-0` or `acks-1`, also with `-deliveries` or `-managed`. See also version-controls.ts.
import { loadConfig } from '../../src/app/config.ts';
import { runAsProcess } from '../../src/app/entry.ts';
import { start } from '../../src/app/runtime.ts';
import { DeliveryScript } from '../../src/features/delivery/redis/delivery-script.ts';
import { SAVE_SCRIPT } from '../../src/features/items/redis/save/save-script.ts';
import { controlledScript } from './script-control.ts';
import { VERSION_CONTROLS } from './version-controls.ts';

const control = process.env['CHAOS_CONTROL'];
const acks = /^acks-(\d)/.exec(control ?? '')?.[1];
const changeSettle = VERSION_CONTROLS[control ?? ''];
const keepsScript = control === undefined || acks !== undefined || changeSettle !== undefined;
const saveScript = keepsScript ? undefined : controlledScript(control, SAVE_SCRIPT);

if (changeSettle !== undefined) {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { run } = DeliveryScript.prototype;
  DeliveryScript.prototype.run = function (shard, calls, at) {
    const changed = calls.map((call) => (call.startsWith('{"kind":"settle"') ? changeSettle(call) : call));
    return run.call(this, shard, changed, at);
  };
}

await runAsProcess(loadConfig, (settings, version, logger, onFatal) => {
  const config = acks === undefined ? settings : { ...settings, ACKS: Number(acks) };
  return start(config, version, logger, onFatal, { saveScript });
});
