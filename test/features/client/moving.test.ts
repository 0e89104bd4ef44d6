// Moving out and in with the items command: complete exports, history without delivery, and filled gaps.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import { requestOf } from '../../../src/model/original.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';
import { choices, jsonValues, spell } from '../../support/json-spelling.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { SECRET } from '../../support/push.ts';
import { ScriptedService } from '../../support/scripted-service.ts';
import { sign } from '../../support/source-app.ts';
import { sourcesIn } from '../../support/sources.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { createTestApp, type Headers, keysFor, sharedTestApp, type TestApp } from '../../support/test-app.ts';

const sources = sourcesIn(
  JSON.stringify({
    sources: {
      open: { verify: 'none' },
      north: { verify: 'none', space: 'north' },
      sized: { verify: 'none', headers: ['content-length'] },
      lists: { verify: 'none', items: 'body:/events' },
      keyed: { verify: 'none', items: 'body:/events', dedupKey: 'body:/id' },
      code: { verify: { scheme: 'github', secretFile: 'secret' } },
      billing: { verify: { scheme: 'standard-webhooks', secretFile: 'whsec' } },
      stripe: { verify: { scheme: 'stripe', secretFile: 'secret' } },
    },
  }),
  { '/etc/secret': 'user:pass', '/etc/whsec': SECRET },
);
const configs = readSubscriptions(
  JSON.stringify({
    subscriptions: {
      shipping: { sources: ['stripe', 'anonymous'] },
      reviews: { sources: ['code'], where: { 'header:x-github-event': 'pull_request' } },
    },
  }),
);
const subscriptions = { subscriptionConfigs: () => configs, deliveries: new MemoryDeliveries(), pushMark: null };
const [from, to] = [await sharedTestApp({ sources }), await sharedTestApp({ sources, subscriptions })];
for (const { app } of [from, to]) await app.listen({ host: '127.0.0.1', port: 0 });

const dir = temporaryFolder('moving');
let files = 0;
function fileOf(...values: unknown[]): string {
  const path = join(dir, `${++files}.ndjson`);
  writeFileSync(path, values.map((value) => `${JSON.stringify(value)}\n`).join(''));
  return path;
}
const linesIn = (path: string) =>
  readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Record<string, unknown>);

const run = ({ app }: TestApp, ...args: string[]) => itemsInProcess(urlOf(app), ...args);
const saying = (text: string): unknown => expect.stringContaining(text);

async function hook(service: TestApp, path: string, body: string | Buffer, headers: Headers = {}): Promise<boolean> {
  const response = await service.post(body, headers, `/v1/sources/${path}`);
  expect(response.statusCode, response.body).toBeLessThan(300);
  return response.json<{ isDuplicate: boolean }>().isDuplicate;
}

const itemsOf = async ({ items }: TestApp) => (await items.store.list('asc', 1_000, { withOtherSpaces: true })).items;

/** All that is stored, but ids and times. */
const storedIn = async (service: TestApp): Promise<unknown[]> =>
  (await itemsOf(service)).map((item) => ({
    source: item.source,
    kind: item.content.kind,
    text: item.content.text,
    details: JSON.stringify(item.details),
    request: item.original && requestOf(item),
  }));

async function exportAll(): Promise<string> {
  const path = fileOf();
  expect(await run(from, 'export', '--all', '--out', path)).toMatchObject({ code: 0 });
  return path;
}

