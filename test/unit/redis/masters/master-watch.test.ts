// The view of the deployment from the replies of Sentinels and master, and how long it is valid.
import { EventEmitter } from 'node:events';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { addressOf } from '../../../../src/redis/connection/connection-options.ts';
import type { Poll } from '../../../../src/redis/masters/watched-shard.ts';
import { MasterWatch } from '../../../../src/redis/masters/master-watch.ts';
import { SentinelElectors } from '../../../../src/redis/masters/sentinel-electors.ts';
import { POLL_INTERVAL_MS, VIEW_OF_ARCHIVERS, VIEW_OF_INSTANCES } from '../../../../src/redis/masters/times.ts';

const A = '10.0.0.1:6379';
const B = '10.0.0.2:6379';
const RESPONSE_TIMEOUT_MS = 400;
/** The announced address of each Sentinel. */
const ADDRESSES = { s1: '10.0.1.1:26379', s2: '10.0.1.2:26379', s3: '10.0.1.3:26379' };
const partsOf = (address: string) => ({ ip: address.split(':')[0], port: address.split(':')[1] });

/** A Sentinel that responds at once, or is silent like a paused one. */
class FakeSentinel extends EventEmitter {
  master = A;
  flags = 'master';
  replica: Record<string, string> = { 'slave-priority': '100', 'info-refresh': '1200' };
  isSilent = false;

  tilt = '0';
  infoPeriods: string[] = [];
  id: string;
  epoch = '1';
  isDiskFull = false;
  stores = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }

  async call(command: string, what: string, ...rest: string[]): Promise<unknown> {
    if (this.isSilent) {
      await new Promise((resolve) => setTimeout(resolve, RESPONSE_TIMEOUT_MS));
      throw new Error('Command timed out');
    }
    if (command === 'INFO') return `# Sentinel\r\nsentinel_masters:1\r\nsentinel_tilt:${this.tilt}\r\n`;
    if (what === 'FLUSHCONFIG') return this.isDiskFull ? Promise.reject(new Error('disk full')) : ++this.stores;
    if (what === 'MYID') return this.id;
    if (what === 'SENTINELS') {
      const others = Object.entries(ADDRESSES).filter(([id]) => id !== this.id);
      return others.map(([runid, address]) => Object.entries({ runid, ...partsOf(address) }).flat());
    }
    if (what === 'DEBUG') return this.infoPeriods.push(rest.join(' '));
    if (what === 'GET-MASTER-ADDR-BY-NAME') return this.master.split(':');
    if (what === 'MASTER')
      return Object.entries({
        ...partsOf(A),
        flags: this.flags,
        quorum: '2',
        'config-epoch': this.epoch,
        'last-ok-ping-reply': '250',
      }).flat();
    return [Object.entries({ ...partsOf(B), flags: 'slave', ...this.replica }).flat()];
  }

  async quit(): Promise<void> {}
  disconnect(): void {}
}

/** The connection to the master: its address, and the replies of the server. */
class FakeMaster extends EventEmitter {
  status = 'ready';
  stream = { remoteAddress: '10.0.0.1', remotePort: 6379, cork() {}, uncork() {} };
  role: unknown = ['master', 100, [['10.0.0.2', '6379', '100']]];
  reconnects = 0;

  async call(command: string): Promise<unknown> {
    if (command === 'ACL') return ['default'];
    if (this.role instanceof Error) throw this.role;
    return this.role;
  }

  disconnect(again?: boolean): void {
    if (again === true) this.reconnects++;
  }

  async quit(): Promise<void> {}
}

let sentinels: FakeSentinel[];
let master: FakeMaster;
let polls: Poll[];
let changes: string[];
let watch: MasterWatch;

beforeEach(async () => {
  vi.useFakeTimers();
  sentinels = Object.keys(ADDRESSES).map((id) => new FakeSentinel(id));
  master = new FakeMaster();
  [polls, changes] = [[], []];
  watch = watchOver(Object.values(ADDRESSES));
  await vi.advanceTimersByTimeAsync(1);
});

