// Requests with API keys, webhooks and subscriptions. Never change one: add another.
import { createHmac } from 'node:crypto';
import { waitFor } from '../../../../stack/wait.ts';
import { type Headers, idIn, nested, type Session } from './session.ts';

export const SECRET = 'only-for-tests-of-responses';
export const FEED_SLOTS = 8;

const open = { verify: 'none' };
const signed = (scheme: string) => ({ verify: { scheme, secretFile: 'secret' } });
const token = { scheme: 'token', in: 'header:x-token', secretFile: 'secret' };
const RULES = {
  a: open,
  b: open,
  keyed: { ...open, dedupKey: 'body:/id' },
  ignoring: { ...open, ignore: ['/0', '/1', '/t'] },
  xml: { ...open, response: '<ok/>' },
  token: { verify: token, headers: ['x-token', 'cookie', 'x-topic'] },
  ...Object.fromEntries(['microsoft-graph', 'meta', 'stripe', 'github', 'zoom'].map((name) => [name, signed(name)])),
};
/** With time for a busy machine. */
export const SOURCES = Object.fromEntries(
  Object.entries(RULES).map(([name, rule]) => [name, { ...rule, timeout: '40s' }]),
);
export const SUBSCRIPTIONS = { all: { from: 'beginning', leaseSeconds: 3_600 } };

const hmac = (text: string): string => createHmac('sha256', SECRET).update(text).digest('hex');
const graph = (changeType: string): string =>
  JSON.stringify({ value: [{ clientState: SECRET, changeType, resourceData: { id: changeType } }] });
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const PARTS = '--x\r\ncontent-disposition: form-data; name="id"\r\n\r\n7\r\n--x--\r\n';

function events(): Record<string, readonly [source: string, body: string, headers?: Headers]> {
  const now = Math.floor(Date.now() / 1_000);
  const zoom = { 'x-zm-request-timestamp': `${now}`, 'x-zm-signature': `v0=${hmac(`v0:${now}:{"z":1}`)}` };
  return {
    JSON: ['a', '{"a":1}'],
    'content of another source': ['b', '{"a":1}'],
    form: ['a', 'a=1&b=%E4', FORM],
    XML: ['xml', '<a/>', { 'content-type': 'text/xml' }],
    'empty body': ['a', ''],
    '100 levels': ['a', nested(100)],
    'number as key': ['keyed', '{"id":1e21}'],
    'key in a form': ['keyed', 'id=%E4', FORM],
    multipart: ['keyed', PARTS, { 'content-type': 'multipart/form-data; boundary=x' }],
    'ignored member': ['ignoring', `{"t":${performance.now()},"v":2}`],
    'ignored elements': ['ignoring', '["a","b","c","d"]'],
    'webhook-id': ['a', '{"w":1}', { 'webhook-id': 'w' }],
    CloudEvent: ['a', '{"c":1}', { 'ce-source': 's', 'ce-id': '1' }],
    'other website': ['a', 'x=1', { ...FORM, 'sec-fetch-site': 'cross-site', origin: 'https://other.example' }],
    'Graph created': ['microsoft-graph', graph('created')],
    'Graph updated': ['microsoft-graph', graph('updated')],
    Meta: ['meta', '{"entry":[1,2]}', { 'x-hub-signature-256': `sha256=${hmac('{"entry":[1,2]}')}` }],
    GitHub: ['github', '{}', { 'x-hub-signature-256': `sha256=${hmac('{}')}`, 'x-github-delivery': 'g' }],
    Stripe: ['stripe', '{"id":"e"}', { 'stripe-signature': `t=${now},v1=${hmac(`${now}.{"id":"e"}`)}` }],
    Zoom: ['zoom', '{"z":1}', zoom],
    'wrong token': ['token', '{}', { 'x-token': 'wrong' }],
    'unknown source': ['none', '{}'],
  };
}

export async function webhooks(session: Session): Promise<void> {
  for (const round of ['webhook', 'repeated webhook']) {
    for (const [name, [source, body, headers]] of Object.entries(events()))
      await session.send(`${round}: ${name}`, `POST /v1/sources/${source}`, body, headers);
  }
  await session.send('check of a source', 'GET /v1/sources/a');
  const headers = { 'x-token': SECRET, cookie: 'c=1', 'x-topic': 't' };
  const id = idIn(await session.send(null, 'POST /v1/sources/token', '{"h":1}', headers));
  await session.send('stored headers', `GET /v1/items/${id}`);
}

/** `all` has all scopes for items, `writer` can only write. */
export async function apiKeys(session: Session, all: Headers, writer: Headers): Promise<void> {
  await session.send('no key', 'POST /v1/items', '{"content":"one"}');
  await session.send('save with a key', 'POST /v1/items', '{"content":"one"}', all);
  await session.send('duplicate of another client', 'POST /v1/items', '{"content":"one"}', writer);
  await session.send(null, 'POST /v1/items', '{"content":"two"}', writer);
  await session.send('own duplicate', 'POST /v1/items', '{"content":"two"}', writer);
  await session.send('lookup without the scope', 'POST /v1/items/lookup', '{"content":"one"}', writer);
  await session.send('list without the scope', 'GET /v1/items', undefined, writer);
  for (const path of ['/metrics', '/readyz', '/status', '/docs'])
    session.keep(`${path} without a key`, { status: (await session.send(null, `GET ${path}`)).status });
  const stop = new AbortController();
  const feeds: Response[] = [];
  for (let n = 0; n < FEED_SLOTS; n++)
    feeds.push(await fetch(`${session.url}/v1/items/feed`, { headers: all, signal: stop.signal }));
  stop.abort();
  session.keep('feeds of one client', { accepted: feeds.filter(({ ok }) => ok).length });
}

export async function subscriptions(session: Session): Promise<void> {
  const path = '/v1/subscriptions/all';
  const receiptOf = async (name: string): Promise<string> => {
    const { text } = await session.send(name, `POST ${path}/pull`, '{"waitSeconds":15}');
    return (JSON.parse(text) as { deliveries: { receipt: string }[] }).deliveries[0]?.receipt ?? '';
  };
  const settle = (name: string, body: object) => session.send(name, `POST ${path}/settle`, JSON.stringify(body));
  await waitFor(async () => (await session.send(null, `GET ${path}`)).status === 200, { what: 'no subscription' });
  await session.send('pull of nothing', `POST ${path}/pull`, '{}');
  const id = idIn(await session.send(null, 'POST /v1/items', '{"content":"first"}'));
  await settle('park', { park: [{ receipt: await receiptOf('pull'), error: 'no such customer' }] });
  await session.send('parked items', `GET ${path}/parked`);
  await session.send('retry of parked items', `POST ${path}/parked/retry`, '{}');
  await settle('done', { done: [await receiptOf('pull after a retry'), 'no receipt'] });
  await session.send('drop of an item that is not parked', `DELETE ${path}/parked/${id}`);
  await session.send('subscription', `GET ${path}`);
  await session.send('seek', `POST ${path}/seek`, '{"to":"beginning"}');
  await session.send('invalid pull', `POST ${path}/pull`, '{"max":0}');
  await session.send('unknown subscription', 'POST /v1/subscriptions/none/pull', '{}');
}
