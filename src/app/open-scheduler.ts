// The scheduler of this instance's senders, and the signal that makes the archiver give way to them.
import { markBusy } from '../features/history/busy.ts';
import type { Recorder } from '../features/history/recorder.ts';
import { FairScheduler } from '../http/admission/overload/fair-scheduler.ts';
import type { SaveQueue } from '../features/items/save-queue.ts';

export const openScheduler = (queue: Pick<SaveQueue, 'isBehind'>, recorder: Pick<Recorder, 'count'>): FairScheduler =>
  new FairScheduler({
    nowMs: () => performance.now(),
    isStoreBehind: (sender) => queue.isBehind(sender),
    onBusy: () => markBusy(recorder),
  });
