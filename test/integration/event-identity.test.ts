// Events without a deduplication key are compared within their source, and those that earlier versions saved stay known.
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { identityOf, identityOfEvent, PLACE_HEX_DIGITS } from '../../src/items/content.ts';
import type { ItemPosition } from '../../src/items/item.ts';
import type { SaveCommand } from '../../src/items/ports.ts';
import { placeOf } from '../../src/redis/data/keys.ts';
import { newItem } from '../support/new-item.ts';
import { command, confirmed, openTestStore } from '../support/open-store.ts';

const store = await openTestStore();

/** As a client saves it, and as earlier versions save an event. */
const posted = (text: string, source: string): SaveCommand => command(text, { source });
const event = (text: string, source: string): SaveCommand => ({
  ...posted(text, source),
  identity: identityOfEvent(newItem(text), source),
});

async function save(...commands: SaveCommand[]): Promise<{ readonly position: ItemPosition }[]> {
  return (await confirmed(store, commands)).map((verdict) => {
    if (!('position' in verdict)) throw new Error(verdict.kind);
    return verdict;
  });
}

test('nobody can keep an event from its source by posting it first, and its repetitions stay known', async () => {
  const text = randomUUID();
  // All in one commit, so that each sees the one before.
  const verdicts = await save(posted(text, 'acme'), event(text, 'shop'), event(text, 'bank'));
  expect(verdicts).toMatchObject([
    { kind: 'saved', source: 'acme' },
    { kind: 'saved', source: 'shop' },
    { kind: 'saved', source: 'bank' },
  ]);
  // Also if the item of the client is gone.
  await store.erasure.erase(verdicts[0]!.position);
  expect(await save(event(text, 'shop'), event(text, 'bank'))).toMatchObject([
    { kind: 'duplicate', position: verdicts[1]!.position },
    { kind: 'duplicate', position: verdicts[2]!.position },
  ]);
});

test('an event that an earlier version saved is known, and earlier versions know ours', async () => {
  const [before, now] = [randomUUID(), randomUUID()];
  const [old] = await save(posted(before, 'shop'));
  expect(await save(event(before, 'shop'))).toMatchObject([{ kind: 'duplicate', position: old!.position }]);
  const [ours] = await save(event(now, 'shop'));
  expect(await save(posted(now, 'shop'))).toMatchObject([{ kind: 'duplicate', position: ours!.position }]);
});

test('an event can be erased under either digest, and saved again', async () => {
  const text = randomUUID();
  const [, second] = await save(event(text, 'shop'), event(text, 'bank'));
  expect(await store.erasure.erase(second!.position)).toBe('erased');
  expect(await save(event(text, 'bank'), event(text, 'shop'))).toMatchObject([
    { kind: 'saved' },
    { kind: 'duplicate', source: 'shop' },
  ]);
});

test('both digests of an event have the same place', () => {
  const item = newItem('event');
  const [own, shared] = [identityOfEvent(item, 'shop'), identityOf(item, 'shop')];
  expect(own.shared).toBe(shared.hex);
  expect(placeOf(store.keyspace, own)).toEqual(placeOf(store.keyspace, shared));
  expect(own.hex.slice(PLACE_HEX_DIGITS)).not.toBe(shared.hex.slice(PLACE_HEX_DIGITS));
});
