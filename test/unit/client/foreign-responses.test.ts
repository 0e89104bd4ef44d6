// The client behind a proxy that redirects, or that responds itself. No such response may pass for one of the service.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, test } from 'vitest';
import { ItemsClient, type ItemsClientOptions, ProblemError, UnreachableError } from '../../../client/index.ts';
import { urlOf } from '../../../src/http/app.ts';
import { atEnd } from '../../support/ending.ts';
import { problemOf } from '../../support/problem-of.ts';
import { collect } from '../../support/scripted-service.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const service = await sharedTestApp();
await service.app.listen({ host: '127.0.0.1', port: 0 });
const url = urlOf(service.app);

const clientOf = (baseUrl: string, options: Partial<ItemsClientOptions> = {}) =>
  new ItemsClient({ baseUrl, retry: false, ...options });
const answeredBy = (respond: (request: Request) => Response | Promise<Response>) =>
  clientOf(url, { fetch: async (target, init) => respond(new Request(target, init)) });

async function serve(respond: RequestListener): Promise<string> {
  const server = createServer(respond);
  atEnd(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
const redirecting = (status: number, to: string) =>
  serve((request, response) =>
    request.resume().on('end', () => response.writeHead(status, { location: to + request.url }).end()),
  );

const ID = '1-0-0';
/** These send no request, or are called by others. */
const NOT_REQUESTS = /^(?:constructor|subscription|source|client|setup|channel|work|deliveries|feed|sendLines)$/;
const WITH_LIST = /^(?:saveBatch|saveStream|resendUnfinished|retryParked)$/;
const WITH_OPTIONS = /^(?:exportPages|tryFilter|list|events|history|erasureStatus)$/;

/** Calls every method of the client, also those that are added later. Returns the names of those that do not give up. */
async function methodsThatAccept(client: ItemsClient): Promise<string[]> {
  const owners = [client, client.subscription('a'), client.source('a'), client.client('a'), client.setup];
  const accepting: string[] = [];
  for (const owner of owners) {
    for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(owner))) {
      if (NOT_REQUESTS.test(name)) continue;
      const first = WITH_LIST.test(name) ? [ID] : WITH_OPTIONS.test(name) ? {} : ID;
      const result = (Reflect.get(owner, name) as (...args: unknown[]) => object).call(owner, first, ID);
      const ended = Symbol.asyncIterator in result ? (result as AsyncGenerator).next() : result;
      const error = await Promise.resolve(ended).then(
        () => null,
        (reason: unknown) => reason,
      );
      if (!(error instanceof UnreachableError)) accepting.push(`${owner.constructor.name}.${name}`);
    }
  }
  return accepting;
}

const NDJSON = { headers: { 'content-type': 'application/x-ndjson' } };

test.each<[string, () => Response]>([
  ['a page', () => new Response('<html>Log in</html>', { headers: { 'content-type': 'text/html' } })],
  ['an empty body', () => new Response('')],
  ['an empty object', () => Response.json({})],
  ['other JSON', () => Response.json({ ok: true, id: 'job-17', status: 200 }, { status: 201 })],
  ['other JSON as a line', () => new Response('{"status":200,"id":"job-17"}\n', NDJSON)],
  ['null', () => Response.json(null)],
  ['a list', () => Response.json([])],
  ['202', () => Response.json({ status: 202 }, { status: 202 })],
  ['204', () => new Response(null, { status: 204 })],
  ['a redirect to a login', () => Response.redirect('http://login.test/?token=secret', 302)],
])('no method takes %s for the answer', async (_name, respond) => {
  const client = answeredBy(respond);
  expect(await methodsThatAccept(client)).toEqual([]);
  const stop = new AbortController();
  const call = { signal: stop.signal, onInterruption: (error: Error) => stop.abort(error) };
  await expect(client.feed(call).next()).rejects.toBeInstanceOf(UnreachableError);
  await expect(client.subscription('a').channel().send('settle', {}, {})).rejects.toThrow(
    /^invalid response(?!.*secret)/,
  );
});

describe('a response of the service is not accepted', () => {
  const SAVED = { status: 201, id: ID };

  test.each([1, 3])('with %i results for two items', async (count) => {
    const results = Array.from({ length: count }, () => SAVED);
    await expect(answeredBy(() => Response.json({ results })).saveBatch([1, 2])).rejects.toThrow('invalid response');
    const lines = results.map((result) => `${JSON.stringify(result)}\n`).join('');
    await expect(
      answeredBy(() => new Response(lines, NDJSON))
        .saveStream([1, 2])
        .next(),
    ).rejects.toThrow('invalid response');
  });

  test('if it is about another item', async () => {
    await expect(answeredBy(() => Response.json({ id: '2-0-0' })).get(ID)).rejects.toThrow('invalid response');
  });

  test('if a cache has kept it from an earlier save', async () => {
    let kept: Response | undefined;
    const client = answeredBy(async (request) => (kept ??= await fetch(request)).clone());
    await client.save('first');
    await expect(client.save('second')).rejects.toThrow('it belongs to another request');
  });
});

test('a proxy may replace the id of a request', async () => {
  const client = answeredBy((request) => {
    request.headers.set('x-request-id', 'of-the-proxy');
    return fetch(request);
  });
  expect(await client.save('a')).toMatchObject({ kind: 'saved' });
});

describe('a redirect to the service', () => {
  test.each([301, 302, 303])('with %i is followed only by reads, and the error names the URL', async (status) => {
    const client = clientOf(await redirecting(status, url));
    for (const saving of [
      () => client.save('a'),
      () => client.saveBatch(['a']),
      () => collect(client.saveStream(['a'])),
    ])
      await expect(saving()).rejects.toMatchObject({
        status,
        code: 'redirected',
        message: expect.stringContaining(`${url};`),
      });
    expect(await client.get(ID)).toBeNull();
  });

  test.each([307, 308])('with %i is followed with the body', async (status) => {
    const client = clientOf(await redirecting(status, url));
    expect(await client.save('a')).toMatchObject({ kind: 'saved', item: { content: 'a' } });
    expect(await collect(client.saveStream(['b']))).toMatchObject([{ kind: 'saved' }]);
  });

  test.each([301, 302, 303, 307, 308])('with %i takes no API key to another origin', async (status) => {
    const reached: IncomingMessage[] = [];
    const other = await serve((request, response) => void (reached.push(request), response.end()));
    const client = clientOf(await redirecting(status, other), { apiKey: 'key', apiKeyHeader: 'x-api-key' });
    for (const call of [() => client.save('a'), () => client.stats(), () => client.feed().next()])
      await expect(call()).rejects.toBeInstanceOf(ProblemError);
    expect(reached).toEqual([]);
  });

  test('keeps the API key within the origin, and a circle ends', async () => {
    const keys = new Set<string | null>();
    const fetch: typeof globalThis.fetch = async (_url, init) => {
      keys.add(new Headers(init?.headers).get('authorization'));
      return Response.redirect(`${url}/hooks/v1/stats`, 308);
    };
    await expect(clientOf(url, { apiKey: 'key', fetch }).stats()).rejects.toBeInstanceOf(UnreachableError);
    expect([...keys]).toEqual(['Bearer key']);
  });

  test('gets an error from the service if another library has turned a post with an Idempotency-Key into a GET', async () => {
    const headers = { 'idempotency-key': 'order-17' };
    const answer = await service.app.inject({ url: '/v1/items', headers });
    expect(problemOf(answer, 400, 'bad-request').detail).toContain('nothing was saved');
    expect((await service.app.inject({ url: '/v1/items?limit=1', headers })).statusCode).toBe(200);
  });
});
