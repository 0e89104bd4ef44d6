// The turns of this instance's senders, and the signal that makes the archiver give way to them.
import { markBusy } from '../features/history/busy.ts';
import type { Recorder } from '../features/history/recorder.ts';
import { Turns } from '../http/admission/overload/turns.ts';
import type { SaveQueue } from '../features/items/save-queue.ts';

export const openTurns = (queue: Pick<SaveQueue, 'isBehind'>, recorder: Pick<Recorder, 'count'>): Turns =>
  new Turns({
    nowMs: () => performance.now(),
    isStoreBehind: (sender) => queue.isBehind(sender),
    onBusy: () => markBusy(recorder),
  });
