// The manual at /manual. console/build.mjs renders it from the Markdown files.
import type { FastifyInstance } from 'fastify';
import { type FixedResponse, fixedResponse, JSON_TYPE } from '../../server/response/responses.ts';
import {
  bar,
  builtFile,
  designAt,
  documentWith,
  fixedPage,
  linkedAt,
  plainPage,
  scriptedHeaders,
  sendNoSuchPage,
} from './page.ts';

export type Manual = {
  /** `name` is the path below /manual, and `file` that in the repository. `title` is HTML, too. */
  readonly pages: readonly Readonly<Record<'name' | 'file' | 'title' | 'html', string>>[];
  /** What the search looks through. */
  readonly sections: readonly Readonly<Record<'path' | 'page' | 'title' | 'text', string>>[];
  /** PNG and SVG files in base64, by their names. */
  readonly images: Readonly<Record<string, string>>;
};

const SEARCH = `<form class="search" role="search" action="/manual" hidden>
<input class="field" type="search" aria-label="Search the manual" placeholder="Search the manual" autocomplete="off" autocapitalize="none" spellcheck="false">
<div class="results card" hidden><p class="muted" role="status"></p><ul></ul></div></form>`;
const TOP = bar('Manual', SEARCH).replace('<div', '<a class="button skip" href="#_content">Skip to the content</a>$&');

const NOT_BUILT = `<div class="card padded"><p>The manual is not built. Run <code>npm install</code>, or read the files in <code>docs/</code>.</p></div>`;
const NOT_FOUND = 'The manual has no page at this URL. <a href="/manual">Go to its index and search</a>.';

/** By their paths below /manual. Null if it is not built. */
function responsesOf(read: typeof builtFile): ReadonlyMap<string, FixedResponse> | null {
  const [json, script, css] = ['json', 'js', 'css'].map((ending) => read(`manual.${ending}`)?.toString());
  if (json === undefined || script === undefined || css === undefined) return null;
  const { pages, sections, images } = JSON.parse(json) as Manual;
  const responses = new Map([['search.json', fixedResponse(JSON_TYPE, Buffer.from(JSON.stringify(sections)))]]);
  for (const [name, image] of Object.entries(images))
    responses.set(
      name,
      fixedResponse(name.endsWith('.svg') ? 'image/svg+xml' : 'image/png', Buffer.from(image, 'base64')),
    );
  for (const { name, file, title, html } of pages) {
    const page = fixedPage((root) => {
      const style = designAt(root) + css;
      const body = `${linkedAt(root, `${TOP}\n${html}`)}\n<script type="module">${script}</script>`;
      return { html: documentWith(title, `<style>${style}</style>`, body), headers: scriptedHeaders(script, style) };
    });
    // Messages and the runbook_url of alerts name a page by its file.
    responses.set(name, page).set(file, page);
  }
  return responses;
}

/** It holds no data, so it needs neither an API key nor Redis. */
export function manualRoutes(app: FastifyInstance, read = builtFile): void {
  const notBuilt = fixedPage((root) => plainPage(root, 'Manual', NOT_BUILT));
  // Read at the first request: it takes megabytes, and most instances never get one.
  let responses: ReadonlyMap<string, FixedResponse> | null = null;
  const responseAt = (path: string): FixedResponse | undefined =>
    (responses ??= responsesOf(read)) === null ? notBuilt : responses.get(path.replace(/\/$/, ''));
  for (const url of ['/manual', '/manual/*']) {
    app.get<{ Params: { '*'?: string } }>(url, (request, reply) => {
      const response = responseAt(request.params['*'] ?? '');
      return response === undefined ? sendNoSuchPage(reply, NOT_FOUND) : response(request, reply);
    });
  }
}
