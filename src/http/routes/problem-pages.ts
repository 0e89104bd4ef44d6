// HTML pages: the front page, a page for each problem at the URL in its `type`, and their index.
import type { FastifyInstance } from 'fastify';
import { PROBLEMS, type ProblemCode, ProblemError } from '../response/problems.ts';
import { type FixedResponse, fixedResponse, HTML } from '../response/responses.ts';

/** For pages without scripts. */
const PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'none'",
  'cache-control': 'public, max-age=3600',
};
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
  const text = `<p><code>${code}</code>, status ${status}</p>\n<p>${advice}</p>\n<p><a href="/problems">All problems</a></p>`;
  return pageWith(title, text);
}

function indexOf(codes: readonly ProblemCode[]): string {
  const rows = codes.map((code) => {
    const { status, title } = PROBLEMS[code];
    return `<tr><td>${status}<td><a href="/problems/${code}"><code>${code}</code></a><td>${title}`;
  });
  return pageWith('Problems', `<table>\n${rows.join('\n')}\n</table>`);
}

/** A page without scripts. `content` is HTML. */
export function pageWith(title: string, content: string): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<link rel="icon" href="data:,">
<style>body { font: 1.1rem/1.5 system-ui, sans-serif; max-width: 40rem; margin: 3rem auto; padding: 0 1rem } td { padding-right: 1rem }</style>
<h1>${title}</h1>
${content}
</html>
`;
}

/** Registers GET /, with links to the other pages, if they are on this port. */
export function frontPage(
  app: FastifyInstance,
  { hasStatus, hasItems }: { readonly hasStatus: boolean; readonly hasItems: boolean },
): void {
  const links = [
    ...(hasStatus ? ['<a href="/status">Status</a>: rates, memory, instances and Redis nodes'] : []),
    ...(hasItems ? ['<a href="/item">Subscriptions and items</a>: what is delivered, and what became of an item'] : []),
    '<a href="/docs">API</a>: every request, with examples to try',
    '<a href="/openapi.json">OpenAPI document</a>: the same for programs',
    '<a href="/problems">Errors</a>: what they mean and what to do',
  ];
  const page = pageWith('Item integration', `<ul>\n${links.map((link) => `<li>${link}`).join('\n')}\n</ul>`);
  app.get('/', { config: { statusCodes: [200, 304, 429] } }, fixedResponse(HTML, page, PAGE_HEADERS));
}
