// The settings: defaults, invalid values, and no secrets in messages.
import { describe, expect, test } from 'vitest';
import { accessOf } from '../../../src/app/config.ts';
import { SECRET_SETTINGS, settingsSchema } from '../../../src/app/settings.ts';
import { type Env, load, refusal, SENTINELS } from '../../support/load-config.ts';

const STANDALONE = { REDIS_URL: 'redis://127.0.0.1:6379' };
// A test CA, valid until 2126.
const CA = `-----BEGIN CERTIFICATE-----
MIIBeDCCAR+gAwIBAgIUSZOaag4nGwfAH1axc2I2o0QmTK0wCgYIKoZIzj0EAwIw
ETEPMA0GA1UEAwwGbm9ib2R5MCAXDTI2MTEyMTIxMjYwMFoYDzIxMjYxMDI4MjEy
NjAwWjARMQ8wDQYDVQQDDAZub2JvZHkwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC
AASR8guN8YbHv/ZQ5JCL+3rv+rRFX5PFrpNvExBrBpCQ7h6xhHYGhPzWiVcBAmDP
iZ/b34q0v+MPMhUZdK7Nzdt9o1MwUTAdBgNVHQ4EFgQUWiDjPtPtxOF5Gzdkyy3T
CyIISXswHwYDVR0jBBgwFoAUWiDjPtPtxOF5Gzdkyy3TCyIISXswDwYDVR0TAQH/
BAUwAwEB/zAKBggqhkjOPQQDAgNHADBEAiANOWzjfiMvutbRpJf6YUqWn+TyZK2I
KYZpX9f5YShdhAIgZh3RK1nIIF1MZ3cw5u8W6fIq6+svHMuxgyK/JeBBdG0=
-----END CERTIFICATE-----`;

test('an empty value is an unset one, and only needed settings have defaults', () => {
  const names = [...Object.keys(settingsSchema.shape), ...SECRET_SETTINGS.map((name) => `${name}_FILE`)];
  const config = load({ ...Object.fromEntries(names.map((name) => [name, ''])), ...SENTINELS });
  expect(config).toMatchObject({ PORT: 3000, ACKS: 'all', PARTITIONS: 12 });
  for (const name of ['METRICS_PORT', 'STREAM_PORT', 'TRUST_PROXY', 'REDIS_URL', ...SECRET_SETTINGS]) {
    expect(config).not.toHaveProperty(name);
  }
  expect(load(STANDALONE)).toMatchObject({ ACKS: 'all', ...STANDALONE });
});

test.each<[string, string, unknown]>([
  [
    'REDIS_SENTINELS',
    ' 10.0.0.1:26379 , [::1]:26380,redis-2.internal:1',
    [
      { host: '10.0.0.1', port: 26_379 },
      { host: '::1', port: 26_380 },
      { host: 'redis-2.internal', port: 1 },
    ],
  ],
  ['PUBLIC_URL', 'HTTPS://Example.com:443/hooks/', 'https://example.com/hooks'],
  ['PUBLIC_URL', 'http://[::1]:8080', 'http://[::1]:8080'],
  ['PUSH_TARGETS', 'Private:N8N, loopback', ['private:n8n', 'loopback']],
  ['TRUST_PROXY', 'loopback, 10.0.0.0/8', ['loopback', '10.0.0.0/8']],
  [
    'METRICS_TARGETS',
    'items=api:9464, keeper=keeper-1:3000',
    [
      { job: 'items', host: 'api', port: 9_464 },
      { job: 'keeper', host: 'keeper-1', port: 3_000 },
    ],
  ],
  ['PUSH_KEY', 'p'.repeat(32), 'p'.repeat(32)],
  ['METRICS_PORT', '0', 0],
  ['METRICS_PORT', '65535', 65_535],
  ['ACKS', '2', 2],
  ['REDIS_SENTINELS', 's1:65535', [{ host: 's1', port: 65_535 }]],
  ['LOG_LEVEL', 'silent', 'silent'],
  ['REDIS_KEY_PREFIX', 'acme:', 'acme:'],
  ['CONTENT_RETENTION', '36h', 129_600_000],
  ['FORGET_AFTER', '30d', 2_592_000_000],
  ['REDIS_TLS_CA', `the old one\n${CA}\nthe new one\n${CA}`, `the old one\n${CA}\nthe new one\n${CA}`],
])('%s=%s is accepted', (name, value, parsed) => {
  expect(load({ ...SENTINELS, [name]: value })).toHaveProperty(name, parsed);
});

