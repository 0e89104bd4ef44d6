// An API key in a space learns nothing of other spaces, and changes nothing there, on every route of the OpenAPI document.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL_SCOPES, SCOPES } from '../../../src/features/auth/key-file.ts';
import { type DocumentRequest, OPERATIONS, type Values } from '../../support/document-requests.ts';
import { historyService } from '../../support/history-service.ts';
import { keyFileOf, keyOf } from '../../support/key-file.ts';
import { SECRET } from '../../support/push.ts';

/** Everything of the others has this word in it. In its place, `absent` makes a name that does not exist. */
const CANARY = 'canary';
const OWN = { space: 'acme', client: 'shop', source: 'orders', subscription: 'billing', word: 'own' };
type Tenant = Omit<typeof OWN, 'space'> & { readonly space: string | undefined };
const other = (word: string, space?: string): Tenant => {
  return { space, word, client: `${word}-client`, source: `${word}-source`, subscription: `${word}-subscription` };
};
const OTHERS = [other('canary-a', 'canary-space'), other('canary-b')];
const TENANTS = [...OTHERS, OWN];
const OF_ALL = 'canary-all';

/** Without PUSH_KEY, a worker can pull a push, so one subscription serves the routes of both kinds. Nothing calls the URL. */
const push = { url: 'http://127.0.0.1/hooks', secretFile: 'secret', concurrency: 100 };
const byName = (entryOf: (tenant: Tenant) => [string, object]) => Object.fromEntries(TENANTS.map(entryOf));
const { url, service } = await historyService({
  sources: byName(({ source, space }) => [source, { space }]),
  subscriptions: {
    ...byName(({ subscription, space }) => [
      subscription,
      { space, from: 'beginning', where: { '/parks': true }, push },
    ]),
    [OF_ALL]: { spaces: 'all', from: 'beginning' },
    'canary-notices': { space: '_service' },
  },
  files: {
    secret: SECRET,
    keys: keyFileOf({
      admin: { scopes: ALL_SCOPES },
      ...byName(({ client, space }) => [client, { scopes: SCOPES, space }]),
    }),
  },
  settings: (folder) => ({ API_KEYS_FILE: join(folder, 'keys'), LOG_LEVEL: 'info' }),
});

const send = (client: string, { method, path, type, body }: DocumentRequest): Promise<Response> =>
  fetch(url + path, {
    method,
    body: body ?? null,
    headers: { authorization: `Bearer ${keyOf(client)}`, ...(type && { 'content-type': type }) },
  });

async function call(client: string, route: string, body?: object) {
  const [method = '', path = ''] = route.split(' ');
  const response = await send(client, {
    method,
    path,
    ...(body && { type: 'application/json', body: JSON.stringify(body) }),
  });
  return JSON.parse(await response.text());
}

/** Parks all that the subscription has, and returns a receipt. */
async function parkAll(client: string, subscription: string, word: string): Promise<string> {
  const receipts: string[] = [];
  for (;;) {
    const { deliveries } = await call(client, `POST /v1/subscriptions/${subscription}/pull`, { max: 100 });
    if (deliveries.length === 0) return receipts[0] ?? '';
    receipts.push(...deliveries.map(({ receipt }: { receipt: string }) => receipt));
    const park = receipts
      .slice(-deliveries.length)
      .map((receipt) => ({ receipt, error: `offer ${word}-error`, answer: `offer ${word}-answer` }));
    await call(client, `POST /v1/subscriptions/${subscription}/settle`, { park });
  }
}

let saves = 0;