function watchOver(listed: readonly string[], view = {}): MasterWatch {
  const target = { kind: 'sentinel', sentinels: listed.map(addressOf), masterName: 'items' } as const;
  const connections = {
    sentinel: (address: string) => sentinels[Object.values(ADDRESSES).indexOf(address)] as unknown as Redis,
    master: () => master as unknown as Redis,
  };
  const options = {
    inSyncLagMs: 1_000,
    ...view,
    partitions: 1,
    onMasterChange: (_shard: unknown, current: string) => changes.push(current),
    onPoll: (_shard: unknown, poll: Poll) => polls.push(poll),
  };
  return new MasterWatch({ target }, options, (pollNow) => new SentinelElectors(target, connections, pollNow, true));
}

const fresh = () => watch.shardOf(0)!.fresh();

afterEach(() => {
  watch.close();
  vi.useRealTimers();
});

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const silence = (...which: number[]) => {
  for (const i of which) sentinels[i]!.isSilent = true;
};

test('the view has the master, its address, and the required replicas', () => {
  expect(fresh()).toMatchObject({ master: A, masterPeers: new Set([A]), required: new Set([B]) });
});

describe('every node is required, those that are down included', () => {
  const C = '10.0.0.3:6379';
  beforeEach(async () => {
    for (const sentinel of sentinels) sentinel.replica = { flags: 'slave,s_down', 'info-refresh': '1200' };
    await pass(900);
  });

  test('while too few Sentinels respond, as long as the master reports its role', async () => {
    expect(fresh()).toMatchObject({ master: A, required: new Set() });
    silence(0, 1);
    for (let i = 0; i < 30; i++) {
      await pass(1_000);
      expect(fresh()).toMatchObject({ master: A, masterPeers: new Set([A]), required: new Set([B]) });
    }
    master.role = new Error('Command timed out');
    await pass(4_000);
    expect(fresh()).toBeNull();
  });

  test('and every node that joined the master meanwhile, even if it has left again', async () => {
    silence(0, 1);
    master.role = ['master', 100, [['10.0.0.3', '6379', '100']]];
    await pass(1_000);
    master.role = ['master', 100, []];
    await pass(1_000);
    expect(fresh()).toMatchObject({ required: new Set([B, C]) });
  });

  test('after a pause of this process for a second', () => {
    const nowMs = performance.now();
    const later = vi.spyOn(performance, 'now').mockReturnValue(nowMs + 1_001);
    expect(fresh()).toMatchObject({ required: new Set([B]) });
    later.mockReturnValue(nowMs + 3_001);
    expect(fresh()).toBeNull();
    later.mockRestore();
  });
});

describe('there is no view', () => {
  test('when the master has not reported its role for three seconds', async () => {
    master.role = new Error('Command timed out');
    await pass(2_600);
    expect(fresh()).not.toBeNull();
    await pass(600);
    expect(fresh()).toBeNull();
  });

  test('when the reply is from a server that the majority does not name', async () => {
    master.stream.remoteAddress = '10.0.0.9';
    await pass(3_300);
    expect(fresh()).toBeNull();
    expect(master.reconnects).toBeGreaterThan(0);
  });

  test('at once when the majority names another master, until that one is reached', async () => {
    for (const sentinel of sentinels.slice(0, 2)) sentinel.master = B;
    await pass(301);
    expect([fresh(), changes]).toEqual([null, [B]]);
    master.stream.remoteAddress = '10.0.0.2';
    await pass(301);
    expect(fresh()).toMatchObject({ master: B });
  });

  test('when the Sentinels name different masters, however recent the last view is', async () => {
    sentinels[0]!.master = B;
    silence(1);
    await pass(300 + RESPONSE_TIMEOUT_MS);
    expect(fresh()).toBeNull();
  });
});

test('one silent Sentinel never makes the view outdated', async () => {
  silence(0);
  for (let i = 0; i < 100; i++) {
    await pass(37);
    expect(fresh()).not.toBeNull();
  }
});

test('one listed Sentinel leads to the others, and without them it is no majority', async () => {
  watch.close();
  silence(1, 2);
  watch = watchOver([ADDRESSES.s1]);
  await pass(2_000);
  expect([fresh(), polls.at(-1)!.electors]).toEqual([null, 3]);
  sentinels[2]!.isSilent = false;
  await pass(1_000);
  expect(fresh()).toMatchObject({ master: A, required: new Set([B]) });
});

