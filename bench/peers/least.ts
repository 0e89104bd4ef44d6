// The least that a replicated save can cost: one MSET with one WAIT for all contents that wait. It checks a webhook's signature
// and nothing else, locks nothing and logs nothing. With INDEXED, it writes the log and index of our service instead of the
// MSET. With LOCKED, it also takes a Redlock lock for each content. With DUTIES, it also does those of duties.ts.
import { hash, randomUUID } from 'node:crypto';
import fastify from 'fastify';
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { logAndCount, requestTextOf } from './duties.ts';
import { posted, saved } from './schemas.ts';
import { addWebhookRoute } from './webhook-route.ts';

const redis = new Redis(process.env['REDIS_URL'] ?? '');
const replicas = Number(process.env['WAIT_REPLICAS']);
const isIndexed = process.env['INDEXED'] !== undefined;
const redlock = process.env['LOCKED'] === undefined ? null : new Redlock([redis], { retryCount: 0 });
const hasDuties = process.env['DUTIES'] !== undefined;
const app = fastify();
if (hasDuties) logAndCount(app);

/** A log entry and an index entry for each new content. */
const INDEX_SCRIPT = `for i = 1, #ARGV, 5 do
  local log, index, digest, content, request = unpack(ARGV, i, i + 4)
  if not redis.call('HGET', index, digest) then
    local fields = { 'c', content, 'm', 's anonymous 0123456789abcdef' }
    if request ~= '' then fields[5], fields[6] = 'o', request end
    redis.call('HSET', index, digest, redis.call('XADD', log, '*', unpack(fields)))
  end
end`;
const indexSha = String(await redis.script('LOAD', INDEX_SCRIPT));

/** `key` is an id, or with INDEXED the digest of the item. */
type Save = {
  readonly key: string;
  readonly content: string | Buffer;
  readonly request: string;
  readonly done: () => void;
};

/** With our default of 12 partitions and 4,096 buckets. */
function indexArguments({ key: hex, content, request }: Save): (string | Buffer)[] {
  const partition = Number.parseInt(hex.slice(0, 4), 16) % 12;
  return [`items:{${partition}}`, `index:{${partition}}:${hex.slice(4, 7)}`, hex.slice(7, 27), content, request];
}

let waiting: Save[] = [];
let isCommitting = false;

async function commitAll(): Promise<void> {
  isCommitting = true;
  while (waiting.length > 0) {
    const batch = waiting;
    waiting = [];
    const lock = await redlock?.acquire(
      batch.map(({ key }) => `lock:${key}`),
      10_000,
    );
    const written = isIndexed
      ? redis.evalsha(indexSha, 0, ...batch.flatMap(indexArguments))
      : redis.mset(batch.flatMap(({ key, content }) => [key, content]));
    const copies = await redis.wait(replicas, 10_000);
    await written;
    if (copies < replicas) throw new Error('A replica did not confirm.');
    for (const { done } of batch) done();
    void lock?.release();
  }
  isCommitting = false;
}

/** Returns the id of the item. `identity` is what makes two items the same. */
async function store(identity: string, content: string | Buffer, request = ''): Promise<string> {
  const id = randomUUID();
  await new Promise<void>((done) => {
    waiting.push({ key: isIndexed ? hash('sha256', identity) : id, content, request, done });
    if (!isCommitting) void commitAll();
  });
  return id;
}

type Posted = { readonly content: string };

async function save({ content }: Posted) {
  return { id: await store(content, content), content, source: 'anonymous', createdAt: '2026-01-01T00:00:00.000Z' };
}

await addWebhookRoute(app, (key, body, request) => store(key, body, hasDuties ? requestTextOf(request, body) : ''));

app.post<{ Body: Posted }>(
  '/v1/items',
  { schema: { body: posted, response: { 201: saved } } },
  async (request, reply) => {
    const item = await save(request.body);
    void reply.code(201).header('location', `/v1/items/${item.id}`);
    return item;
  },
);

const items = { type: 'object', properties: { items: { type: 'array', items: posted } }, required: ['items'] } as const;
app.post<{ Body: { readonly items: readonly Posted[] } }>(
  '/v1/items/batch',
  { schema: { body: items, response: { 201: { type: 'array', items: saved } } } },
  async (request, reply) => {
    void reply.code(201);
    return Promise.all(request.body.items.map(save));
  },
);
await app.listen({ host: '127.0.0.1', port: Number(process.env['PORT']) });
