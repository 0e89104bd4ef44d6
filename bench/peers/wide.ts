// The baseline of the scenario "wide": the same requests, served by node:http and PostgreSQL. It parses and hashes contents, but
// does not sort their names. bench/wide/baseline.ts makes the tables.
import { hash } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import { Ajv } from 'ajv';
import pg from 'pg';
import { CHECK_HEADER, ORDER_SCHEMA } from '../wide/order-schema.ts';
import { saveVersions } from './version-tables.ts';

const BATCH_ITEMS = 1_000;
const BATCH_BYTES = 4_000_000;

const STATEMENTS = {
  insert: 'INSERT INTO items (digest, content) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING id',
  // The contents are lines of one text, because the driver escapes the elements of an array slowly.
  insertMany: `INSERT INTO items (digest, content) SELECT * FROM unnest($1::bytea[], string_to_array($2, chr(10)))
    ON CONFLICT DO NOTHING RETURNING id`,
  findIds: 'SELECT id FROM items WHERE digest = ANY ($1)',
  find: 'SELECT id, content FROM items WHERE digest = $1',
  get: 'SELECT id, content FROM items WHERE id = $1',
  erase: 'DELETE FROM items WHERE id = $1',
  page: 'SELECT id, content FROM items WHERE id > $1 ORDER BY id LIMIT $2',
  search: 'SELECT id FROM items WHERE strpos(lower(content), $1) > 0 ORDER BY id DESC LIMIT 50',
  confirm: 'DELETE FROM queue WHERE id = ANY ($1)',
  lease: `WITH leased AS (
      UPDATE queue SET due_at = now() + '30 s'
      WHERE id = ANY (ARRAY(SELECT id FROM queue WHERE due_at < now() ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED)) RETURNING id
    ) SELECT id, (SELECT content FROM items WHERE id = leased.id) FROM leased`,
  objects: `SELECT key AS id, content FROM objects WHERE source = 'anonymous' AND key > $1 ORDER BY key LIMIT $2`,
  newest: `SELECT key AS id, content FROM objects WHERE source = 'anonymous' AND key = $1`,
};

type Row = { readonly id: string; readonly content: string };
type Posted = { readonly content: unknown };

const pool = new pg.Pool({ connectionString: process.env['POSTGRES_URL'], max: 8, idleTimeoutMillis: 0 });
const run = async (name: keyof typeof STATEMENTS, ...values: unknown[]): Promise<Row[]> =>
  (await pool.query<Row>({ name, text: STATEMENTS[name], values })).rows;

const isOrder = new Ajv().compile(ORDER_SCHEMA);
const digestOf = (content: string): Buffer => hash('sha256', content, 'buffer');
const contentIn = (body: string): string => JSON.stringify((JSON.parse(body) as Posted).content);
const itemText = ({ id, content }: Row): string => `{"id":"${id}","content":${content}}`;
const pageText = (rows: readonly Row[]): string =>
  `{"items":[${rows.map(itemText).join()}],"nextCursor":${JSON.stringify(rows.at(-1)?.id ?? null)}}`;

function onlyItem([row]: readonly Row[]): string {
  if (row === undefined) throw new Error('there is no such item');
  return itemText(row);
}

async function saveOne(content: string): Promise<string> {
  const digest = digestOf(content);
  const [row] = await run('insert', digest, content);
  return row === undefined ? onlyItem(await run('find', digest)) : itemText({ id: row.id, content });
}

async function saveMany(contents: readonly unknown[]): Promise<string> {
  const size = Math.min(BATCH_ITEMS, Math.ceil(BATCH_BYTES / JSON.stringify(contents[0]).length));
  const results: Row[] = [];
  for (let at = 0; at < contents.length; at += size) {
    const texts = contents.slice(at, at + size).map((content) => JSON.stringify(content));
    const digests = texts.map(digestOf);
    const inserted = await run('insertMany', digests, texts.join('\n'));
    results.push(...(inserted.length === texts.length ? inserted : await run('findIds', digests)));
  }
  return JSON.stringify({ results });
}

function contentsOfBatch({ headers }: IncomingMessage, body: string): unknown[] {
  const items =
    headers['content-type'] === 'application/x-ndjson'
      ? body
          .trimEnd()
          .split('\n')
          .map((line) => JSON.parse(line) as Posted)
      : (JSON.parse(body) as { items: Posted[] }).items;
  const contents = items.map(({ content }) => content);
  if (CHECK_HEADER in headers && !contents.every((content) => isOrder(content))) throw new Error('an item is no order');
  return contents;
}

async function pull({ max, done }: { max: number; done: string[] }): Promise<string> {
  if (done.length > 0) await run('confirm', done);
  const deliveries = (await run('lease', max)).map((row) => `{"receipt":"${row.id}","item":${itemText(row)}}`);
  return `{"deliveries":[${deliveries.join()}]}`;
}

async function respond(request: IncomingMessage): Promise<string> {
  if (request.headers['prefer'] === 'results=changes') return saveVersions(pool, request);
  const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://peer');
  const body = Buffer.concat((await request.toArray()) as Buffer[]).toString();
  const id = /^\/v1\/items\/(\d+)$/.exec(pathname)?.[1];
  if (id !== undefined)
    return request.method === 'DELETE' ? JSON.stringify(await run('erase', id)) : onlyItem(await run('get', id));
  switch (`${request.method} ${pathname}`) {
    case 'POST /v1/items':
      return saveOne(contentIn(body));
    case 'POST /v1/items/batch':
      return saveMany(contentsOfBatch(request, body));
    case 'POST /v1/sources/list':
      return saveMany(JSON.parse(body) as unknown[]);
    case 'POST /v1/items/lookup':
      return onlyItem(await run('find', digestOf(contentIn(body))));
    case 'POST /v1/events/search': {
      const { text } = JSON.parse(body) as { text: string };
      return JSON.stringify({ events: await run('search', text.toLowerCase()), nextCursor: null });
    }
    case 'POST /v1/subscriptions/all/pull':
      return pull(JSON.parse(body) as Parameters<typeof pull>[0]);
    case 'GET /v1/items':
      return pageText(await run('page', query.get('cursor') ?? 0, query.get('limit')));
    case 'GET /v1/objects':
      return pageText(await run('objects', query.get('cursor') ?? '', query.get('limit')));
    case 'GET /v1/objects/newest':
      return onlyItem(await run('newest', query.get('versionOf')));
    default:
      throw new Error('there is no such route');
  }
}

createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  respond(request).then(
    (text) => response.end(text),
    (error: Error) => response.writeHead(error.message.startsWith('there is no') ? 404 : 500).end(error.message),
  );
}).listen(Number(process.env['PORT']), '127.0.0.1');
