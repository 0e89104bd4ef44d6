// A source with `items` splits JSON lines as it splits a list.
import { Readable } from 'node:stream';
import fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { ItemsClient } from '../../../../client/index.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { lineOf, newHeldFile, webhooksIn } from '../../../../src/features/holding/held-file.ts';
import { urlOf } from '../../../../src/http/app.ts';
import { BatchAdmission } from '../../../../src/http/admission/limits/batch-admission.ts';
import { type LateSaveDeps, saveLater } from '../../../../src/features/intake/late-save.ts';
import { MAX_WEBHOOK_ITEMS } from '../../../../src/model/body/json-lines.ts';
import { identityOfEvent, type NewItem } from '../../../../src/model/content.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { LateWebhook } from '../../../../src/model/late-webhook.ts';
import { requestOf } from '../../../../src/model/original.ts';
import { itemsOf } from '../../../../src/features/sources/webhook-items.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { NO_RETENTION } from '../../../support/no-setup.ts';
import { collect } from '../../../support/scripted-service.ts';
import { sourcesIn, sourceWith, webhook } from '../../../support/sources.ts';
import { MAX_CONTENT_BYTES, sharedTestApp } from '../../../support/test-app.ts';

const NDJSON = 'application/x-ndjson';
const FORM = 'application/x-www-form-urlencoded';
const entries = {
  plain: { verify: 'none', items: 'body:/*' },
  keyed: { verify: 'none', items: 'body:/*', dedupKey: 'body:/id' },
  numbered: { verify: 'none', items: 'body:/*', dedupKey: 'header:x-batch' },
  holding: { verify: 'none', items: 'body:/*', hold: true },
};
const held: LateWebhook[] = [];
const service = await sharedTestApp({
  sources: sourcesIn(JSON.stringify({ sources: entries })),
  hold: async (late) => held.push(late) > 0,
});

const lateDeps: LateSaveDeps = {
  admission: new BatchAdmission(10_000),
  auditLog: null,
  history: { recorder: new Recorder(NO_HISTORY, Date.now), store: NO_HISTORY },
  metrics: service.metrics,
  nowMs: () => performance.now(),
  retention: NO_RETENTION,
  saveDeadlineMs: 12_000,
  sources: new Map(),
  store: service.items.store,
  submit: (request, waiter) => void service.items.save(request).then(waiter, waiter),
};

const send = (source: keyof typeof entries, body: string | Buffer, headers = {}) =>
  service.post(body, { 'content-type': NDJSON, ...headers }, `/v1/sources/${source}`);
const contents = async () =>
  (await service.get('/v1/items')).json<{ items: { content: unknown }[] }>().items.map(({ content }) => content);
const lines = (...values: unknown[]) => values.map((value) => `${JSON.stringify(value)}\n`).join('');

const itemsIn = (entry: object, body: string | Buffer, type: string): NewItem[] =>
  itemsOf(sourceWith({ verify: 'none', ...entry }), webhook({ body, headers: { 'content-type': type } })).map(
    ({ item }) => item,
  );
/** A text is shown in angle brackets. */
const split = (body: string | Buffer, type = NDJSON, items = 'body:/*') =>
  itemsIn({ items }, body, type).map(({ content: { kind, text } }) => (kind === 'json' ? text : `<${text}>`));

test('overlapping requests save each line once, also if one has a single line', async () => {
  const statuses = [];
  for (const ids of [[1], [1, 2, 3], [3, 4], [4], [2, 1]])
    statuses.push((await send('plain', lines(...ids.map((id) => ({ id }))))).statusCode);
  expect(statuses).toEqual([201, 201, 201, 200, 200]);
  expect(await contents()).toEqual([{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4 }]);
});

test('lines have the identities of the same elements in a list, whatever their type and line break', () => {
  const record = fc.record({ id: fc.nat(5), event: fc.record({ id: fc.string(), data: fc.jsonValue() }) });
  const entry = fc.record(
    {
      items: fc.constantFrom('body:/*', 'body:/*/event'),
      dedupKey: fc.constantFrom('body:/id', 'body', 'delivery'),
      ignore: fc.constant(['/id']),
    },
    { requiredKeys: ['items'] },
  );
  const type = fc.constantFrom(NDJSON, 'application/jsonl; charset=utf-8', 'text/plain', FORM, 'application/json', '');
  const ending = fc.constantFrom('\n', '\r\n', '\n\n', '\n \r\n');
  fc.assert(
    fc.property(
      fc.array(record, { minLength: 1 }),
      entry,
      type,
      ending,
      fc.boolean(),
      (records, rules, sentType, end, isEnded) => {
        // That is a document.
        fc.pre(records.length > 1 || !['application/json', '', ...(isEnded ? [] : ['text/plain'])].includes(sentType));
        const identities = (body: string, as: string) =>
          itemsIn(rules, body, as).map((item) => [item.content.kind, identityOfEvent(item, 'one').hex]);
        const body = records.map((one) => JSON.stringify(one)).join(end) + (isEnded ? end : '');
        expect(identities(body, sentType)).toEqual(identities(JSON.stringify(records), ''));
      },
    ),
  );
});