describe('a complete export', () => {
  const json = fc.tuple(jsonValues, choices).map(([value, choose]) => spell(value, choose));
  const bodies = fc.oneof(
    json,
    fc.tuple(json, json).map(([a, b]) => `{ "events": [\n${a},\r\n${b}] }\n`),
    fc.constantFrom(
      '',
      '\ufeff{"a":1}',
      '"a\\nb"',
      '{"a":"\n"}',
      '["\u2028"]',
      'a=1&b=%FF',
      '{"a":1,\n"a":2}',
      ' 1.0 ',
    ),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  );
  const types = ['application/json', 'text/plain; charset=utf-16le', 'application/x-www-form-urlencoded', 'image/png'];
  const webhooks = fc
    .record({
      path: fc.constantFrom('open', 'open/paid%20now?tenant=a+b&token=0123456789', 'north?x=%FF', 'lists'),
      body: bodies,
      type: fc.constantFrom(...types, 'application/json'),
      isZipped: fc.boolean(),
    })
    // With a compressed empty body, a token in the query is stored, but no response shows it.
    .filter(({ body, isZipped }) => body.length > 0 || !isZipped);

  test('gives an empty service the same bytes, and there each webhook is a duplicate', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(webhooks, { minLength: 25, maxLength: 40 }), json, async (all, posted) => {
        for (const service of [from, to]) service.reset();
        const send = (service: TestApp, { path, body, type, isZipped }: (typeof all)[number]) =>
          hook(service, path, isZipped ? gzipSync(body) : body, {
            'content-type': type,
            'x-name': 'Zo\u00eb',
            ...(isZipped && { 'content-encoding': 'gzip' }),
          });
        await from.post(`{"content":${posted}}`);
        await hook(from, 'code', '{\n}', {
          'x-hub-signature-256': sign('{\n}'),
          'x-github-delivery': 'a',
          'x-github-event': 'push',
        });
        for (const one of all) await send(from, one);
        expect(await run(to, 'import', await exportAll(), '--deliver')).toMatchObject({ code: 0 });
        expect(await storedIn(to)).toEqual(await storedIn(from));
        // Without any content, each webhook is an event of its own.
        for (const one of all) expect(await send(to, one)).toBe(await send(from, one));
      }),
      { numRuns: 8 },
    );
  });

  test('is imported beside subscriptions only after a choice about its delivery', async () => {
    await from.save('delivered long ago');
    const path = await exportAll();
    expect(await run(to, 'import', path)).toMatchObject({ code: 2, stderr: saying('--no-delivery') });
    expect(await itemsOf(to)).toEqual([]);
    expect(await run(to, 'import', path, '--no-delivery')).toMatchObject({ code: 0 });
    expect(await run(from, 'import', path, '--restart')).toMatchObject({ code: 0 });
  });

  test.each([
    ['is in another space', { space: 'north' }, undefined, ['setup']],
    ['is hidden from the API key', {}, new Set(['other']), ['setup']],
    ['takes all spaces, and the API key is no admin', { spaces: 'all' }, undefined, []],
  ] as const)('needs that choice also if the only subscription %s', async (_, entry, named, scopes) => {
    await hook(from, 'north', 'delivered long ago');
    const hidden = readSubscriptions(JSON.stringify({ subscriptions: { hidden: entry } }));
    const keys = keysFor({ admin: [...scopes, 'items:read', 'items:write', 'items:delete'] });
    await using service = await createTestApp({
      sources,
      subscriptions: { ...subscriptions, subscriptionConfigs: () => hidden },
      keys: { ...keys, callerOf: () => ({ ...keys.callerOf('admin')!, subscriptions: named }) },
    });
    await service.app.listen({ host: '127.0.0.1', port: 0 });
    const refused = await run(service, 'import', await exportAll());
    expect(refused).toMatchObject({ code: 2, stderr: saying('--no-delivery') });
    expect(await itemsOf(service)).toEqual([]);
  });

  test('keeps the time of arrival, and the exact text after a tool has rewritten its lines', async () => {
    await hook(from, 'open', '{\n  "b": 1,\n  "a": 2\n}');
    const [line] = linesIn(await exportAll());
    const request = { ...(line?.['request'] as object), receivedAt: '2020-02-03T04:05:06.007Z' };
    const { id, ...rest } = { id: '', ...line, content: { a: 2, b: 1 }, request };
    expect(await run(to, 'import', fileOf({ ...rest, id }), '--deliver')).toMatchObject({ code: 0 });
    expect(await storedIn(to)).toEqual(await storedIn(from));
    expect((await run(to, 'export', '--requests')).stdout).toContain('"receivedAt":"2020-02-03T04:05:06.007Z"');
  });

  test('takes a line that is longer than any other, as for the largest event of GitHub', async () => {
    const body = JSON.stringify({ text: '"'.repeat(4_000_000) });
    await hook(from, 'code', body, { 'x-hub-signature-256': sign(body), 'x-github-delivery': 'a' });
    expect(await run(to, 'import', await exportAll(), '--deliver')).toMatchObject({ code: 0 });
    expect((await itemsOf(to)).map((item) => requestOf(item).body.toString() === body)).toEqual([true]);
  });

  test('keeps a header of the connection that a source includes in its items', async () => {
    await hook(from, 'sized', '17');
    expect(await run(to, 'import', await exportAll(), '--deliver')).toMatchObject({ code: 0 });
    expect(await itemsOf(to)).toMatchObject([{ details: { headers: { 'content-length': '2' } } }]);
  });

  test('says what it cannot keep, and an ordinary export what it leaves out', async () => {
    await from.save('of a client');
    await hook(from, 'open?token=0123456789', '1');
    const { stdout, stderr } = await run(from, 'export');
    expect(stderr).toMatch(/^The requests of the webhooks are left out.*\n$/);
    expect(stdout).toBe(
      (await from.get('/v1/items'))
        .json<{ items: object[] }>()
        .items.map((item) => `${JSON.stringify(item)}\n`)
        .join(''),
    );
    await hook(from, 'north', '2');
    expect(await run(from, 'export', '--requests')).toMatchObject({ stderr: saying('Other spaces have items too') });
    const all = await run(from, 'export', '--all');
    expect(all.stdout).not.toContain('0123456789');
    expect(all.stderr).toMatch(
      /^Items without a request.*: 1\.\nRequests that lack credentials.*: 1 \(query:token\)\.\n$/,
    );
  });

  test('selects a source in any space, and ends at --until', async () => {
    for (const source of ['open', 'north']) await hook(from, source, '1');
    const sourcesOf = async (...options: string[]) =>
      (await run(from, 'export', '--all', ...options)).stdout.match(/(?<="source":")\w+/g);
    const { createdAt } = (await itemsOf(from))[0]!;
    expect(await sourcesOf('--source', 'north')).toEqual(['north']);
    expect(await sourcesOf('--until', createdAt)).toBeNull();
    expect((await run(from, 'export', '--source', 'misspelled')).stderr).toBe('No item matches these options.\n');
    expect(await sourcesOf('--until', new Date(Date.parse(createdAt) + 1).toISOString())).toEqual(['open', 'north']);
    expect(await run(from, 'export', '--since', 'yesterday')).toMatchObject({
      code: 5,
      stderr: saying('since must be a time'),
    });
  });

  test('continues after items of another space, and undo says that those stay', async () => {
    for (const source of ['open', 'north']) await hook(from, source, '1');
    const path = await exportAll();
    await run(to, 'import', path, '--deliver');
    const statePath = `${path}.items-import.json`;
    writeFileSync(statePath, readFileSync(statePath, 'utf8').replace('"isFinished": true', '"isFinished": false'));
    expect(await run(to, 'import', path, '--deliver')).toMatchObject({
      code: 0,
      stderr: saying('Continuing after line 2'),
    });
    expect((await run(to, 'undo', path, '--yes')).stderr).toMatch(/other spaces stay: 1\..*\n1 items erased\.\n$/);
  });

  test('does not lose a space in a file that begins as an ordinary export', async () => {
    await hook(from, 'north', '1');
    const [line] = linesIn(await exportAll());
    expect(await run(to, 'import', fileOf({ content: 1 }, line))).toMatchObject({
      code: 1,
      stderr: saying('complete export'),
    });
    expect((await itemsOf(to)).map(({ source }) => source)).toEqual(['anonymous']);
  });
});