/** Returns the values of a tenant by the names of parameters and fields. Its item is new, and parked. */
async function fill({ client, source, subscription, space, word }: Tenant) {
  const [content, dedupKey] = [`offer ${word}-content`, `${word}-key`];
  await call(client, `POST /v1/subscriptions/${subscription}/resume`);
  const { id } = await call(client, `POST /v1/sources/${source}`, { parks: true, offer: `${word}-event`, n: saves++ });
  const receipt = await parkAll(client, subscription, word);
  const [{ id: group }] = (await call(client, `GET /v1/subscriptions/${subscription}/errors`)).groups;
  const full = (name: string): string[] => (space === undefined ? [name] : [name, `${space}/${name}`]);
  const [sources, receipts] = [[...full(source), ...full(client)], [receipt]];
  return {
    ...Object.fromEntries(['id', 'ids', 'unfinished'].map((name) => [name, [id]])),
    ...Object.fromEntries(['receipt', 'done', 'release'].map((name) => [name, receipts])),
    ...Object.fromEntries(['name', 'subscription'].map((name) => [name, [subscription]])),
    ...Object.fromEntries(['space', 'spaces'].map((name) => [name, space === undefined ? [] : [space]])),
    source: sources,
    sources,
    client: full(client),
    group: [group],
    content: [content],
    dedupKey: [dedupKey],
    versionOf: [`${word}-object`],
    text: [content, dedupKey, id, `${word}-answer`],
  } as Record<string, string[]>;
}

const foreignIds = new Set<string>();
const foreign: Record<string, string[]>[] = [];
for (const tenant of TENANTS) {
  const { client, word } = tenant;
  const items = [{ content: `offer ${word}-content` }, { content: `offer ${word}-secret`, dedupKey: `${word}-key` }];
  const versions = [1, 2].map((n) => ({ content: `offer ${word}-version-${n}`, versionOf: `${word}-object` }));
  const common = [{ content: 'offer' }, { content: `offer ${word}-common`, versionOf: 'common' }];
  const ids = [];
  for (const item of [...items, ...versions, ...common]) ids.push((await call(client, 'POST /v1/items', item)).id);
  await call(client, 'POST /v1/items', { content: `offer ${word}-changed`, dedupKey: `${word}-key` });
  await call(client, 'POST /v1/items', { [`${word}-rejected`]: 1 });
  const values = await fill(tenant);
  if (tenant === OWN) continue;
  foreign.push(values);
  for (const id of [...ids, ...values['id']!]) foreignIds.add(id);
}
const notice: string = (await call('admin', 'POST /v1/notices/test')).id;
foreignIds.add(notice);
foreign.push({ id: [notice], name: [OF_ALL, 'canary-notices'], subscription: [OF_ALL] });

/** The subscription of all spaces has the item too, and its handler's answer names another space. */
async function ownValues(operationId = ''): Promise<Values> {
  const values = await fill(OWN);
  await parkAll('admin', OF_ALL, CANARY);
  const fixed: Record<string, string> = {
    text: 'offer',
    versionOf: 'common',
    slug: 'not-found',
    for: '1s',
    ...(operationId === 'shareToken' && { id: '0'.repeat(32) }),
  };
  return (name) => fixed[name] ?? values[name]?.[0];
}

const ID = /\d{13}-\d+-\d+/g;
const canariesIn = (text: string): string[] => [
  ...(text.match(new RegExp(`${CANARY}[\\w-]*`, 'gi')) ?? []),
  ...(text.match(ID) ?? []).filter((id) => foreignIds.has(id)),
];

/** The whole response to the key in the space. */
async function ask(request: DocumentRequest) {
  const response = await send(OWN.client, request);
  const isEndless = response.headers.get('content-type')?.startsWith('text/event-stream') === true;
  const body = isEndless ? await untilNextItem(response, request) : await response.text();
  return { status: response.status, body, canaries: canariesIn(`${JSON.stringify([...response.headers])} ${body}`) };
}

async function untilNextItem({ body }: Response, { path }: DocumentRequest): Promise<string> {
  if (path.includes('source=') && !path.includes(`source=${OWN.source}`)) return body!.cancel().then(() => '');
  const ids = [];
  for (const { client, source, word } of TENANTS)
    ids.push((await call(client, `POST /v1/sources/${source}`, { word, n: saves++ })).id);
  let text = '';
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) if ((text += chunk).includes(ids.at(-1))) break;
  return text;
}

const RESERVED: Readonly<Record<string, string[]>> = { space: ['_service', '*'], source: ['_service/notices', '*'] };

/** Routes that neither serve nor forbid such a key, with their status. */
const NEVER_SERVED: Readonly<Record<string, number>> = {
  // Only for the push workers.
  reportReceiver: 404,
  reportReceivers: 404,
  shareToken: 404,
  // It is still in the file.
  deleteSubscription: 409,
};

