// The client's stream of lines with a faulty service.
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BatchResult, Content } from '../../../client/contract.ts';
import type { StreamCall } from '../../../client/saving.ts';
import { collect, type Fault, scriptedClient } from '../../support/scripted-service.ts';

const kinds = (results: BatchResult[]): string[] =>
  results.map((result) => (result.kind === 'failed' ? result.code : result.kind));

async function stream(contents: Content[], faults: Fault[] = [], call: StreamCall = {}, retry = {}) {
  const { service, client } = await scriptedClient(faults, retry);
  const results = await collect(client.saveStream(contents, { idempotencyKey: 'k', ...call }));
  return { service, results };
}

test('results arrive in the order of the lines', async () => {
  const { results } = await stream(['a', 'b', 'a', { c: 1 }]);
  expect(kinds(results)).toEqual(['saved', 'saved', 'duplicate', 'saved']);
  expect(results[3]).toMatchObject({ item: { content: { c: 1 } } });
});

test('after any faults, totals and items are the same', async () => {
  const fault = fc.oneof(
    fc.record({ cutAt: fc.nat(30), savesMore: fc.nat(20) }),
    fc.record({ failAt: fc.nat(30), lineStatus: fc.constantFrom(503, 429) }),
    fc.record({ status: fc.constantFrom(500, 502, 503, 429) }),
  );
  const contents = Array.from({ length: 60 }, (_, n) => `content ${n % 45}`);
  await fc.assert(
    fc.asyncProperty(fc.array(fault, { maxLength: 6 }), fc.integer({ min: 1, max: 70 }), async (faults, maxLines) => {
      const { results, service } = await stream(contents, faults, { maxLines });
      // Either of two equal lines can be the duplicate, because a failed line is sent later.
      expect(results.filter(({ kind }) => kind === 'saved' || kind === 'replayed')).toHaveLength(45);
      expect(results.filter(({ kind }) => kind === 'duplicate')).toHaveLength(15);
      expect(service.stored.size).toBe(45);
    }),
    { numRuns: 15 },
  );
});

test('results arrive while the source pauses', async () => {
  const { client } = await scriptedClient();
  const { promise: answered, resolve: goOn } = Promise.withResolvers<void>();
  async function* source(): AsyncGenerator<Content> {
    yield 'first';
    await answered;
    yield 'second';
  }
  const seen: string[] = [];
  for await (const result of client.saveStream(source())) {
    seen.push(result.kind);
    goOn();
  }
  expect(seen).toEqual(['saved', 'saved']);
});

test('a consumer that reads nothing stops the source within the window', async () => {
  const { service, client } = await scriptedClient();
  let read = 0;
  async function* source(): AsyncGenerator<Content> {
    for (;;) yield `content ${read++}`;
  }
  const results = client.saveStream(source(), { maxLines: 100 });
  for (let taken = 0; taken < 500; taken++) await results.next();
  // Waits until the service has responded to the whole window.
  await expect.poll(() => service.linesRead).toBeGreaterThanOrEqual(500);
  expect(read).toBeLessThanOrEqual(601);
  await results.return();
});

test('the window also has a limit in bytes', async () => {
  const { client } = await scriptedClient();
  let read = 0;
  function* source(): Generator<Content> {
    for (;;) yield `${read++}`.padEnd(1_000, '.');
  }
  const results = client.saveStream(source(), { maxBytes: 10_000 });
  await results.next();
  expect(read).toBeLessThanOrEqual(11);
  await results.return();
});

test('a consumer that leaves closes the source', async () => {
  const { client } = await scriptedClient();
  let isClosed = false;
  function* source(): Generator<Content> {
    try {
      for (let n = 0; ; n++) yield n;
    } finally {
      isClosed = true;
    }
  }
  for await (const _ of client.saveStream(source(), { maxLines: 10 })) break;
  await setImmediate();
  expect(isClosed).toBe(true);
});

test('a rejected line fails alone; a line that causes 500 fails after three attempts', async () => {
  const faults = [1, 0, 0].map((failAt) => ({ failAt, lineStatus: 500 }));
  const { results } = await stream(['a', 'b', 'c'], faults);
  expect(kinds(results)).toEqual(['saved', 'scripted-500', 'replayed']);
});

test('the numbers continue from `first`', async () => {
  const { client } = await scriptedClient();
  const send = (contents: string[], call: StreamCall = {}) =>
    collect(client.saveStream(contents, { idempotencyKey: 'k', ...call }));
  await send(['a', 'b', 'c']);
  const again = await send(['b', 'c', 'a'], { first: 2, minimal: true });
  expect(kinds(again)).toEqual(['replayed', 'replayed', 'duplicate']);
  expect(again[0]).toEqual({ kind: 'replayed', id: '1763712000000-1-0' });
});

test('a rejection ends the stream with its problem', async () => {
  await expect(stream(['a'], [{ status: 422 }])).rejects.toMatchObject({ status: 422, code: 'scripted-422' });
});

async function* failingSource(): AsyncGenerator<Content> {
  yield 'a';
  throw new Error('the disk is gone');
}

test('an error of the source comes after the results of its earlier items', async () => {
  const results = (await scriptedClient()).client.saveStream(failingSource());
  expect(await results.next()).toMatchObject({ value: { kind: 'saved' } });
  await expect(results.next()).rejects.toThrow('the disk is gone');
});

test('no progress until the deadline is an error', async () => {
  const faults = Array.from({ length: 200 }, () => ({ status: 503, headers: { 'retry-after': '1' } }));
  const failed = stream(['a'], faults, {}, { deadlineMs: 900 });
  await expect(failed).rejects.toMatchObject({ status: 503, retryAfterMs: 1_000 });
});

test('a response that ends early is a broken connection, and several in a row are no progress', async () => {
  expect(kinds((await stream(['a', 'b', 'c'], [{ endAt: 1 }])).results)).toEqual(['saved', 'saved', 'saved']);
  const faults = Array.from({ length: 10_000 }, () => ({ endAt: 0 }));
  await expect(stream(['a'], faults, {}, { deadlineMs: 500 })).rejects.toThrow('invalid response');
});

test('silence while a result is missing is a broken connection', async () => {
  const { results } = await stream(['a'], [{ hangs: true }], {}, { attemptTimeoutMs: 2_000 });
  expect(kinds(results)).toEqual(['saved']);
});

test('the signal ends the stream with its reason', async () => {
  const { service, client } = await scriptedClient([{ hangs: true }]);
  const stop = new AbortController();
  const ended = client.saveStream(['a'], { signal: stop.signal }).next();
  await expect.poll(() => service.requests.length).toBe(1);
  stop.abort(new Error('enough'));
  await expect(ended).rejects.toThrow('enough');
});
