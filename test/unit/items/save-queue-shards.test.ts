// The save path over several shards in memory: some stop responding, and items move between them.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SaveCommand, SaveResult } from '../../../src/model/ports.ts';
import { DEADLINE_MS, holdCommits, outcomeOf, saveIn, setUp } from '../../support/save-queue.ts';
import { settle } from '../../support/virtual-clock.ts';

const RUNS = Number(process.env['SIMULATION_RUNS'] ?? 100);
const SHARDS = ['a', 'b', 'c'] as const;
const COMMIT_TIMEOUT_MS = 1_500;
const MAX_RETRY_MS = 100;

const UNKNOWN: SaveResult = { kind: 'unknown', failure: 'store-unavailable', detail: 'timeout' };

type ShardFault = 'commits are lost' | 'replies are lost';

/** A queue over several shards. An item is on the shard that its text begins with, until it moves. */
function setUpShards(maxPendingSaves = 100) {
  const world = setUp({ maxPendingSaves });
  const { queue, request, store, clock } = world;
  const faults = new Map<string, ShardFault>();
  const moved = new Map<string, string>();
  const shardOfText = (text: string): string => moved.get(text) ?? text.slice(0, 1);
  /** The shard that the queue got for each identity. */
  const told = new Map<string, string>();
  const texts = new Map<string, string>();
  const commits: string[] = [];
  const decide = store.commit.bind(store);
  store.shardOf = ({ hex }) => {
    const shard = shardOfText(texts.get(hex) ?? '');
    told.set(hex, shard);
    return shard;
  };
  store.commit = async (commands) => {
    const [shard = '', ...others] = new Set(commands.map(({ identity }) => told.get(identity.hex)));
    if (others.length > 0) throw new Error('a commit has items of several shards');
    commits.push(`${shard}: ${commands.map(({ item }) => item.content.text).join()}`);
    const fault = faults.get(shard);
    const isHere = ({ item }: SaveCommand) => shardOfText(item.content.text) === shard;
    const here = fault === 'commits are lost' ? [] : commands.filter(isHere);
    const results = await decide(here);
    if (fault === undefined) return commands.map((command) => results[here.indexOf(command)] ?? UNKNOWN);
    await clock.delay(COMMIT_TIMEOUT_MS);
    return commands.map(() => UNKNOWN);
  };
  const save = (text: string): Promise<string> => {
    const saving = request(text);
    texts.set(saving.identity.hex, text);
    return outcomeOf(saveIn(queue, saving));
  };
  return { ...world, faults, moved, commits, save };
}

test('an item that moves to another shard is retried there, and finds what it saved before', async () => {
  const { clock, faults, moved, commits, redis, save } = setUpShards();
  faults.set('a', 'replies are lost');
  const saves = [save('a1'), save('a2')];
  await settle();
  moved.set('a1', 'b');
  await clock.advance(COMMIT_TIMEOUT_MS + MAX_RETRY_MS);
  expect(commits).toEqual(['a: a1,a2', 'b: a1', 'a: a2']);
  expect(await saves[0]).toBe('saved');
  expect(redis.saved.size).toBe(2);
  faults.clear();
  await clock.advance(COMMIT_TIMEOUT_MS + MAX_RETRY_MS);
  expect(await saves[1]).toBe('saved');
});

test('a shard that does not respond leaves room in the queue for the others', async () => {
  const { clock, faults, queue, save } = setUpShards(100);
  expect(await save('b0')).toBe('saved');
  faults.set('a', 'commits are lost');
  const first = save('a0');
  await clock.advance(COMMIT_TIMEOUT_MS);
  const lost = Array.from({ length: 100 }, (_, i) => save(`a${i}`));
  await settle();
  expect(queue.pending).toBe(75);
  expect(await save('b1')).toBe('saved');
  await clock.advance(2 * DEADLINE_MS);
  expect(new Set(await Promise.all([first, ...lost]))).toEqual(new Set(['store-unavailable', 'overloaded']));
});

