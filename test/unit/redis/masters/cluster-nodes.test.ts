// CLUSTER NODES of several versions, and the slots of partitions.
import { expect, test } from 'vitest';
import { type ClusterNode, hasSlot, parseClusterNodes, slotOf } from '../../../../src/redis/masters/cluster-nodes.ts';

const MASTER = 'e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca';

const NODE: ClusterNode = {
  id: MASTER,
  address: '10.0.0.1:6379',
  isMyself: false,
  masterId: null,
  isDown: false,
  isBarred: false,
  epoch: 3,
  slots: [],
};

test.each<[string, string, Partial<ClusterNode>]>([
  ['master of Redis 7.0', '10.0.0.1:6379@16379 master - 0 1426238316232 3 connected 0-5460', { slots: [[0, 5460]] }],
  ['node itself', '10.0.0.1:6379@16379 myself,master - 0 0 3 connected', { isMyself: true }],
  ['replica', `10.0.0.1:6379@16379,, slave ${MASTER} 0 1426238316232 3 connected`, { masterId: MASTER }],
  [
    'replica that may not be promoted',
    `10.0.0.1:6379@1 myself,slave,nofailover ${MASTER} 0 0 3 connected`,
    {
      isMyself: true,
      masterId: MASTER,
      isBarred: true,
    },
  ],
  ['node with a name', '10.0.0.1:6379@16379,redis-1.local master - 0 0 3 connected', {}],
  [
    'node of Valkey with further fields',
    '10.0.0.1:6379@16379,,tls-port=0,shard-id=69bc080733d1355567173199cff4a6a039a2f024 master - 0 0 3 connected',
    {},
  ],
  ['node that announces its name', 'redis-1:6379@16379 master - 0 0 3 connected', { address: 'redis-1:6379' }],
  ['node with IPv6', '::1:6379@16379 master - 0 0 3 connected', { address: '::1:6379' }],
  ['node that one other misses', '10.0.0.1:6379@1 master,fail? - 0 0 3 connected', { isDown: true }],
  ['node that most others miss', '10.0.0.1:6379@1 master,fail - 0 0 3 disconnected', { isDown: true }],
  [
    'node without an address',
    ':0@0 master,fail,noaddr - 0 0 3 disconnected 7',
    {
      address: null,
      isDown: true,
      slots: [[7, 7]],
    },
  ],
  ['node that has lost its address', '10.0.0.1:6379@1 master,noaddr - 0 0 3 disconnected', { address: null }],
  ['node that has met no other', ':6379@16379 myself,master - 0 0 3 connected', { address: null, isMyself: true }],
  [
    'slots that are being moved',
    `10.0.0.1:6379@1 master - 0 0 3 connected 5 7-9 [77->-${MASTER}] [93-<-${MASTER}]`,
    {
      slots: [
        [5, 5],
        [7, 9],
      ],
    },
  ],
])('a %s', (_name, line, expected) => {
  expect(parseClusterNodes(`${MASTER} ${line}\n`)).toEqual([{ ...NODE, ...expected }]);
});

test('a node that is only joining is no node yet', () => {
  const joining = `${MASTER} 10.0.0.9:6379@16379 handshake - 0 0 0 connected`;
  expect(parseClusterNodes(`${joining}\n${MASTER} 10.0.0.1:6379@16379 master - 0 0 3 connected\n`)).toEqual([NODE]);
});

test('a range of slots includes its first and its last one', () => {
  expect([6, 7, 9, 10].map((slot) => hasSlot({ ...NODE, slots: [[7, 9]] }, slot))).toEqual([false, true, true, false]);
});

test('partitions are in the slots that CLUSTER KEYSLOT names', () => {
  expect([0, 1, 3, 15, 47, 123_456_789].map(slotOf)).toEqual([13_907, 9_842, 1_584, 4_178, 4_069, 12_739]);
});
