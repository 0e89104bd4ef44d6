// Who waits and who is refused. Each iteration of the event loop takes 40 ms here, so the capacity is 800 a second.
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { senderOfClient, senderOfSource } from '../../../../src/http/admission/overload/senders.ts';
import { type Sender, FairScheduler } from '../../../../src/http/admission/overload/fair-scheduler.ts';
import { costOfBytes } from '../../../../src/features/items/fair-queue.ts';
import { sourceWith } from '../../../support/sources.ts';

const senderOf = (name: string, entry = {}, canHold = false) =>
  senderOfSource({ ...sourceWith({ verify: 'none', ...entry }), name }, { canHold });
const GITHUB = { senderRetries: false, timeout: '10s' };
const [LOUD, QUIET, ONCE] = [senderOf('loud'), senderOf('quiet'), senderOf('once', { senderRetries: false })];

function open(isStoreBehind = false) {
  const clock = { nowMs: 0 };
  const scheduler = new FairScheduler({ nowMs: () => clock.nowMs, isStoreBehind: () => isStoreBehind });
  const results: { sender: Sender; turn: string; waitedMs: number }[] = [];
  const send = (sender: Sender, count: number, hasLeft = false): void => {
    const sentMs = clock.nowMs;
    for (let i = 0; i < count; i++)
      void Promise.resolve(scheduler.take(sender, 1, () => hasLeft)).then((turn) =>
        results.push({ sender, turn, waitedMs: clock.nowMs - sentMs }),
      );
  };
  async function run(seconds: number, ...rates: [Sender, number][]): Promise<void> {
    for (let i = 0; i < 25 * seconds; i++) {
      for (const [sender, perSecond] of rates) send(sender, perSecond / 25);
      await setImmediate();
      clock.nowMs += 40;
    }
  }
  const waitsOf = (sender: Sender, turn: string) =>
    results.filter((one) => one.sender === sender && one.turn === turn).map(({ waitedMs }) => waitedMs);
  return { scheduler, clock, results, send, run, waitsOf };
}

test.each([1_600, 3_200])(
  'at %i a second, the excess is soon refused at once, and a quiet sender does not wait',
  async (rate) => {
    const { scheduler, results, run, waitsOf } = open();
    await run(4, [LOUD, rate], [QUIET, 25]);
    expect(waitsOf(LOUD, 'refused')).toContain(0);
    await run(2, [LOUD, rate], [QUIET, 25]);
    expect(Math.max(...results.map(({ waitedMs }) => waitedMs))).toBeLessThan(2_500);
    expect(waitsOf(QUIET, 'granted')).toEqual(Array(150).fill(0));
    results.length = 0;
    await run(6, [LOUD, rate], [QUIET, 25]);
    expect(new Set(waitsOf(LOUD, 'refused'))).toEqual(new Set([0]));
    expect(waitsOf(LOUD, 'granted').length).toBeGreaterThanOrEqual(6 * 775);
    expect(waitsOf(QUIET, 'granted')).toEqual(Array(150).fill(0));
    expect(scheduler.busyMs).toBeGreaterThan(4_000);
    await run(4);
    expect([scheduler.waiting, scheduler.busyMs]).toEqual([0, null]);
  },
);

test('in a lasting overload, the queue gets short, so that a sudden slowdown refuses nothing late', async () => {
  const { scheduler, clock, results, run, waitsOf } = open();
  await run(8, [LOUD, 1_600]);
  expect(Math.max(...waitsOf(LOUD, 'granted').slice(-800))).toBeLessThan(400);
  results.length = 0;
  for (let i = 0; i < 50; i++) {
    await run(0.04, [LOUD, 6_400]);
    clock.nowMs += 120;
  }
  expect(new Set(waitsOf(LOUD, 'refused'))).toEqual(new Set([0]));
  expect(scheduler.busyMs).toBeGreaterThan(12_000);
});

test('the queue also gets short on a machine so fast that only its limit of requests refuses', async () => {
  const { clock, send, waitsOf } = open();
  for (; clock.nowMs < 5_000; clock.nowMs += 4) {
    send(LOUD, 64);
    await setImmediate();
  }
  expect(Math.max(...waitsOf(LOUD, 'granted').slice(-800))).toBeLessThan(400);
});

test('after an overload, the long queue takes the next short burst again', async () => {
  const { run, waitsOf } = open();
  await run(6, [LOUD, 1_600]);
  await run(5, [LOUD, 775]);
  const refused = waitsOf(LOUD, 'refused').length;
  await run(2, [LOUD, 1_600]);
  expect(waitsOf(LOUD, 'refused').length).toBe(refused);
});

