// What all pages share: the design, the bar at the top, and the content security policy. Each page holds its own style and
// script, so it never gets those of another version while instances are updated.
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import type { FastifyReply } from 'fastify';
import { MAX_PAGE_SLASHES } from '../../server/limits.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { type FixedResponse, fixedResponse, HTML, strongEtag } from '../../server/response/responses.ts';

const DESIGN = readFileSync(new URL('design.css', import.meta.url), 'utf8');
const ICON = /url\("(data:image[^"]+)"\)/.exec(DESIGN)?.[1] ?? 'data:,';

const SECTIONS = {
  Events: '/console/events',
  Subscriptions: '/console/subscriptions',
  Sources: '/console/sources',
  Overview: '/console/overview',
  API: '/docs',
  Manual: '/manual',
};

const BUILT = new URL('../../../../console/dist/', import.meta.url);

/** A file that console/build.mjs has written, or null. */
export const builtFile = (name: string): Buffer | null =>
  existsSync(new URL(name, BUILT)) ? readFileSync(new URL(name, BUILT)) : null;

/** `root` leads from a page to the root of the service, and ends with a slash. A proxy can put the service below a path. */
export const designAt = (root: string): string => DESIGN.replaceAll("url('/", `url('${root}`);

/** Lets the links in our own HTML begin at `root`. It changes no escaped text, which has no quotes. */
export const linkedAt = (root: string, html: string): string => html.replaceAll(/(?<= (?:href|src|action)=")\//g, root);

export type Page = { readonly html: string; readonly headers: Readonly<Record<string, string>> };

/** The relative path from this URL to the root of the service. `depth` counts the segments of the URL's path. */
function rootFor(url: string): { readonly root: string; readonly depth: number } {
  const [, ...segments] = url.split('?', 1)[0]?.split('/') ?? [];
  // Each one makes every link of the page longer.
  if (segments.length > MAX_PAGE_SLASHES)
    throw new ProblemError('uri-too-long', `the path of a page can have at most ${MAX_PAGE_SLASHES} slashes`);
  return { root: '../'.repeat(Math.max(segments.length - 1, 0)) || './', depth: segments.filter(Boolean).length };
}

/** A page whose links are relative, so that it works below any path without a setting. */
export function fixedPage(pageAt: (root: string, depth: number) => Page): FixedResponse {
  let etag: string | undefined;
  /** Nearly all requests want the same form. */
  let last: { readonly form: string; readonly response: FixedResponse } | undefined;
  return (request, reply) => {
    const { root, depth } = rootFor(request.url);
    if (last?.form !== root + depth) {
      // Each URL has only one form of the page.
      etag ??= strongEtag(pageAt('/', 0).html);
      const { html, headers } = pageAt(root, depth);
      last = { form: root + depth, response: fixedResponse(HTML, Buffer.from(html), headers, etag) };
    }
    return last.response(request, reply);
  };
}

/** Allows exactly this text in a `style` or `script` element. */
export const hashSource = (text: string): string => `'sha256-${hash('sha256', text, 'base64')}'`;

/** Everything is forbidden that `allowed` does not name, except our fonts and images. */
export function pageHeaders(allowed: Readonly<Record<string, string>>): Record<string, string> {
  const policy = {
    'default-src': "'none'",
    'img-src': "'self' data:",
    'font-src': "'self'",
    'base-uri': "'none'",
    'form-action': "'none'",
    ...allowed,
    'frame-ancestors': "'none'",
  };
  return {
    'content-security-policy': Object.entries(policy)
      .map((directive) => directive.join(' '))
      .join('; '),
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
  };
}

/** For a page that holds this script, if any, and this style. */
export const scriptedHeaders = (script: string | undefined, style: string): Record<string, string> =>
  pageHeaders({
    'script-src': script === undefined ? "'none'" : hashSource(script),
    'style-src': hashSource(style),
    'connect-src': "'self'",
    // The browser then refuses to take any text as HTML.
    'require-trusted-types-for': "'script'",
    'trusted-types': "'none'",
  });

/** A whole document. All arguments are HTML. */
export function documentWith(title: string, head: string, body: string): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title} · Item integration</title>
<link rel="icon" href="${ICON}">
${head}
<body>
${body}
</html>
`;
}

/** `end` is HTML. */
export function bar(current?: keyof typeof SECTIONS, end = ''): string {
  const links = Object.entries(SECTIONS).map(
    ([name, path]) => `<a href="${path}"${name === current ? ' aria-current="page"' : ''}>${name}</a>`,
  );
  return `<header class="bar"><div class="bar-inner"><a class="brand" href="/">Item integration</a>
<nav class="sections" aria-label="Sections">${links.join('')}</nav>${end}</div></header>`;
}

/** A page without scripts. Title and content are HTML. */
export function plainPage(root: string, title: string, content: string, policy = {}): Page {
  const design = designAt(root);
  const body = linkedAt(root, `${bar()}\n<main class="page">\n<h1>${title}</h1>\n${content}\n</main>`);
  return {
    html: documentWith(title, `<style>${design}</style>`, body),
    headers: pageHeaders({ 'style-src': hashSource(design), ...policy }),
  };
}

/** People open these URLs in a browser, which would show them the JSON of a problem. `text` is HTML. */
export function sendNoSuchPage(reply: FastifyReply, text: string): FastifyReply {
  const content = `<div class="card padded"><p>${text}</p></div>`;
  const { html, headers } = plainPage(rootFor(reply.request.url).root, 'No such page', content);
  return reply.code(404).type(HTML).headers(headers).send(html);
}

/** A table in a card. Cells are HTML. */
export function tableWith(label: string, titles: readonly string[], rows: readonly (readonly unknown[])[]): string {
  return `<div class="card scrolls" role="region" aria-label="${label}" tabindex="0"><table>
<thead><tr><th>${titles.join('<th>')}
<tbody>
${rows.map((cells) => `<tr><td>${cells.join('<td>')}`).join('\n')}
</table></div>`;
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
export const escaped = (text: string): string => text.replaceAll(/[&<>"]/g, (char) => ENTITIES[char] ?? char);