test('priority, age, failover and TILT of the nodes are passed on', async () => {
  sentinels[0]!.replica = { 'slave-priority': '0', 'info-refresh': '0' };
  sentinels[1]!.replica = { 'slave-priority': '7', 'info-refresh': '4500' };
  sentinels[2]!.flags = 'master,o_down,failover_in_progress';
  sentinels[1]!.tilt = '1';
  await pass(301);
  const [first, second, third] = polls.at(-1)!.answers;
  expect(first!.nodes.get(B)).toEqual({ isDown: false, priority: 0, infoAgeMs: null });
  expect(second!.nodes.get(B)).toEqual({ isDown: false, priority: 7, infoAgeMs: 4_500 });
  expect([second!.isFailingOver, third!.isFailingOver]).toEqual([false, true]);
  expect([first!.isInTilt, second!.isInTilt]).toEqual([false, true]);
  expect(first!.masterSilentMs).toBe(250);
  expect(third!.nodes.get(A)).toEqual({ isDown: true, priority: null, infoAgeMs: null });
});

test('every poll is passed on, also if nothing is confirmed', async () => {
  expect(polls.at(-1)!.confirmed).toMatchObject({ master: A, role: { offset: 100 } });
  silence(0, 1, 2);
  await pass(301 + RESPONSE_TIMEOUT_MS);
  expect(polls.at(-1)!.confirmed).toBeNull();
  expect(polls.at(-1)!.known).toEqual(new Set([A, B]));
});

test('a Sentinel gets the interval for its checks repeatedly, because it forgets it', async () => {
  await pass(601);
  expect(sentinels[0]!.infoPeriods).toEqual([
    'INFO-PERIOD 300 TILT-PERIOD 5000',
    'INFO-PERIOD 300 TILT-PERIOD 5000',
    'INFO-PERIOD 300 TILT-PERIOD 5000',
  ]);
});

const FULL_PACE = 'INFO-PERIOD 300 TILT-PERIOD 5000';

/** How long it takes until two full polls follow each other. */
async function msUntilFullPace(withinMs = 1_000): Promise<number> {
  const [fromMs, from] = [performance.now(), polls.length];
  await pass(withinMs + 700);
  const first = polls.find((poll, i) => i >= from && poll.isShort !== true && polls[i + 1]?.isShort !== true);
  expect([polls.at(-1)!.isShort, sentinels[0]!.infoPeriods.at(-1)]).toEqual([undefined, FULL_PACE]);
  return first!.askedAtMs - fromMs;
}

const stateNow = () => watch.reportOf(watch.shardOf(0)!);

