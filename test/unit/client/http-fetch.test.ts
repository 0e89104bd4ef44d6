// How the items command sends its requests, and what it makes of the pages of an export.
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { bytesOf } from '../../../client/cli/byte-text.ts';
import { parsePage } from '../../../client/cli/export-page.ts';
import { httpFetch } from '../../../client/cli/http-fetch.ts';
import { ItemsClient } from '../../../client/index.ts';
import { atEnd } from '../../support/ending.ts';

async function serve(respond: RequestListener): Promise<string> {
  const server = createServer(respond);
  atEnd(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('any method can have a body, and a header loses the line break at its end', async () => {
  const url = await serve((request, response) => {
    void text(request).then((body) => response.end(`${String(request.headers['x-api-key'])} ${body}`));
  });
  const reply = await httpFetch(url, { method: 'DELETE', headers: { 'x-api-key': 'key\r\n' }, body: 'Grüße' });
  expect(Buffer.from(await reply.arrayBuffer()).toString()).toBe('key Grüße');
});

test('a compressed response is unpacked', async () => {
  const url = await serve((_, response) => response.setHeader('content-encoding', 'gzip').end(gzipSync('Grüße')));
  expect(await (await httpFetch(url)).text()).toBe('Grüße');
});

test.each(['identity', 'gzip'])('a response that is broken off is an error (%s)', async (encoding) => {
  const url = await serve((_, response) =>
    response.setHeader('content-encoding', encoding).write(gzipSync('a part'), () => response.destroy()),
  );
  await expect(httpFetch(url).then((reply) => reply.text())).rejects.toThrow('aborted');
});

test.each<[string, RequestListener]>([
  ['before', () => {}],
  ['within', (_, response) => response.write('{')],
])('the client gives up on a silence %s the response', async (_name, respond) => {
  const retry = { attemptTimeoutMs: 100, deadlineMs: 1 };
  const client = new ItemsClient({ baseUrl: await serve(respond), fetch: httpFetch, retry });
  await expect(client.get('1-0-0')).rejects.toThrow('no response within');
});

const ITEMS = ['{"content":{"items":["à",\r\n  1.0,"\\"]}\\\\"]}}', '{"content":"😀"}'];
const PAGE = Buffer.from(`{"items":[${ITEMS.join()}],"nextCursor":"ü"}`);

test('the items of a page keep their bytes, but not their line breaks', () => {
  const { items, nextCursor } = parsePage(PAGE) as { items: string[]; nextCursor: string };
  expect(items.map((item) => bytesOf(item).toString())).toEqual(ITEMS.map((item) => item.replace('\r\n  ', '')));
  expect(nextCursor).toBe('ü');
});

test('no beginning of a page passes for a page', () => {
  for (let end = 0; end < PAGE.length; end++) expect(() => parsePage(PAGE.subarray(0, end))).toThrow(SyntaxError);
});