test.each<[string, string, string[], string?, string?]>([
  ['a bad line is a text of its own', '{"a":1}\n{"a":NaN}\r\n{"a":3', ['{"a":1}', '<{"a":NaN}>', '<{"a":3>']],
  ['also the first, without a fitting type', '1}\n{"a":2}', ['<1}>', '{"a":2}'], 'text/plain'],
  ['also the only one', '{"a":\n', ['<{"a":>']],
  ['values of each kind', '1\n"a"\nnull\n', ['1', '<a>', 'null']],
  ['a byte order mark', '\ufeff{"a":1}\n{"a":2}', ['{"a":1}', '{"a":2}']],
  ['a list on each line', '[1,2]\n[3]\n', ['1', '2', '3']],
  ['an envelope on each line', '{"r":[1,2]}\n{"e":0}\n{"r":[3]}', ['1', '2', '{"e":0}', '3'], NDJSON, 'body:/r'],
  ['a line without the field stays whole', '{"r":1}\n{"e":0}', ['1', '{"e":0}'], NDJSON, 'body:/*/r'],
  ['a line that looks like a field of a form', '{"u":"&*=[7]&"}\n{}', ['{"u":"&*=[7]&"}', '{}'], FORM],
])('%s', (_name, body, expected, type, items) => {
  expect(split(body, type, items)).toEqual(expected);
});

test.each([
  ['a document that is cut off', '[\n{"a":1}\n{"a":2}\n', 'application/json'],
  ['indented documents', '{\n "a": [\n  1\n ]\n}\n{\n "a": 2\n}', 'application/json'],
  ['a text that quotes JSON', 'Dear all,\n{"a":1}\nis wrong.', 'text/plain'],
  ['one value without a sign of lines', '{"a":1}', 'text/plain'],
  ['numbers without a fitting type', '1\n2\n', 'text/plain'],
  ['one indented document', '{"a":[\n{"b":1}\n]}', NDJSON],
])('%s stays one text', (_name, body, type) => {
  expect(split(body, type)).toEqual([`<${body}>`]);
});

test('with a declared type, the items of a log are the same wherever its batches begin', () => {
  const line = fc.constantFrom('{', '[', '  "debug": true', '{"a":1}', '[2,3]', 'text', '7', '{"a":', ' ');
  fc.assert(
    fc.property(
      fc.array(
        fc
          .array(line)
          .map((batch) => batch.join('\n'))
          .filter((batch) => batch.trim() !== ''),
        { minLength: 1 },
      ),
      (batches) => {
        expect(batches.flatMap((batch) => split(batch))).toEqual(split(batches.join('\n')));
      },
    ),
  );
});

test('a source without items does not split', () => {
  expect(itemsIn({}, lines({}, {}), NDJSON)).toHaveLength(1);
});

test('a byte that is not UTF-8 changes only its own line', () => {
  const body = Buffer.concat([Buffer.from('{"a":"ä"}\n'), Buffer.from('{"a":"\xf6"}\n', 'latin1')]);
  expect(itemsIn(entries.plain, body, NDJSON).map(({ content, details }) => [content.text, details])).toEqual([
    ['{"a":"ä"}', {}],
    ['{"a":"ö"}', { hasRawBytes: true }],
  ]);
});

test('the original request of an event has its line without the other events', () => {
  const items = itemsIn({ items: 'body:/r' }, '{"r":[1,2],"v":1}\r\nbad', NDJSON);
  expect(items.map((item) => requestOf(item).body.toString())).toEqual([
    '{"r":[1],"v":1}\n',
    '{"r":[2],"v":1}\n',
    'bad\n',
  ]);
});

const large = (id: number) => ({ id, text: 'x'.repeat(MAX_CONTENT_BYTES * 0.6) });

test('the limits are those of a list', async () => {
  expect(split('{}\n'.repeat(MAX_WEBHOOK_ITEMS))).toHaveLength(MAX_WEBHOOK_ITEMS);
  expect((await send('plain', '{}\n'.repeat(MAX_WEBHOOK_ITEMS + 1))).json()).toMatchObject({
    status: 413,
    detail: expect.stringContaining(`${MAX_WEBHOOK_ITEMS} items`),
  });
  expect((await send('plain', lines({}, { text: 'x'.repeat(MAX_CONTENT_BYTES) }))).statusCode).toBe(413);
  expect(service.items.saves).toEqual([]);
  expect((await send('plain', lines(large(1), large(2)))).statusCode).toBe(201);
});

