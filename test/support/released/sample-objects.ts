// Saves versions of objects in a space of their own, and delivers the first ones to a subscription for many spaces.
import type { Caller } from './caller.ts';
import type { SavedItem, SavedObjects } from './ledger.ts';
import { RecordedWorker } from './recorded-worker.ts';

/** A price that returns, a key beyond ASCII, and the sender's own versions. */
const OBJECTS: Readonly<Record<string, readonly object[]>> = {
  'SKU-1': [10, 12, 10].map((price) => ({ content: { price } })),
  'müller 😀': [1, 2].map((floor) => ({ content: { floor } })),
  numbered: [5, 7].map((version) => ({ content: { state: version }, version })),
  single: [{ content: 'never changed' }],
};

export async function saveObjects(partner: Caller, consumer: Caller): Promise<SavedObjects> {
  const save = (versionOf: string, item: object) => partner.post<SavedItem>('/v1/items', { versionOf, ...item });
  const versions: Record<string, SavedItem[]> = {};
  for (const [versionOf, states] of Object.entries(OBJECTS)) {
    const saved: SavedItem[] = [];
    for (const state of states) saved.push(await save(versionOf, state));
    versions[versionOf] = saved;
  }
  const erased = await save('erased', { content: 'to erase' });
  await partner.delete(`/v1/items/${erased.id}`);

  const worker = new RecordedWorker('catalogue', 'catalogue', consumer);
  worker.expect(Object.values(versions).flat());
  await worker.done(await worker.take(Object.keys(versions).length));
  return { versions, erased: [erased] };
}
