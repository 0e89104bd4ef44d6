// Versions of objects in PostgreSQL: one table has the newest of each, and another has all.
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { Ajv } from 'ajv';
import type pg from 'pg';
import { stringify } from 'safe-stable-stringify';

const BATCH_ROWS = 1_000;

export const VERSION_TABLES = `
  CREATE TABLE objects (source text, key text, number integer NOT NULL, content text NOT NULL, PRIMARY KEY (source, key));
  CREATE TABLE versions (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    source text NOT NULL,
    key text NOT NULL,
    number integer NOT NULL,
    content text NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now(),
    UNIQUE (source, key, number)
  )`;

// The contents are lines of one text, because the driver escapes the elements of an array slowly.
const UPSERT = `
  WITH changed AS (
    INSERT INTO objects (source, key, number, content)
    SELECT 'anonymous', key, 1, content FROM unnest($1::text[], string_to_array($2, chr(10))) AS sent (key, content)
    ON CONFLICT (source, key) DO UPDATE SET number = objects.number + 1, content = excluded.content
    WHERE objects.content <> excluded.content
    RETURNING source, key, number, content
  )
  INSERT INTO versions (source, key, number, content) SELECT * FROM changed RETURNING id, key, number`;

const isRow = new Ajv().compile<{ versionOf: string; content: object }>({
  type: 'object',
  properties: { versionOf: { type: 'string', minLength: 1, maxLength: 1_024 }, content: {} },
  required: ['versionOf', 'content'],
  additionalProperties: false,
});

function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

/** Saves the lines that differ from the newest version of their object. Returns a line for each of them, and the totals. */
export async function saveVersions(pool: pg.Pool, input: Readable): Promise<string> {
  const results: object[] = [];
  const totals = { new: 0, changed: 0, unchanged: 0, failed: 0 };
  const batch = new Map<string, { number: number; text: string }>();
  const flush = async (): Promise<void> => {
    const values = [[...batch.keys()], Array.from(batch.values(), ({ text }) => text).join('\n')];
    const { rows } = await pool.query<{ id: string; key: string; number: number }>({
      name: 'upsert',
      text: UPSERT,
      values,
    });
    for (const { id, key, number: versionNumber } of rows) {
      results.push({ number: batch.get(key)?.number, status: 201, id, versionNumber });
      totals[versionNumber === 1 ? 'new' : 'changed']++;
    }
    totals.unchanged += batch.size - rows.length;
    batch.clear();
  };
  let number = 0;
  for await (const line of createInterface({ input })) {
    const row = parsed(line);
    number++;
    if (isRow(row)) {
      // One statement cannot change a row twice.
      if (batch.size === BATCH_ROWS || batch.has(row.versionOf)) await flush();
      batch.set(row.versionOf, { number, text: stringify(row.content) });
    } else {
      results.push({ number, status: 422 });
      totals.failed++;
    }
  }
  await flush();
  return [...results, totals].map((result) => `${JSON.stringify(result)}\n`).join('');
}
