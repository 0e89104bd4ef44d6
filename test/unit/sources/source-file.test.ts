// The sources file: valid entries, and a line for each mistake.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FileError } from '../../../src/lib/json-file/json-file.ts';
import { sourcesIn, sourceWith } from '../../support/sources.ts';

test('the example of the documentation is right', () => {
  const page = readFileSync(new URL('../../../docs/webhooks.md', import.meta.url), 'utf8');
  const [, text = ''] = /```json\n(.*?)```/s.exec(page) ?? [];
  const files = [...text.matchAll(/"secretFile": "(.*?)"/g)].map(([, name]) => [`/etc/${name}`, 'secret']);
  expect(sourcesIn(text, Object.fromEntries(files) as Record<string, string>, true).size).toBe(3);
});

test('a source has its rule and check, and its secret can be elsewhere', () => {
  const verify = { scheme: 'hmac', header: 'x-signature', encoding: 'hex', secretFile: '/run/secrets/code' };
  const entries = {
    code: { dedupKey: ['header:X-Id', 'body:/order/id'], verify },
    sensors: { ignore: ['/sentAt', '/a/b'] },
  };
  const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/run/secrets/code': 'a\nb\n' });
  expect(sources.get('code')?.key).toEqual([
    { place: 'header', name: 'x-id' },
    { place: 'body', path: ['order', 'id'] },
  ]);
  expect(sources.get('sensors')).toMatchObject({ key: null, ignored: [['sentAt'], ['a', 'b']] });
});

test('a well-known sender has its own rule and headers, and the file can override them', () => {
  const verify = { scheme: 'github', secretFile: 'secret' };
  expect(sourceWith({ verify })).toMatchObject({
    key: [{ place: 'header', name: 'x-github-delivery' }],
    headers: ['x-github-event'],
  });
  expect(sourceWith({ verify, dedupKey: 'body:/a~1b/~0', headers: ['Date'] })).toMatchObject({
    key: [{ place: 'body', path: ['a/b', '~'] }],
    headers: ['date'],
  });
  expect(sourceWith({ verify, ignore: ['/sentAt'] }).key).toBeNull();
  const linear = { verify: { scheme: 'linear', secretFile: 'secret' } };
  expect(sourceWith(linear)).toMatchObject({
    key: [{ place: 'header', name: 'linear-delivery' }],
    headers: ['linear-event'],
  });
  expect(sourceWith({ ...linear, ignore: ['/sentAt'] })).toMatchObject({ key: null, headers: ['linear-event'] });
  expect(sourceWith({ ...linear, headers: [] }).headers).toEqual([]);
});

function mistakes(sources: object, secrets = {}, needsVerify = false): string[] {
  try {
    sourcesIn(JSON.stringify({ sources }), secrets, needsVerify);
    return [];
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return error.message.split('\n');
  }
}
test('every mistake has a line, and no line has a secret', () => {
  const wrong = {
    'Not a name': {},
    anonymous: {},
    a: { dedupKey: 'id', ignore: ['sentAt'], headers: ['a b'] },
    b: { dedupKey: [], verify: { scheme: 'rot13' } },
    c: { verify: { scheme: 'stripe', secret: 'hunter2' } },
    d: { dedupKey: ['body:/id', 'header:'], verify: { scheme: 'token', in: 'cookie:a', secretFile: 'd' } },
    e: { dedupKey: 1, verify: { scheme: 'hmac', secretFile: 'd', header: 'x' } },
  };
  const lines = mistakes(wrong);
  expect(lines.map((line) => line.split(': ')[0])).toEqual([
    'sources.Not a name',
    'sources.anonymous',
    'sources.a.dedupKey.0',
    'sources.a.ignore.0',
    'sources.a.headers.0',
    'sources.b.dedupKey',
    'sources.b.verify.scheme',
    'sources.c.verify.secretFile',
    'sources.c.verify',
    'sources.d.dedupKey.1',
    'sources.d.verify.in',
    'sources.e.dedupKey',
    'sources.e.verify.encoding',
  ]);
  expect(lines[1]).toBe('sources.anonymous: must not be anonymous');
  expect(lines[2]).toBe(
    'sources.a.dedupKey.0: must be delivery, body, path, or like body:/order/id, header:x-request-id or query:id',
  );
  expect(lines.join()).not.toContain('hunter2');

  expect(() => sourcesIn('{"sources": hunter2')).toThrow('line 1: it is not valid JSON');
});

