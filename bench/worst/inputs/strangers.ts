// The costliest requests without valid credentials, except webhooks.
import { MAX_BODY_BYTES, MAX_HEADER_BYTES, MAX_HEADERS, MAX_PAGE_SLASHES } from '../../../src/http/server/limits.ts';
import { filled, times, type WorstInput, type WorstRequest } from '../input.ts';

/** Leaves room for the usual headers. */
const LENGTH = MAX_HEADER_BYTES - 500;

const stranger = (name: string, status: number, request: WorstRequest): WorstInput => ({
  name,
  status,
  isStranger: true,
  prepare: () => request,
});
const withHeader = (name: string, start: string, unit: string, end: string, path = '/manual'): WorstRequest => ({
  path,
  headers: { [name]: filled(LENGTH, start, unit, end) },
});
const withHeaders = (count: number): WorstRequest => ({
  path: '/livez',
  headers: Object.fromEntries(times(count, (n) => [`x-${n}`, 'a'])),
});
const large = { body: filled(MAX_BODY_BYTES, '', '[', ''), encoding: 'gzip' } as const;

const PAGES = ['/', '/docs', '/docs/swagger-ui-bundle.js', '/openapi.json', '/manual/runbook', '/manual/search.json'];

export const strangers: readonly WorstInput[] = [
  ...[...PAGES, '/problems', '/readyz'].map((path) => stranger(`GET ${path}`, 200, { path })),
  stranger('a page, below the slashes of a path', 200, { path: 'manual/runbook'.padStart(13 + MAX_PAGE_SLASHES, '/') }),
  stranger('a page, above the slashes of a path', 414, { path: filled(LENGTH, '', '/', 'manual') }),
  stranger('an unknown route, below the size of a URL', 404, { path: filled(LENGTH, '', '/a', '') }),
  stranger('an unknown route, with escapes', 404, { path: filled(LENGTH, '/', '%25', '') }),
  stranger('an unknown route, with a large body', 404, { path: '/nothing', ...large }),
  stranger('a wrong method, with a large body', 405, { path: '/livez', ...large }),
  stranger('a query with many names', 200, { path: `/livez?${times(7_000, (n) => n.toString(36)).join('&')}` }),
  stranger('a query with wrong escapes', 200, { path: filled(LENGTH, '/livez?', '%=%&', '') }),
  stranger('above the size of a URL', 431, { path: filled(2 * MAX_HEADER_BYTES, '', '/a', '') }),
  stranger('below the number of headers', 200, withHeaders(MAX_HEADERS - 2)),
  stranger('above the number of headers', 431, withHeaders(MAX_HEADERS)),
  stranger('X-Forwarded-For, below the size of headers', 200, withHeader('x-forwarded-for', '', '::1,', '::1')),
  stranger('If-None-Match, below the size of headers', 200, withHeader('if-none-match', '', ',', '')),
  stranger('Content-Type, below the size of headers', 200, withHeader('content-type', '', ';,', '')),
  stranger('Host, below the size of headers', 400, withHeader('host', '', 'a.', 'com', '/metrics')),
  stranger(
    'a wrong API key, below the size of headers',
    401,
    withHeader('authorization', 'Bearer', ' ', 'a b', '/v1/items'),
  ),
  stranger('a wrong API key, with a large body', 401, { path: '/v1/subscriptions/a/settle', ...large }),
];
