// The required nodes, from the replies of Sentinels over time.
import { describe, expect, test } from 'vitest';
import {
  namedByMajority,
  type SeenNode,
  type ElectorAnswer,
  ShardViewTracker,
} from '../../../../src/redis/masters/shard-view.ts';
import { BARRED_AFTER_SYNC_MS } from '../../../../src/redis/masters/times.ts';

const POLL_MS = 300;

/** One Sentinel's reply: the master, then all listed nodes. A ! means down, `b=0` is a priority. */
function says(master: string, ...nodes: string[]): ElectorAnswer {
  const seen = [master, ...nodes].map((text): [string, SeenNode] => {
    const [name = '', priority] = text.replace('!', '').split('=');
    return [name, { isDown: text.endsWith('!'), priority: Number(priority ?? 100), infoAgeMs: 0 }];
  });
  return { master: master.replace('!', ''), nodes: new Map(seen), isFailingOver: false, isInTilt: false };
}

/** Feeds polls to a tracker of three Sentinels and shows the view after each: `master: required…`. */
function follow(...polls: (ElectorAnswer | null)[][]): string[] {
  return followFrom(0, polls, inSyncAt(Number.NEGATIVE_INFINITY));
}

function followFrom(
  startMs: number,
  polls: (ElectorAnswer | null)[][],
  lastInSyncMs: (node: string) => number,
): string[] {
  const tracker = new ShardViewTracker(lastInSyncMs);
  return polls.map((answers, i) => {
    const required = tracker.update(byId(answers), startMs + i * POLL_MS);
    return `${namedByMajority(byId(answers)) ?? 'nobody'}: ${[...required].toSorted().join(' ')}`;
  });
}

const byId = (answers: readonly (ElectorAnswer | null)[]) => new Map(answers.map((answer, i) => [`s${i}`, answer]));
const inSyncAt = (ms: number) => (): number => ms;
const all = <T>(one: T): T[] => [one, one, one];
const WHOLE = says('a', 'b', 'c');

describe('the master', () => {
  test.each([
    ['all three', [WHOLE, WHOLE, WHOLE], 'a'],
    ['two and a silent one', [WHOLE, WHOLE, null], 'a'],
    ['two against one', [WHOLE, says('b', 'a', 'c'), WHOLE], 'a'],
    ['one and one', [WHOLE, says('b', 'a', 'c'), null], 'nobody'],
    ['two of four', [WHOLE, WHOLE, null, null], 'nobody'],
    ['one alone', [WHOLE, null, null], 'nobody'],
    ['nobody', [null, null, null], 'nobody'],
  ])('named by %s', (_name, answers, master) => {
    expect(follow(answers)[0]).toMatch(new RegExp(`^${master}:`));
  });
});

const DOWN = all(says('a', 'b', 'c!'));
const [SPLIT, FEW, ONE] = [
  [says('a', 'b', 'c!'), says('a', 'b', 'c!'), WHOLE],
  [says('a', 'b', 'c!'), null, null],
  [says('a', 'b', 'c!'), says('a', 'b'), says('a', 'b')],
];
const AFTER = all(says('b', 'a!', 'c'));

describe('required', () => {
  test.each<[string, (ElectorAnswer | null)[][], string[]]>([
    ['is every other node that any Sentinel lists', [[says('a', 'b'), says('a', 'c'), says('a')]], ['a: b c']],
    ['is a node that is down, until two polls in a row say so', [all(WHOLE), DOWN, DOWN], ['a: b c', 'a: b c', 'a: b']],
    ['is a node that came back between two polls that say down', [DOWN, all(WHOLE), DOWN], ['a: b c']],
    ['is a returning node, at once', [DOWN, DOWN, SPLIT], ['a: b', 'a: b c']],
    ['is a node that a responding Sentinel reports as up', [SPLIT, SPLIT, SPLIT], ['a: b c']],
    ['is a node if too few Sentinels respond to exclude it', [all(WHOLE), FEW, FEW, FEW], ['nobody: a b c']],
    ['is a node that too few Sentinels list', [ONE, ONE, ONE], ['a: b c']],
    [
      'is a node that only a silent Sentinel lists',
      [[says('a', 'b'), says('a', 'b'), WHOLE], ...all([says('a', 'b'), says('a', 'b'), null])],
      ['a: b c'],
    ],
    [
      'grows without a majority and does not shrink',
      [all(says('a', 'b')), [says('a', 'b', 'd'), null, null], all(null)],
      ['nobody: a b d'],
    ],
    [
      'is a node that its only Sentinel forgets while too few respond',
      [
        [WHOLE, says('a', 'b'), says('a', 'b')],
        [says('a', 'b'), null, null],
      ],
      ['nobody: a b c'],
    ],
    [
      'drops what only a Sentinel listed that has left the set',
      [[...all(says('a', 'b')), WHOLE], all(says('a', 'b'))],
      ['a: b c', 'a: b'],
    ],
    ['starts to count anew after polls without a majority', [DOWN, all(null), DOWN], ['a: b c']],
    [
      'is a former master until a majority reports it down, but not the new master',
      [all(WHOLE), AFTER, AFTER],
      ['a: b c', 'b: a c', 'b: c'],
    ],
    ['drops what every Sentinel has forgotten', [all(WHOLE), all(says('a', 'b'))], ['a: b']],
  ])('%s', (_name, polls, last) => {
    expect(follow(...polls).slice(-last.length)).toEqual(last);
  });

  test('is no longer a node that only a Sentinel in TILT mode reports as up', () => {
    const [down = null] = DOWN;
    const tilt = [down, down, { ...WHOLE, isInTilt: true }];
    expect(follow(tilt, tilt).at(-1)).toBe('a: b');
    const tooFew = [down, { ...says('a', 'b', 'c!'), isInTilt: true }, { ...WHOLE, isInTilt: true }];
    expect(follow(tooFew, tooFew, tooFew).at(-1)).toBe('a: b c');
  });
});