const withSecret = (secretFile: string, scheme = 'basic') => ({ verify: { scheme, secretFile } });

test('every unusable secret has a line, and so has a source without a check if there are no API keys', () => {
  const secrets = { '/etc/empty': '\n', '/etc/three': 'hunter1\nhunter2\nhunter3', '/etc/text': 'hunter2!' };
  const sources = {
    a: {},
    b: withSecret('gone'),
    c: withSecret('empty'),
    d: withSecret('three'),
    e: withSecret('text', 'standard-webhooks'),
    f: { verify: 'none' },
  };
  expect(mistakes(sources, secrets, true)).toEqual([
    'sources.a: needs verify, because there are no API keys; "none" accepts everything',
    'sources.b.verify.secretFile: it cannot be read: ENOENT',
    'sources.c.verify.secretFile: it must contain 1 or 2 secrets, one per line',
    'sources.d.verify.secretFile: it must contain 1 or 2 secrets, one per line',
    'sources.e.verify.secretFile: it must contain secrets in base64, with or without the prefix whsec_',
  ]);
});

test.each([
  [{ scheme: 'basic', secretFile: 'secret' }, 'user:fifteen_letters', [], 1],
  [{ scheme: 'basic', secretFile: 'secret' }, 'u:sixteen__letters', [], 0],
  [{ scheme: 'token', in: 'header:x-token', secretFile: 'secret' }, 'sixteen__letters', ['X-Token', 'Cookie'], 1],
])('a secret that is short or would be stored is reported: %j', (verify, secret, headers, warnings) => {
  const source = sourceWith({ verify, headers: [...headers, 'x-topic'] }, secret);
  expect(source.headers).toEqual(['x-topic']);
  expect(source.warnings).toHaveLength(warnings);
});

const HMAC = { scheme: 'hmac', header: 'x-signature', encoding: 'hex', secretFile: 'secret' };

test.each([
  [{ verify: { ...HMAC, in: 'query:sig' } }, 'verify: needs either header or in'],
  [{ verify: { ...HMAC, header: undefined } }, 'verify: needs either header or in'],
  [{ verify: { ...HMAC, scheme: 'public-key', header: undefined } }, 'verify: needs either header or in'],
  [{ verify: { ...HMAC, signs: 'body' } }, 'verify.signs: must be like'],
  [{ verify: { ...HMAC, signs: '{cookie:a}.{body}' } }, 'verify.signs: must be like'],
  [{ verify: { scheme: 'token', in: 'body:/token', secretFile: 'secret' } }, 'verify.in: must be like query:token'],
  [{ timeout: '0s' }, 'timeout: must be a duration'],
  [{ timeout: '500ms' }, 'timeout: must be a duration'],
  [{ items: 'head:/events' }, 'items: must be like'],
  [{ dedupKey: 'query:a b' }, 'dedupKey.0: must be'],
  [{ dedupKey: 'cookie:/id' }, 'dedupKey.0: must be'],
  [{ space: 'a/b' }, 'space: must be'],
  [{ verify: { ...HMAC, header: undefined, in: 'body:signature' } }, 'verify.in: must be like'],
  [{ verify: { ...HMAC, header: undefined, in: 'query:a b' } }, 'verify.in: must be like'],
  [{ verify: { ...HMAC, header: undefined, in: 'header:a b' } }, 'verify.in: must be like'],
  [{ verify: { ...HMAC, url: 'ftp://hooks.example' } }, 'verify.url: '],
  [{ verify: null }, 'verify: '],
  [{ preset: {} }, 'preset: is not a field of a source'],
])('%j is a mistake', (entry, mistake) => {
  expect(() => sourceWith(entry)).toThrow(`sources.one.${mistake}`);
});

