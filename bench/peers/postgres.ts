// The same service with PostgreSQL: a UNIQUE constraint and one INSERT for each request, flushed to disk before the
// response.
import { hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import fastify from 'fastify';
import pg from 'pg';
import { addPostRoute, itemText } from './post-route.ts';
import { saveVersions, VERSION_TABLES } from './version-tables.ts';
import { addWebhookRoute } from './webhook-route.ts';

// More connections than cores, so that commits share a flush. They stay open, or the CPU time of their processes would be lost.
const pool = new pg.Pool({ connectionString: process.env['POSTGRES_URL'], max: 32, idleTimeoutMillis: 0 });

type Row = { id: string; created_at: Date; content?: string };

/** Returns a function that inserts a row, unless its digest is there. */
async function addTable(name: string, compression: string) {
  // On the digest, because an entry of a B-tree has at most 2,700 bytes.
  await pool.query(`
    CREATE TABLE ${name} (
      id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      digest bytea NOT NULL UNIQUE,
      content text COMPRESSION ${compression} NOT NULL,
      source text NOT NULL,
      created_at timestamptz NOT NULL DEFAULT now()
    )`);
  const text = `INSERT INTO ${name} (digest, content, source) VALUES ($1, $2, 'anonymous')
    ON CONFLICT (digest) DO NOTHING RETURNING id, created_at`;
  return async (digest: Buffer, content: string): Promise<Row | undefined> =>
    (await pool.query<Row>({ name, text, values: [digest, content] })).rows[0];
}

const insertWebhook = await addTable('webhooks', 'default');
const insertPost = await addTable('posts', 'lz4');
const find = { name: 'find', text: 'SELECT id, content, created_at FROM posts WHERE digest = $1' };

const app = fastify();

await addWebhookRoute(app, async (key, body) => {
  const row = await insertWebhook(hash('sha256', key, 'buffer'), body.toString());
  if (row === undefined) throw new Error('the webhook is not new');
  return row.id;
});

addPostRoute(app, async (content) => {
  const digest = hash('sha256', content, 'buffer');
  const inserted = await insertPost(digest, content);
  const row = inserted ?? (await pool.query<Row>({ ...find, values: [digest] })).rows[0];
  if (row === undefined) throw new Error('neither inserted nor found');
  return { isNew: row === inserted, id: row.id, item: itemText(row.id, row.content ?? content, row.created_at) };
});

await pool.query(VERSION_TABLES);
app.addContentTypeParser('application/x-ndjson', (_request, body, done) => done(null, body));
app.post<{ Body: Readable }>('/v1/items/batch', ({ body }) => saveVersions(pool, body));

await app.listen({ host: '127.0.0.1', port: Number(process.env['PORT']) });
