// Which requests to a source cause a problem, and which end one.
import { createHmac, generateKeyPairSync } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RejectedQueue } from '../../../../src/features/rejected/rejected-queue.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore, CounterBatch } from '../../../../src/features/history/store.ts';
import { SourceHealth } from '../../../../src/features/sender-health/source-health.ts';
import { createMetrics } from '../../../../src/lib/observability/metrics.ts';
import { SourceWatch } from '../../../../src/features/sources/source-watch.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { NO_REJECTED } from '../../../support/no-rejected.ts';
import { NO_RETENTION } from '../../../support/no-setup.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp, MAX_CONTENT_BYTES, METRIC_LABELS } from '../../../support/test-app.ts';

const SECRET = 'a-secret-of-the-sender';
const KEY = generateKeyPairSync('ed25519').publicKey.export({ format: 'der', type: 'spki' }).subarray(-32);
const ENTRIES = {
  code: { verify: { scheme: 'github', secretFile: 'secret' } },
  chat: { verify: { scheme: 'slack', secretFile: 'secret' } },
  events: { verify: { scheme: 'discord', secretFile: 'key' } },
  commands: { verify: { scheme: 'discord-interactions', secretFile: 'key' } },
};
const sources = sourcesIn(JSON.stringify({ sources: ENTRIES }), {
  '/etc/secret': SECRET,
  '/etc/key': KEY.toString('hex'),
});
const signed = (secret: string, body: string) => ({
  'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
});

/** Each request comes a second after the last one, and its history is written at once. */
async function start() {
  let nowMs = Date.now();
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const written: CounterBatch['rejections'][number][] = [];
  const sourceWatch = new SourceWatch({ repeated() {}, accepted() {}, warn() {}, dateMs: () => nowMs });
  const store: HistoryStore = {
    ...NO_HISTORY,
    addCounters: async ({ rejections }) => void written.unshift(...rejections),
    rejectionsOf: async (list) => written.filter(({ source }) => source === list).map(({ rejection }) => rejection),
    read: async ({ name }) => ({ points: [], lastEventMs: sourceWatch.acceptedMs(name) || null }),
  };
  const history = { recorder: new Recorder(store, () => nowMs), store };
  const rejected = { queue: new RejectedQueue(NO_REJECTED, () => 1), store: NO_REJECTED };
  const service = await createTestApp({ sources, sourceWatch, history, rejected });
  onTestFinished(async () => service[Symbol.asyncDispose]());
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
  const health = new SourceHealth({
    history,
    rejected,
    metrics,
    publicUrl: null,
    maxContentBytes: MAX_CONTENT_BYTES,
    retention: NO_RETENTION,
  });
  const problems = () => health.problemsOf(sources.values());
  return {
    service,
    sourceWatch,
    written,
    problems,
    keep: vi.spyOn(rejected.queue, 'keep'),
    pass: (ms: number) => void (nowMs += ms),
    keys: async () => (await problems()).map(({ kind, name }) => `${kind} ${name}`),
    post: async (path: string, body = '{}', headers = {}) => {
      nowMs += 1_000;
      const { statusCode } = await service.post(body, headers, path.startsWith('/') ? path : `/v1/sources/${path}`);
      await history.recorder.flush();
      return statusCode;
    },
  };
}

test('a test event does not end the problem of a wrong secret, and a webhook of the sender does', async () => {
  const { post, keys } = await start();
  expect(await post('code', '{}', signed('another', '{}'))).toBe(401);
  expect(await post('/v1/setup/sources/code/test')).toBe(201);
  expect(await keys()).toEqual(['source-rejected code']);
  expect(await post('code', '{}', signed(SECRET, '{}'))).toBe(201);
  expect(await keys()).toEqual([]);
});