describe('a node of priority 0', () => {
  const zero = all(says('a', 'b', 'c=0'));

  test('is excluded like one that is down', () => {
    expect(follow(all(WHOLE), zero, zero)).toEqual(['a: b c', 'a: b c', 'a: b']);
  });

  test('is required while a Sentinel knows another priority, or too few know one', () => {
    const split = [says('a', 'b', 'c=0'), says('a', 'b', 'c=0'), WHOLE];
    const few = [says('a', 'b', 'c=0'), says('a', 'b'), says('a', 'b')];
    expect([follow(split, split, split).at(-1), follow(few, few, few).at(-1)]).toEqual(['a: b c', 'a: b c']);
  });

  test('is excluded when some Sentinels report it as down and the others know its priority', () => {
    const mixed = [says('a', 'b', 'c!'), says('a', 'b', 'c=0'), says('a', 'b', 'c=0')];
    expect(follow(mixed, mixed).at(-1)).toBe('a: b');
  });

  test('is required until the Sentinels have read its priority 3 s after it was last in sync', () => {
    const early = 10_000 + BARRED_AFTER_SYNC_MS - 1;
    expect(followFrom(early - POLL_MS, [zero, zero], inSyncAt(10_000)).at(-1)).toBe('a: b c');
    expect(followFrom(early + 1, [zero, zero], inSyncAt(10_000)).at(-1)).toBe('a: b');
  });

  test('counts from when the Sentinels read its priority, not from when they were queried', () => {
    const old = says('a', 'b', 'c=0');
    const seen = { isDown: false, priority: 0, infoAgeMs: 9_000 };
    const stale = all({ ...old, nodes: new Map([...old.nodes, ['c', seen]]) });
    expect(followFrom(8_000, [stale, stale, stale], inSyncAt(0)).at(-1)).toBe('a: b c');
    expect(followFrom(12_000, [stale, stale, stale], inSyncAt(0)).at(-1)).toBe('a: b');
  });
});

describe('a node that never answered INFO', () => {
  const silent = all({
    ...WHOLE,
    nodes: new Map([...WHOLE.nodes, ['c', { isDown: false, priority: 100, infoAgeMs: null }]]),
  });

  test('is not required, so that saves do not wait for a dead former master', () => {
    expect(follow(silent, silent)).toEqual(['a: b c', 'a: b']);
  });

  test('is required if it was in sync a moment ago: the Sentinels have only forgotten it', () => {
    expect(followFrom(1_000, [silent, silent], inSyncAt(0)).at(-1)).toBe('a: b c');
    expect(followFrom(BARRED_AFTER_SYNC_MS, [silent, silent], inSyncAt(0)).at(-1)).toBe('a: b');
  });

  test('is required while one Sentinel has a reply from it', () => {
    const split = [silent[0]!, silent[0]!, WHOLE];
    expect(follow(split, split, split).at(-1)).toBe('a: b c');
  });
});

test('the master is never required, and a dead former master stays excluded', () => {
  const dead = all(says('a!', 'b', 'c'));
  expect(follow(dead, dead, all(says('b', 'a!', 'c')))).toEqual(['a: b c', 'a: b c', 'b: c']);
});

test('the known nodes include masters, former masters and those of silent Sentinels', () => {
  const tracker = new ShardViewTracker(() => 0);
  tracker.update(byId([WHOLE, says('d'), null]), 0);
  tracker.update(byId([null, null, null]), 300);
  expect([...tracker.known].toSorted()).toEqual(['a', 'b', 'c', 'd']);
});

test('replies are used while they are recent enough', () => {
  const tracker = new ShardViewTracker(() => 0);
  tracker.update(byId([WHOLE, null, null]), 0);
  tracker.update(byId([null, says('b'), null]), 500);
  expect(tracker.answersSince(500).map(({ master }) => master)).toEqual(['b']);
  expect(tracker.answersSince(0).map(({ master }) => master)).toEqual(['a', 'b']);
});

test('a silent node is required for as long as a keeper needs to bar it, and a barred one no longer', () => {
  const tracker = new ShardViewTracker(inSyncAt(Number.NEGATIVE_INFINITY), 1_000);
  const requiredAt = (ms: number, answer: ElectorAnswer) => [...tracker.update(byId(all(answer)), ms)].toSorted();
  const silent = says('a', 'b', 'c!');
  expect([0, 600, 900].map((ms) => requiredAt(ms, silent))).toEqual([
    ['b', 'c'],
    ['b', 'c'],
    ['b', 'c'],
  ]);
  expect(requiredAt(1_000, silent)).toEqual(['b']);
  expect(requiredAt(2_000, WHOLE)).toEqual(['b', 'c']);
  const barred = says('a', 'b', 'c=0');
  expect([2_300, 2_600].map((ms) => requiredAt(ms, barred))).toEqual([['b', 'c'], ['b']]);
});