test('a source that is null is a mistake with its name', () => {
  expect(mistakes({ a: null })).toEqual([expect.stringMatching(/^sources\.a: /)]);
});

test('the mistake of an unknown scheme lists the known ones', () => {
  expect(() => sourceWith(withSecret('secret', 'strype'))).toThrow(
    /must be hmac, .* senders: acrobat-sign, adyen, .*stripe/,
  );
});

test.each([
  ['response', 1_000, (text: string) => ({ response: text })],
  ['verify.prefix', 100, (text: string) => ({ verify: { ...HMAC, prefix: text } })],
  ['verify.signs', 1_000, (text: string) => ({ verify: { ...HMAC, signs: text } })],
])('%s can have %i characters, and no more', (field, length, entryWith) => {
  expect(() => sourceWith(entryWith('{body}'.padEnd(length)))).not.toThrow();
  expect(() => sourceWith(entryWith('{body}'.padEnd(length + 1)))).toThrow(`sources.one.${field}: `);
});

test('each secret of Standard Webhooks must be in base64, and Adyen can have four', () => {
  expect(() => sourceWith(withSecret('secret', 'standard-webhooks'), 'whsec_YQ==\nhunter2!')).toThrow('in base64');
  expect(sourceWith(withSecret('secret', 'adyen'), 'a:b\nc:d\n00\nff').signer?.secrets).toHaveLength(4);
});

test.each([
  [{ verify: { ...HMAC, secretEncoding: 'hex' } }, `${'0'.repeat(32)}\n${'0'.repeat(33)}`, 'secretEncoding'],
  [{ verify: HMAC }, 'a secret that is long enough\nshort', 'can be guessed'],
  [{ dedupKey: ['body:/shop', 'body:/*/id'] }, '', 'lists of one element'],
  [{ dedupKey: ['query:id', 'query:token'] }, '', 'looks like a credential'],
  [{ headers: ['proxy-authorization'] }, '', 'are not stored'],
  [{ headers: ['authorization'] }, '', 'are not stored'],
])('%j gets a warning', (entry, secrets, warning) => {
  expect(sourceWith(entry, secrets).warnings).toEqual([expect.stringContaining(warning)]);
});

test.each([
  [{ dedupKey: ['body:/id', 'query:order'] }, ''],
  [{ verify: HMAC }, 'a long secret with a colon:1'],
  [withSecret('secret'), 'a-password-without-a-user'],
])('%j gets no warning', (entry, secret) => expect(sourceWith(entry, secret).warnings).toEqual([]));

test('only a token in the query is taken out of it', () => {
  const sources = ['query:t', 'header:t'].map((at) =>
    sourceWith({ verify: { scheme: 'token', in: at, secretFile: 'secret' } }),
  );
  expect(sources.map(({ secretParameter }) => secretParameter)).toEqual(['t', null]);
});

test.each([
  ['google', false],
  ['microsoft-graph', false],
  ['twilio', true],
  ['basic', true],
])('an event of %s can be in the query: %s', (scheme, takesQueries) => {
  expect(sourceWith(withSecret('secret', scheme)).takesQueries).toBe(takesQueries);
});

test('durations can be in seconds, minutes, hours and days', () => {
  const durations = ['2s', '2m', '2h', '2d'].map((expectEvery) => sourceWith({ expectEvery }).expectEveryMs);
  expect(durations).toEqual([2_000, 120_000, 7_200_000, 172_800_000]);
});

const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `x-${n}`);

test('a file can have 200 sources, and no more', () => {
  const [most, more] = [200, 201].map((count) => mistakes(Object.fromEntries(names(count).map((name) => [name, {}]))));
  expect([most, more]).toEqual([[], ['sources: must be at most 200']]);
});

test.each([
  ['dedupKey', 8, 'header:'],
  ['ignore', 32, '/'],
  ['headers', 16, ''],
])('%s can have %i entries, and no more', (field, count, start) => {
  const [most, more] = [count, count + 1].map((one) =>
    mistakes({ a: { [field]: names(one).map((name) => start + name) } }),
  );
  expect([most, more]).toEqual([[], [`sources.a.${field}: can have at most ${count} entries`]]);
});
