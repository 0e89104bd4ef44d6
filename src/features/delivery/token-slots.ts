// Where pushes with equal credentials leave their OAuth 2 token for each other. Only they can read it, see `push/shared-token.ts`.

export const MAX_SLOT_SECONDS = 86_400;

/** An empty text stands for an empty slot. */
export type Swap = { readonly id: string; readonly known: string; readonly next: string; readonly forSeconds: number };

/** Writes `next` if the slot is empty or still has `known`. Resolves with what it has then. */
export type SwapToken = (swap: Swap) => Promise<string>;

/** For the pushes of one process. */
export function localTokenSlots(): SwapToken {
  const slots = new Map<string, { readonly value: string; readonly untilMs: number }>();
  return async ({ id, known, next, forSeconds }) => {
    const nowMs = performance.now();
    for (const [other, { untilMs }] of slots) if (untilMs <= nowMs) slots.delete(other);
    const present = slots.get(id)?.value ?? '';
    if (present !== '' && present !== known) return present;
    slots.set(id, { value: next, untilMs: nowMs + forSeconds * 1_000 });
    return next;
  };
}
