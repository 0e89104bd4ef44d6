// Requests for items, without API keys. The responses of the releases are stored by name, so never change one: add another.
import { gzipSync } from 'node:zlib';
import { idIn, nested, type Session } from './session.ts';

const SAVE = 'POST /v1/items';
const BATCH = 'POST /v1/items/batch';
const LOOKUP = 'POST /v1/items/lookup';
export const ORIGIN = 'https://app.example';

const BODIES = {
  '96 levels': `{"content":${nested(96)}}`,
  '97 levels': `{"content":${nested(97)}}`,
  'byte order mark': '\ufeff{"content":"bom"}',
  'lone surrogate': String.raw`{"content":"\ud800"}`,
  'huge number': '{"content":1e999}',
  'two contents': '{"content":1,"content":2}',
  'other member': '{"content":3,"x":1}',
  'no content': '{}',
  'no body': '',
  'broken JSON': '{',
  'list as body': '[]',
  'escaped name': String.raw`{"\u0063ontent":11}`,
  'many values': JSON.stringify({ content: Array.from({ length: 200_000 }, () => 0) }),
  'too large': JSON.stringify({ content: 'x'.repeat(1_048_577) }),
};
const TYPES = ['application/vnd.x+json', 'application/json; charset=UTF-8', 'application/json; charset=latin1'];
const QUERIES = ['?limit=0', '?limit=1001', '?cursor=x', '?order=up', '/x', '/feed?after=x', '/feed?after=latest'];
const PAGES = ['/livez', '/readyz', '/status', '/docs', '/problems/duplicate-item', '/nothing'];

export async function singleItems(session: Session): Promise<void> {
  const item = `/v1/items/${idIn(await session.send('save', SAVE, '{"content":{"a":1}}'))}`;
  await session.send('list', 'GET /v1/items?tracking=1');
  await session.send('duplicate', SAVE, '{"content":{"a":1.0}}');
  await session.send('lenient duplicate', SAVE, '{"content":{"a":1}}', { prefer: 'handling=lenient' });
  const { etag = '' } = (await session.send('get', `GET ${item}`)).headers;
  await session.send('get unchanged', `GET ${item}`, undefined, { 'if-none-match': etag });
  await session.send('head', `HEAD ${item}`);
  await session.send('lookup', LOOKUP, '{"content":{"a":1}}');
  await session.send('lookup of nothing', LOOKUP, '{"content":"none"}');
  await session.send('delete', `DELETE ${item}`);
  await session.send('delete again', `DELETE ${item}`);
  for (const [name, body] of Object.entries(BODIES)) await session.send(name, SAVE, body);
  for (const type of [...TYPES, 'APPLICATION/JSON', 'text/plain'])
    await session.send(type, SAVE, JSON.stringify({ content: type }), { 'content-type': type });
  await session.send('gzip', SAVE, gzipSync('{"content":"gz"}'), { 'content-encoding': 'gzip' });
  await session.send('unknown coding', SAVE, '{}', { 'content-encoding': 'x' });
  await session.send('idempotency key', SAVE, '{"content":"i"}', { 'idempotency-key': '"quoted"' });
  await session.send('replay', SAVE, '{"content":"i"}', { 'idempotency-key': '"quoted"' });
  await session.send('reused key', SAVE, '{"content":"j"}', { 'idempotency-key': 'quoted' });
}

export async function deduplicationKeys(session: Session): Promise<void> {
  const keys = { new: 'k', known: 'k', number: 17, null: null, empty: '', longest: '😀'.repeat(255), NUL: 'a\0b' };
  for (const [name, dedupKey] of Object.entries(keys))
    await session.send(`dedupKey: ${name}`, SAVE, JSON.stringify({ content: name, dedupKey }));
  await session.send('list of a source', 'GET /v1/items?source=nobody');
  await session.send('list of an invalid source', 'GET /v1/items?source=Bad/Name');
}

export async function batches(session: Session): Promise<void> {
  await session.send(null, SAVE, '{"content":"b"}');
  await session.send('batch', BATCH, '{"items":[{"content":"a"},{"content":"b"},{},5]}');
  await session.send('empty batch', BATCH, '{"items":[]}');
  const minimal = { prefer: 'return=minimal' };
  await session.send('minimal batch', BATCH, '{"items":[{"content":"d"},{"content":"b"}]}', minimal);
  await session.send('batch with a parameter', `${BATCH}?x=1`, '{"items":[{"content":"e"}]}');
  await session.send('batch with an unknown source', `${BATCH}?source=shop`, '{"items":[{"content":"f"}]}');
  for (const prefer of ['x', 'return=minimal', 'return=minimal, results=each', 'handling=lenient']) {
    const lines = `${JSON.stringify({ content: prefer })}\r\n\n{\n{"content":"b"}`;
    await session.send(`stream with ${prefer}`, BATCH, lines, { 'content-type': 'application/x-ndjson', prefer });
  }
}

export async function otherRoutes(session: Session): Promise<void> {
  for (const path of [...QUERIES.map((query) => `/v1/items${query}`), ...PAGES])
    await session.send(`GET ${path}`, `GET ${path}`);
  await session.send('PUT', 'PUT /v1/items', '{}');
  await session.send('preflight', 'OPTIONS /v1/items', undefined, {
    origin: ORIGIN,
    'access-control-request-method': 'POST',
    'access-control-request-headers':
      'authorization,content-type,idempotency-key,if-none-match,last-event-id,prefer,x-request-id',
  });
  await session.send('from a website', 'GET /v1/items/x', undefined, { origin: ORIGIN });
  for (const path of ['/metrics', '/readyz', '/status', '/v1/items/x']) {
    const { status } = await session.send(null, `GET ${path}`, undefined, { host: 'items.example.com' });
    session.keep(`${path} by a public name`, { status });
  }
}

/** Types and buckets, and what a sum over all labels makes of one save with a reused key. */
export async function metrics(session: Session): Promise<void> {
  const read = async (): Promise<string> => (await session.send(null, 'GET /metrics')).text;
  const before = await read();
  await session.send(null, SAVE, '{"content":"k"}', { 'idempotency-key': 'quoted' });
  const text = await read();
  session.keep('sum of item_saves_total', { increase: savesIn(text) - savesIn(before) });
  for (const [, name, type] of text.matchAll(/^# TYPE (?!nodejs_)(\w+) (\w+)/gm)) {
    const bounds = [...text.matchAll(new RegExp(`^${name}_bucket.*le="([^"]+)"`, 'gm'))];
    session.keep(`metric ${name}`, { type, buckets: Object.fromEntries(bounds.map(([, le = '']) => [le, true])) });
  }
}

const savesIn = (text: string): number =>
  text.matchAll(/^item_saves_total\S* (\d+)/gm).reduce((sum, [, count]) => sum + Number(count), 0);