const BODY = lines({ id: 1 }, { id: 2 });

/** Holds the webhook, and saves it from its file. */
async function holdAndSave(): Promise<void> {
  const { onSave } = service.items;
  service.items.onSave = () => Promise.reject(new ServiceFailure('storage-full', 'the store is full'));
  expect((await send('holding', BODY)).json()).toEqual({ isHeld: true });
  service.items.onSave = onSave;
  const { file, bytes } = newHeldFile(held.splice(0).map(lineOf), 'owner');
  for (const late of (await webhooksIn(file, bytes)) as LateWebhook[]) await saveLater(late, lateDeps);
}

/** The statuses of the events. */
async function importInto(query: string, dedupKey?: string): Promise<number[]> {
  const url = `/v1/items/batch/import?source=${query}`;
  const answer = await service.post(lines({ content: BODY, dedupKey }), { 'content-type': NDJSON }, url);
  return answer.json<{ events: { status: number }[] }>().events.map(({ status }) => status);
}

test('held lines are split', async () => {
  await holdAndSave();
  expect(await contents()).toEqual([{ id: 1 }, { id: 2 }]);
});

test('the client gets the results of an imported list whose events are all rejected, so that its import goes on', async () => {
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const client = new ItemsClient({ baseUrl: urlOf(service.app), retry: false });
  const bytes = Buffer.from(JSON.stringify({ content: lines({ noId: 1 }, { noId: 2 }) }));
  const sent = Readable.from([{ tag: null, bytes }]);
  const failed = { kind: 'failed', status: 422 };
  expect(await collect(client.sendLines(sent, { source: 'keyed', importing: {} }))).toMatchObject([
    { result: { ...failed, events: [failed, failed] } },
  ]);
});

test('an import and its dry run split a stored request', async () => {
  expect(await importInto('keyed&dryRun=true')).toEqual([201, 201]);
  expect(await contents()).toEqual([]);
  expect(await importInto('keyed')).toEqual([201, 201]);
  expect((await send('keyed', BODY)).statusCode).toBe(200);
});

async function storeEarlier(source: string, text: string, dedupKey?: string): Promise<void> {
  const item: NewItem = { content: { kind: 'string', text }, details: dedupKey === undefined ? {} : { dedupKey } };
  const identity = identityOfEvent(item, source);
  await service.items.save({ identity, item, source, token: 'earlier', tokenKind: 'random', deadlineMs: Infinity });
}

describe('lines that an earlier release has saved as one text', () => {
  beforeEach(() => void (service.items.hasOldDigests = true));

  test.each([
    ['plain', BODY, undefined],
    ['plain', lines({ id: 1 }), undefined],
    ['keyed', BODY, undefined],
    ['keyed', lines({ id: 1 }), '1'],
    ['numbered', BODY, 'b7'],
  ] as const)('stay a duplicate at the source "%s": %j', async (source, body, dedupKey) => {
    await storeEarlier(source, body, dedupKey);
    const answer = await send(source, body, { 'x-batch': 'b7' });
    expect([answer.statusCode, answer.json(), await contents()]).toMatchObject([
      200,
      { items: [{ isDuplicate: true }] },
      [body],
    ]);
  });

  test('also if they are held', async () => {
    await storeEarlier('holding', BODY);
    await holdAndSave();
    expect(await contents()).toEqual([BODY]);
  });

  test.each([undefined, 'request-1'])('also if they are imported with the key %s', async (dedupKey) => {
    await storeEarlier('plain', BODY, dedupKey);
    for (const query of ['plain&dryRun=true', 'plain']) expect(await importInto(query, dedupKey)).toEqual([409]);
  });

  test('an event is not taken for such a text', async () => {
    await send('keyed', lines({ id: 7 }));
    await send('keyed', lines({ id: 1, url: '/?a&id=7&b' }, { id: 2 }), { 'content-type': FORM });
    expect(await contents()).toMatchObject([{ id: 7 }, { id: 1 }, { id: 2 }]);
  });

  test('are looked up once, not for each line', async () => {
    let reads = 0;
    service.items.onRead = async () => void reads++;
    await send('plain', lines(...Array.from({ length: 50 }, (_, id) => ({ id }))));
    // The digest within the source, and that of the content alone.
    expect(reads).toBe(2);
  });
});
