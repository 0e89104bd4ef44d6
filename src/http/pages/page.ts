// What all pages share: the design, the bar at the top, and the content security policy. Each page holds its own style and
// script, so it never gets those of another version while instances are updated.
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';

export const DESIGN = readFileSync(new URL('design.css', import.meta.url), 'utf8');
const ICON = /url\("(data:image[^"]+)"\)/.exec(DESIGN)?.[1] ?? 'data:,';

const SECTIONS = {
  Events: '/console/events',
  Subscriptions: '/console/subscriptions',
  Sources: '/console/sources',
  Overview: '/console/overview',
  API: '/docs',
};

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

export function bar(current?: keyof typeof SECTIONS): string {
  const links = Object.entries(SECTIONS).map(
    ([name, path]) => `<a href="${path}"${name === current ? ' aria-current="page"' : ''}>${name}</a>`,
  );
  return `<header class="bar"><div class="bar-inner"><a class="brand" href="/">Item integration</a>
<nav class="sections" aria-label="Sections">${links.join('')}</nav></div></header>`;
}

export const PLAIN_PAGE_POLICY = { 'style-src': hashSource(DESIGN) };

/** A page without scripts, for `PLAIN_PAGE_POLICY`. Both arguments are HTML. */
export const plainPage = (title: string, content: string): string =>
  documentWith(
    title,
    `<style>${DESIGN}</style>`,
    `${bar()}\n<main class="page">\n<h1>${title}</h1>\n${content}\n</main>`,
  );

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
