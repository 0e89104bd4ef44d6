// Books each paid Stripe charge as one row in PostgreSQL, however often Stripe or the service repeats it.
//   DATABASE_URL=postgres://… node examples/postgres-worker.mjs
import { ItemsClient, recordOnce, RECORDS_TABLE } from 'item-integration-client';
import pg from 'pg';

const { DATABASE_URL, ITEMS_URL = 'http://127.0.0.1:8080', ITEMS_API_KEY } = process.env;
const client = new ItemsClient({ baseUrl: ITEMS_URL, apiKey: ITEMS_API_KEY });
const pool = new pg.Pool({ connectionString: DATABASE_URL });

await pool.query(RECORDS_TABLE);
await pool.query(`CREATE TABLE IF NOT EXISTS payments (
  order_number text PRIMARY KEY,
  cents integer NOT NULL,
  currency text NOT NULL CONSTRAINT known_currency CHECK (currency = 'eur')
)`);

async function book(delivery) {
  const { metadata, amount, currency } = delivery.item.content.data.object;
  const db = await pool.connect();
  try {
    await db.query('BEGIN');
    // The same item comes again if this worker dies before it has confirmed it.
    if (await recordOnce(delivery, (sql) => db.query(sql))) {
      // Two events about one order are two items, so the order's number must be unique here, too.
      const insert = 'INSERT INTO payments VALUES ($1, $2, $3) ON CONFLICT (order_number) DO NOTHING';
      const { rowCount } = await db.query(insert, [metadata.order_number, amount, currency]);
      console.log(`order ${metadata.order_number}: ${rowCount === 1 ? 'booked' : 'was booked before'}`);
    }
    await db.query('COMMIT');
  } catch (error) {
    await db.query('ROLLBACK');
    console.log(`order ${metadata.order_number}: ${error.message}`);
    // The service keeps this error with the item, and delivers the item again later.
    throw error;
  } finally {
    db.release();
  }
}

// On Ctrl-C, the worker finishes the items that it has, and ends.
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());
await client.subscription('billing').work(book, { concurrency: 5, signal: stop.signal });
await pool.end();
