// The console at / and below /console, and the fonts of all pages.
import { existsSync, readFileSync } from 'node:fs';
import type { FastifyInstance } from 'fastify';
import { type FixedResponse, fixedResponse } from '../response/responses.ts';
import { bar, designAt, documentWith, fixedPage, hashSource, linkedAt, pageHeaders } from './page.ts';

const BUILT = new URL('../../../console/dist/', import.meta.url);
const FONTS = ['text.woff2', 'code.woff2'];

const built = (name: string): Buffer | null =>
  existsSync(new URL(name, BUILT)) ? readFileSync(new URL(name, BUILT)) : null;

const LINKS = `<ul>
<li><a href="/item">Subscriptions and items</a>: what is delivered, and what became of an item
<li><a href="/docs">API</a>: every request, with examples to try
<li><a href="/openapi.json">OpenAPI document</a>: the same for programs
<li><a href="/problems">Errors</a>: what they mean and what to do
</ul>`;

const notice = (root: string, text: string): string =>
  linkedAt(
    root,
    `${bar()}<main class="page"><h1>Console</h1><div class="card padded"><p>${text}</p>${LINKS}</div></main>`,
  );

/** `status` is the overview alone, for the port of operators, which has no API. */
export function consolePage(mode: 'console' | 'status'): FixedResponse {
  const script = built('console.js')?.toString();
  const scriptSource = script === undefined ? "'none'" : hashSource(script);
  const css = built('console.css')?.toString() ?? '';
  return fixedPage((root, depth) => {
    const style = designAt(root) + css;
    const body =
      script === undefined
        ? notice(root, 'The console is not built. Run <code>npm install</code>, and start the service again.')
        : `<noscript>${notice(root, 'The console needs JavaScript. These pages do not:')}</noscript>
<div id="app" data-mode="${mode}" data-depth="${depth}"></div>
<script type="module">${script}</script>`;
    const headers = pageHeaders({
      'script-src': scriptSource,
      'style-src': hashSource(style),
      'connect-src': "'self'",
      // The browser then refuses to take any text as HTML.
      'require-trusted-types-for': "'script'",
      'trusted-types': "'none'",
    });
    return { html: documentWith(mode === 'status' ? 'Status' : 'Console', `<style>${style}</style>`, body), headers };
  });
}

/** The page holds no data, so it needs no API key. Its script chooses the view from the address. */
export function consoleRoutes(app: FastifyInstance): void {
  const page = consolePage('console');
  for (const url of ['/', '/console', '/console/:section', '/console/:section/:name'])
    app.get(url, { config: { statusCodes: [200, 304, 429] } }, page);
}

/** Without them, pages use the fonts of the system. */
export function fontRoutes(app: FastifyInstance): void {
  for (const name of FONTS) {
    const font = built(name);
    if (font === null) continue;
    const response = fixedResponse('font/woff2', font, { 'cache-control': 'public, max-age=86400' });
    app.get(`/assets/${name}`, { config: { isProbe: true } }, response);
  }
}
