// The costliest requests to /v1/setup, and what a full configuration costs.
import { MAX_BODY_BYTES } from '../../../src/http/server/limits.ts';
import { SETUP_BODY } from '../../../src/http/routes/setup/setup-routes.ts';
import { MAX_STORED_LENGTH } from '../../../src/features/setup/entry-rules.ts';
import { MAX_SECRETS } from '../../../src/features/setup/next-secrets.ts';
import { MAX_SOURCES } from '../../../src/features/sources/source-schema.ts';
import { MAX_SUBSCRIPTIONS } from '../../../src/features/delivery/subscription-file.ts';
import { filled, once, times, type WorstInput } from '../input.ts';

const { maxBytes } = SETUP_BODY;
/** Leaves room for the values around them. */
const VALUES = SETUP_BODY.maxValues - 40;

const tried = (name: string, status: number, kind: string, body: string | object): WorstInput => ({
  name,
  status,
  prepare: () => ({
    method: 'PUT',
    path: `/v1/setup/${kind}/tried?dryRun=true`,
    body: typeof body === 'string' ? body : JSON.stringify(body),
    encoding: 'gzip',
  }),
});
const names = (prefix: string) => Object.fromEntries(times(VALUES, (n) => [prefix + n.toString(36), 0]));
const zeros = times(VALUES, () => 0);
const texts = (count: number) => times(count, (n) => `${n}`.padStart(60, 'a'));
const largestSource = (n: number) => ({
  verify: 'none',
  allow: times(1_000, (last) => `2001:db8:1234:5678:1234:5678:${n}:${last}/128`),
});
const largestSubscription = (n: number) => ({
  where: Object.fromEntries(times(10, (field) => [`/${n}/${field}`, texts(100)])),
});

/** Of each kind, so many of the largest entries nearly reach the limit of all together. */
const LARGE_ENTRIES = Math.floor(MAX_STORED_LENGTH / maxBytes / 2);

const fill = once(async (service) => {
  for (let n = 0; n < MAX_SOURCES; n++)
    await service.configure(
      'sources',
      `s${n}`,
      n < MAX_SOURCES - LARGE_ENTRIES ? { verify: 'none' } : largestSource(n),
    );
  for (let n = 0; n < MAX_SUBSCRIPTIONS; n++)
    await service.configure(
      'subscriptions',
      `s${n}`,
      n < MAX_SUBSCRIPTIONS - LARGE_ENTRIES ? {} : largestSubscription(n),
    );
});
const whenFull = (path: string, body?: (n: number) => object): WorstInput => ({
  name: `${body === undefined ? 'GET' : 'PUT'} ${path}, with the most and largest entries`,
  status: 200,
  storage: 'full configuration',
  async prepare(service) {
    await fill(service);
    return (n) => (body === undefined ? { path } : { method: 'PUT', path, body: JSON.stringify(body(n + 1)) });
  },
});
const READS = ['/v1/setup', '/v1/setup/history?limit=100', '/v1/setup/history?name=none', '/v1/sources'];
const OVERVIEWS = ['/v1/subscriptions', '/v1/status', '/v1/traffic', '/metrics', '/item'];

export const configuration: readonly WorstInput[] = [
  tried('a source, above the size', 413, 'sources', filled(MAX_BODY_BYTES, '', ' ', '{}')),
  tried('a source, above the nesting', 422, 'sources', filled(maxBytes, '', '[', '')),
  tried('a source, above the values', 422, 'sources', filled(maxBytes, '[', '0,', '0]')),
  tried('a source with syntax errors', 400, 'sources', filled(maxBytes, '[', '1\n', ']')),
  tried('a source with unknown fields', 422, 'sources', names('unknown')),
  tried('a source with wrong addresses', 422, 'sources', { allow: zeros }),
  tried('a source with wrong handshakes', 422, 'sources', { checks: times(VALUES / 2, () => ({ unknown: 0 })) }),
  tried('a source with the most addresses', 200, 'sources', largestSource(0)),
  tried('a filter with the most values', 200, 'subscriptions', largestSubscription(0)),
  tried('a filter with many fields', 200, 'subscriptions', { where: names('/') }),
  tried('a filter with wrong values', 422, 'subscriptions', { where: { '/a': times(VALUES / 2, () => ({})) } }),
  tried(
    'a deep body of a push',
    200,
    'subscriptions',
    `{"push":{"body":${'['.repeat(30)}${zeros.join()}${']'.repeat(30)}}}`,
  ),
  tried('a body of a push with many braces', 422, 'subscriptions', filled(maxBytes, '{"push":{"body":"', '{', '"}}')),
  {
    name: 'the most secrets',
    status: 200,
    async prepare(service) {
      await service.configure('sources', 'graph', { verify: { scheme: 'microsoft-graph' } });
      const body = JSON.stringify({ secrets: texts(MAX_SECRETS) });
      return { method: 'PUT', path: '/v1/setup/sources/graph/secrets?dryRun=true', body };
    },
  },
  ...[...READS, ...OVERVIEWS].map((path) => whenFull(path)),
  whenFull('/v1/setup/sources/s0', largestSource),
  whenFull('/v1/setup/subscriptions/s0', largestSubscription),
];
