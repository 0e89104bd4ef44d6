// The pace of streams, with an input and an output that the test controls.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { afterEach, describe, expect, test, vi } from 'vitest';
import {
  BatchAdmission,
  LONG_LINE_BYTES,
  MAX_RESERVATION_WAIT_MS,
  MIN_LINE_BYTES,
} from '../../../../src/http/admission/limits/batch-admission.ts';
import type { BatchResult } from '../../../../src/http/routes/items/batch-result.ts';
import { NdjsonLines, tooLong } from '../../../../src/http/routes/items/ndjson-lines.ts';
import { NdjsonResults } from '../../../../src/http/routes/items/ndjson-results.ts';
import { MIN_PROGRESS_BYTES, NdjsonStream } from '../../../../src/http/routes/items/ndjson-stream.ts';
import { MAX_BODY_BYTES, STREAM_IDLE_MS, STREAM_UNREAD_MS } from '../../../../src/http/server/limits.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { settle } from '../../../support/virtual-clock.ts';

const RESULT: BatchResult = { status: 201, id: 'x'.repeat(50_000) };

afterEach(() => vi.useRealTimers());

/** Answers each line at once. */
function streamOf(
  input: PassThrough,
  output: PassThrough,
  maxResultBytes: number,
  { isHalfDuplex = false, admission = new BatchAdmission(20) } = {},
) {
  const counts = { saved: 0, replayed: 0, duplicates: 0, failed: 0 };
  const items = {
    counts,
    isDelayed: false,
    async save<T>(sent: Iterable<T>, read: (one: T) => Promise<unknown>) {
      const results: BatchResult[] = [];
      for (const one of Array.from(sent)) {
        try {
          await read(one);
          counts.saved++;
        } catch {
          counts.failed++;
        }
        results.push(RESULT);
      }
      return results;
    },
  };
  const stream = new NdjsonStream(input, output, {
    items,
    results: new NdjsonResults(1, maxResultBytes),
    respondsAtEnd: maxResultBytes === 0,
    hasHeartbeat: maxResultBytes === 0,
    isHalfDuplex,
    admission,
    limits: { maxContentBytes: 1_000, maxContentLevels: 96 },
  });
  return { stream, counts };
}

test('a client that sends everything before it reads gets the results so far, and the reason for the end', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const [input, output] = [new PassThrough({ highWaterMark: 1_000 }), new PassThrough({ highWaterMark: 1_000 })];
  const { stream, counts } = streamOf(input, output, Infinity);
  const sent = (async () => {
    const line = `{"content":"${'x'.repeat(500)}"}\n`;
    for (let i = 0; i < 1_000; i++) if (!input.write(line)) await once(input, 'drain');
    input.end();
  })();
  let isSent = false;
  void sent.then(() => (isSent = true));
  for (let turn = 0; turn < 1_000; turn++) await new Promise((resolve) => setImmediate(resolve));
  expect(isSent).toBe(false);
  await vi.advanceTimersByTimeAsync(STREAM_UNREAD_MS);
  await sent;
  const text = output.toArray();
  expect(await stream.over).toBe('rejected');
  output.end();
  const results = Buffer.concat(await text)
    .toString()
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as BatchResult);
  expect(results.pop()).toMatchObject({
    code: 'request-timeout',
    detail: expect.stringContaining('Prefer: respond=while-sending') as string,
  });
  expect(results).toHaveLength(counts.saved);
  expect(counts.saved).toBeLessThan(100);
});

const pass = async (ms: number): Promise<void> => {
  await settle();
  await vi.advanceTimersByTimeAsync(ms);
};

/** A stream whose output has less room than one result. */
function unreadStream() {
  useFakeTime();
  const [input, output] = [new PassThrough(), new PassThrough({ highWaterMark: 1_000 })];
  const { stream, counts } = streamOf(input, output, Infinity);
  const ends: string[] = [];
  void stream.over.then((end) => ends.push(end));
  return { input, output, stream, counts, ends };
}

describe('a client that does not read its results', () => {
  const LINE = '{"content":1}\n';

  test('is given up after the idle time, and no further line is saved', async () => {
    const { input, counts, ends } = unreadStream();
    input.end(LINE.repeat(100));
    await pass(STREAM_IDLE_MS - 1);
    const { saved } = counts;
    expect(ends).toEqual([]);
    await pass(1);
    expect([ends, counts.saved]).toEqual([['gone'], saved]);
  });

  test('loses no line if it has sent all, and then reads late', async () => {
    const { input, output, stream, counts } = unreadStream();
    input.end(LINE.repeat(100));
    await pass(STREAM_UNREAD_MS);
    output.resume();
    expect([await stream.over, counts.saved]).toEqual(['complete', 100]);
  });

  test('can go on sending once it has caught up', async () => {
    const { input, output, stream, counts } = unreadStream();
    input.write(LINE);
    await pass(STREAM_UNREAD_MS - 1);
    output.resume();
    await pass(STREAM_UNREAD_MS);
    input.end(LINE);
    expect([await stream.over, counts.saved]).toEqual(['complete', 2]);
  });
});

