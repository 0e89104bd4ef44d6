// Changes what an instance reports to the delivery script, to prove that the checker finds wrong versions.
import { DeliveryScript } from '../../src/redis/deliver/delivery-script.ts';

const CHANGES: Readonly<Record<string, (call: string) => string>> = {
  // No confirmation raises a version.
  'versions-not-raised': (call) => call.replaceAll(/"object":"\w+",/g, ''),
  // A parked item raises it, too.
  'versions-unconfirmed': (call) => call.replaceAll(/("object":"\w+"[^}]*"verdict":)"park"/g, '$1"done"'),
};

/** Returns whether this value of CHAOS_CONTROL is one of them. */
export function applyVersionControl(control: string): boolean {
  const change = CHANGES[control];
  if (change === undefined) return false;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { run } = DeliveryScript.prototype;
  DeliveryScript.prototype.run = function (shard, calls, at) {
    const changed = calls.map((call) => (call.startsWith('{"kind":"settle"') ? change(call) : call));
    return run.call(this, shard, changed, at);
  };
  return true;
}