describe('an invalid value is rejected by name', () => {
  test.each<[string, string]>([
    ['LOG_LEVEL', 'INFO'],
    ['ACKS', 'some'],
    ['ACKS', '17'],
    ['REDIS_SENTINELS', 's1'],
    ['REDIS_SENTINELS', 's1:26379,'],
    ['REDIS_SENTINELS', 's1:0'],
    ['REDIS_SENTINELS', 's1:65536'],
    ['REDIS_SENTINELS', 's1:26379 s2:26379'],
    ['REDIS_SENTINELS', 'redis://s1:26379'],
    ['REDIS_KEY_PREFIX', 'a{b}'],
    ['REDIS_KEY_PREFIX', 'x'.repeat(65)],
    ['TRUST_PROXY', 'loopback,'],
    ['PUBLIC_URL', 'hooks.example.com'],
    ['PUBLIC_URL', 'https://jo:secret@example.com'],
    ['PUBLIC_URL', 'https://example.com/hooks?a=1'],
    ['PUBLIC_URL', 'https://example.com//hooks'],
    ['PUBLIC_URL', 'https://example.com:port'],
    ['PUSH_TARGETS', 'private:*.example'],
    ['PUSH_TARGETS', 'private:n8n:5678'],
    ['PUBLISH', 'localhost'],
    ['AUTH', 'on'],
    ['METRICS_TARGETS', 'api:9464'],
    ['METRICS_TARGETS', 'items=api'],
    // The job becomes the value of a label.
    ['METRICS_TARGETS', 'a"b=api:9464'],
    ['PUSH_KEY', 'p'.repeat(31)],
    ['OTEL_EXPORTER_OTLP_ENDPOINT', 'collector:4318'],
    ['ARCHIVE_URL', 'ftp://host/archive'],
    ['CONTENT_RETENTION', '30'],
    ['CONTENT_RETENTION', '1.5d'],
    // Shorter than the lifetime of an idempotency key.
    ['CONTENT_RETENTION', '23h'],
    ['FORGET_AFTER', '191h'],
    ['FORGET_AFTER_ACCEPT', 'yes'],
    ['FORGET_AFTER', '90'],
    ...['-1', '65536', '1e3', '1.5', '0x10', ' 1', '+1', '1_000', 'NaN', '٣', '9'.repeat(400)].map(
      (number): [string, string] => ['PORT', number],
    ),
    // Garbage, a path, a key, and certificates that are cut off or broken.
    ['REDIS_TLS_CA', 'hunter2'],
    ['REDIS_TLS_CA', '/run/tls/ca.crt'],
    ['REDIS_TLS_CA', CA.replaceAll('CERTIFICATE', 'PRIVATE KEY')],
    ['REDIS_TLS_CA', CA.slice(0, -60)],
    ['REDIS_TLS_CA', CA.replace(/[A-Za-z]{6}\n/, 'AAAAAA\n')],
    ['REDIS_TLS_CA', `${CA}\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----`],
    ['REDIS_TLS_CA', `${CA}\n-----BEGIN CERTIFICATE-----\nAAAA`],
  ])('%s=%s', (name, value) => {
    expect(refusal({ ...SENTINELS, [name]: value })).toMatch(new RegExp(`^${name} `));
  });

  test.each([
    '127.0.0.1:6379',
    'http://127.0.0.1',
    'redis://',
    'redis://:hunter2@',
    'redis://user:hunter2%zz@host',
    'redis://host/db',
    'redis://host/1/2',
    'not a url hunter2',
  ])('REDIS_URL=%s', (value) => {
    expect(refusal({ REDIS_URL: value })).toMatch(/^REDIS_URL /);
  });

  test('several of them are all named, without the secrets of others', () => {
    const env = { REDIS_PASSWORD: 'hunter2', REDIS_URL: 'http://:hunter2@h', PORT: 'x', PARTITIONS: '0' };
    const message = refusal(env);
    for (const name of ['REDIS_URL', 'PORT', 'PARTITIONS']) expect(message).toContain(name);
  });
});

