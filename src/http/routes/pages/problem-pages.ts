// A page for each problem at the URL in its `type`, and their index.
import type { FastifyInstance } from 'fastify';
import { manualPath } from '../../../features/status/manual-links.ts';
import { PROBLEMS, type ProblemCode, ProblemError } from '../../server/response/problems.ts';
import type { FixedResponse } from '../../server/response/responses.ts';
import { escaped, fixedPage, plainPage, sendNoSuchPage, tableWith } from './page.ts';

const RETRY = 'docs/api.md#retry-safely';
const ERROR = 'docs/runbook.md#something-is-wrong';
const NOT_FOUND = 'No problem has this name. <a href="/problems">See all problems</a>.';

/** Where the manual says more. For the other problems, that is the page about the API. */
const SECTIONS: Readonly<Partial<Record<ProblemCode, string>>> = {
  unauthorized: 'docs/api.md#api-keys',
  forbidden: 'docs/api.md#api-keys',
  'item-not-found': 'docs/api.md#read-items',
  'request-timeout': RETRY,
  'duplicate-item': 'docs/guarantees.md#what-makes-two-items-the-same',
  'save-in-progress': RETRY,
  'subscription-in-use': 'docs/subscriptions.md#create-a-subscription',
  'read-only-entry': 'docs/setup.md#move-between-files-and-redis',
  'setup-key-missing': 'docs/setup.md#the-encryption-key',
  'cannot-sign': 'docs/setup.md#send-a-test-event',
  'content-expired': 'docs/reference/settings.md#saving-items',
  'cursor-expired': 'docs/api.md#the-feed',
  'precondition-failed': 'docs/setup.md#use-the-api',
  'payload-too-large': 'docs/api.md#save-many-items',
  'idempotency-key-reused': RETRY,
  'rate-limited': 'docs/reference/settings.md#rate-limits-metrics-and-audit-log',
  'internal-error': ERROR,
  'bad-gateway': 'docs/runbook.md#noinstance',
  'store-unavailable': RETRY,
  'not-replicated': RETRY,
  overloaded: 'docs/scaling.md#add-instances',
  draining: RETRY,
  'secrets-locked': 'docs/setup.md#the-encryption-key',
  'not-ready': ERROR,
  'gateway-timeout': RETRY,
  'storage-full': 'docs/runbook.md#redis-is-full',
};

const cachedPage = (title: string, content: string): FixedResponse =>
  fixedPage((root) => {
    const { html, headers } = plainPage(root, title, content);
    return { html, headers: { ...headers, 'cache-control': 'public, max-age=3600' } };
  });

export function problemPages(app: FastifyInstance): void {
  const codes = Object.keys(PROBLEMS) as ProblemCode[];
  app.get('/problems', indexOf(codes));
  const pages = new Map<string, FixedResponse>(codes.map((code) => [code, pageOf(code)]));
  app.get<{ Params: { slug: string } }>('/problems/:slug', (request, reply) => {
    const answer = pages.get(request.params.slug);
    if (answer !== undefined) return answer(request, reply);
    // Programs get the problem that the OpenAPI document names.
    if (request.headers.accept?.includes('text/html') === true) return sendNoSuchPage(reply, NOT_FOUND);
    throw new ProblemError('not-found', 'no problem has this name');
  });
}

function pageOf(code: ProblemCode): FixedResponse {
  const { status, title, advice } = PROBLEMS[code];
  return cachedPage(
    title,
    `<p class="muted"><code>${code}</code>, status ${status}</p>
<div class="card padded"><p>${escaped(advice).replaceAll(/`([^`]+)`/g, '<code>$1</code>')}</p></div>
<p><a href="${manualPath(SECTIONS[code] ?? 'docs/api.md')}">More in the manual</a> · <a href="/problems">All problems</a></p>`,
  );
}

function indexOf(codes: readonly ProblemCode[]): FixedResponse {
  const rows = codes.map((code) => {
    const { status, title } = PROBLEMS[code];
    return [status, `<a href="/problems/${code}"><code>${code}</code></a>`, title];
  });
  return cachedPage('Problems', tableWith('Problems', ['Status', 'Code', 'Meaning'], rows));
}
