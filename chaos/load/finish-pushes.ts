// Waits until all events of orders are pushed.
import { nowMs } from '../journal/attempt.ts';
import { type DeliveryJournal, PUSHED } from '../journal/delivery-journal.ts';
import { drain } from './drain.ts';

type State = { readonly unread: number; readonly leased: number; readonly waiting: number };

/** Or until none has come for `stallMs`; the checker finds the rest. Afterwards, no item that the endpoint confirmed may come again. */
export async function finishPushes(url: string, { pushed, orders }: DeliveryJournal, stallMs: number): Promise<void> {
  const countLeft = async (): Promise<number> => {
    const response = await fetch(`${url}/v1/subscriptions/${PUSHED}`, { signal: AbortSignal.timeout(5_000) });
    const { unread, leased, waiting } = (await response.json()) as State;
    const missing = orders.flat().filter((id) => (pushed.get(id)?.toldAtMs ?? Infinity) === Infinity);
    return response.ok ? missing.length + unread + leased + waiting : Infinity;
  };
  if (!(await drain(countLeft, stallMs))) return;
  for (const seen of pushed.values()) if (seen.toldAtMs < Infinity) seen.doneAtMs = Math.min(seen.doneAtMs, nowMs());
}