const payments = () => fileOf({ id: 'evt_1' }, { id: 'evt_2' }, { no: 'id' });

describe('history', () => {
  const DRY = ['--source', 'stripe', '--dry-run'];

  test('a dry run names the subscriptions that would get the new events, and saves nothing', async () => {
    await run(to, 'import', fileOf({ id: 'evt_1' }), '--source', 'stripe');
    const { code, stderr } = await run(to, 'import', payments(), ...DRY);
    expect([code, stderr]).toEqual([1, saying('would get new items: shipping (1). --no-delivery')]);
    expect(stderr).toContain('Items in the file: 2. Lines that fail: 1. New items: 1.');
    expect((await run(to, 'import', payments(), ...DRY, '--no-delivery')).stderr).toContain(
      'No subscription would get',
    );
    expect(to.items.saves).toHaveLength(1);
  });

  test('the dry run of an ordinary file names them, too', async () => {
    expect((await run(to, 'import', payments(), '--dry-run')).stderr).toContain('pass their filters: shipping.');
  });

  test('--no-delivery marks the items, and a complete export keeps the mark', async () => {
    await run(from, 'import', payments(), '--source', 'stripe', '--no-delivery');
    await run(from, 'import', fileOf({ of: 'a client' }), '--no-delivery');
    await run(to, 'import', await exportAll(), '--deliver');
    expect((await itemsOf(to)).map(({ details }) => details.noDelivery)).toEqual([true, true, true]);
  });

  test('a dry run says so if the service does not tell who would get it', async () => {
    await using service = await ScriptedService.start();
    service.faults.push({ status: 404 });
    expect((await itemsInProcess(service.url, 'import', payments(), ...DRY)).stderr).toMatch(
      /did not say.*\nNothing was sent/,
    );
    expect(service.stored.size).toBe(0);
  });
});