test.each([
  ['MAX_CONTENT_BYTES', 1_024, 4_194_304],
  ['MAX_CONTENT_LEVELS', 1, 1_000_000],
  ['MAX_PENDING_SAVES', 1, 1_000_000],
  ['MAX_FEED_CONSUMERS', 0, 10_000],
  ['MAX_REQUESTS_PER_CLIENT', 1, 100_000],
  ['RATE_LIMIT_PER_SECOND', 1, 1_000_000],
  ['PARTITIONS', 1, 256],
  ['INDEX_BUCKETS', 1, 65_536],
  ['ACK_TIMEOUT_MS', 50, 60_000],
  ['LOCK_WAIT_MS', 0, 60_000],
  ['REPLICA_GRACE_MS', 0, 3_600_000],
  ['SHUTDOWN_GRACE_MS', 100, 600_000],
])('%s can be from %i to %i', (name, min, max) => {
  const envWith = (value: number) => ({ ...SENTINELS, SAVE_DEADLINE_MS: '300000', [name]: `${value}` });
  for (const value of [min, max]) expect(load(envWith(value))).toHaveProperty(name, value);
  for (const value of [min - 1, max + 1]) expect(refusal(envWith(value))).toMatch(new RegExp(`^${name} must be`));
});

describe('contradictions', () => {
  test.each<[string, Env, ...string[]]>([
    ['a node and Sentinels', { ...STANDALONE, ...SENTINELS }, 'REDIS_URL', 'REDIS_SENTINELS'],
    ['a node and a cluster', { ...STANDALONE, REDIS_CLUSTER: 'a:6379' }, 'REDIS_URL', 'REDIS_CLUSTER'],
    [
      'one port for two',
      { ...SENTINELS, PORT: '9000', METRICS_PORT: '9001', STREAM_PORT: '9000' },
      'STREAM_PORT and PORT',
    ],
    ['neither', {}, 'REDIS_URL', 'REDIS_SENTINELS'],
    ['no replica with Sentinels', { ...SENTINELS, ACKS: '0' }, 'ACKS', 'REDIS_URL'],
    [
      'a deadline as long as one attempt',
      { ...SENTINELS, LOCK_WAIT_MS: '0', SAVE_DEADLINE_MS: '2000' },
      'SAVE_DEADLINE_MS',
    ],
    ['a deadline within the wait', { ...SENTINELS, LOCK_WAIT_MS: '12000' }, 'SAVE_DEADLINE_MS', 'LOCK_WAIT_MS'],
    ['one port for two', { ...SENTINELS, PORT: '9000', METRICS_PORT: '9000' }, 'METRICS_PORT and PORT'],
    ['one port for two', { ...SENTINELS, METRICS_PORT: '9000', STREAM_PORT: '9000' }, 'STREAM_PORT and METRICS_PORT'],
    ['two passwords', { REDIS_URL: 'redis://:hunter2@h', REDIS_PASSWORD: 'hunter2' }, 'REDIS_URL', 'REDIS_PASSWORD'],
    ['two users', { REDIS_URL: 'redis://a:hunter2@h', REDIS_USERNAME: 'b' }, 'REDIS_URL', 'REDIS_USERNAME'],
  ])('%s', (_name, env, ...names) => {
    const message = refusal(env);
    for (const name of names) expect(message).toContain(name);
  });

  test('one more millisecond is enough, and several ports can be chosen freely', () => {
    expect(load({ ...SENTINELS, LOCK_WAIT_MS: '0', SAVE_DEADLINE_MS: '2001' })).toBeDefined();
    expect(load({ ...SENTINELS, PORT: '0', METRICS_PORT: '0' })).toBeDefined();
  });
});