test('a stream that has ended leaves no timer, which would write into its response', async () => {
  useFakeTime();
  const { stream } = streamOf(new PassThrough().end('{"content":1}\n'), new PassThrough().resume(), 0);
  expect([await stream.over, vi.getTimerCount()]).toEqual(['complete', 0]);
});

test.each([
  [1, 'idle'],
  [MIN_PROGRESS_BYTES, 'complete'],
])('a stream that sends %i bytes of a line every 5 s ends as %s', async (bytes, end) => {
  useFakeTime();
  const input = new PassThrough();
  const { stream } = streamOf(input, new PassThrough().resume(), 0);
  for (let ms = 0; ms <= STREAM_IDLE_MS; ms += 5_000) {
    input.write(' '.repeat(bytes));
    await pass(5_000);
  }
  input.end('{"content":1}');
  expect(await stream.over).toBe(end);
});

describe('a long line', () => {
  const START = ' '.repeat(LONG_LINE_BYTES + 1);

  /** Four streams that have all room for long lines, and a fifth that needs it. */
  async function crowd() {
    useFakeTime();
    const admission = new BatchAdmission(20);
    const all = Array.from({ length: 5 }, () => {
      const input = new PassThrough();
      input.write(START);
      return { input, ...streamOf(input, new PassThrough().resume(), 0, { admission }) };
    });
    await pass(0);
    all[4]!.input.end('{"content":1}');
    await pass(0);
    expect(all[4]!.counts.saved).toBe(0);
    return { admission, holders: all.slice(0, 4), holder: all[0]!, waiting: all[4]! };
  }

  test('waits until that of another stream is saved', async () => {
    const { holder, waiting } = await crowd();
    holder.input.write('{"content":1}\n');
    expect([await waiting.stream.over, waiting.counts.saved]).toEqual(['complete', 1]);
  });

  test('is not idle while it waits, and gets the reservation of a line that arrives too slowly', async () => {
    const { holder, waiting } = await crowd();
    await pass(STREAM_IDLE_MS / 2);
    holder.input.write(' '.repeat(10 * MIN_PROGRESS_BYTES));
    await pass(STREAM_IDLE_MS / 2);
    expect([await holder.stream.over, await waiting.stream.over, waiting.counts.saved]).toEqual([
      'idle',
      'complete',
      1,
    ]);
  });

  test('ends its stream if the others keep their reservations for too long', async () => {
    const { holders, holder, waiting } = await crowd();
    for (let third = 0; third < 3; third++) {
      if (third > 0) for (const { input } of holders) input.write(' '.repeat(LONG_LINE_BYTES));
      await pass(0);
      await pass(MAX_RESERVATION_WAIT_MS / 3);
    }
    expect([await waiting.stream.over, waiting.counts.saved]).toEqual(['crowded', 0]);
    holder.input.end('{"content":1}');
    expect(await holder.stream.over).toBe('complete');
  });

  test('keeps no short line of another stream waiting', async () => {
    const { admission } = await crowd();
    const { stream } = streamOf(new PassThrough().end('{"content":1}'), new PassThrough().resume(), 0, { admission });
    expect(await stream.over).toBe('complete');
  });
});

test('lines can arrive in any pieces', () => {
  const lines = new NdjsonLines();
  const pieces = [...Buffer.from('"ä"\r\n\n"b"\n\n\n"c"')].map((byte) => Buffer.from([byte]));
  expect(pieces.flatMap((piece) => [...lines.push(piece)]).map(String)).toEqual(['"ä"\r', '', '"b"', '']);
  expect(Array.from(lines.end(), String)).toEqual(['', '"c"']);
});

test('a line that arrives in thousands of pieces is kept whole', () => {
  const lines = new NdjsonLines();
  const pieces = Array.from({ length: 5_000 }, (_, n) => `${n},`);
  for (const piece of pieces) expect(lines.push(Buffer.from(piece)).next().done).toBe(true);
  expect(Array.from(lines.end(), String)).toEqual([pieces.join('')]);
});