const missed = () => fileOf({ data: [{ guid: 'g1', event: 'pull_request', payload: { number: 2 } }] });

describe('a filled gap', () => {
  const GAP = ['--source', 'code', '--items', '/data/*/payload', '--dedup-key', '../guid'];

  test.each(['../event', 'pull_request'])('has its type from --type %s', async (type) => {
    expect((await run(to, 'import', missed(), ...GAP, '--type', type, '--dry-run')).stderr).toContain('reviews (1)');
    expect((await run(to, 'import', missed(), ...GAP, '--type', type)).stderr).not.toContain('Warning');
    expect(await itemsOf(to)).toMatchObject([
      {
        content: { text: '{"number":2}' },
        details: { dedupKey: 'g1', headers: { 'x-github-event': 'pull_request' } },
        original: { headers: { 'x-github-event': 'pull_request', 'x-github-delivery': 'g1' } },
      },
    ]);
  });

  test('has its type by the command in docs/webhooks.md', async () => {
    const page = readFileSync(new URL('../../../docs/webhooks.md', import.meta.url), 'utf8');
    const [, options = ''] = /^items import events\.ndjson (.*)/m.exec(page) ?? [];
    const path = fileOf({ guid: 'g1', event: 'pull_request', payload: { number: 2 } });
    expect(await run(to, 'import', path, ...options.split(' '))).toMatchObject({ code: 0 });
    expect(await itemsOf(to)).toMatchObject([
      { content: { text: '{"number":2}' }, details: { dedupKey: 'g1', headers: { 'x-github-event': 'pull_request' } } },
    ]);
  });

  test('without its type is saved only as history', async () => {
    expect(await run(to, 'import', missed(), ...GAP)).toMatchObject({ code: 1, stderr: saying('x-github-event') });
    expect(to.items.saves).toEqual([]);
    const history = await run(to, 'import', missed(), ...GAP, '--no-delivery');
    expect(history).toMatchObject({ code: 0, stderr: saying('without the header x-github-event') });
  });

  test.each([[[]], [['--dry-run']]])('that no filter takes gets a warning, with the options %j', async (options) => {
    const { stderr } = await run(to, 'import', missed(), ...GAP, '--type', 'push', ...options);
    expect(stderr).toContain('the filter of the subscription reviews leaves out every new item (1)');
  });

  test('takes its deduplication key and type from --headers, and stores no credentials', async () => {
    const headers = {
      'X-GitHub-Delivery': ['g1'],
      'X-GitHub-Event': 'push',
      Authorization: 'a',
      'Content-Length': 9,
      via: null,
    };
    const path = fileOf({ models: [{ data: { headers, body: { ref: 'main' } } }] });
    await run(to, 'import', path, '--source', 'code', '--items', '/models/*/data/body', '--headers', '../headers');
    const [item] = await itemsOf(to);
    expect([item?.details.dedupKey, item?.original?.headers]).toEqual([
      'g1',
      { 'x-github-delivery': 'g1', 'x-github-event': 'push', 'content-type': 'application/json' },
    ]);
  });

  test.each([
    ['code', 'a\r\nx-other: 1', 'no line break'],
    ['stripe', 'charge.succeeded', 'has no header for the type'],
    ['code', 7, 'there is no text at /event'],
  ])('of %s fails with the type %j', async (source, event, reason) => {
    const options = ['--source', source, '--dedup-key', '/id', '--type', '/event'];
    expect(await run(to, 'import', fileOf({ id: 1, event }), ...options)).toMatchObject({
      code: 1,
      stderr: saying(reason),
    });
    expect(to.items.saves).toEqual([]);
  });
});

