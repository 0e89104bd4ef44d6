// A null counts as absent, unless that would keep a secret or widen an action. Each field of the API needs a decision here.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readSecrets } from '../../../src/http/routes/setup/secrets-body.ts';
import { readPause, seekBody } from '../../../src/http/routes/subscriptions/subscription-bodies.ts';
import { readBody } from '../../../src/http/server/request/json-body.ts';
import { openSetupApp } from '../../support/setup-app.ts';

const ATTEMPT = ['durationMs', 'status', 'answer'];
const within = (parent: string, names: string[]) => names.map((name) => `${parent}/${name}`);
const KEYS = ['dedupKey', 'versionOf', 'version'];
const SECRETS = ['secrets', 'keep', 'generate', 'url', 'authorization', 'headers', 'clientSecret'];

/** The optional fields for which a test below shows that null removes something, or is an error. */
const NEVER_IGNORED = { putSourceSecrets: SECRETS, putSubscriptionSecrets: SECRETS };

/** Add a field only if, without it, nothing stays that null could be meant to remove, and no more items are changed. */
const HARMLESS = {
  saveItem: KEYS,
  lookUpItem: KEYS,
  saveItems: within('items', KEYS),
  pullItems: ['max', 'waitSeconds', 'leaseSeconds', 'maxRetries', 'original', 'done', ...within('done', ATTEMPT)],
  settleItems: [
    ...['done', 'retry', 'park', 'release'].flatMap((list) => [list, ...within(list, ATTEMPT)]),
    ...['retry', 'release'].flatMap((list) => within(list, ['afterSeconds', 'error'])),
    'park/error',
    'extend',
    'extend/leaseSeconds',
    'pauseSeconds',
  ],
  getPushedContent: ['hasWaited'],
  reportReceiver: ['resendStatuses', 'isNews'],
  reportReceivers: ['receivers/isNews'],
  resendItems: ['keepOrder', 'unlessResentSince'],
  // A pause without an end also removes the end of an earlier one.
  pauseSubscription: ['for', 'until'],
  // Null can only mean that there is no end, and released programs send it to move the position.
  seekSubscription: ['until', 'acceptLoss', 'dryRun'],
  acceptKeptWebhooks: ['dryRun', 'after', 'cursor'],
  // These two only read.
  tryFilter: [
    ...'space spaces sources where orderKey limit push'.split(' '),
    ...within('push', ['as', 'url', 'method', 'headers', 'body', 'type', 'defaults']),
  ],
  searchEvents: 'match or ids in source since until after state subscription status type repeat cursor limit'.split(
    ' ',
  ),
  // The lines of an import make new items.
  ImportedEvent: [...KEYS, 'type', 'headers'],
  ExportedItem: [
    ...KEYS,
    ...'id versionNumber previousId firstSavedAt hasRawBytes headers noDelivery savedAt createdAt contentText'.split(
      ' ',
    ),
    ...within('request', 'receivedAt path spelling withheld isPartial postedBy body bodyBase64 proof'.split(' ')),
    ...within('request/proof', ['secret', 'several', 'isBearer', 'isOfUnpacked']),
  ],
};

type Schema = {
  $ref?: string;
  required?: string[];
  properties?: Record<string, Schema>;
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  items?: Schema;
  additionalProperties?: Schema;
};
type Operation = { operationId: string; requestBody?: { content: Record<string, { schema?: Schema }> } };

const { paths, components } = JSON.parse(
  readFileSync(new URL('../../../docs/openapi.json', import.meta.url), 'utf8'),
) as {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};

function optionalFieldsIn(schema: Schema, at: string): string[] {
  const { $ref, required = [], properties = {}, anyOf, oneOf, allOf, items, additionalProperties } = schema;
  if ($ref !== undefined) return optionalFieldsIn(components.schemas[$ref.split('/').at(-1)!]!, at);
  const parts = [anyOf, oneOf, allOf, items, additionalProperties].flat().filter((part) => part !== undefined);
  return [
    ...parts.flatMap((part) => optionalFieldsIn(part, at)),
    ...Object.keys(properties).flatMap((name) => (required.includes(name) ? [] : `${at}/${name}`)),
    ...Object.entries(properties).flatMap(([name, field]) => optionalFieldsIn(field, `${at}/${name}`)),
  ];
}

test('it is decided for each optional field of each request body what null means', () => {
  const ofBodies = Object.values(paths)
    .flatMap((methods) => Object.values(methods))
    .flatMap(({ operationId, requestBody }) =>
      Object.values(requestBody?.content ?? {}).flatMap(({ schema = {} }) => optionalFieldsIn(schema, operationId)),
    );
  const ofLines = ['ImportedEvent', 'ExportedItem'].flatMap((id) => optionalFieldsIn(components.schemas[id]!, id));
  const decided = [NEVER_IGNORED, HARMLESS]
    .flatMap(Object.entries<string[]>)
    .flatMap(([id, names]) => within(id, names));
  expect(new Set([...ofBodies, ...ofLines])).toEqual(new Set(decided));
});

