// The connections to the Sentinels and to the master that they name. master-watch.test.ts tests the view from their replies.
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { connectToSentinel, connectToWatch, UNOBSERVED } from '../../../../src/redis/connection/connect.ts';
import { addressOf } from '../../../../src/redis/connection/connection-options.ts';
import { SentinelElectors } from '../../../../src/redis/masters/sentinel-electors.ts';
import { answerForRedis, replyError } from '../../../support/answering-redis.ts';
import { atEnd } from '../../../support/ending.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const [SENTINEL, A, B] = ['192.0.2.9:1', '192.0.2.1:1', '192.0.2.2:1'];
const TARGET = { kind: 'sentinel', sentinels: [addressOf(SENTINEL)], masterName: 'items' } as const;

/** A deployment with one Sentinel. The test can change its `replies`, which are by command. */
function start() {
  const replies: Record<string, unknown> = {
    'SENTINEL MYID': 'one',
    'SENTINEL GET-MASTER-ADDR-BY-NAME items': A.split(':'),
    'SENTINEL MASTER items': ['quorum', '1'],
  };
  const sent: string[] = [];
  const { open, openNodes } = answerForRedis((command) => (sent.push(command), replies[command] ?? []));
  const master = { address: (): string | null => null };
  const pollNow = vi.fn<() => void>();
  const electors = new SentinelElectors(
    TARGET,
    {
      sentinel: (address) => connectToSentinel(address, { target: TARGET }, UNOBSERVED),
      master: (address) => ((master.address = address), connectToWatch(A, { target: TARGET }, UNOBSERVED)),
    },
    pollNow,
  );
  atEnd(() => electors.close());
  for (const { stream } of open) Object.assign(stream, { cork() {} });
  return { electors, replies, sent, open, openNodes, master, pollNow };
}

test('the connection to the master leads to the one that a majority has named last', async () => {
  const { electors, replies, master } = start();
  const addresses = [master.address()];
  for (const reply of [A.split(':'), B.split(':'), new Error('Command timed out')]) {
    replies['SENTINEL GET-MASTER-ADDR-BY-NAME items'] = reply;
    await electors.ask(0);
    addresses.push(master.address());
  }
  expect(addresses).toEqual([null, A, B, B]);
});

test('a poll begins as soon as a Sentinel or the master is connected', () => {
  const { open, pollNow } = start();
  for (const client of open) client.emit('ready');
  expect(pollNow).toHaveBeenCalledTimes(2);
});

test('closing ends the connections to the Sentinels and to the master', async () => {
  useFakeTime();
  const { electors, openNodes } = start();
  expect(openNodes()).toEqual([A, SENTINEL]);
  electors.close();
  await vi.advanceTimersByTimeAsync(1);
  expect(openNodes()).toEqual([]);
});

test('the times of a Sentinel are left alone by default', async () => {
  const { electors, sent } = start();
  await electors.ask(0);
  expect(sent.filter((command) => command.startsWith('SENTINEL DEBUG'))).toEqual([]);
});

test('a Sentinel with a full disk is asked again after five seconds, and is reported meanwhile', async () => {
  const { electors, replies, sent } = start();
  const full = replyError('ERR Failed to save config file');
  replies['SENTINEL FLUSHCONFIG'] = full;
  const pollAt = async (atMs: number) => {
    const { asked } = await electors.ask(atMs);
    await setImmediate();
    return [asked?.[0]?.storeError, sent.filter((command) => command === 'SENTINEL FLUSHCONFIG').length];
  };
  await pollAt(60_000);
  expect(await pollAt(64_999)).toEqual([full, 1]);
  expect(await pollAt(65_000)).toEqual([full, 2]);
});

const WELL = ['quorum', '1', 'info-refresh', '100'];

/** The deployment has been well for a while, and was just polled. */
async function calm() {
  useFakeTime();
  const started = start();
  started.replies['SENTINEL MASTER items'] = WELL;
  await vi.advanceTimersByTimeAsync(6_000);
  await started.electors.ask(0);
  return started;
}

test('while all is well, a poll asks half as much, except every three seconds and after a reconnect', async () => {
  const { electors, sent, open } = await calm();
  const questionsAfter = async (ms: number): Promise<number> => {
    await vi.advanceTimersByTimeAsync(ms);
    sent.length = 0;
    await electors.ask(0);
    return sent.filter((command) => !/^(ROLE|ACL USERS)$/.test(command)).length;
  };
  expect([await questionsAfter(2_000), await questionsAfter(1_000), await questionsAfter(300)]).toEqual([3, 6, 3]);
  for (const client of open) client.emit('ready');
  expect(await questionsAfter(300)).toBe(6);
});

test.each([
  ['a replica that is down', 'REPLICAS', [['flags', 'slave,s_down', 'info-refresh', '100']]],
  ['a barred replica', 'REPLICAS', [['slave-priority', '0', 'info-refresh', '100']]],
  ['a replica that never responded', 'REPLICAS', [['info-refresh', '0']]],
  ['a further Sentinel', 'MASTER', [...WELL, 'num-other-sentinels', '1']],
])('the poll that finds %s uses no earlier answer', async (_, question, reply) => {
  const { electors, replies } = await calm();
  Object.assign(replies, { [`SENTINEL ${question} items`]: reply, 'INFO sentinel': 'sentinel_tilt:1' });
  expect((await electors.ask(0)).asked).toMatchObject([{ reply: { isInTilt: true } }]);
});