test('a line that is too long is not kept in memory, and the next one is read', () => {
  const lines = new NdjsonLines();
  const piece = Buffer.alloc(MAX_BODY_BYTES / 8, 'x');
  for (let i = 0; i < 9; i++) expect([...lines.push(piece)]).toEqual([]);
  expect([...lines.push(Buffer.from('x\n"next"\n'))]).toEqual([tooLong(MAX_BODY_BYTES), Buffer.from('"next"')]);
});

test.each(['\n', ''])('a line of the largest size is whole and a longer one is rejected, before %j', (end) => {
  const read = (bytes: number) => {
    const lines = new NdjsonLines();
    const all = [...lines.push(Buffer.alloc(bytes, 'x')), ...lines.push(Buffer.from(end)), ...lines.end()];
    return all.map((line) => (Buffer.isBuffer(line) ? line.length : line));
  };
  expect([read(MAX_BODY_BYTES), read(MAX_BODY_BYTES + 1)]).toEqual([[MAX_BODY_BYTES], [tooLong(MAX_BODY_BYTES)]]);
});

test('all streams together take half of the save queue', () => {
  const admission = new BatchAdmission(100);
  const lines = (): number => admission.windowBytes / MIN_LINE_BYTES;

  admission.admitStream('shop');
  expect(lines()).toBe(50);
  const leave = admission.admitStream('desk');
  expect(lines()).toBe(25);
  leave();
  expect(lines()).toBe(50);
});

test('a line that waits for the rate limit ends its part, so that results do not wait for later lines', async () => {
  const parts: number[] = [];
  const save = async (sent: Iterable<unknown>) => {
    const results = Array.from(sent, () => RESULT);
    parts.push(results.length);
    return results;
  };
  const stream = new NdjsonStream(new PassThrough().end('1\n2\n3\n'), new PassThrough().resume(), {
    items: { counts: { saved: 0, replayed: 0, duplicates: 0, failed: 0 }, isDelayed: true, save },
    results: new NdjsonResults(1, 0),
    respondsAtEnd: true,
    admission: new BatchAdmission(20),
    limits: { maxContentBytes: 1_000, maxContentLevels: 96 },
  });
  await stream.over;
  expect(parts).toEqual([1, 1, 1]);
});

test('all streams together take at most 4 MB, however long the save queue is', () => {
  expect(new BatchAdmission(1_000_000).windowBytes).toBe(4_000_000);
});

test.each([
  [10, [5, 5]],
  [10_000, [2, 2]],
])('while the store is silent, lines of %i bytes fill the window with parts of %j', async (length, expected) => {
  useFakeTime();
  const parts: number[] = [];
  const save = (sent: Iterable<unknown>) => new Promise<never>(() => void parts.push([...sent].length));
  const input = new PassThrough().end(`${'1'.repeat(length)}\n`.repeat(20));
  const stream = new NdjsonStream(input, new PassThrough(), {
    items: { counts: { saved: 0, replayed: 0, duplicates: 0, failed: 0 }, isDelayed: false, save },
    results: new NdjsonResults(1, Infinity),
    respondsAtEnd: false,
    admission: new BatchAdmission(20),
    limits: { maxContentBytes: 1_000, maxContentLevels: 96 },
  });
  await settle();
  stream.stop();
  expect(parts).toEqual(expected);
});

test('a stream that is stopped sends no totals, which would say that it is complete', async () => {
  const [input, output] = [new PassThrough(), new PassThrough()];
  const { stream, counts } = streamOf(input, output, 0);
  input.write('{"content":1}\n');
  await settle();
  stream.stop();
  expect([await stream.over, counts.saved, output.read()]).toEqual(['stopped', 1, null]);
});

test.each([
  ['input', 'fails', new Error('aborted')],
  ['output', 'fails', new Error('broken pipe')],
  ['output', 'closes', undefined],
] as const)('a stream ends at once when its %s %s', async (side, _how, error) => {
  const { ends, ...sides } = unreadStream();
  sides.input.write('{"content":1}\n');
  await pass(0);
  sides[side].destroy(error);
  await pass(0);
  expect(ends).toEqual(['gone']);
});

test('behind a proxy that stops sending at the first byte of the response, a long upload gets no heartbeat', async () => {
  useFakeTime();
  const [input, output] = [new PassThrough(), new PassThrough()];
  const { stream, counts } = streamOf(input, output, 0, { isHalfDuplex: true });
  for (let i = 0; i < 4; i++) {
    input.write('{"content":1}\n');
    await settle();
    await vi.advanceTimersByTimeAsync(STREAM_IDLE_MS - 1_000);
  }
  expect([counts.saved, output.read()]).toEqual([4, null]);
  input.end();
  output.resume();
  expect(await stream.over).toBe('complete');
});
