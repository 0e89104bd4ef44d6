// The console at / and below /console, and the fonts of all pages.
import type { FastifyInstance } from 'fastify';
import { type FixedResponse, fixedResponse } from '../../server/response/responses.ts';
import { bar, builtFile, designAt, documentWith, fixedPage, linkedAt, scriptedHeaders } from './page.ts';

const FONTS = ['text.woff2', 'code.woff2'];

const LINKS = `<ul>
<li><a href="/item">Subscriptions and items</a>: what is delivered, and what became of an item
<li><a href="/manual">Manual</a>: how to install, use and operate the service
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
  const script = builtFile('console.js')?.toString();
  const css = builtFile('console.css')?.toString() ?? '';
  return fixedPage((root, depth) => {
    const style = designAt(root) + css;
    const body =
      script === undefined
        ? notice(root, 'The console is not built. Run <code>npm install</code>, and start the service again.')
        : `<noscript>${notice(root, 'The console needs JavaScript. These pages do not:')}</noscript>
<div id="app" data-mode="${mode}" data-depth="${depth}"></div>
<script type="module">${script}</script>`;
    const headers = scriptedHeaders(script, style);
    return { html: documentWith(mode === 'status' ? 'Status' : 'Console', `<style>${style}</style>`, body), headers };
  });
}

/** The page holds no data, so it needs no API key. Its script chooses the view from the address. */
export function consoleRoutes(app: FastifyInstance): void {
  const page = consolePage('console');
  for (const url of ['/', '/console', '/console/:section', '/console/:section/:name']) app.get(url, page);
}

/** Without them, pages use the fonts of the system. */
export function fontRoutes(app: FastifyInstance): void {
  for (const name of FONTS) {
    const font = builtFile(name);
    if (font === null) continue;
    const response = fixedResponse('font/woff2', font, { 'cache-control': 'public, max-age=86400' });
    app.get(`/assets/${name}`, { config: { isProbe: true } }, response);
  }
}
