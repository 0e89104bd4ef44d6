// The bucket store against a server that answers as the reference of Amazon S3 describes: errors, retries and paged listings.
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { ColdFile, explain } from '../../src/lib/object-store/errors.ts';
import { overwrite } from '../../src/lib/object-store/file-store.ts';
import { type BucketAccess, parseLocation } from '../../src/lib/object-store/location.ts';
import { openFileStore } from '../../src/features/archive/format/location.ts';
import { atEnd } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type Answer = (response: ServerResponse) => void;
type Seen = Pick<IncomingMessage, 'headers' | 'method'> & { readonly url: URL; readonly body: Buffer };

const KEYS = { region: 'eu-central-1', credentials: { accessKeyId: 'id', secretAccessKey: 'secret' } };
const BYTES = Buffer.from('some bytes');

const answer =
  (status: number, body: string | Buffer = '', headers = {}): Answer =>
  (response) =>
    response.writeHead(status, headers).end(body);
const xml = (status: number, text: string): Answer =>
  answer(status, `<?xml version="1.0" encoding="UTF-8"?>\n${text}`, { 'content-type': 'application/xml' });
const failure = (status: number, code: string): Answer =>
  xml(status, `<Error><Code>${code}</Code><Message>Why it failed.</Message></Error>`);
const hangUp: Answer = (response) => response.destroy();

function page(names: readonly string[], isTruncated: boolean, token = ''): Answer {
  const contents = names.map((name) => `<Contents><Key>a b/journal/${name}</Key><Size>7</Size></Contents>`);
  const next = token && `<NextContinuationToken>${token}</NextContinuationToken>`;
  return xml(
    200,
    `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${contents.join('')}${next}</ListBucketResult>`,
  );
}

