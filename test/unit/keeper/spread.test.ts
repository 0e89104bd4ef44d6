// When the keeper moves a master of a Redis Cluster to another host.
import { expect, test } from 'vitest';
import type { Keeper } from '../../../src/keeper/keeper.ts';
import { Spread } from '../../../src/keeper/spread.ts';

/** Three shards with a node on each of the hosts a, b and c. `masters` has the host of each master. */
function shards(masters: string, others: Record<string, 'unreachable' | 'not_promotable'> = {}) {
  const statesOf = (master: string | undefined, port: number): Keeper['states'] =>
    new Map(
      ['a', 'b', 'c'].map((host) => {
        const node = `${host}:${port}`;
        return [node, others[node] ?? (host === master ? 'master' : 'promotable')];
      }),
    );
  return new Map([1, 2, 3].map((port) => [`a:${port}`, { states: statesOf(masters[port - 1], port) }]));
}

/** What it promotes if nothing changes for half a minute. */
function promoted(...args: Parameters<typeof shards>): string | null {
  const spread = new Spread();
  expect(spread.update(shards(...args), 0)).toBeNull();
  expect(spread.update(shards(...args), 29_000)).toBeNull();
  return spread.update(shards(...args), 30_000);
}

test.each([
  ['bbc', 'a:1'],
  ['bcc', 'a:2'],
  ['aaa', 'b:1'],
])('with masters on the hosts %s, %s takes over', (masters, node) => {
  expect(promoted(masters)).toBe(node);
});

test('with a master on each host, nothing moves', () => {
  expect(promoted('bca')).toBeNull();
});

test('all keepers choose the same replica, in whichever order they have found the shards', () => {
  const spread = new Spread();
  const reversed = new Map([...shards('bbc')].toReversed());
  expect([0, 30_000].map((nowMs) => spread.update(reversed, nowMs))).toEqual([null, 'a:1']);
});

test('a replica that is not in sync does not take over, but one of another shard can', () => {
  expect(promoted('bbc', { 'a:1': 'not_promotable' })).toBe('a:2');
});

test('while a node is missing, nothing moves', () => {
  expect(promoted('bbc', { 'a:3': 'unreachable' })).toBeNull();
});

test('after a change, it waits again, and it repeats a promotion that did not happen', () => {
  const spread = new Spread();
  spread.update(shards('bbc'), 0);
  spread.update(shards('abc'), 20_000);
  expect(spread.update(shards('bbc'), 40_000)).toBeNull();
  expect(spread.update(shards('bbc'), 70_000)).toBe('a:1');
  expect(spread.update(shards('bbc'), 70_300)).toBeNull();
  expect(spread.update(shards('bbc'), 100_300)).toBe('a:1');
});

test('when another replica is next, it waits the whole time for that one', () => {
  const spread = new Spread();
  spread.update(shards('bbc'), 0);
  const results = [20_000, 49_999, 50_000].map((nowMs) => spread.update(shards('bcc'), nowMs));
  expect(results).toEqual([null, null, 'a:2']);
});

test('while a shard has no master, no later shard moves', () => {
  expect(promoted('-bb')).toBeNull();
});
