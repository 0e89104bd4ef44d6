// Fills the store directly with the save script: millions of items in minutes.
import { setTimeout } from 'node:timers/promises';
import { identityOf, NO_DETAILS } from '../src/model/content.ts';
import type { OpenStore, SaveCommand, SaveResult } from '../src/model/ports.ts';

/** Items per commit, and concurrent commits. More would not be faster. */
const BATCH = 500;
const UNDER_WAY = 4;

const ATTEMPTS = 20;
const PAUSE_MS = 250;

export const FILLED_BYTES = 100;

/** Retries unconfirmed commits, like the service. */
export async function commitSurely(
  store: Pick<OpenStore, 'saves'>,
  commands: readonly SaveCommand[],
): Promise<readonly SaveResult[]> {
  for (let attempt = 1; ; attempt++) {
    const results = await store.saves.commit(commands);
    const unknown = results.find(({ kind }) => kind === 'unknown');
    if (unknown?.kind !== 'unknown') return results;
    if (attempt === ATTEMPTS) throw new Error(`the store does not save: ${unknown.detail}`);
    await setTimeout(PAUSE_MS);
  }
}

/** Saves the contents number `from` up to `to`; each is `FILLED_BYTES` long, and the same number is the same content. */
export async function fill(store: Pick<OpenStore, 'saves'>, from: number, to: number): Promise<void> {
  let next = from;
  const repeat = async (): Promise<void> => {
    while (next < to) {
      const begin = next;
      next = Math.min(to, begin + BATCH);
      const commands = Array.from({ length: next - begin }, (_, i) => command(begin + i));
      await commitSurely(store, commands);
    }
  };
  await Promise.all(Array.from({ length: UNDER_WAY }, repeat));
}

function command(n: number): SaveCommand {
  const text = `filled ${n} `.padEnd(FILLED_BYTES, 'abcdefghijklmnop');
  const item = { content: { kind: 'string', text }, details: NO_DETAILS } as const;
  // As long as a random one.
  const token = String(n).padStart(22, '0');
  const requesters = [{ token, isIdempotencyKey: false, source: 'anonymous' }];
  return { identity: identityOf(item, 'anonymous'), item, requesters };
}
