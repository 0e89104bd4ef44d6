// Which nodes of a Redis Cluster are asked.
import { expect, test, vi } from 'vitest';
import { UNOBSERVED } from '../../../../src/redis/connection/connect.ts';
import { addressOf } from '../../../../src/redis/connection/connection-options.ts';
import { ClusterElectors } from '../../../../src/redis/masters/cluster-electors.ts';
import { answerForRedis } from '../../../support/answering-redis.ts';
import { atEnd } from '../../../support/ending.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const [A, B, C] = ['192.0.2.1:1', '192.0.2.2:1', '192.0.2.3:1'];

test('one node leads to all, and only a majority can drop one', async () => {
  let [members, answering] = [
    [A, B, C],
    [A, B, C],
  ];
  const { openNodes } = answerForRedis((command, self) => {
    if (!answering.includes(self)) return new Error('Command timed out');
    if (command === 'ROLE') return ['master', 1, []];
    const flagsOf = (node: string): string => (node === self ? 'myself,master' : 'master');
    return members.map((node, slot) => `${node} ${node}@1 ${flagsOf(node)} - 0 0 1 connected ${slot}`).join('\n');
  });
  const target = { kind: 'cluster', nodes: [addressOf(A)] } as const;
  const electors = new ClusterElectors(target, { target }, UNOBSERVED, () => {});
  atEnd(() => electors.close());
  await electors.ask();
  expect(openNodes()).toEqual([A, B, C]);

  [members, answering] = [[A], [A]];
  await electors.ask();
  [members, answering] = [
    [B, C],
    [B, C],
  ];
  const { roleOf } = await electors.ask();
  expect([A, B, C].map((node) => roleOf(node, new Set())?.peer)).toEqual([undefined, B, C]);
  await expect.poll(openNodes).toEqual([B, C]);
});

test('a node is asked as soon as it is connected, and closing leaves no connection', async () => {
  useFakeTime();
  const { open, openNodes } = answerForRedis(() => 'OK');
  const target = { kind: 'cluster', nodes: [A, B].map(addressOf) } as const;
  const pollNow = vi.fn<() => void>();
  const electors = new ClusterElectors(target, { target }, UNOBSERVED, pollNow);
  for (const client of open) client.emit('ready');
  electors.close();
  expect(pollNow).toHaveBeenCalledTimes(2);
  await vi.advanceTimersByTimeAsync(1);
  expect(openNodes()).toEqual([]);
});
