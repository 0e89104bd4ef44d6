// The instance of the scenarios of holding. Its folder has faults when it is told to, and a red control removes a protection.
import { Holder } from '../../src/features/holding/holder.ts';
import { HoldingLocation } from '../../src/features/holding/holding-location.ts';
import { FairScheduler } from '../../src/http/admission/overload/fair-scheduler.ts';
import { loadConfig } from '../../src/app/config.ts';
import { runAsProcess } from '../../src/app/entry.ts';
import { start } from '../../src/app/runtime.ts';
import { LOUD_COST_MS } from '../journal/webhooks.ts';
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
  const { read } = HoldingLocation.prototype;
  HoldingLocation.prototype.read = async function (file) {
    const bytes = await read.call(this, file);
    await this.remove(file);
    return bytes;
  };
}

const never = new Int32Array(new SharedArrayBuffer(4));
// oxlint-disable-next-line typescript/unbound-method -- called with its own `this` below
const { take } = FairScheduler.prototype;
FairScheduler.prototype.take = async function (sender, cost, hasLeft) {
  const isLoud = sender.key === 'source:loud';
  // Like a large body, whose cost the service knows. An ordinary event takes about a millisecond.
  const known = isLoud ? LOUD_COST_MS : cost;
  const turn = await take.call(this, control === 'no-turns' ? { ...sender, key: 'all' } : sender, known, hasLeft);
  if (turn === 'granted' && isLoud) Atomics.wait(never, 0, 0, LOUD_COST_MS);
  return turn;
};

await runAsProcess(loadConfig, start);
