// Saves that wait while a full store frees memory: their order, and how often they are sent.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { FreeMemory, SaveCommand, SaveResult } from '../../../src/model/ports.ts';
import { DEADLINE_MS, outcomeOf, saveIn, setUp } from '../../support/save-queue.ts';

const nameOf = ({ item }: Pick<SaveCommand, 'item'>): string => item.content.text.trimEnd();
const bySender = (names: string[]) => Object.groupBy(names, (name) => name[0]!);

/** Like Redis, the store refuses a commit that is larger than its free memory after compression. */
function fullStore({ commitMs = 10, compression = 1 } = {}) {
  const world = setUp({ maxPendingSaves: 10_000 });
  const { store, clock, redis } = world;
  const state = { freeBytes: 0, isFreeingMemory: true, saved: [] as string[], sent: [] as string[] };
  const memory = (): FreeMemory => (state.isFreeingMemory ? { freeBytes: state.freeBytes } : null);
  const nextFreeMemory = () => clock.delay(100).then(memory);
  store.commit = async (commands, overtaking) => {
    const withheld = await overtaking;
    await clock.delay(commitMs);
    const sent = commands.filter(({ identity }) => withheld?.has(identity.hex) !== true);
    state.sent.push(...sent.map(nameOf));
    const bytes = sent.reduce((sum, { item }) => sum + item.content.text.length, 0) / compression;
    const fits = bytes <= state.freeBytes;
    if (fits) state.saved.push(...sent.map(nameOf));
    if (fits) state.freeBytes -= bytes;
    const refusal: SaveResult = state.isFreeingMemory ? { kind: 'freeing_memory', nextFreeMemory } : { kind: 'full' };
    return commands.map((one) => withheld?.get(one.identity.hex) ?? (fits ? redis.decide(one, 'me') : refusal));
  };
  const save = (name: string, bytes = 10, sender = 'shop') => world.save(name.padEnd(bytes), { sender });
  return { ...world, state, save };
}

test.each([
  [5_000, 'saved', 2],
  [DEADLINE_MS + 500, 'overloaded', 1],
])('with memory after %d ms, a save is not sent meanwhile, and ends as %s', async (afterMs, outcome, attempts) => {
  const { queue, save, state, clock } = fullStore();
  const saving = save('a');
  await clock.advance(afterMs);
  state.freeBytes = 1_000;
  await clock.advance(500);
  expect([await saving, state.sent.length, queue.pending]).toEqual([outcome, attempts, 0]);
});

test('neither the rest of a list nor a new arrival overtakes a large item, but another sender does', async () => {
  const { save, state, clock } = fullStore();
  const saves = [save('created', 50_000), save('paid')];
  await clock.advance(300);
  state.freeBytes = 10_000;
  saves.push(save('cancelled'), save('other', 10, 'bank'));
  await clock.advance(2_000);
  expect(state.saved).toEqual(['other']);
  state.freeBytes = 100_000;
  await clock.advance(300);
  expect(state.saved).toEqual(['other', 'created', 'paid', 'cancelled']);
  expect(new Set(await Promise.all(saves))).toEqual(new Set(['saved']));
});

test('a commit that left before the reply to a refused one saves only the items of other senders', async () => {
  const { save, state, clock } = fullStore();
  state.freeBytes = 200_000;
  void save('first', 1_100_000);
  await clock.advance(1);
  void [save('second', 70_000), save('other', 10, 'bank')];
  await clock.advance(50);
  expect(state.sent).toEqual(['first', 'other']);
  state.freeBytes = 2_000_000;
  await clock.advance(300);
  expect(state.saved).toEqual(['other', 'first', 'second']);
});

test('a large save gets its turn beside the older backlog of another sender', async () => {
  const { save, state, clock } = fullStore({ compression: 10 });
  for (let n = 0; n < 500; n++) void save(`${n}`, 1_000);
  void save('large', 60_000, 'code');
  for (let look = 0; look < 5; look++) {
    await clock.advance(110);
    state.freeBytes = 10_000;
  }
  expect(state.saved).toContain('large');
  expect(state.saved.length).toBeLessThan(100);
});

