// A page for each problem at the URL in its `type`, and their index.
import type { FastifyInstance } from 'fastify';
import { PROBLEMS, type ProblemCode, ProblemError } from '../response/problems.ts';
import { type FixedResponse, fixedResponse, HTML } from '../response/responses.ts';
import { escaped, pageHeaders, PLAIN_PAGE_POLICY, plainPage, tableWith } from './page.ts';

const PAGE_HEADERS = { ...pageHeaders(PLAIN_PAGE_POLICY), 'cache-control': 'public, max-age=3600' };
const STATUS_CODES = [200, 304];

export function problemPages(app: FastifyInstance): void {
  const codes = Object.keys(PROBLEMS) as ProblemCode[];
  app.get('/problems', { config: { statusCodes: STATUS_CODES } }, fixedResponse(HTML, indexOf(codes), PAGE_HEADERS));
  const pages = new Map<string, FixedResponse>(
    codes.map((code) => [code, fixedResponse(HTML, pageOf(code), PAGE_HEADERS)]),
  );
  app.get<{ Params: { slug: string } }>(
    '/problems/:slug',
    { config: { statusCodes: [...STATUS_CODES, 404, 429] } },
    (request, reply) => {
      const answer = pages.get(request.params.slug);
      if (answer === undefined) throw new ProblemError('not-found', 'no problem has this name');
      return answer(request, reply);
    },
  );
}

function pageOf(code: ProblemCode): string {
  const { status, title, advice } = PROBLEMS[code];
  return plainPage(
    title,
    `<p class="muted"><code>${code}</code>, status ${status}</p>
<div class="card padded"><p>${escaped(advice).replaceAll(/`([^`]+)`/g, '<code>$1</code>')}</p></div>
<p><a href="/problems">All problems</a></p>`,
  );
}

function indexOf(codes: readonly ProblemCode[]): string {
  const rows = codes.map((code) => {
    const { status, title } = PROBLEMS[code];
    return [status, `<a href="/problems/${code}"><code>${code}</code></a>`, title];
  });
  return plainPage('Problems', tableWith('Problems', ['Status', 'Code', 'Meaning'], rows));
}
