// Settings of Redis, nginx and ioredis that our guarantees need.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { loadConfig } from '../../../src/app/config.ts';
import * as limits from '../../../src/http/server/limits.ts';
import { commonOptions } from '../../../src/redis/connection/connection-options.ts';
import { renderNginxConfig } from '../../../stack/nginx-config.ts';
import { COLLECTOR_FLAGS, SMALL_FLAGS } from '../../../stack/root.ts';

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const NGINX = read('nginx.conf');

/** All values of a directive. */
const directives = (text: string, name: string) =>
  [...text.matchAll(new RegExp(`^ *${name} +(.*?);?$`, 'gm'))].map(([, value]) => value);

const msOf = (name: string) => directives(NGINX, name).map((value) => Number.parseFloat(value ?? '') * 1_000);

const bytesOf = (size: string | undefined) =>
  Number.parseInt(size ?? '', 10) * ({ k: 1_024, m: 1_048_576 }[size?.at(-1) ?? ''] ?? 1);

const [LARGE_WEBHOOK = ''] = /location @large_webhook \{[^}]*\}/.exec(NGINX) ?? [];
const REPORTS = /location = \/problem\/(?:refused-webhook|failed-request) \{[^}]*\}/g;
const ELSEWHERE = NGINX.replace(LARGE_WEBHOOK, '')
  .replaceAll(REPORTS, '')
  .replace(/location = \/stream-address \{[^}]*\}/, '');
const headerNamesIn = (text: string) => directives(text, 'proxy_set_header').map((header) => header?.split(' ')[0]);