test('the oldest save goes as soon as there is some free memory, although smaller ones wait for it, too', async () => {
  const { save, state, clock } = fullStore({ compression: 10 });
  void save('large', 60_000, 'code');
  for (let n = 0; n < 100; n++) void save(`${n}`, 1_000);
  await clock.advance(300);
  state.freeBytes = 10_000;
  await clock.advance(120);
  expect(state.saved[0]).toBe('large');
});

test('an item that never fits is sent once a second, and holds up no other sender', async () => {
  const { save, state, clock } = fullStore();
  const saves = [save('large', 60_000, 'code'), save('small')];
  await clock.advance(50);
  state.freeBytes = 10_000;
  await clock.advance(500);
  expect(state.saved).toEqual(['small']);
  await clock.advance(DEADLINE_MS);
  expect(await Promise.all(saves)).toEqual(['overloaded', 'saved']);
  expect(state.sent.filter((name) => name === 'large')).toHaveLength(13);
});

test('senders share the memory, and only what fits is sent', async () => {
  const { save, state, clock } = fullStore();
  for (let n = 0; n < 10; n++) void save(`loud ${n}`, 10_000);
  void save('quiet', 10_000, 'bank');
  await clock.advance(50);
  [state.freeBytes, state.sent] = [25_000, []];
  await clock.advance(100);
  expect(state.sent).toEqual(['loud 0', 'quiet']);
});

test('if nobody frees memory any more, the store decides again', async () => {
  const { save, state, clock } = fullStore();
  const saves = [save('a'), save('b')];
  await clock.advance(500);
  state.isFreeingMemory = false;
  await clock.advance(200);
  expect(await Promise.all(saves)).toEqual(['storage-full', 'storage-full']);
});

test('a webhook that was held meanwhile does not overtake an older held one from its former place', async () => {
  const { queue, request, state, clock } = fullStore();
  let isHeld = false;
  const withdrawn = outcomeOf(saveIn(queue, { ...request('newer', { sender: 'shop' }), isWithdrawn: () => isHeld }));
  await clock.advance(50);
  isHeld = true;
  const late = ['older', 'newer'].map((text) => outcomeOf(saveIn(queue, request(text))));
  await clock.advance(20);
  state.freeBytes = 10_000;
  await clock.advance(300);
  expect(state.saved).toEqual(['older', 'newer']);
  expect(await Promise.all([withdrawn, ...late])).toEqual(['overloaded', 'saved', 'saved']);
});

test('however memory comes and goes, all items are saved, and those of each sender in their order', async () => {
  const step = fc.record({
    sender: fc.constantFrom('a', 'b', 'c'),
    sizes: fc.array(fc.constantFrom(10, 10, 10, 10, 5_000, 70_000), { maxLength: 15, size: 'max' }),
    freeBytes: fc.constantFrom(0, 3_000, 20_000, 150_000),
    pauseMs: fc.constantFrom(1, 20, 110, 250),
  });
  const property = fc.asyncProperty(fc.array(step), fc.constantFrom(5, 60, 150), async (steps, commitMs) => {
    const { save, state, clock } = fullStore({ commitMs });
    const sent: string[] = [];
    for (const { sender, sizes, freeBytes, pauseMs } of steps) {
      state.freeBytes = freeBytes;
      for (const bytes of sizes) {
        sent.push(`${sender}${sent.length}`);
        void save(sent.at(-1)!, bytes, sender);
      }
      await clock.advance(pauseMs);
    }
    state.freeBytes = Infinity;
    await clock.advance(DEADLINE_MS);
    expect(bySender(state.saved)).toEqual(bySender(sent));
  });
  await fc.assert(property, { numRuns: 60 });
});

test('a sender is still behind when the freed memory was enough for only some of its saves', async () => {
  const { queue, save, state, clock } = fullStore();
  const saves = Array.from({ length: 60 }, (_, i) => save(`${i}`, 5_000));
  await clock.advance(50);
  state.freeBytes = 50_000;
  await clock.advance(100);
  expect([state.saved.length > 0, queue.isBehind('shop'), queue.isBehind('bank')]).toEqual([true, true, false]);
  state.freeBytes = 1_000_000;
  await clock.advance(300);
  expect([new Set(await Promise.all(saves)), queue.isBehind('shop')]).toEqual([new Set(['saved']), false]);
});
