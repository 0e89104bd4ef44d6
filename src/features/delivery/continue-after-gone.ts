// Ends the pause that a 410 has begun, when somebody wants items to be sent again.
import type { Deliveries } from './deliveries.ts';
import { GONE } from './subscription-status.ts';

/** Other pauses stay. */
export async function continueAfterGone(name: string, { deliveries }: { deliveries: Deliveries }): Promise<void> {
  const state = await deliveries.state(name);
  if (state?.halt === null && state.endpoint?.problem === GONE) await deliveries.resume(name);
}
