// The shards of a cluster, and the rule who is master and who is required, from what its nodes report over time.
import { describe, expect, test } from 'vitest';
import type { ClusterNode } from '../../../../src/redis/masters/cluster-nodes.ts';
import { type NodeReport, ShardDiscovery } from '../../../../src/redis/masters/shard-discovery.ts';
import { namedByMajority, ShardViewTracker } from '../../../../src/redis/masters/shard-view.ts';
import { BARRED_AFTER_SYNC_MS } from '../../../../src/redis/masters/times.ts';

const POLL_MS = 300;
/** Slots of the masters a, d and g. */
const [LOW, MIDDLE, HIGH] = [0, 5, 10];

/**
 * What one node reports, one word for each node: `a=0-4@1` is a master with slots and an epoch, `a` one without, `b<a` a
 * replica of a. With `!` it is down, with `-` it may not be promoted, and `?` means that its address is unknown.
 */
function report(self: string, text: string): NodeReport {
  return text.split(' ').map((word): ClusterNode => {
    const [, id = '', marks = '', master, first, last = first, epoch] =
      /^(\w)([!?-]*)(?:<(\w))?(?:=(\d+)(?:-(\d+))?)?(?:@(\d+))?$/.exec(word) ?? [];
    return {
      id: `id-${id}`,
      address: marks.includes('?') ? null : id,
      isMyself: id === self,
      masterId: master === undefined ? null : `id-${master}`,
      isDown: marks.includes('!'),
      isBarred: marks.includes('-'),
      epoch: Number(epoch ?? 0),
      slots: first === undefined ? [] : [[Number(first), Number(last)]],
    };
  });
}

const WHOLE = 'a=0-4@1 b<a c<a d=5-9@2 e<d g=10-14@3 h<g';
/** b has replaced a. */
const AFTER = 'a! b=0-4@4 c<b d=5-9@2 e<d g=10-14@3 h<g';

/** These nodes respond, and report the same. */
const all = (text: string, selves = 'abcdegh'): NodeReport[] => selves.split('').map((self) => report(self, text));

/** Shows the view of each shard after these polls: `name: master < required…`. */
function follow(polls: readonly (readonly NodeReport[])[], lastInSyncMs = Number.NEGATIVE_INFINITY): string[] {
  const discovery = new ShardDiscovery();
  const trackers = new Map<string, ShardViewTracker>();
  let views: string[] = [];
  for (const [i, reports] of polls.entries()) {
    views = [...discovery.update(reports).shards].map(([name, answers]) => {
      const tracker = trackers.get(name) ?? new ShardViewTracker(() => lastInSyncMs);
      trackers.set(name, tracker);
      const required = [...tracker.update(answers, i * POLL_MS)].toSorted().join('');
      return `${name}: ${namedByMajority(answers) ?? 'nobody'} < ${required}`;
    });
  }
  return views.toSorted();
}

const thrice = (reports: NodeReport[]): NodeReport[][] => [reports, reports, reports];

const first = (polls: readonly (readonly NodeReport[])[], lastInSyncMs?: number) => follow(polls, lastInSyncMs)[0];

test('each master with slots has a shard, named after its smallest address', () => {
  expect(follow([all(WHOLE)])).toEqual(['a: a < bc', 'd: d < e', 'g: g < h']);
  expect(follow([all(AFTER)])).toEqual(['b: b < c', 'd: d < e', 'g: g < h']);
});

describe('the master is the one that most masters name', () => {
  test.each<[string, NodeReport[], string]>([
    ['all', all(WHOLE), 'a'],
    ['two of three', all(WHOLE, 'dg'), 'a'],
    ['two of three, against the former one', [report('a', WHOLE), ...all(AFTER, 'dg')], 'b'],
    ['nobody: each names another', [report('d', WHOLE), report('g', AFTER)], 'nobody'],
    ['nobody: a master is alone on its side', all('a=0-4@1 b!<a c!<a d!=5-9@2 e!<d g!=10-14@3 h!<g', 'a'), 'nobody'],
    ['nobody: it has its replicas with it, which have no vote', all(WHOLE, 'abc'), 'nobody'],
    ['nobody: replicas have no vote, even without their master', all(WHOLE, 'bcd'), 'nobody'],
  ])('%s', (_name, reports, master) => {
    expect(first([reports])).toMatch(new RegExp(`^[ab]: ${master} <`));
  });

  test('only the latest master of a shard has a vote, and not a former one that was paused', () => {
    // a still reports the state before the failover, and d does not respond.
    const reports = [report('a', WHOLE), report('b', AFTER), report('g', AFTER)];
    expect(first([all(WHOLE), reports])).toBe('a: b < ac');
    expect(first([all(WHOLE), reports.toReversed()])).toBe('a: b < ac');
  });
});

