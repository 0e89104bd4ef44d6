// Slows pushes down while webhooks wait. An event that is pushed later is only late, and a refused one can be lost.
import { setTimeout } from 'node:timers/promises';
import { MAX_GIVE_WAY_MS } from '../../../features/history/busy.ts';
import { SERVICE_SPACE } from '../../../model/space.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import type { FairScheduler } from './fair-scheduler.ts';

/** Pushes do not stop, so those of a quiet source are hardly late. */
const PAUSE_MS = 1_000;

/** The pause before a pull takes items, or null. Notices never wait, because they report the overload. */
export const giveWay = (
  { push, space }: Pick<SubscriptionConfig, 'push' | 'space'>,
  { busyMs }: Pick<FairScheduler, 'busyMs'>,
): Promise<void> | null =>
  busyMs === null || busyMs > MAX_GIVE_WAY_MS || push === undefined || space === SERVICE_SPACE
    ? null
    : setTimeout(PAUSE_MS);