describe('the commands of docs/import.md#move-from-another-gateway', () => {
  const page = readFileSync(new URL('../../../docs/import.md', import.meta.url), 'utf8');
  const body = { action: 'opened' };
  /** A page of each API, with the fields of its OpenAPI document. */
  const PAGES = {
    hookdeck: (id: string) => ({
      pagination: { order_by: 'ingested_at', dir: 'asc', limit: 250 },
      count: 1,
      models: [{ id: 'req_1', data: { path: '', query: '', headers: { 'x-github-delivery': id }, body } }],
    }),
    svix: (id: string) => ({ data: [{ id, eventType: 'a.b', payload: body }], iterator: null, done: true }),
    convoy: (id: string) => ({
      status: true,
      data: {
        content: [{ uid: '01H', headers: { 'X-Github-Delivery': [id] }, data: body }],
        pagination: { per_page: 100, has_next_page: false },
      },
    }),
  };

  test.each(Object.entries(PAGES))('import the pages of %s as history', async (name, pageOf) => {
    const [, options = ''] = new RegExp(`^items import ${name}\\.json (.*)`, 'm').exec(page) ?? [];
    const path = join(dir, `${name}.json`);
    // curl appends no line feed.
    writeFileSync(path, ['a', 'b'].map((id) => JSON.stringify(pageOf(id))).join(''));
    expect(await run(to, 'import', path, ...options.replaceAll("'", '').split(' '))).toMatchObject({ code: 0 });
    expect(await itemsOf(to)).toMatchObject(
      ['a', 'b'].map((dedupKey) => ({
        content: { text: JSON.stringify(body) },
        details: { dedupKey, noDelivery: true },
      })),
    );
  });
});

describe('an imported list', () => {
  test('is split as its source splits it, in its order, and all its events are counted and undone', async () => {
    const events = Array.from({ length: 150 }, (_, n) => ({ n }));
    const file = fileOf({ events: [...events, { n: 0 }] }, { n: 150 }, { events: [{ n: 151 }] });
    const { stdout } = await run(to, 'import', file, '--source', 'lists', '--no-delivery', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ saved: 152, duplicates: 1, failed: 0 });
    await hook(to, 'lists', JSON.stringify({ events }));
    expect((await itemsOf(to)).map(({ content }) => content.text)).toEqual(
      Array.from({ length: 152 }, (_, n) => `{"n":${n}}`),
    );
    await run(to, 'undo', file, '--yes');
    expect(await itemsOf(to)).toEqual([]);
  });

  test('fails for an event without its key, saves the others, and is no list inside a single event', async () => {
    const file = fileOf({ events: [{ id: 'a' }, {}, { id: 'b' }] }, { id: 'c', events: [{ id: 'd' }] });
    expect((await run(to, 'import', file, '--source', 'keyed', '--dry-run')).stderr).toContain(
      'Items in the file: 3. Lines that fail: 1. New items: 3.',
    );
    expect(JSON.parse((await run(to, 'import', file, '--source', 'keyed', '--json')).stdout)).toMatchObject({
      saved: 3,
      failed: 1,
    });
    expect((await itemsOf(to)).map(({ details }) => details.dedupKey)).toEqual(['a', 'b', 'c']);
  });

  test('with the key of its request is known when that request comes again', async () => {
    const body = { events: [1, 1] };
    await run(
      to,
      'import',
      fileOf({ data: [{ id: 'msg_1', body }] }),
      '--source',
      'lists',
      '--items',
      '/data/*/body',
      '--dedup-key',
      '../id',
    );
    await hook(to, 'lists', JSON.stringify(body), { 'webhook-id': 'msg_1' });
    expect((await itemsOf(to)).map(({ details }) => details.dedupKey)).toEqual(['["msg_1","0"]', '["msg_1","1"]']);
  });
});

test('an export names undelivered events, and only its owner can read it, also if the file existed', async () => {
  const { deliveries } = subscriptions;
  const shipping = configs.get('shipping')!;
  await deliveries.create(shipping);
  for (const n of [1, 2, 3]) await to.post(`{"content":${n}}`);
  deliveries.add(...(await itemsOf(to)));
  const [first] = await deliveries.take(shipping, { max: 2, leaseMs: 60_000, waitMs: 0 });
  await deliveries.settle(shipping, [{ attempt: first!.attempt, disposition: 'park', reason: 'no such order' }]);
  for (const path of [fileOf(), join(dir, 'new.ndjson')]) {
    expect((await run(to, 'export', '--out', path)).stderr).toContain('shipping: 1 parked, 1 waiting, up to 1 queued.');
    expect(statSync(path).mode & 0o777).toBe(0o600);
  }
  await deliveries.remove('shipping');
});