const secretOf = (text: string) => `whsec_${Buffer.from(text.repeat(3)).toString('base64')}`;
const verify = { scheme: 'stripe' };
const oauth2 = { url: 'https://login.example/token', clientId: 'shop' };
const url = 'https://shop.example/hooks';

async function withSecrets() {
  const app = await openSetupApp();
  const entries = {
    '/sources/pay': [{ verify }, {}],
    '/subscriptions/shop': [{ push: { url } }, { authorization: 'Bearer word', headers: { 'x-token': 'word' } }],
    '/subscriptions/hidden': [{ push: {} }, { url }],
    '/subscriptions/oauth': [{ push: { url, oauth2 } }, { clientSecret: 'word' }],
  };
  for (const [path, [entry, secrets]] of Object.entries(entries)) {
    await app.put(path, entry);
    expect(
      (await app.put(`${path}/secrets`, { secrets: [secretOf(`old${path}`), secretOf(`new${path}`)], ...secrets }))
        .status,
    ).toBe(200);
  }
  return app;
}

test.each<[string, object]>([
  ...SECRETS.map((name): [string, object] => ['/sources/pay', { [name]: null }]),
  ...['secrets', 'keep', 'generate'].map((name): [string, object] => ['/subscriptions/shop', { [name]: null }]),
  ['/subscriptions/shop', { secrets: null, authorization: null }],
  ['/subscriptions/shop', { secrets: null, keep: null, generate: false }],
])('for the secrets of %s, %j is an error', async (path, body) => {
  const { put } = await withSecrets();
  const errors = [{ pointer: `/${Object.keys(body)[0]}` }];
  expect(await put(`${path}/secrets`, body)).toMatchObject({ status: 422, body: { errors } });
});

test.each([
  ['/subscriptions/shop', { authorization: null }, { hasAuthorization: false }],
  ['/subscriptions/shop', { headers: null }, { headerNames: [] }],
  ['/subscriptions/hidden', { url: null }, { urlOrigin: null }],
  ['/sources/pay', { secrets: [] }, { count: 0 }],
])('for the secrets of %s, %j leaves %j', async (path, body, secrets) => {
  const { put } = await withSecrets();
  expect(await put(`${path}/secrets`, body)).toMatchObject({ status: 200, body: { outcome: 'changed', secrets } });
});

test('null removes a client secret', async () => {
  const { put, setup } = await withSecrets();
  await put('/subscriptions/oauth/secrets', { clientSecret: null });
  expect(setup.known.find('subscriptions', 'oauth')?.secrets).not.toHaveProperty('clientSecret');
});

test.each([
  ['/sources/pay', { verify, secrets: null }],
  ['/sources/pay', { verify: { ...verify, secret: null } }],
  ['/subscriptions/shop', { push: { url, authorization: null } }],
  ['/subscriptions/oauth', { push: { url, oauth2: { ...oauth2, clientSecret: null } } }],
])('the entry %s cannot remove a secret, so %j is an error', async (path, entry) => {
  const { put } = await withSecrets();
  expect((await put(path, entry)).status).toBe(422);
});

test('null removes a field of an entry', async () => {
  const { put } = await openSetupApp();
  await put('/sources/pay', { verify: { ...verify, tolerance: '10m' }, allow: ['192.0.2.0/24'] });
  const { body } = await put('/sources/pay', { verify: { ...verify, tolerance: null, secretFile: null }, allow: null });
  expect(body).toHaveProperty('entry', { verify });
});

test.each([
  ['resend', { ids: null }],
  ['resend', { group: null, unfinished: null, all: null }],
  ['parked/retry', { ids: null }],
  ['parked/retry', { ids: null, all: true }],
  ['drop', { ids: null }],
  ['park', { ids: null }],
])('null does not widen an action: %s with %j is an error', async (action, body) => {
  const { put, service } = await openSetupApp();
  await put('/subscriptions/shop', {});
  const response = await service.post(JSON.stringify(body), {}, `/v1/subscriptions/shop/${action}`);
  expect(response.statusCode).toBe(422);
});

test.each([
  [{ secrets: ['new'], keep: null, generate: null }, { secrets: ['new'] }],
  [{ secrets: null, keep: 1, generate: null }, { keep: 1 }],
  [{ secrets: null, keep: null, generate: true }, { generate: true }],
  [{ keep: null, generate: null, authorization: 'word' }, { authorization: 'word' }],
])('among secrets, the nulls of %j are harmless', (sent, read) => {
  expect(readSecrets(sent)).toEqual(read);
});

test('a seek and a pause take null as no end', async () => {
  expect(await readBody(seekBody, Buffer.from('{"to":"beginning","until":null}'))).toEqual({ to: 'beginning' });
  expect(await readPause(Buffer.from('{"for":null,"until":null}'))).toBeUndefined();
});