test('a sender that never retries keeps most of the capacity beside a loud one', async () => {
  const { run, waitsOf } = open();
  await run(8, [LOUD, 1_000], [ONCE, 575]);
  expect([waitsOf(ONCE, 'refused').length, waitsOf(LOUD, 'refused').length > 0]).toEqual([0, true]);
});

test('of a sudden burst, all that can begin in time is served, and the rest is refused before its sender gives up', async () => {
  const { send, run, waitsOf } = open();
  send(LOUD, 4_000);
  await run(4);
  expect(waitsOf(LOUD, 'granted').length).toBeGreaterThan(3_000);
  expect(waitsOf(LOUD, 'granted').length + waitsOf(LOUD, 'refused').length).toBe(4_000);
});

test.each([
  ['3s', 40],
  ['5s', 60],
  ['10s', 160],
])(
  'with a timeout of %s, none of 1,800 is refused by a cold process whose iterations take %i ms',
  async (timeout, eachMs) => {
    const { scheduler, clock, send, waitsOf } = open();
    const sender = senderOf('code', { timeout });
    // The process also reads them slowly, and most slowly at first.
    for (let i = 0; i < 25 || scheduler.waiting > 0; i++) {
      if (i < 25) send(sender, 72);
      await setImmediate();
      clock.nowMs += i < 2 ? 400 : eachMs;
    }
    expect(waitsOf(sender, 'granted').length).toBe(1_800);
  },
);

test('an overload also lasts on a machine so slow that it reads few requests, and only now and then', async () => {
  const { clock, send, waitsOf } = open();
  const sender = senderOf('code', { timeout: '1m' });
  for (; clock.nowMs < 14_000; clock.nowMs += 1_500) {
    send(sender, 128);
    await setImmediate();
  }
  expect(waitsOf(sender, 'refused')).toContain(0);
});

test.each([
  [0, false],
  [1, true],
])(
  'a starved process reads %i other webhooks in each iteration, and refuses a growing backlog: %s',
  async (others, refuses) => {
    const { clock, send, waitsOf } = open();
    const sender = senderOf('code', GITHUB);
    for (; clock.nowMs < 5_000; clock.nowMs += 400) {
      send(QUIET, others);
      send(sender, 128);
      await setImmediate();
    }
    expect(waitsOf(sender, 'refused').includes(0)).toBe(refuses);
  },
);

test('ordinary traffic behind a burst does not make it a lasting overload', async () => {
  const { clock, send, run, waitsOf } = open();
  const sender = senderOf('code', GITHUB);
  send(sender, 1_800);
  for (; clock.nowMs < 8_000; clock.nowMs += 60) await run(0.04, [sender, 50], [QUIET, 25]);
  expect([waitsOf(sender, 'granted').length, waitsOf(sender, 'refused')]).toEqual([1_960, []]);
});

test('while connections come faster than they are accepted, only a source in a lasting overload is refused', async () => {
  const { scheduler, clock, run } = open();
  await run(8, [LOUD, 1_600]);
  await run(1);
  const refused = new Set<Sender>();
  for (let i = 0; i < 20; i++, clock.nowMs += 100) {
    scheduler.accepted();
    for (const sender of [LOUD, QUIET]) scheduler.afterAccepting(() => scheduler.isFull(sender) && refused.add(sender));
    await setImmediate();
  }
  await run(0.2);
  expect([[...refused], scheduler.isFull(LOUD)]).toEqual([[LOUD], false]);
});

test('a lasting overload does not begin anew when its queue is empty for a moment', async () => {
  const { scheduler, run } = open();
  await run(8, [LOUD, 1_600]);
  await run(2);
  expect(scheduler.waiting).toBe(0);
  await run(2, [LOUD, 1_600]);
  expect(scheduler.waiting).toBeLessThan(400);
});

test.each([
  [1, 3_000],
  [4, 1_536],
])(
  'bursts of several sources with a cost of %i share %i slots, and a small burst still passes',
  async (cost, slots) => {
    const { scheduler, send, run, waitsOf } = open();
    for (let i = 0; i < 2_000; i++) for (const sender of [LOUD, ONCE]) void scheduler.take(sender, cost, () => false);
    expect(scheduler.waiting).toBe(slots);
    send(QUIET, 300);
    await run(5);
    expect(waitsOf(QUIET, 'granted').length).toBe(300);
  },
);