/** Gives these answers in turn, and the last one from then on. */
async function serverWith(answers: readonly Answer[]) {
  const requests: Seen[] = [];
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { headers, method, url = '' } = request;
    requests.push({ headers, method, url: new URL(url, 'http://127.0.0.1'), body: await buffer(request) });
    (answers[requests.length - 1] ?? answers.at(-1))?.(response);
  };
  const server = createServer((request, response) => void respond(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  atEnd(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}

async function bucketWith(answers: readonly Answer[], access: BucketAccess = KEYS) {
  const { url, requests } = await serverWith(answers);
  const files = await openFileStore(parseLocation(`${url}/events/a%20b`)!, access);
  atEnd(() => files.close());
  return { files, requests };
}

const UNAVAILABLE = { name: 'FileError', code: 'unavailable' };

test.each([
  ['SlowDown', failure(503, 'SlowDown')],
  ['ServiceUnavailable', failure(503, 'ServiceUnavailable')],
  ['InternalError', failure(500, 'InternalError')],
  ['RequestTimeout', failure(400, 'RequestTimeout')],
  ['the error page of a proxy', answer(502, '<html>Bad Gateway')],
  ['a closed connection', hangUp],
])('after %s, an upload is repeated whole, with its checksum', async (_, fault) => {
  const { files, requests } = await bucketWith([fault, fault, answer(200)]);
  await files.write('journal/one', BYTES);
  const sent = { method: 'PUT', body: BYTES, headers: { 'content-md5': hash('md5', BYTES, 'base64') } };
  expect(requests).toMatchObject([sent, sent, sent]);
  expect(requests[0]?.url.pathname).toBe('/events/a%20b/journal/one');
});

test('a server that keeps failing gets three attempts', async () => {
  const { files, requests } = await bucketWith([failure(500, 'InternalError')]);
  await expect(files.read('one', 0, 10)).rejects.toMatchObject(UNAVAILABLE);
  expect(requests).toHaveLength(3);
});

test.each([
  [403, 'AccessDenied'],
  [403, 'InvalidAccessKeyId'],
  [403, 'InvalidObjectState'],
  [400, 'ExpiredToken'],
  [400, 'AuthorizationHeaderMalformed'],
  [404, 'NoSuchBucket'],
  [301, 'PermanentRedirect'],
])('%i %s is never a missing file or an empty folder, and the operator learns it', async (status, code) => {
  const { files } = await bucketWith([failure(status, code)]);
  const attempts = [
    () => files.read('one', 0, 10),
    () => Array.fromAsync(files.list('journal')),
    () => files.write('one', BYTES),
    () => files.remove('one'),
  ];
  for (const attempt of attempts) {
    const error = (await attempt().catch((thrown: unknown) => thrown)) as Error;
    expect(error).toMatchObject(UNAVAILABLE);
    expect(explain(error)).toContain(code);
    expect(explain(error)).toContain('Why it failed.');
  }
});

test('only NoSuchKey is a missing file, and a range after the end has no bytes', async () => {
  const noKey = failure(404, 'NoSuchKey');
  const { files } = await bucketWith([noKey, noKey, failure(416, 'InvalidRange'), answer(404, 'no route')]);
  await expect(files.read('one', 0, 10)).rejects.toMatchObject({ code: 'missing' });
  await files.remove('one');
  expect(await files.read('one', 50, 10)).toHaveLength(0);
  await expect(files.read('one', 0, 10)).rejects.toMatchObject(UNAVAILABLE);
});

const half: Answer = (response) => response.writeHead(206, { 'content-length': 20 }).write(BYTES);

test.each<[string, Answer]>([
  ['is cut', (response) => response.writeHead(206, { 'content-length': 20 }).write(BYTES, () => response.destroy())],
  ['stalls', half],
  ['ignores the range', answer(200, 'x'.repeat(100))],
])('a download that %s does not count as a damaged file', async (_, fault) => {
  const { files, requests } = await bucketWith([fault]);
  await expect(files.read('one', 5, 20)).rejects.toMatchObject(UNAVAILABLE);
  expect(requests[0]?.headers.range).toBe('bytes=5-24');
});

test('a listing is in order and has all pages, also empty ones and those that fail once', async () => {
  const pages = [page(['c', 'b'], true, '1/+='), page([], true, '2'), failure(503, 'SlowDown'), page(['d'], false)];
  const { files, requests } = await bucketWith(pages);
  const listed = await Array.fromAsync(files.list('journal', 'journal/a'));
  expect(listed).toEqual(['b', 'c', 'd'].map((name) => ({ name: `journal/${name}`, size: 7 })));
  expect(requests.map(({ url }) => url.searchParams.get('continuation-token'))).toEqual([null, '1/+=', '2', '2']);
  const query = Object.fromEntries(requests[0]!.url.searchParams);
  expect(query).toMatchObject({ prefix: 'a b/journal/', 'start-after': 'a b/journal/a' });
});

// "A 200 OK response can contain valid or invalid XML", says the reference of ListObjectsV2.
test.each([
  ['has no token for the rest', page(['a'], true)],
  ['is empty', answer(200)],
  ['is the page of a proxy', answer(200, '<html><body>Please log in</body></html>')],
  ['is an error', failure(200, 'InternalError')],
  ['ends in the middle', xml(200, '<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>a b/jou')],
  ['repeats its token', page(['a'], true, 'same')],
])('a listing that %s is an error', async (_, fault) => {
  const { files } = await bucketWith([fault]);
  await expect(Array.fromAsync(files.list('journal'))).rejects.toMatchObject(UNAVAILABLE);
});

/** The SDK must find nothing of this machine, and ask no other host. */
function useOnly(settings: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  const none = join(temporaryFolder('aws'), 'none');
  for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE']) vi.stubEnv(name, none);
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  for (const [name, value] of Object.entries(settings)) vi.stubEnv(name, value);
  atEnd(() => vi.unstubAllEnvs());
}

test('without keys, it signs with those of the role of its container', async () => {
  const Expiration = new Date(Date.now() + 3_600_000).toISOString();
  const role = { AccessKeyId: 'OFROLE', SecretAccessKey: 'secret', Token: 'session', Expiration };
  const agent = await serverWith([answer(200, JSON.stringify(role))]);
  useOnly({ AWS_CONTAINER_CREDENTIALS_FULL_URI: agent.url });

  const { files, requests } = await bucketWith([answer(200)], { region: 'eu-central-1' });
  await files.write('one', BYTES);
  expect(requests[0]?.headers).toMatchObject({
    authorization: expect.stringMatching(/Credential=OFROLE\/\d+\/eu-central-1\/s3\//),
    'x-amz-security-token': 'session',
  });
});

test('a bucket of AWS is found although ARCHIVE_REGION names another region', async () => {
  const moved = answer(301, '<Error><Code>PermanentRedirect</Code></Error>', { 'x-amz-bucket-region': 'eu-west-1' });
  const { url, requests } = await serverWith([moved, answer(200)]);
  useOnly({ AWS_ENDPOINT_URL: url });
  using _ = vi.spyOn(https, 'request').mockImplementation(() => expect.fail('the request is not for our server'));
  const files = await openFileStore(parseLocation('s3://events/a')!, KEYS);
  atEnd(() => files.close());

  await files.write('one', BYTES);

  const regions = requests.map(({ headers }) => /([\w-]+)\/s3\//.exec(headers.authorization ?? '')?.[1]);
  expect([...new Set(regions)]).toEqual(['eu-central-1', 'eu-west-1']);
  expect([requests.at(-1)?.url.pathname, requests.at(-1)?.body]).toEqual(['/events/a/one', BYTES]);
});

test('a listing leaves out the earlier names of a server that does not know start-after', async () => {
  const { files } = await bucketWith([page(['a', 'b', 'c'], false)]);
  expect(await Array.fromAsync(files.list('journal', 'journal/b'))).toEqual([{ name: 'journal/c', size: 7 }]);
});

test('an upload has none of the newer checksums, which many servers reject', async () => {
  const { files, requests } = await bucketWith([answer(200)]);
  await files.write('one', BYTES);
  expect(Object.keys(requests[0]!.headers).filter((name) => name.includes('checksum'))).toEqual([]);
});

test('a large upload does not wait for "100 Continue", and may be confirmed later than a read', async () => {
  // It is confirmed only after a read that began later has given up.
  const confirm = Promise.withResolvers<ServerResponse>();
  const { files, requests } = await bucketWith([confirm.resolve, half]);
  const written = files.write('one', Buffer.alloc(2_500_000));
  const response = await confirm.promise;
  await expect(files.read('one', 0, 20)).rejects.toMatchObject(UNAVAILABLE);
  answer(200)(response);
  await written;
  expect(requests.filter(({ method }) => method === 'PUT').map(({ headers }) => headers.expect)).toEqual([undefined]);
});

test('a file in a cold storage class is told from a bucket that is away', async () => {
  const { files } = await bucketWith([failure(403, 'InvalidObjectState')]);
  await expect(files.read('one', 0, 10)).rejects.toBeInstanceOf(ColdFile);
});

const marked = answer(204, '', { 'x-amz-delete-marker': 'true', 'x-amz-version-id': 'm' });
const versioned = answer(206, BYTES, { 'x-amz-version-id': '1' });
const entry = (
  kind: 'Version' | 'DeleteMarker',
  name: string,
  id: string,
  isLatest = kind === 'DeleteMarker',
): string => `<${kind}><Key>a b/${name}</Key><VersionId>${id}</VersionId><IsLatest>${isLatest}</IsLatest></${kind}>`;
function versions(entries: readonly string[], nextId = ''): Answer {
  const next =
    nextId && `<NextKeyMarker>a b/one.zst</NextKeyMarker><NextVersionIdMarker>${nextId}</NextVersionIdMarker>`;
  return xml(
    200,
    `<ListVersionsResult><IsTruncated>${nextId !== ''}</IsTruncated>${next}${entries.join('')}</ListVersionsResult>`,
  );
}
const deletionsIn = (requests: readonly Seen[]) =>
  requests.filter(({ method }) => method === 'DELETE').map(({ url }) => url.searchParams.get('versionId'));

test('in a bucket with versions, a file is removed with all of its own, and the marker last', async () => {
  const first = versions([entry('DeleteMarker', 'one.zst', 'm'), entry('Version', 'one.zst', '2')], '2');
  const second = versions([entry('Version', 'one.zst', '1'), entry('Version', 'one.zst.other', '3', true)]);
  const { files, requests } = await bucketWith([marked, first, second, answer(204)]);
  await files.remove('one.zst');
  expect(deletionsIn(requests)).toEqual([null, '2', '1', 'm']);
});

test('a file that is written again loses its replaced versions, but never the latest, and needs no rights for that', async () => {
  const listed = [entry('Version', 'one', '3', true), entry('Version', 'one', '2'), entry('Version', 'one.other', '1')];
  const written = answer(200);
  const { files, requests } = await bucketWith([
    written,
    versioned,
    written,
    versions(listed),
    answer(204),
    written,
    failure(403, 'AccessDenied'),
  ]);
  await overwrite(files, 'one', BYTES);
  await files.read('one', 0, 10);
  for (const _ of ['with rights', 'without']) await overwrite(files, 'one', BYTES);
  expect([requests.length, deletionsIn(requests)]).toEqual([7, ['2']]);
});

test('a fault between the versions leaves the file listed, and a lock leaves a marker', async () => {
  const listed = versions([entry('Version', 'one.zst', '1', true)]);
  const away = Array.from({ length: 3 }, () => failure(503, 'SlowDown'));
  const { files, requests } = await bucketWith([
    versioned,
    listed,
    ...away,
    listed,
    failure(403, 'AccessDenied'),
    marked,
  ]);
  await files.read('one.zst', 0, 10);
  await expect(files.remove('one.zst')).rejects.toMatchObject(UNAVAILABLE);
  await files.remove('one.zst');
  expect(deletionsIn(requests)).toEqual(['1', '1', '1', '1', null]);
});

test.each<[string, Answer[], RegExp]>([
  ['has no versions', [answer(206, BYTES), failure(403, 'AccessDenied')], /^none$/],
  [
    'has only current files',
    [versioned, versions([entry('Version', 'one.zst', '1', true), entry('DeleteMarker', 'two.zst', 'm')])],
    /^none$/,
  ],
  ['only numbers its files', [versioned, failure(501, 'NotImplemented')], /^none$/],
  [
    'keeps a deleted file',
    [versioned, versions([entry('DeleteMarker', 'one.zst', 'm')], 'm'), versions([entry('Version', 'one.zst', '1')])],
    /old versions .* a b\/one.zst/,
  ],
  ['hides its versions', [versioned, failure(403, 'AccessDenied')], /may not list or delete/],
])('a bucket that %s says whether deleted files remain', async (_, answers, said) => {
  const { files } = await bucketWith(answers);
  await files.read('one.zst', 0, 10);
  expect((await files.formerCopies?.())?.text ?? 'none').toMatch(said);
});

test('a bucket at Google may keep deleted files, which no request shows', async () => {
  const files = await openFileStore(parseLocation('https://storage.googleapis.com/events')!, KEYS);
  atEnd(() => files.close());
  using _ = vi.spyOn(https, 'request').mockImplementation(() => expect.fail('it needs no request'));
  expect(await files.formerCopies?.()).toEqual({
    text: expect.stringContaining('soft delete') as string,
    isCertain: false,
  });
});
