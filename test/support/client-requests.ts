// Requests as real HTTP clients write them: valid, and unusual.

const JSON_BODY = 'Host: x\r\nContent-Type: application/json\r\n';
let saved = 0;
/** A new item each time. */
const item = (): string => JSON.stringify({ content: `${process.pid} ${Date.now()} ${saved++}` });
const post = (headers: string, { target = '/v1/items', body = item(), version = '1.1' } = {}): string =>
  `POST ${target} HTTP/${version}\r\n${headers}Content-Length: ${body.length}\r\nConnection: close\r\n\r\n${body}`;
const get = (target: string, headers = 'Host: x\r\n', method = 'GET'): string =>
  `${method} ${target} HTTP/1.1\r\n${headers}Connection: close\r\n\r\n`;

/** Requests and their expected status codes, including interim ones. */
export const CLIENT_REQUESTS: Readonly<Record<string, readonly [raw: () => string, ...statuses: number[]]>> = {
  'curl with a body of over 1 MB waits to be told to go on': [
    () => post(`${JSON_BODY}Expect: 100-continue\r\n`),
    100,
    201,
  ],
  'Java asks for HTTP/2 first': [
    () =>
      post(`${JSON_BODY}Upgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA\r\n`).replace(
        'Connection: close',
        'Connection: Upgrade, HTTP2-Settings, close',
      ),
    201,
  ],
  '.NET sends JSON in chunks': [
    () => {
      const body = item();
      const chunks = `${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;
      return `POST /v1/items HTTP/1.1\r\n${JSON_BODY}Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n${chunks}`;
    },
    201,
  ],
  'ApacheBench speaks HTTP/1.0': [() => post(JSON_BODY, { version: '1.0' }), 201],
  'an old proxy leaves out the host': [() => post('Content-Type: application/json\r\n', { version: '1.0' }), 201],
  'a client takes the service for its proxy': [() => post(JSON_BODY, { target: 'http://x/v1/items' }), 201],
  'an address without a path': [() => get('http://x?a=b'), 200],
  'an old proxy adds its own Connection header': [() => post(`${JSON_BODY}Proxy-Connection: keep-alive\r\n`), 201],
  'a slash at the end': [() => post(JSON_BODY, { target: '/v1/items/' }), 201],
  'a slash at the end, with a query': [() => get('/v1/items/?limit=1'), 200],
  'a slash too many in the middle': [() => post(JSON_BODY, { target: '//v1//items' }), 201],
  'an address with escapes that it does not need': [() => get('/%761/items?limit=1'), 200],
  'a parameter against caches': [() => post(JSON_BODY, { target: '/v1/items?_=1763712000' }), 201],
  'GET with a type': [() => get('/v1/items?limit=1', `${JSON_BODY}Content-Length: 0\r\n`), 200],
  'GET with a body': [() => post(JSON_BODY, { target: '/v1/items?limit=1' }).replace('POST', 'GET'), 200],
  'HEAD with a type': [() => get('/v1/items?limit=1', JSON_BODY, 'HEAD'), 200],
  'DELETE with a form type': [
    () => get('/v1/items/1-0-0', `Host: x\r\nContent-Type: application/x-www-form-urlencoded\r\n`, 'DELETE'),
    404,
  ],
  'DELETE with an empty body of JSON': [
    () => get('/v1/items/1-0-0', `${JSON_BODY}Content-Length: 0\r\n`, 'DELETE'),
    404,
  ],
  'DELETE with a body': [() => post(JSON_BODY, { target: '/v1/items/1-0-0' }).replace('POST', 'DELETE'), 404],
};