describe('a whole deployment without saves', () => {
  beforeEach(() => pass(10_000));

  test('has short polls, and its view never gets old', async () => {
    const [from, asked] = [polls.length, sentinels[0]!.infoPeriods.length];
    for (let i = 0; i < 396; i++) {
      await pass(50);
      expect(fresh()).toMatchObject({ master: A, required: new Set([B]) });
      expect(stateNow()).toMatchObject({ master: A, nodes: [{}, { state: 'in-sync' }] });
    }
    const full = polls.slice(from).filter(({ isShort }) => isShort !== true);
    expect([polls.length - from, full.length]).toEqual([66, 2]);
    expect(sentinels[0]!.infoPeriods.slice(asked)).toEqual(Array(2).fill('INFO-PERIOD 1800 TILT-PERIOD 5000'));
  });

  describe.each([0, 260, 1_110, 2_990, 4_500])('after %i ms more', (afterMs) => {
    beforeEach(() => pass(afterMs));

    test.each<[string, () => unknown]>([
      ['saves', () => (master.role = ['master', 99_000, [['10.0.0.2', '6379', '99000']]])],
      ['a replica that has left the master', () => (master.role = ['master', 100, []])],
      ['a master that does not respond', () => (master.role = new Error('Command timed out'))],
      ['a master that has become a replica', () => (master.role = ['slave', '10.0.0.2', 6379, 'connected', 100])],
      ['a closed connection to a Sentinel', () => sentinels[1]!.emit('close')],
    ])('shows %s no later than a busy set would', async (_what, cause) => {
      cause();
      expect(await msUntilFullPace()).toBeLessThanOrEqual(300);
    });

    test('shows a replica that stops acknowledging no later than a busy set would', async () => {
      master.role = ['master', 101, [['10.0.0.2', '6379', '100']]];
      // A poll to see the write, and `inSyncLagMs` in whole polls.
      await pass(300 + 1_200);
      expect(stateNow()).toMatchObject({ nodes: [{}, { state: 'behind' }] });
    });

    test.each<[string, (sentinel: FakeSentinel) => unknown]>([
      ['an unanswered ping', ({ replica }) => (replica['last-ping-sent'] = '150')],
      ['a closed connection to a node', ({ replica }) => (replica['flags'] = 'slave,disconnected')],
      ['a barred replica', ({ replica }) => (replica['slave-priority'] = '0')],
    ])('shows %s within a second, which is before a node counts as down', async (_what, cause) => {
      for (const sentinel of sentinels) cause(sentinel);
      expect(await msUntilFullPace()).toBeLessThanOrEqual(1_001);
    });

    test.each<[string, () => unknown]>([
      ['names another master', () => (sentinels[1]!.master = B)],
      ['begins a failover', () => (sentinels[1]!.flags = 'master,failover_in_progress')],
      ['is in TILT', () => (sentinels[1]!.tilt = '1')],
    ])('shows that one Sentinel %s in the next full poll', async (_what, cause) => {
      cause();
      expect(await msUntilFullPace(10_000)).toBeLessThanOrEqual(10_000);
    });

    test('keeps its master while a Sentinel falls silent, and misses that one after seven to ten seconds', async () => {
      silence(1);
      for (let i = 0; i < 420; i++) {
        await pass(25);
        expect([fresh()?.master, stateNow()?.master]).toEqual([A, A]);
        expect(stateNow()?.voters.answering).toBeGreaterThanOrEqual(i < 260 ? 3 : 2);
      }
      expect([stateNow()?.voters.answering, sentinels[0]!.infoPeriods.at(-1)]).toEqual([2, FULL_PACE]);
    });
  });
});

test('an idle instance sees a replica fall behind as soon as a busy one', () => {
  const { inSyncLagMs, shortPollIntervalMs } = VIEW_OF_INSTANCES;
  const latestMs = (intervalMs: number) => intervalMs + Math.ceil(inSyncLagMs / intervalMs) * intervalMs;
  expect(latestMs(shortPollIntervalMs)).toBeLessThanOrEqual(latestMs(POLL_INTERVAL_MS));
});

test.each([
  ['an instance', VIEW_OF_INSTANCES, 40],
  ['the archiver', VIEW_OF_ARCHIVERS, 10],
])('%s stays idle at its own pace, and can confirm a write at any time', async (_who, view, pollsIn20Seconds) => {
  watch.close();
  watch = watchOver(Object.values(ADDRESSES), view);
  await pass(12_000);
  const from = polls.length;
  for (let i = 1; i <= 200; i++) {
    // What three instances publish.
    master.role = ['master', 100 + 750 * i, [['10.0.0.2', '6379', `${100 + 750 * i}`]]];
    await pass(100);
    expect(fresh()).toMatchObject({ master: A, required: new Set([B]) });
  }
  expect(polls.length - from).toBe(pollsIn20Seconds);
});

const errorOf = () => polls.at(-1)!.asked[0]!.storeError?.message;

test('a Sentinel stores its state once after each failover, and is asked again until its disk has room', async () => {
  const sentinel = sentinels[0]!;
  await pass(6_000);
  expect([sentinel.stores, errorOf()]).toEqual([1, undefined]);
  [sentinel.epoch, sentinel.isDiskFull] = ['2', true];
  // As after every failover.
  master.emit('ready');
  await pass(1_000);
  sentinel.isDiskFull = false;
  await pass(1_000);
  expect([sentinel.stores, errorOf()]).toEqual([1, 'disk full']);
  await pass(5_000);
  expect([sentinel.stores, errorOf()]).toEqual([2, undefined]);
});
