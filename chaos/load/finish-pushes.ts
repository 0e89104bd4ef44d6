// Waits until all events of orders are pushed.
import { waitFor } from '../../stack/wait.ts';
import { nowMs } from '../journal/attempt.ts';
import { type DeliveryJournal, PUSHED } from '../journal/delivery-journal.ts';

type State = { readonly unread: number; readonly leased: number; readonly waiting: number };

/** But not for ever. Afterwards, no item that the receiver confirmed may come again. */
export async function finishPushes(url: string, { pushed, orders }: DeliveryJournal, timeoutMs: number): Promise<void> {
  const isFinished = async (): Promise<boolean> => {
    const response = await fetch(`${url}/v1/subscriptions/${PUSHED}`, { signal: AbortSignal.timeout(5_000) });
    const { unread, leased, waiting } = (await response.json()) as State;
    return response.ok && unread + leased + waiting === 0;
  };
  const hasAll = (): boolean => orders.flat().every((id) => (pushed.get(id)?.toldAtMs ?? Infinity) < Infinity);
  const isDone = async (): Promise<boolean> => hasAll() && (await isFinished().catch(() => false));
  try {
    await waitFor(isDone, { timeoutMs, everyMs: 500, what: 'not all items were pushed' });
    for (const seen of pushed.values()) seen.doneAtMs = Math.min(seen.doneAtMs, nowMs());
  } catch {
    // The checker finds them.
  }
}