/** The history is written a moment later, and nothing could leak before. */
const historyOfOthers = () =>
  Promise.all(
    OTHERS.map(async ({ client, subscription }, i) => {
      const timeline = await call(client, `GET /v1/items/${foreign[i]!['id']![0]}/timeline`);
      const { state, parked, done, leased } = await call(client, `GET /v1/subscriptions/${subscription}`);
      const { items } = await call(client, 'GET /v1/items?limit=4');
      const { rejections } = await call(client, `GET /v1/clients/${client}/rejections`);
      return { entries: timeline.entries, state, parked, done, leased, items, rejections: rejections.length };
    }),
  );
const before = await service.until(async () => {
  const all = await historyOfOthers();
  return all.every(({ entries, rejections }) => rejections > 0 && JSON.stringify(entries).includes('-answer')) && all;
}, 'the history was not written');

const ofReads = await ownValues();
const readsFirst = OPERATIONS.toSorted((a, b) => Number(b.method === 'GET') - Number(a.method === 'GET'));

test('with its own names and ids, and each option, every route shows nothing of the others', async () => {
  for (const { id, method, plain, fields } of readsFirst) {
    const values = method === 'GET' ? ofReads : await ownValues(id);
    const statuses = new Set<number>();
    const varied = fields(values).flatMap((field) =>
      [...field.values, ...(RESERVED[field.name] ?? [])].map(field.fill),
    );
    for (const request of [plain(values), ...varied]) {
      const { status, canaries } = await ask(request);
      expect.soft(canaries, JSON.stringify(request)).toEqual([]);
      statuses.add(status);
    }
    // The first request has no option that could cause its 403.
    const isTried = [...statuses].some((status) => status < 300) || [...statuses][0] === (NEVER_SERVED[id] ?? 403);
    expect.soft(isTried, `${id} got only ${[...statuses].join()}: give its fields values in \`fill\``).toBe(true);
  }
});

/** A value of the same form that nobody has. */
function absentFor(value: string): string {
  if (value.includes(CANARY)) return value.replaceAll(CANARY, 'absent');
  return foreignIds.has(value)
    ? value.replace(/-\d+-/, '-999-')
    : `${value.slice(0, -1)}${value.endsWith('0') ? 1 : 0}`;
}

/** What must not depend on whether a value exists in another space. Other parts of a success have new ids and times. */
function verdictOf({ status, body }: Awaited<ReturnType<typeof ask>>, value: string) {
  if (status < 300) return [status, body.match(/"(?:outcome|status|duplicate)":[^,}]+/g)];
  const withoutValue = body.replaceAll(value, 'VALUE').replaceAll(encodeURIComponent(value), 'VALUE');
  return [status, withoutValue.replaceAll(/"requestId":"[^"]*"/g, '')];
}

test('in every parameter and field, a name, id or content of the others is like one that does not exist', async () => {
  const ofEachKind = [...new Set(Object.values(foreign[0]!).flatMap((values) => values.slice(0, 1)))];
  for (const { id, method, plain, fields } of readsFirst) {
    const own = method === 'GET' ? ofReads : await ownValues(id);
    const isForbidden = (await ask(plain(own))).status === 403;
    for (const { name, fill: requestWith } of fields(own).filter(({ takesText }) => takesText)) {
      const fitting = foreign.flatMap((values) => values[name] ?? []);
      for (const value of fitting.length > 0 || isForbidden ? fitting : ofEachKind) {
        const absent = await ask(requestWith(absentFor(value)));
        const real = await ask(requestWith(value));
        const what = JSON.stringify(requestWith(value));
        // Senders check the URL of a source without an API key, so everybody can find out that it exists.
        const expected = id === 'deliverInQuery' ? verdictOf(real, value) : verdictOf(absent, absentFor(value));
        expect.soft(verdictOf(real, value), what).toEqual(expected);
        // Earlier requests have saved such values in its own space.
        const known = new Set([...canariesIn(value), ...absent.canaries]);
        expect
          .soft(
            real.canaries.filter((one) => !known.has(one)),
            what,
          )
          .toEqual([]);
      }
    }
  }
});

test('all this has changed nothing for the others', async () => {
  expect(await historyOfOthers()).toEqual(before);
});
