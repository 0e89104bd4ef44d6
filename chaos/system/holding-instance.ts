// The instance of the scenarios of holding. Its folder has faults when it is told to, and a red control swaps two steps.
import { Holder } from '../../src/holding/holder.ts';
import { HoldingPlace } from '../../src/holding/holding-place.ts';
import { loadConfig } from '../../src/process/config.ts';
import { runAsProcess } from '../../src/process/entry.ts';
import { start } from '../../src/process/runtime.ts';
import { Signals } from './archiver/signals.ts';
import { watchDisk } from './archiver/watched-disk.ts';

const { CHAOS_CONTROL: control, CHAOS_HOLDING_SIGNALS: signals } = process.env;
if (signals !== undefined) watchDisk(new Signals(signals), { skipsSync: false, trustsUploads: false });

if (control === 'hold-answer-first') {
  // oxlint-disable-next-line typescript/unbound-method -- called with its own `this` below
  const { hold } = Holder.prototype;
  Holder.prototype.hold = async function (webhook) {
    void hold.call(this, webhook, () => true);
    return true;
  };
}

if (control === 'hold-delete-first') {
  // oxlint-disable-next-line typescript/unbound-method -- called with its own `this` below
  const { read } = HoldingPlace.prototype;
  HoldingPlace.prototype.read = async function (file) {
    const bytes = await read.call(this, file);
    await this.remove(file);
    return bytes;
  };
}

await runAsProcess(loadConfig, start);