test('requests that an instance cannot serve are not invalid, and raise no doubt about a secret', async () => {
  const { post, service, sourceWatch } = await start();
  service.readiness.passiveBecause = 'this site is a standby';
  for (let n = 0; n < 5; n++) expect(await post('code', '{}', signed(SECRET, '{}'))).toBe(503);
  expect(await post('/v1/items', '{"content":1}')).toBe(503);
  expect(await post('/v1/items/batch', '{"items":[{"content":1}]}')).toBe(503);
  service.readiness.passiveBecause = null;
  const metrics = (await service.get('/metrics')).body;
  expect(metrics.match(/^.*outcome="invalid".* [1-9]\d*$/gm)).toBeNull();
  expect(metrics).toContain('source_deliveries_total{source="code",outcome="failed"} 5');
  expect(sourceWatch.problems).toEqual([]);
});

test('webhooks of a second endpoint that are rejected between accepted ones are a problem', async () => {
  const { post, problems, service } = await start();
  for (const body of ['[1]', '[2]', '[3]'])
    for (const secret of ['another', SECRET]) await post('code', body, signed(secret, body));
  expect(await problems()).toMatchObject([
    { kind: 'source-partly-rejected', text: expect.stringContaining('rejected at least 3 others (wrong signature)') },
  ]);
  expect((await service.get('/v1/sources/code/rejections')).body).not.toContain('acceptedBeforeMs');
});

test('what a clock noted while it was ahead neither hides a rejection nor keeps one open', async () => {
  const { post, keys, pass } = await start();
  pass(30 * 86_400_000);
  await post('code', '{}', signed(SECRET, '{}'));
  await post('chat', '{}', { 'x-slack-signature': 'v0=00', 'x-slack-request-timestamp': '1' });
  pass(-30 * 86_400_000);
  await post('code', '{}', signed('another', '{}'));
  expect(await keys()).toEqual(['source-rejected code']);
});

const FORGED = { 'x-signature-ed25519': '00'.repeat(64), 'x-signature-timestamp': '1' };

test.each([
  ['events', { version: 1, application_id: '1', type: 0 }, { version: 1, type: 1, event: { type: 'A' } }],
  ['commands', { id: '1', type: 1, token: 't' }, { id: '2', type: 2 }],
])(
  "Discord's handshake with a wrong signature gets 401 and is no problem, unlike an event: %s",
  async (name, ping, event) => {
    const { post, keys, keep, service } = await start();
    expect(await post(name, JSON.stringify(ping), FORGED)).toBe(401);
    expect([await keys(), keep.mock.calls]).toEqual([[], []]);
    expect((await service.get(`/v1/sources/${name}/checks`)).json()).toMatchObject({
      checks: [{ reason: 'signature-test', status: 401 }],
    });
    expect(await post(name, JSON.stringify(event), FORGED)).toBe(401);
    expect(await keys()).toEqual([`source-rejected ${name}`]);
  },
);

test('the handshake of another sender with a wrong signature shows a wrong secret', async () => {
  const { post, keys } = await start();
  const body = JSON.stringify({ type: 'url_verification', challenge: 'x', token: 't' });
  await post('chat', body, { 'x-slack-signature': 'v0=00', 'x-slack-request-timestamp': '1' });
  expect(await keys()).toEqual(['source-rejected chat']);
});

test('webhooks to a name that no source has are listed for a day, and a single unsigned request is not', async () => {
  const { post, keys, problems, pass } = await start();
  for (const name of ['scan', 'shpo', 'shpo', 'shpo/orders']) expect(await post(name)).toBe(404);
  await post('Code%20%3Cb%3E', '{}', signed(SECRET, '{}'));
  expect(await keys()).toEqual(['unknown-source Code??b?', 'unknown-source shpo']);
  expect((await problems())[1]?.summary).toBe(
    'No source is named shpo, but at least 3 webhooks were sent to it in the last day, and got 404.',
  );
  pass(86_400_000);
  expect(await keys()).toEqual([]);
});

test('a flood of names is noted only in part, and leaves room for a signed webhook', async () => {
  const { post, keys, written } = await start();
  for (let n = 0; n < 90; n++) await post(`scan-${Math.floor(n / 3)}`);
  await post('former', '{}', signed(SECRET, '{}'));
  expect(new Set(written.map(({ rejection }) => rejection.reason)).size).toBe(6);
  expect(await keys()).toMatchObject({ 0: 'unknown-source former', length: 5 });
});
