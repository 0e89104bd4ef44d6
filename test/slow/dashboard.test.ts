// The queries of the manual in a real Prometheus, after known traffic, and while one instance hangs.
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { dockerAnswers } from '../support/compose.ts';
import { atEnd, opened, spawnForTest } from '../support/ending.ts';
import { openStack } from '../support/open-stack.ts';
import { startEndpoint } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const queriesIn = (page: string): string[] => /^```promql\n([^]*?)\n```$/m.exec(read(page))?.[1]?.split('\n\n') ?? [];
const DASHBOARD = queriesIn('docs/monitoring.md');
const [CONFIGURATION = ''] = /^scrape_configs:[^`]*/m.exec(read('docs/monitoring.md')) ?? [];
const [IMAGE = ''] = /(?<=image: )prom\/prometheus:\S+/.exec(read('docker-compose.yml')) ?? [];
const TOKEN = 'the-token-of-the-shop';

const hasDocker = dockerAnswers();
const canRun = hasDocker || spawnSync('prometheus', ['--version']).status === 0;

type Answer = { readonly data: { readonly result: { metric: Record<string, string>; value: [number, string] }[] } };

/** Returns a function that runs a query, and returns each value by the values of its labels. */
async function startPrometheus(target: string) {
  const folder = temporaryFolder('prometheus');
  chmodSync(folder, 0o755);
  writeFileSync(join(folder, 'prometheus.yml'), CONFIGURATION.replace('127.0.0.1:8082', target), { mode: 0o644 });
  const address = `127.0.0.1:${await (await opened(Ports.reserve())).get('prometheus')}`;
  const flags = [`--config.file=${folder}/prometheus.yml`, `--web.listen-address=${address}`];
  if (hasDocker) {
    const options = ['--detach', '--network=host', `--name=${basename(folder)}`, `--volume=${folder}:${folder}:ro`];
    atEnd(() => spawnSync('docker', ['rm', '--force', '--volumes', basename(folder)]));
    execFileSync('docker', ['run', ...options, IMAGE, ...flags, '--storage.tsdb.path=/prometheus']);
  } else spawnForTest('prometheus', [...flags, `--storage.tsdb.path=${folder}/data`], { stdio: 'ignore' });
  const ask = async (query: string, time = ''): Promise<Record<string, number>> => {
    const response = await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query, time }).toString()}`);
    const { result } = ((await response.json()) as Answer).data;
    return Object.fromEntries(result.map(({ metric, value }) => [Object.values(metric).join(' '), Number(value[1])]));
  };
  // At the time of the last scrape, rate() has nothing to extrapolate.
  return async (query = '') => ask(query, String((await ask('max(timestamp(up))'))['']));
}

/** Three clients, a source, and pushes of that source. `steady` and `slow` get their responses after 1.1 and 5 s. */
async function startService() {
  const cwd = temporaryFolder('dashboard');
  mkdirSync(join(cwd, 'keys'));
  const write = (name: string, text: string): string => {
    writeFileSync(join(cwd, 'keys', name), text);
    return join(cwd, 'keys', name);
  };
  const create = [join(ROOT, 'src/operator/keys/main.ts'), 'create', '--client'];
  const keyOf = (client: string) => String(execFileSync(process.execPath, [...create, client], { cwd })).split('\n')[0];
  const keys = { crm: keyOf('crm'), billing: keyOf('billing'), nightly: keyOf('nightly') };
  const endpoint = await startEndpoint((response, { url, body }) => {
    if (url.endsWith('picky')) response.writeHead(body.includes('order 1') ? 422 : 200).end();
    else setTimeout(() => response.end(), url.endsWith('slow') ? 5_000 : 1_100);
  });
  atEnd(endpoint[Symbol.dispose]);
  const pull = { sources: ['shop'], from: 'beginning', retryAfter: ['1h'] };
  const push = (name: string, timeoutSeconds: number) => ({
    ...pull,
    push: { url: `${endpoint.url}/${name}`, secretFile: `${name}.secret`, allow: ['127.0.0.1'], timeoutSeconds },
  });
  for (const name of ['picky', 'steady', 'slow'])
    write(`${name}.secret`, `whsec_${randomBytes(32).toString('base64')}`);
  write('shop.secret', TOKEN);
  const sources = { shop: { verify: { scheme: 'token', in: 'header:x-token', secretFile: 'shop.secret' } } };
  const subscriptions = {
    idle: { from: 'beginning' },
    picky: push('picky', 15),
    steady: push('steady', 3),
    slow: push('slow', 7),
  };
  const env = {
    API_KEYS_FILE: join(cwd, 'keys/api-keys.json'),
    SOURCES_FILE: write('sources.json', JSON.stringify({ sources })),
    SUBSCRIPTIONS_FILE: write('subscriptions.json', JSON.stringify({ subscriptions })),
  };
  return { keys, stack: await openStack({ metricsPorts: true, push: true, archivers: 1, env }) };
}