describe('nginx', () => {
  test('overwrites the same headers for a webhook that is too large, whose location inherits none', () => {
    expect(headerNamesIn(LARGE_WEBHOOK)).toEqual(expect.arrayContaining(headerNamesIn(ELSEWHERE)));
  });

  test('passes no header of the client with a report, whose location overwrites none', () => {
    expect(directives(NGINX.match(REPORTS)?.join('\n') ?? '', 'proxy_pass_request_headers')).toEqual(['off', 'off']);
  });

  test('sends the same headers with a stream, and a Host that HTTP/2 accepts', () => {
    const ofStreams = directives(ELSEWHERE, 'grpc_set_header').filter(
      (header) => !/^(Proxy-Connection|Content-Length) /.test(header ?? ''),
    );
    expect(ofStreams.map((header) => header?.replace('$stream_host', '$upstream_host'))).toEqual(
      directives(ELSEWHERE, 'proxy_set_header').filter((header) => !/^(Connection|X-Last-Attempt) /.test(header ?? '')),
    );
    // One in a location would replace all inherited ones.
    expect(ELSEWHERE).not.toMatch(/^ {8,}(grpc|proxy)_set_header/m);
  });

  test('has no rewrite and no expression with captures, because of their memory bugs', () => {
    const lines = NGINX.split('\n').filter((line) => !/^ *#/.test(line));
    expect(lines.filter((line) => /\brewrite\b/.test(line))).toEqual([]);
    const expressions = lines.filter((line) => /(^|["\s])~/.test(line));
    expect(expressions).toHaveLength(28);
    expect(expressions.filter((line) => line.includes('('))).toEqual([]);
    // Otherwise nginx and the service would use different ids.
    const [, ids] = /^const REQUEST_ID = \/(.*)\/;$/m.exec(read('src/http/server/request/request-headers.ts')) ?? [];
    expect(expressions.join('\n')).toContain(`"~${ids}" $http_x_request_id;`);
  });

  test('has the limits of the service for headers and slow clients', () => {
    const [buffers = ''] = directives(NGINX, 'large_client_header_buffers');
    const [count, size] = buffers.split(' ');
    expect(Number(count) * bytesOf(size)).toBe(limits.MAX_HEADER_BYTES);
    expect(NGINX).toContain(`at most ${bytesOf(size)} bytes, all of them together ${limits.MAX_HEADER_BYTES}.`);
    expect(msOf('client_header_timeout')).toEqual([limits.HEADERS_TIMEOUT_MS]);
    // nginx limits pauses in a body, the service its total time.
    expect(Math.min(...msOf('client_body_timeout'))).toBeLessThan(limits.REQUEST_TIMEOUT_MS);
    // Instances keep idle connections longer, so that nginx never sends a request to one that closes.
    expect(Math.min(...msOf('keepalive_timeout'))).toBeLessThan(limits.KEEP_ALIVE_TIMEOUT_MS);
    const [, feedSeconds] = /location \/v1\/items\/feed \{[^}]*proxy_read_timeout (\d+)s/.exec(NGINX) ?? [];
    expect(1_000 * Number(feedSeconds)).toBeGreaterThan(2 * limits.ENDLESS_TIMES.heartbeatMs);
    // nginx keeps open only a small part of the connections that an instance accepts.
    const [keptOpen] = directives(NGINX, 'keepalive').map(Number);
    expect(limits.MAX_CONNECTIONS).toBeGreaterThan(keptOpen ?? Infinity);
  });

  test.each([
    ['the small deployment', true],
    ['all others', false],
  ])('has connections left when five sources are loud, in %s', (_, isSmall) => {
    const ports = { listen: 1, status: 2, operators: 3, instances: ['a:1'], streams: ['a:2'], metrics: ['a:3'] };
    const config = renderNginxConfig(NGINX, { ...ports, isSmall });
    const numberAfter = (name: string): number => Number(new RegExp(`${name}[ =](\\d+)`).exec(config)?.[1]);
    const [crowded = ''] = /\$is_crowded \{[^]*?default/.exec(config) ?? [];
    const patterns = [...crowded.matchAll(/"~(.*?)"/g)].map(([, pattern = '']) => new RegExp(pattern));
    const isCrowded = Array.from({ length: 40_000 }, (_none, open) => patterns.some((one) => one.test(`${open}`)));
    expect(isCrowded.indexOf(true)).toBe(isCrowded.lastIndexOf(false) + 1);
    const open = isCrowded.indexOf(true) + 5 * numberAfter('limit_conn crowding_urls') + numberAfter('max_conns');
    // nginx begins to close connections when only a sixteenth of them is free.
    const usable = (15 / 16) * numberAfter('worker_processes') * numberAfter('worker_connections');
    expect(2 * open).toBeLessThan(usable);
    expect(open).toBeLessThan(limits.MAX_CONNECTIONS);
  });

  test.each([
    ['proxy_read_timeout', 0],
    ['grpc_read_timeout', limits.STREAM_IDLE_MS],
    ['grpc_send_timeout', limits.STREAM_IDLE_MS],
  ])('waits longer than a save can take: %s', (name, idleMs) => {
    const { SAVE_DEADLINE_MS } = loadConfig({ REDIS_URL: 'redis://localhost' }, () => '');
    expect(Math.min(...msOf(name))).toBeGreaterThan(idleMs + SAVE_DEADLINE_MS);
  });
});

test('Node has the same flags everywhere', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: { start: string } };
  const flags = scripts.start.split(' ').filter((part) => part.startsWith('--'));
  expect(flags).toHaveLength(3);
  expect(read('Dockerfile')).toContain(`CMD ["node", ${flags.map((flag) => `"${flag}"`).join(', ')}, "src/main.ts"]`);
  expect(COLLECTOR_FLAGS).toEqual(flags);
  expect(read('ops/compose/shards-1-small.yml')).toContain(
    ['node', ...SMALL_FLAGS, 'src/small/main.ts'].join('\n      - '),
  );
  for (const program of ['archiver', 'keeper', 'push']) {
    for (const file of ['docker-compose.yml', `ops/kubernetes/templates/${program}.yaml`])
      expect(read(file).replaceAll(/\s|,(?=\s*\])/g, '')).toContain(`[node,${flags.join()},src/${program}/main.ts]`);
  }
});

test('the Redis client never repeats or queues commands', () => {
  expect(commonOptions('commit', 1_000)).toMatchObject({
    autoResendUnfulfilledCommands: false,
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    enableAutoPipelining: false,
    enableReadyCheck: true,
  });
});