test.each([GITHUB, {}, { timeout: '3s' }])(
  'however long Redis is slow, webhooks of %o go on to be held',
  async (entry) => {
    const { scheduler, run, waitsOf } = open(true);
    const sender = senderOf('code', entry, true);
    // It wakes the turns in each iteration, as their timer does in real time.
    const wake = () => scheduler.refuseSoon(() => {});
    await run(15, [sender, 400]);
    for (let i = 0; i < 25; i++) await run(0.04).then(wake);
    const waits = waitsOf(sender, 'granted');
    expect([waits.length, Math.min(...waits) > 400, Math.max(...waits) < 900]).toEqual([6_000, true, true]);
  },
);

test('webhooks that cannot be held wait for a slow Redis for most of their timeout', async () => {
  const { scheduler, clock, send, run, waitsOf } = open(true);
  const sender = senderOf('code', GITHUB);
  let hasLeft = false;
  send(sender, 1);
  for (let i = 0; i < 100; i++) void scheduler.take(sender, 1, () => hasLeft);
  clock.nowMs = 7_400;
  await run(0.04);
  clock.nowMs = 7_500;
  await expect.poll(() => waitsOf(sender, 'refused')).toEqual([7_500]);
  hasLeft = true;
  await expect.poll(() => scheduler.waiting).toBe(0);
});

test('after a pause of the process, a few waiting requests are served, unless their senders have left', async () => {
  const { clock, send, run, waitsOf } = open();
  send(QUIET, 80);
  send(LOUD, 10, true);
  clock.nowMs += 4_000;
  await run(1);
  expect([waitsOf(QUIET, 'granted').length, waitsOf(LOUD, 'refused').length]).toEqual([80, 10]);
});

test.each([
  [0.5, 200],
  [10, 1_000],
])('work rests while connections take %d ms each to be accepted, but only for %i ms', async (eachMs, restMs) => {
  const { scheduler, clock } = open();
  const waits: number[] = [];
  for (; clock.nowMs < 500 * eachMs; clock.nowMs += eachMs) {
    const sentMs = clock.nowMs;
    scheduler.accepted();
    scheduler.afterAccepting(() => waits.push(clock.nowMs - sentMs));
    await setImmediate();
  }
  await setImmediate();
  expect([waits.length, waits[0], Math.max(...waits)]).toEqual([500, 0, restMs - eachMs]);
});

test('on a slow machine, an iteration begins less, so that a quiet sender waits no longer', async () => {
  const { scheduler, clock } = open();
  for (let i = 0; i < 1_000; i++) void scheduler.goOn({ ...LOUD, isUrgent: false }, 1).then(() => (clock.nowMs += 10));
  while (scheduler.waiting > 50) await setImmediate();
  const before = scheduler.waiting;
  await setImmediate();
  expect(before - scheduler.waiting).toBe(8);
  // Other work has taken a long time.
  clock.nowMs += 120;
  await setImmediate();
  expect(before - scheduler.waiting).toBe(8 + 3 * 8);
});

test('a flood of refusals leaves time for other work in each iteration', async () => {
  const { scheduler } = open();
  let refused = 0;
  for (let i = 0; i < 1_000; i++) scheduler.refuseSoon(() => refused++);
  expect(refused).toBe(256);
  await setImmediate();
  expect(refused).toBe(512);
  await expect.poll(() => refused).toBe(1_000);
});

test('one large event is no backlog, so a pause of the process refuses nothing behind it', async () => {
  const { scheduler, clock, send, run, waitsOf } = open();
  send(LOUD, 40);
  const large = scheduler.take(ONCE, costOfBytes(2_000_000), () => false);
  clock.nowMs += 600;
  send(ONCE, 3);
  await run(1);
  expect([await large, waitsOf(ONCE, 'granted').length]).toEqual(['granted', 3]);
});

test('a pause before the first turn does not count as a slow pace', async () => {
  const { clock, send, run, waitsOf } = open();
  send(LOUD, 150);
  clock.nowMs += 600;
  send(LOUD, 50);
  await run(1);
  expect(waitsOf(LOUD, 'granted').length).toBe(200);
});

test('an API client can post hundreds of items at once to a process that is still slow', async () => {
  const { clock, send, run, waitsOf } = open();
  const client = senderOfClient({ caller: null, ip: '192.0.2.1' });
  send(client, 300);
  await setImmediate();
  clock.nowMs += 1_500;
  send(client, 300);
  await run(1);
  expect(waitsOf(client, 'granted').length).toBe(600);
});
