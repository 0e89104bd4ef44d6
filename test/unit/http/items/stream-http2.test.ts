// Streams over HTTP/2, as nginx sends them: a reset shows that a response is incomplete.
import { once } from 'node:events';
import { connect, constants, type Settings } from 'node:http2';
import { expect, test } from 'vitest';
import { buildStreamApp } from '../../../../src/http/app.ts';
import { Readiness } from '../../../../src/lib/observability/readiness.ts';
import { event } from '../../../../stack/events.ts';
import { atEnd, opened } from '../../../support/ending.ts';
import { soon } from '../../../support/raw-socket.ts';
import { createTestApp } from '../../../support/test-app.ts';

const LINES = [1, 2].map((n) => `{"content":${event(n, 'small').body}}\n`).join('');

/** Begins a stream with two lines. `end` is the code with which it was closed, and the statuses of its results. */
async function begin(more: Parameters<typeof createTestApp>[0] = {}, settings: Settings = {}, others = {}) {
  const service = await opened(createTestApp(more, buildStreamApp));
  const session = connect(await service.app.listen({ host: '127.0.0.1', port: 0 }), { settings });
  atEnd(() => session.destroy());
  await once(session, 'localSettings');
  session.on('error', () => {});
  const headers = {
    'content-type': 'application/x-ndjson',
    'x-attempt-id': 'a1',
    prefer: 'respond=while-sending',
    ...others,
  };
  const stream = session.request({ ':method': 'POST', ':path': '/v1/items/batch', ...headers });
  let text = '';
  stream.on('data', (data: Buffer) => (text += data.toString())).on('error', () => {});
  const statuses = () => text.match(/(?<=^\{"status":)\d+(?=.*\n)/gm) ?? [];
  const end = new Promise((resolve) => stream.once('close', () => resolve([stream.rstCode, statuses()])));
  stream.write(LINES);
  const hasEnded = (how: string) => soon(() => expect(service.lines()).toContainEqual(logged(how)));
  return { service, session, stream, end, hasEnded };
}

const logged = (end: string): unknown => expect.objectContaining({ end, saved: 2 });

test('a complete stream ends without a reset', async () => {
  const { stream, end } = await begin();
  stream.end();
  expect(await end).toEqual([constants.NGHTTP2_NO_ERROR, ['201', '201']]);
});

test('a stream can have as many headers as any other request', async () => {
  const { stream, end } = await begin(
    {},
    {},
    Object.fromEntries(Array.from({ length: 990 }, (_, n) => [`x-${n}`, 'a'])),
  );
  stream.end();
  expect(await end).toEqual([constants.NGHTTP2_NO_ERROR, ['201', '201']]);
});

test('a shutdown resets a stream, but only when its client has got the results of started lines', async () => {
  // The client has no room for results yet.
  const { service, session, end, hasEnded } = await begin({}, { initialWindowSize: 0 });
  await soon(() => expect(service.items.saves).toHaveLength(2));
  const closed = service.app.close();
  await hasEnded('stopped');
  session.settings({ initialWindowSize: 65_535 });
  expect(await end).toEqual([constants.NGHTTP2_INTERNAL_ERROR, ['201', '201']]);
  session.destroy();
  await closed;
});

test('a stream that its client cancels ends at once, and its unfinished line is not saved', async () => {
  const { service, stream, hasEnded } = await begin();
  await new Promise((resolve) => stream.write('{"content":1}', resolve));
  await soon(() => expect(service.items.saves).toHaveLength(2));
  stream.destroy(new Error('cancelled'));
  await hasEnded('gone');
  expect(service.items.saves).toHaveLength(2);
});

test('a stream is not left to another instance, because nginx cannot repeat it', async () => {
  const { stream, end } = await begin({ readiness: new Readiness(15_000), isTrustedProxy: () => true });
  stream.end();
  expect(await end).toEqual([constants.NGHTTP2_NO_ERROR, ['201', '201']]);
});

test('behind another proxy, the response begins only after the request, which that proxy would cut off', async () => {
  const length = `${2 * Buffer.byteLength(LINES)}`;
  const { service, session, stream, end } = await begin(
    {},
    {},
    { 'x-forwarded-by': 'trusted=10.0.0.9', 'content-length': length, prefer: 'status=per-item' },
  );
  const responses: unknown[] = [];
  stream.on('response', (headers) => responses.push(headers));
  await soon(() => expect(service.items.saves).toHaveLength(2));
  // Its reply follows all that was sent before.
  await new Promise((resolve) => session.ping(resolve));
  expect(responses).toEqual([]);
  stream.end(LINES);
  expect(await end).toEqual([constants.NGHTTP2_NO_ERROR, ['201', '201', '409', '409']]);
  expect(responses).toMatchObject([{ ':status': 200, 'content-type': 'application/x-ndjson' }]);
});
