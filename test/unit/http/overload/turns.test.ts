// Who waits and who is refused. Each iteration of the event loop takes 40 ms here, so the capacity is 800 a second.
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { senderOfClient, senderOfSource } from '../../../../src/http/overload/senders.ts';
import { type Sender, Turns } from '../../../../src/http/overload/turns.ts';
import { costOfBytes } from '../../../../src/items/fair-queue.ts';
import { sourceWith } from '../../../support/sources.ts';

const senderOf = (name: string, entry = {}) => senderOfSource({ ...sourceWith({ verify: 'none', ...entry }), name });
const [LOUD, QUIET, ONCE] = [senderOf('loud'), senderOf('quiet'), senderOf('once', { senderRetries: false })];

function open() {
  const clock = { nowMs: 0 };
  const turns = new Turns({ nowMs: () => clock.nowMs, isStoreBehind: () => false });
  const results: { sender: Sender; turn: string; waitedMs: number }[] = [];
  const send = (sender: Sender, count: number, hasLeft = false): void => {
    const sentMs = clock.nowMs;
    for (let i = 0; i < count; i++)
      void Promise.resolve(turns.take(sender, 1, () => hasLeft)).then((turn) =>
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
  return { turns, clock, send, run, waitsOf };
}

test.each([1_600, 3_200])(
  'at %i a second, the excess is refused at once, and a quiet sender does not wait',
  async (rate) => {
    const { turns, run, waitsOf } = open();
    await run(6, [LOUD, rate], [QUIET, 25]);
    expect(new Set(waitsOf(LOUD, 'refused'))).toEqual(new Set([0]));
    expect(waitsOf(LOUD, 'granted').length).toBeGreaterThanOrEqual(6 * 775);
    expect(waitsOf(QUIET, 'granted')).toEqual(Array(150).fill(0));
    expect(turns.busyMs).toBeGreaterThan(4_000);
    await run(4);
    expect([turns.waiting, turns.busyMs]).toEqual([0, null]);
  },
);

test('in a lasting overload, the queue gets short, so that a sudden slowdown refuses nothing late', async () => {
  const { turns, clock, run, waitsOf } = open();
  await run(6, [LOUD, 1_600]);
  expect(Math.max(...waitsOf(LOUD, 'granted').slice(-800))).toBeLessThan(400);
  for (let i = 0; i < 50; i++) {
    await run(0.04, [LOUD, 6_400]);
    clock.nowMs += 120;
  }
  expect(new Set(waitsOf(LOUD, 'refused'))).toEqual(new Set([0]));
  expect(turns.busyMs).toBeGreaterThan(12_000);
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
  await run(2, [LOUD, 775]);
  const refused = waitsOf(LOUD, 'refused').length;
  await run(0.6, [LOUD, 1_600]);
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
  await run(3);
  expect(waitsOf(LOUD, 'granted').length).toBeGreaterThan(1_800);
  expect(waitsOf(LOUD, 'granted').length + waitsOf(LOUD, 'refused').length).toBe(4_000);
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
  const { turns, clock } = open();
  const waits: number[] = [];
  for (; clock.nowMs < 500 * eachMs; clock.nowMs += eachMs) {
    const sentMs = clock.nowMs;
    turns.accepted();
    turns.afterAccepting(() => waits.push(clock.nowMs - sentMs));
    await setImmediate();
  }
  await setImmediate();
  expect([waits.length, waits[0], Math.max(...waits)]).toEqual([500, 0, restMs - eachMs]);
});

test('on a slow machine, an iteration begins less, so that a quiet sender waits no longer', async () => {
  const { turns, clock } = open();
  for (let i = 0; i < 1_000; i++) void turns.goOn({ ...LOUD, isUrgent: false }, 1).then(() => (clock.nowMs += 10));
  while (turns.waiting > 50) await setImmediate();
  const before = turns.waiting;
  await setImmediate();
  expect(before - turns.waiting).toBe(8);
  // Other work has taken a long time.
  clock.nowMs += 120;
  await setImmediate();
  expect(before - turns.waiting).toBe(8 + 3 * 8);
});

test('a flood of refusals leaves time for other work in each iteration', async () => {
  const { turns } = open();
  let refused = 0;
  for (let i = 0; i < 1_000; i++) turns.refuseSoon(() => refused++);
  expect(refused).toBe(256);
  await setImmediate();
  expect(refused).toBe(512);
  await expect.poll(() => refused).toBe(1_000);
});

test('one large event is no backlog, so a pause of the process refuses nothing behind it', async () => {
  const { turns, clock, send, run, waitsOf } = open();
  send(LOUD, 40);
  const large = turns.take(ONCE, costOfBytes(2_000_000), () => false);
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
