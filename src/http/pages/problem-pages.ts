// A page for each problem at the URL in its `type`, and their index.
import type { FastifyInstance } from 'fastify';
import { PROBLEMS, type ProblemCode, ProblemError } from '../response/problems.ts';
import type { FixedResponse } from '../response/responses.ts';
import { escaped, fixedPage, plainPage, tableWith } from './page.ts';

const STATUS_CODES = [200, 304];

const cachedPage = (title: string, content: string): FixedResponse =>
  fixedPage((root) => {
    const { html, headers } = plainPage(root, title, content);
    return { html, headers: { ...headers, 'cache-control': 'public, max-age=3600' } };
  });

export function problemPages(app: FastifyInstance): void {
  const codes = Object.keys(PROBLEMS) as ProblemCode[];
  app.get('/problems', { config: { statusCodes: STATUS_CODES } }, indexOf(codes));
  const pages = new Map<string, FixedResponse>(codes.map((code) => [code, pageOf(code)]));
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

function pageOf(code: ProblemCode): FixedResponse {
  const { status, title, advice } = PROBLEMS[code];
  return cachedPage(
    title,
    `<p class="muted"><code>${code}</code>, status ${status}</p>
<div class="card padded"><p>${escaped(advice).replaceAll(/`([^`]+)`/g, '<code>$1</code>')}</p></div>
<p><a href="/problems">All problems</a></p>`,
  );
}

function indexOf(codes: readonly ProblemCode[]): FixedResponse {
  const rows = codes.map((code) => {
    const { status, title } = PROBLEMS[code];
    return [status, `<a href="/problems/${code}"><code>${code}</code></a>`, title];
  });
  return cachedPage('Problems', tableWith('Problems', ['Status', 'Code', 'Meaning'], rows));
}
