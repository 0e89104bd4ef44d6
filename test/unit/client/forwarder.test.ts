// When `items listen` sends an item again, and what it prints. The test answers for the handler, and moves the clock.
import { beforeEach, expect, test, vi } from 'vitest';
import { Forwarder } from '../../../client/cli/forwarder.ts';
import { Output } from '../../../client/cli/output.ts';
import { Delivery } from '../../../client/delivery.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import type { Answer, Connection } from '../../../src/push/connection.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(() => useFakeTime());

const status = (code: number, retryAfter?: string): Answer => ({ status: code, retryAfter, body: Buffer.alloc(0) });
const AWAY: Answer = { status: null, reason: 'ECONNREFUSED', wasReached: false };
const SILENT: Answer = { status: null, reason: 'no response', wasReached: true };

/** The handler gives these answers in turn, and the service confirms nothing. */
function forwarderWith(...answers: Answer[]) {
  const zeroMs = performance.now();
  const times: number[] = [];
  const send = async (): Promise<Answer> => answers[times.push(performance.now() - zeroMs) - 1] ?? status(200);
  const printed: string[] = [];
  const output = new Output(false);
  output.line = async (text) => void printed.push(text.replace(/^\S+ +/, '').replaceAll(/ +/g, ' '));
  output.say = (text) => void printed.push(text);
  const end = new AbortController();
  const forwarder = new Forwarder({
    connection: { send } as unknown as Connection,
    destination: { url: new URL('http://handler.test'), keys: [], headers: {}, signerOf: () => null },
    channel: { name: 'dev', retry: DEFAULT_RETRY, send: () => Promise.reject(new Error('the service is away')) },
    output,
    signal: end.signal,
  });
  const item = { id: '1-0-0', source: 'shop', json: Buffer.from('{}') };
  const delivery = new Delivery('dev', { receipt: 'r', attempt: 1, leasedUntil: '', item });
  const forward = () => Promise.all([forwarder.forward(delivery), vi.advanceTimersByTimeAsync(60_000)]);
  return { forwarder, forward, delivery, times, printed, end };
}

test('a handler that is not ready is asked every second, or when it says', async () => {
  const { forward, delivery, times } = forwarderWith(AWAY, status(429), status(429, '30'));
  await forward();
  expect([times, delivery.report]).toEqual([[0, 1_000, 2_000, 32_000], { kind: 'done' }]);
});

test('the end in a pause gives the item back without another request', async () => {
  const { forward, delivery, times, end } = forwarderWith(AWAY);
  setTimeout(() => end.abort(), 500);
  await forward();
  expect([times, delivery.report]).toEqual([[0], { kind: 'release' }]);
});

test('a failed item comes again after the pause of the subscription, and each failure has its line', async () => {
  const { forward, delivery, printed } = forwarderWith(SILENT, SILENT, status(500));
  for (let attempt = 1; attempt <= 3; attempt++) await forward();
  expect(delivery.report).toEqual({ kind: 'retry', details: { error: 'status 500' } });
  expect(printed).toEqual([
    '--- 0 ms POST shop 1-0-0 no response',
    '--- 0 ms POST shop 1-0-0 no response',
    '500 0 ms POST shop 1-0-0',
  ]);
});

test('r says if there is no item yet, and if the service has not confirmed a late success', async () => {
  const { forwarder, forward, printed } = forwarderWith(status(500));
  await forwarder.sendLastAgain();
  await forward();
  await forwarder.sendLastAgain();
  expect([printed[0], printed.at(-1)]).toEqual(['No item has come yet.', '1-0-0 may come again: the service is away']);
});