/** Each check is two queries, so not as often as usual. */
// oxlint-disable-next-line vitest/require-awaited-expect-poll -- Its callers await it.
const poll = <T>(value: () => Promise<T>) => expect.poll(value, { interval: 500 });

const between = (least: number, most: number): unknown =>
  expect.toSatisfy((value: number) => value > least && value <= most);

test.skipIf(!canRun)('the queries show what has happened (needs Docker or prometheus)', async () => {
  expect(DASHBOARD).toHaveLength(10);
  const [processes, items, clients, webhooks, latency, errors, backlog, failedPushes, handlers, stalls] = DASHBOARD;
  const { keys, stack } = await startService();
  const valuesOf = await startPrometheus(new URL(stack.nginx.operatorsUrl).host);
  /** Without zeros. By default it turns a rate over five minutes into a count. */
  const countsOf = (query = '', factor = 300) => valuesOf(`round(${factor} * (${query}\n)) > 0`);
  const ALL = { archiver: 1, items: 2, keeper: 1, push: 1 };
  await poll(() => valuesOf(processes)).toEqual(ALL);

  let longestSeconds = 0;
  const post = async (path: string, body: object, headers: Record<string, string>): Promise<number> => {
    const startedMs = performance.now();
    const init = { headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(body) };
    const { status } = await fetch(stack.url + path, { method: 'POST', ...init });
    longestSeconds = Math.max(longestSeconds, (performance.now() - startedMs) / 1_000);
    return status;
  };
  const save = (client: keyof typeof keys, body: object) =>
    post('/v1/items', body, { authorization: `Bearer ${keys[client]}` });
  for (const content of ['a', 'b', 'c', 'd', 'e', 'a', 'b']) await save('crm', { content });
  for (const text of ['f', 'g', 'h']) await save('billing', { text });
  await save('nightly', { content: 'i' });
  for (const n of [1, 2, 3, 4, 4]) await post('/v1/sources/shop', { is: `order ${n}` }, { 'x-token': TOKEN });
  await post('/v1/sources/shop', {}, { 'x-token': 'wrong' });

  await poll(() => valuesOf('sum(push_attempts_total)')).toEqual({ '': 12 });
  await poll(() => countsOf(backlog, 1)).toEqual({ 'unread idle': 10, 'waiting picky': 1 });
  expect.soft(await countsOf(items)).toEqual({ saved: 10, duplicate: 3, invalid: 4 });
  expect.soft(await countsOf(clients)).toEqual({
    'crm saved': 5,
    'crm duplicate': 2,
    'billing invalid': 3,
    'nightly saved': 1,
  });
  expect.soft(await countsOf(webhooks)).toEqual({ 'saved shop': 4, 'duplicate shop': 1, 'invalid shop': 1 });
  // The bounds of a bucket differ by up to this factor.
  const asMeasured = between(0.001, 2.5 * longestSeconds);
  expect.soft(await valuesOf(latency)).toEqual({ '/v1/items': asMeasured, '/v1/sources/:source': asMeasured });
  expect.soft(await valuesOf(errors)).toEqual({});
  expect.soft(await valuesOf(failedPushes)).toEqual({ picky: expect.closeTo(0.25), steady: 0, slow: 0 });
  const p95 = { picky: between(0, 1), steady: between(1, 2), slow: between(4.9, 7.5) };
  expect.soft(await valuesOf(handlers)).toEqual(p95);
  expect
    .soft(await Promise.all(queriesIn('docs/push.md').map((query) => valuesOf(query))))
    .toEqual([p95, { slow: 1 }, { picky: expect.closeTo(0.25) }]);

  // Each in turn, because one of them collects the metrics.
  const scrapes = async () => (await valuesOf('sum(count_over_time(scrape_samples_scraped[1h]))'))[''] ?? 0;
  const afterScrapes = async (count: number) => {
    const before = await scrapes();
    await poll(scrapes).toBeGreaterThanOrEqual(before + count);
  };
  for (const instance of stack.instances) {
    const name = `127.0.0.1:${instance.metricsPort}`;
    await afterScrapes(1);
    instance.pause();
    await afterScrapes(2);
    expect.soft(await valuesOf('sum by (instance) (up == 0)')).toEqual({ [name]: 0 });
    expect.soft(await valuesOf(processes)).toEqual({ ...ALL, items: 1 });
    instance.resume();
    await poll(() => valuesOf(stalls)).toMatchObject({ [`${name} items`]: between(9, 30) });
  }
  expect.soft(await valuesOf('min(min_over_time(scrape_samples_scraped[1h])) > bool 0')).toEqual({ '': 1 });

  await Promise.all(stack.redis.nodes.map((node) => node.kill()));
  expect.soft(await save('crm', { content: 'j' })).toBe(503);
  await poll(() => countsOf(errors)).toEqual({ '/v1/items 503': 1 });
});