describe('secrets', () => {
  const files: Record<string, string> = { '/a': 'hunter2\n', '/crlf': ' hunter2 \r\n', '/url': 'redis://:hunter2@h\n' };
  const readFile = (path: string): string => {
    const text = files[path];
    if (text === undefined) throw Object.assign(new Error(`ENOENT: no such file, open '${path}'`), { code: 'ENOENT' });
    return text;
  };

  test('come from files, without the line end', () => {
    const env = { ...SENTINELS, REDIS_PASSWORD_FILE: '/a', SENTINEL_PASSWORD_FILE: '/crlf' };
    expect(load(env, readFile)).toMatchObject({ REDIS_PASSWORD: 'hunter2', SENTINEL_PASSWORD: ' hunter2 ' });
    expect(load({ REDIS_URL_FILE: '/url' }, readFile).REDIS_URL).toBe('redis://:hunter2@h');
  });

  test.each(SECRET_SETTINGS)('%s and its file are rejected together', (name) => {
    const message = refusal({ ...SENTINELS, [name]: 'hunter2', [`${name}_FILE`]: '/a' }, readFile);
    expect(message).toContain(`${name} and ${name}_FILE`);
  });

  test('a file that cannot be read is not called missing', () => {
    const message = refusal({ ...SENTINELS, REDIS_PASSWORD_FILE: '/a' }, () => {
      throw Object.assign(new Error('permission denied'), { code: 'EACCES' });
    });
    expect(message).toBe('REDIS_PASSWORD_FILE cannot be read: EACCES');
  });

  test('the CA from a file reaches the connections to Redis', () => {
    expect(accessOf(load({ ...SENTINELS, REDIS_TLS_CA_FILE: '/ca' }, () => CA)).tlsCa).toBe(CA);
  });

  test('a missing file is named, and its setting', () => {
    expect(refusal({ ...SENTINELS, REDIS_PASSWORD_FILE: '/none' }, readFile)).toBe(
      'REDIS_PASSWORD_FILE: there is no file /none; create or restore it',
    );
  });
});

test.each([
  ['REDIS_SENTINEL', 'REDIS_SENTINELS'],
  ['REDIS_PASSWORD_FLIE', 'REDIS_PASSWORD_FILE'],
  ['LOCK_WAIT', 'LOCK_WAIT_MS'],
  ['redis_password', 'REDIS_PASSWORD'],
  ['AUDITLOG', 'AUDIT_LOG'],
])('%s is rejected as misspelled', (name, meant) => {
  expect(refusal({ ...SENTINELS, [name]: 'hunter2' })).toBe(`${name} is not a setting; did you mean ${meant}?`);
});

test.each([
  ['is short', 'PUSHKEY'],
  ['is like a short setting', 'PUBLISHER'],
  ['differs in three letters', 'REDIS_URL_RO'],
])('a variable that %s can belong to another program: %s', (_why, name) => {
  expect(() => load({ ...SENTINELS, [name]: '1' })).not.toThrow();
});

describe('without API keys', () => {
  test.each(['127.1.2.3', '::1', 'localhost'])('%s is accepted', (HOST) => {
    expect(load({ ...SENTINELS, HOST }).HOST).toBe(HOST);
  });

  test.each(['0.0.0.0', '::', '10.0.0.1', '::ffff:10.0.0.1', 'api.internal', '127.0.0.1.example'])(
    '%s is rejected without AUTH=off or API keys',
    (HOST) => {
      expect(refusal({ ...SENTINELS, HOST })).toMatch(/set API_KEYS_FILE, or AUTH=off/);
      expect(load({ ...SENTINELS, HOST, AUTH: 'off' }).HOST).toBe(HOST);
      expect(load({ ...SENTINELS, HOST, API_KEYS_FILE: '/keys.json' }).HOST).toBe(HOST);
    },
  );

  test('behind a proxy or container port, PUBLISH decides', () => {
    expect(load({ ...SENTINELS, HOST: '0.0.0.0', PUBLISH: '127.0.0.1' }).PUBLISH).toBe('127.0.0.1');
    expect(refusal({ ...SENTINELS, HOST: '127.0.0.1', PUBLISH: '0.0.0.0' })).toMatch(/^PUBLISH \(0\.0\.0\.0\) can be/);
  });
});