describe('a node is required', () => {
  const DOWN = WHOLE.replace('c<a', 'c!<a');
  const BARRED = WHOLE.replace('c<a', 'c-<a');
  test.each<[string, NodeReport[][], string]>([
    ['when one master lists it', [[report('a', WHOLE), ...all(WHOLE.replace(' c<a', ''), 'dg')]], 'a: a < bc'],
    ['as a former master, while it is not down', [all(WHOLE), all(AFTER.replace('a!', 'a'))], 'a: b < ac'],
    ['until it is down for two polls', [all(WHOLE), all(DOWN)], 'a: a < bc'],
    ['not when it is down for two polls', [all(WHOLE), all(DOWN), all(DOWN)], 'a: a < b'],
    ['while one master does not miss it', thrice([report('a', WHOLE), ...all(DOWN, 'dg')]), 'a: a < bc'],
    ['while too few masters respond', thrice(all(DOWN, 'a')), 'a: nobody < abc'],
    ['not when it says that it may not be promoted', [all(BARRED), all(BARRED)], 'a: a < b'],
    ['when only others say that it may not be promoted', thrice(all(BARRED, 'abdg')), 'a: a < bc'],
  ])('%s', (_name, polls, expected) => {
    expect(first(polls)).toBe(expected);
  });

  test('until it is barred for 3 s after it was last in sync', () => {
    const polls = Array.from({ length: BARRED_AFTER_SYNC_MS / POLL_MS + 1 }, () => all(BARRED));
    expect(first(polls, 0)).toBe('a: a < bc');
    expect(first([...polls, all(BARRED)], 0)).toBe('a: a < b');
  });
});

