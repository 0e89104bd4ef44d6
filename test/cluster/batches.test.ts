// Batches and streams through nginx.
import { connect } from 'node:net';
import { describe, expect, inject, test } from 'vitest';
import { LineClient } from '../support/line-client.ts';
import { problemInBody } from '../support/problem-of.ts';
import { ask, bodyOf, JSON_BODY } from '../support/stack-client.ts';

describe('a batch', () => {
  test('several megabytes, with the query', async () => {
    const contents = Array.from({ length: 100 }, (_, n) => `${n} ${'x'.repeat(60_000)}`);
    const items = contents.map((content) => ({ content }));
    const answer = await ask('POST', '/v1/items/batch?first=7', JSON_BODY, JSON.stringify({ items }));
    expect(bodyOf(answer)).toMatchObject({ saved: 100 });
    problemInBody(
      await ask('POST', '/v1/items/batch?first=x', JSON_BODY, '{}'),
      '/v1/items/batch',
      422,
      'validation-failed',
    );
  });
});

describe('a stream', () => {
  test('each result arrives while the rest is still to be sent', async () => {
    using client = new LineClient(inject('stackUrl'));
    const head = await client.head();
    expect(head).toMatchObject({ statusCode: 200, headers: { 'content-type': 'application/x-ndjson' } });
    expect(head.headers['x-request-id']).toMatch(/./);
    await client.read();
    for (const n of [1, 2, 3]) {
      client.sendContent(`line ${n}`);
      await expect.poll(() => client.lines.length).toBe(n);
    }
    client.send('nonsense\n');
    client.outgoing.end();
    await expect.poll(() => client.end).toBe('complete');
    expect(client.lines.map(({ status }) => status)).toEqual([201, 201, 201, 400]);
  });

  test('40 MB arrive completely, although the client begins to read late', async () => {
    using client = new LineClient(inject('stackUrl'), {
      prefer: 'return=minimal, results=each, respond=while-sending',
    });
    await client.head();
    const line = `{"content":"${'y'.repeat(60_000)}"}\n`;
    let [sent, counted] = [0, 0];
    const count = 660;
    const sendMore = () => {
      while (sent < count && !client.outgoing.writableNeedDrain) {
        client.outgoing.write(line);
        sent++;
      }
      if (sent === count) client.outgoing.end();
    };
    client.outgoing.on('drain', sendMore);
    sendMore();
    // Until all buffers are full, or hold everything.
    await expect
      .poll(
        () => {
          const before = counted;
          counted = sent;
          return sent === count || before === sent;
        },
        { interval: 500 },
      )
      .toBe(true);
    await client.read();
    await expect.poll(() => client.end).toBe('complete');
    expect(Map.groupBy(client.lines, ({ status }) => status).get(409)).toHaveLength(count - 1);
  });

  test('with a length it is not subject to the limit of a JSON body', async () => {
    const body = `{"content":"announced ${'x'.repeat(10_000)}"}\n`.repeat(1_000);
    expect(body.length).toBeGreaterThan(8_388_608);
    const answer = await ask(
      'POST',
      '/v1/items/batch',
      { 'content-type': 'application/x-ndjson', 'content-length': `${body.length}`, prefer: 'return=minimal' },
      body,
    );
    expect(JSON.parse(answer.body)).toEqual({ saved: 1, replayed: 0, duplicates: 999, failed: 0 });
  });

  test.each([
    ['Transfer-Encoding: chunked\r\n\r\n0', true],
    ['Content-Length: 0', false],
  ])('that is empty and arrives at once with %j has a failure: %s', async (rest, hasFailure) => {
    const { hostname, port } = new URL(inject('stackUrl'));
    const socket = connect(Number(port), hostname);
    socket.write(
      `POST /v1/items/batch HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: application/x-ndjson\r\n${rest}\r\n\r\n`,
    );
    const response = (await socket.toArray()).join('');
    expect([response.slice(0, 12), response.includes('"status":422')]).toEqual([
      `HTTP/1.1 ${hasFailure ? 422 : 200}`,
      hasFailure,
    ]);
  });

  test('is rejected with a problem before it begins', async () => {
    const headers = { 'content-type': 'application/x-ndjson', 'idempotency-key': '""' };
    expect(problemInBody(await ask('POST', '/v1/items/batch', headers, '{}\n'), '/v1/items/batch').status).toBe(400);
  });
});
