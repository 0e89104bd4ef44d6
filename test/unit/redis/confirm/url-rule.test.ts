// Behind REDIS_URL, a commit counts only at the master that was watched, and with all replicas that are awaited by then.
import type { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import type { AckAttempt } from '../../../../src/redis/confirm/acknowledgement.ts';
import { urlRule } from '../../../../src/redis/confirm/url-rule.ts';
import { CONFIRM_MS } from '../../../../src/redis/masters/times.ts';
import type { UrlView } from '../../../../src/redis/masters/url-watch.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const VIEW = { nodeId: 'a', showsReplication: true, waitRefusal: null } as UrlView;

function sent(isOnDisk = false) {
  const watch = {
    view: VIEW as UrlView | null,
    masterId: 'a' as string | null,
    awaited: 2,
    connections: { nodeIdOf: (): string | null => 'a' },
    accepts: (fields: ReadonlyMap<string, string>) => fields.get('master_replid') === 'ours',
  };
  const attempt = urlRule(watch, 500, isOnDisk)({} as Redis) as AckAttempt;
  const judge = (replicas: number, history = 'ours') => attempt.judge([replicas, 'PONG', `master_replid:${history}`]);
  return { watch, attempt, judge };
}

test('it counts with all replicas, and not with fewer', () => {
  const { attempt, judge } = sent();
  expect(attempt.commands).toEqual([['WAIT', '2', '500'], ['PING'], ['INFO', 'replication']]);
  expect([judge(2), judge(1)]).toEqual([null, 'short_wait']);
});

test('it does not count at a node with another history', () => {
  expect(sent().judge(2, 'theirs')).toBe('other_master');
});

test('it does not count if the address leads to another node by now', () => {
  const { watch, judge } = sent();
  watch.view = { ...VIEW, nodeId: 'b' };
  expect(judge(2)).toBe('other_master');
});

test('it does not count on a connection to another node, even if no reply shows that', () => {
  const watch = { ...sent().watch, masterId: 'b', view: { ...VIEW, nodeId: 'b', showsReplication: false }, awaited: 0 };
  const attempt = urlRule(watch, 500)({} as Redis) as AckAttempt;
  expect([attempt.commands, attempt.judge([])]).toEqual([[], 'other_master']);
});

test('it does not count on a connection that is opening or closing, and does not make it reconnect', () => {
  const { watch, judge } = sent();
  watch.connections.nodeIdOf = () => null;
  expect(judge(2)).toBe('no_view');
});

test('it does not count while it is unclear which node is master', () => {
  const { watch, judge } = sent();
  watch.masterId = null;
  expect([judge(2), urlRule(watch, 500)({} as Redis)]).toEqual(['no_view', 'no_view']);
});

test('it does not count at a new master before its replicas are known', () => {
  const { watch, judge } = sent();
  watch.masterId = 'b';
  watch.connections.nodeIdOf = () => 'b';
  expect(judge(2)).toBe('no_view');
});

test('a replica that has joined meanwhile is waited for', () => {
  const { watch, judge } = sent();
  watch.awaited = 3;
  expect(judge(2)).toBe('short_wait');
  expect(urlRule(watch, 500)({} as Redis)).toMatchObject({ commands: { 0: ['WAIT', '3', '500'] } });
});

test('DURABILITY=disk waits for the disks, too', () => {
  expect(sent(true).attempt.commands).toContainEqual(['WAITAOF', '1', '2', '500']);
});

test('nothing is sent before the master is known', () => {
  expect(urlRule({ ...sent().watch, view: null }, 500)({} as Redis)).toBe('no_view');
});

test('a late replica is waited for again, but not for ever', () => {
  useFakeTime();
  const { attempt } = sent();
  vi.advanceTimersByTime(CONFIRM_MS - 1);
  expect(attempt.again?.()).toMatchObject({ commands: attempt.commands });
  vi.advanceTimersByTime(1);
  expect(attempt.again?.()).toBeNull();
});

const attemptWith = (awaited: number, showsReplication: boolean) => {
  const view = { ...VIEW, showsReplication, waitRefusal: 'ERR unknown command' };
  return urlRule({ ...sent().watch, view, awaited }, 500)({} as Redis);
};

test('where Redis refuses WAIT, only a node that shows no replica confirms', () => {
  expect([attemptWith(1, true), attemptWith(0, false)]).toEqual(['setup', 'setup']);
  expect(attemptWith(0, true)).toMatchObject({ commands: [['INFO', 'replication']] });
});

test('where Redis refuses WAIT, DURABILITY=disk still waits for the disk of the master', () => {
  const view = { ...VIEW, waitRefusal: 'ERR unknown command' };
  const { commands } = urlRule({ ...sent().watch, view, awaited: 0 }, 500, true)({} as Redis) as AckAttempt;
  expect(commands).toContainEqual(['WAITAOF', '1', '0', '500']);
});

test('where Redis hides its replication, the replicas are counted without INFO', () => {
  const view = { ...VIEW, showsReplication: false };
  const attempt = urlRule({ ...sent().watch, view }, 500)({} as Redis) as AckAttempt;
  expect(attempt.commands).toEqual([['WAIT', '2', '500'], ['PING']]);
  expect([attempt.judge([2, 'PONG']), attempt.judge([1, 'PONG'])]).toEqual([null, 'short_wait']);
});

test('a replica that the commit itself reveals is waited for', () => {
  const { watch, judge } = sent();
  watch.accepts = () => ++watch.awaited > 0;
  expect(judge(2)).toBe('short_wait');
});