test('the only shard can fill the whole queue while it does not respond', async () => {
  const { clock, faults, queue, save } = setUpShards(100);
  faults.set('a', 'commits are lost');
  const saves = [save('a')];
  await clock.advance(COMMIT_TIMEOUT_MS);
  saves.push(...Array.from({ length: 100 }, (_, i) => save(`a${i}`)));
  await settle();
  expect(queue.pending).toBe(100);
  await clock.advance(2 * DEADLINE_MS);
  await Promise.all(saves);
});

test('a shard that responds again can fill the whole queue', async () => {
  const { clock, faults, save } = setUpShards(100);
  await save('b');
  faults.set('a', 'commits are lost');
  const first = save('a');
  await settle();
  faults.clear();
  await clock.advance(COMMIT_TIMEOUT_MS + MAX_RETRY_MS);
  const saves = [await first, ...(await Promise.all(Array.from({ length: 100 }, (_, i) => save(`a${i}`))))];
  expect(new Set(saves)).toEqual(new Set(['saved']));
});

test('a shard that was not used for a minute is forgotten when another one appears', async () => {
  const { clock, queue, store, save } = setUpShards(2_000);
  const open = holdCommits(store);
  const slow = save('a slow');
  await settle();
  await clock.advance(7_000);
  open();
  expect(await slow).toBe('saved');
  await clock.advance(60_000);
  expect(await save('b')).toBe('saved');
  // With two full batches before it, a save would be rejected if the queue remembered those seven seconds.
  const openAgain = holdCommits(store);
  const saves = Array.from({ length: 1_200 }, (_, i) => save(`a${i}`));
  await settle();
  expect(queue.pending).toBe(1_200);
  openAgain();
  expect(new Set(await Promise.all(saves))).toEqual(new Set(['saved']));
});

const atMs = fc.nat({ max: 15_000 });
const text = fc.tuple(fc.constantFrom(...SHARDS), fc.nat({ max: 3 })).map((parts) => parts.join(''));
const plan = fc.record({
  posts: fc.array(fc.record({ atMs, text }), { minLength: 1, maxLength: 30 }),
  faults: fc.array(
    fc.record({
      atMs,
      lastsMs: fc.nat({ max: 20_000 }),
      shard: fc.constantFrom('a', 'b'),
      fault: fc.constantFrom<ShardFault[]>('commits are lost', 'replies are lost'),
    }),
    { maxLength: 3 },
  ),
  moves: fc.array(fc.record({ atMs, text, to: fc.constantFrom(...SHARDS) }), { maxLength: 5 }),
});

test('whichever shards fail and whatever moves, each item is saved once, and only items of failed shards wait', async () => {
  const property = fc.asyncProperty(plan, async ({ posts, faults: failing, moves }) => {
    const { clock, faults, moved, save } = setUpShards();
    const at = (startMs: number, act: () => unknown): unknown => clock.delay(startMs).then(act);
    for (const { atMs: startMs, lastsMs, shard, fault } of failing) {
      at(startMs, () => faults.set(shard, fault));
      at(startMs + lastsMs, () => faults.delete(shard));
    }
    for (const { atMs: startMs, text: what, to } of moves) at(startMs, () => moved.set(what, to));
    const answers: { readonly text: string; readonly outcome: string; readonly tookMs: number }[] = [];
    for (const { atMs: startMs, text: what } of posts) {
      at(startMs, async () => {
        const outcome = await save(what);
        answers.push({ text: what, outcome, tookMs: clock.nowMs() - startMs });
      });
    }
    await clock.advance(15_000 + DEADLINE_MS + COMMIT_TIMEOUT_MS + MAX_RETRY_MS);
    expect(answers).toHaveLength(posts.length);
    for (const { text: what, outcome, tookMs } of answers) {
      const canWait = !what.startsWith('c') || moves.some((move) => move.text === what);
      expect(tookMs).toBeLessThanOrEqual(canWait ? DEADLINE_MS + COMMIT_TIMEOUT_MS + MAX_RETRY_MS : 0);
      const outcomes = answers.filter((answer) => answer.text === what).map((answer) => answer.outcome);
      const saved = outcomes.filter((each) => each === 'saved').length;
      expect(['saved', 'duplicate', 'store-unavailable']).toContain(outcome);
      expect(outcomes.includes('store-unavailable') ? [0, 1] : [1]).toContain(saved);
    }
  });
  await fc.assert(property, { numRuns: RUNS });
});