describe('the shards', () => {
  test('keep their names through failovers', () => {
    const back = AFTER.replace('a!', 'a<b');
    expect(first([all(WHOLE), all(AFTER), all(back)])).toBe('a: b < ac');
    const again = 'a=0-4@5 b!<a c<a d=5-9@2 e<d g=10-14@3 h<g';
    expect(first([all(AFTER), all(back), all(again)])).toBe('b: a < bc');
  });

  test('are known from the start during a failover', () => {
    expect(first([[report('d', AFTER), report('g', WHOLE)]])).toBe('b: nobody < abc');
    expect(first([[report('g', WHOLE), report('d', AFTER)]])).toBe('b: nobody < abc');
  });

  test('change when a master gets its first slot, and when one gives its last away', () => {
    const more = `${WHOLE.replace('0-4', '0-3')} x=4@5`;
    expect(follow([all(WHOLE), all(more, 'adgx')])).toEqual(['a: a < bc', 'd: d < e', 'g: g < h', 'x: x < ']);
    expect(follow([all(more, 'adgx'), all(`${WHOLE} x`, 'adgx')])).toEqual(['a: a < bc', 'd: d < e', 'g: g < h']);
  });

  test('stay while too few masters respond: a new one counts, and none is dropped', () => {
    const alone = all('a=0-14@9', 'a');
    expect(follow([all(WHOLE), alone])).toEqual(['a: nobody < abc', 'd: nobody < de', 'g: nobody < gh']);
  });

  test('stay while only half of the masters respond', () => {
    const four = all(`${WHOLE} x=15@4`, 'adgx');
    expect(follow([four, all('a=0-4@1 d=5-15@5', 'ad')])).toHaveLength(4);
  });

  test('keep their name if a new master takes most of their slots and a replica', () => {
    const taken = all('x=0-3@5 c<x a=4@1 b<a d=5-9@2 e<d g=10-14@3 h<g', 'abcdgx');
    expect(follow([all(WHOLE), taken])).toEqual(['a: a < b', 'c: x < c', 'd: d < e', 'g: g < h']);
  });

  test('leave their name to the part with more slots when they split', () => {
    expect(first([all(WHOLE), all('c=0@5 a=1-4@1 b<a d=5-9@2 e<d g=10-14@3 h<g')])).toBe('a: a < b');
  });

  test('do not change when a node restarts without its data', () => {
    const restarted = WHOLE.replace('b<a', 'b?!<a');
    expect(follow([all(WHOLE), [report('x', 'x'), ...all(restarted, 'acdg')]])).toEqual([
      'a: a < c',
      'd: d < e',
      'g: g < h',
    ]);
    expect(follow([all(WHOLE), [report('x', 'x')]])).toEqual(['a: nobody < abc', 'd: nobody < de', 'g: nobody < gh']);
  });

  test('name no master whose address is unknown, because it restarted without its data', () => {
    expect(first([all(WHOLE), all(WHOLE.replace('a=', 'a?='), 'bcdegh')])).toBe('a: nobody < abc');
  });

  test('drop a node that all masters have forgotten', () => {
    const without = WHOLE.replace(' c<a', '');
    expect(first([all(WHOLE), [report('a', WHOLE), ...all(without, 'dg')]])).toBe('a: a < bc');
    expect(first([all(WHOLE), all(without, 'adg')])).toBe('a: a < b');
  });

  test('change for a replica that follows another master', () => {
    const moved = WHOLE.replace('c<a', 'c<d');
    expect(follow([all(WHOLE), all(moved)])).toEqual(['a: a < b', 'd: d < ce', 'g: g < h']);
    // The replica itself does not report the change.
    expect(follow([all(WHOLE), all(moved, 'adg')])).toEqual(['a: a < bc', 'd: d < ce', 'g: g < h']);
  });

  test('are two when a replica becomes a master of its own', () => {
    const split = 'c=4@5 a=0-3@1 b<a d=5-9@2 e<d g=10-14@3 h<g';
    expect(follow([all(WHOLE), all(split)])).toEqual(['a: a < b', 'c: c < ', 'd: d < e', 'g: g < h']);
    // The other shard already has the address of this master as its name.
    const former = 'a=4@5 b=0-3@4 c<b d=5-9@2 e<d g=10-14@3 h<g';
    expect(follow([all(WHOLE), all(AFTER), all(former)])).toEqual(['a: b < c', 'd: d < e', 'g: g < h', 'id-a: a < ']);
  });
});

describe('a slot belongs to the shard', () => {
  test('that most masters name, whichever node is its master', () => {
    const discovery = new ShardDiscovery();
    expect([LOW, MIDDLE, HIGH, 15].map(discovery.update(all(WHOLE)).ownerOf)).toEqual(['a', 'd', 'g', null]);
    expect([LOW, MIDDLE, HIGH].map(discovery.update(all(AFTER)).ownerOf)).toEqual(['a', 'd', 'g']);
    const moved = 'a! b=0-3@4 c<b d=4-9@5 e<d g=10-14@3 h<g';
    expect(discovery.update([report('b', AFTER), ...all(moved, 'dg')]).ownerOf(4)).toBe('d');
    expect(discovery.update([report('b', AFTER), report('d', moved)]).ownerOf(4)).toBeNull();
  });
});

test('a slot that its owner has given up belongs to no shard, although the others do not notice', () => {
  const without = 'a=1-4@1 b<a c<a d=5-9@2 e<d g=10-14@3 h<g';
  const { ownerOf } = new ShardDiscovery().update([report('a', without), ...all(WHOLE, 'dg')]);
  expect([0, 1, 5].map(ownerOf)).toEqual([null, 'a', 'd']);
});

test('a shard is in a failover while its master is down', () => {
  const { shards } = new ShardDiscovery().update(all(WHOLE.replace('a=', 'a!='), 'dg'));
  expect(['a', 'd'].map((name) => shards.get(name)?.get('g')?.isFailingOver)).toEqual([true, false]);
});

test('a shard lists its nodes that have an address, and only replicas have a priority', () => {
  const { shards } = new ShardDiscovery().update(all(WHOLE.replace('c<a', 'c?<a'), 'adg'));
  const nodes = [...shards.get('a')!.get('d')!.nodes];
  expect(Object.fromEntries(nodes.map(([node, { priority }]) => [node, priority]))).toEqual({ a: null, b: 100 });
});
