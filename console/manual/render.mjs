// Turns the Markdown pages that docs/README.md lists into what /manual serves. Plain JavaScript, like build.mjs.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import hljs from 'highlight.js/lib/core';
import bash from 'highlight.js/lib/languages/bash';
import javascript from 'highlight.js/lib/languages/javascript';
import json from 'highlight.js/lib/languages/json';
import sql from 'highlight.js/lib/languages/sql';
import yaml from 'highlight.js/lib/languages/yaml';
import { Marked } from 'marked';
import { diagramOf } from './diagram.mjs';
import { escaped } from './escaped.mjs';

for (const [name, language] of Object.entries({ bash, javascript, json, sql, yaml }))
  hljs.registerLanguage(name, language);

const INDEX = 'docs/README.md';

/** The path of a page below /manual. */
function nameOf(file) {
  if (file === INDEX) return '';
  if (file === 'README.md') return 'overview';
  return file.replace(/^docs\/|(\/README)?\.md$/g, '').toLowerCase();
}
const urlOf = (file) => posix.join('/manual', nameOf(file));

/** The file that a link on this page names, and its anchor. Null for a link to another website. */
function targetOf(page, href) {
  if (/^(https?:|mailto:)/.test(href)) return null;
  const [path, anchor] = href.split('#');
  return { file: path === '' ? page : posix.join(posix.dirname(page), path), hash: anchor ? `#${anchor}` : '' };
}

const childrenOf = (token) => token.tokens ?? token.items ?? (token.rows && [token.header, ...token.rows].flat());
const INLINE = new Set(['text', 'codespan', 'link', 'strong', 'em', 'del', 'escape']);

/** The words of tokens, without markup. */
const textOf = (tokens) =>
  tokens
    .map((token) => {
      const text = childrenOf(token)
        ? textOf(childrenOf(token))
        : isComment(token) || token.lang === 'mermaid'
          ? ''
          : (token.text ?? '');
      // Only cells have no type.
      if (token.type === undefined) return text === '' ? '' : `${text} · `;
      return INLINE.has(token.type) ? text : `${text} `;
    })
    .join('');
const lineOf = (tokens) => textOf(tokens).replaceAll(/\s+/g, ' ').replace(/ · $/, '').trim();
const isComment = ({ type, text }) => type === 'html' && text.startsWith('<!--');

/** As on GitHub, so that the same links work in both. */
function anchorFor(text, taken) {
  const plain = text
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
  let anchor = plain;
  for (let n = 1; taken.has(anchor); n++) anchor = `${plain}-${n}`;
  taken.add(anchor);
  return anchor;
}

/** Each heading of the index is a group, and the first link in each row of its table a page. */
function pagesIn(tokens) {
  let group = '';
  return tokens.flatMap((token) => {
    if (token.type === 'heading') group = lineOf(token.tokens);
    return (token.rows ?? []).flatMap(([first, ...others]) => {
      const link = first.tokens.find(({ type }) => type === 'link');
      const file = link && targetOf(INDEX, link.href)?.file;
      // The internals are about the source code, which an installation does not have.
      if (!file?.endsWith('.md') || file.startsWith('docs/internals/')) return [];
      return [{ file, group, label: lineOf(link.tokens), about: lineOf(others) }];
    });
  });
}

function codeBlock({ text, lang }) {
  const diagram = lang === 'mermaid' ? diagramOf(text) : null;
  if (diagram !== null) return `<figure tabindex="0">${diagram}</figure>\n`;
  const html = hljs.getLanguage(lang) ? hljs.highlight(text, { language: lang }).value : escaped(text);
  return `<div class="code"><pre tabindex="0" data-language="${escaped(lang ?? '')}"><code>${html}</code></pre></div>\n`;
}

/** `labels` has the name of each served file in the index. */
const rendererFor = (page, labels, readImage) => ({
  code: codeBlock,
  html: (token) => (isComment(token) ? '' : escaped(token.text)),
  heading({ tokens, depth, anchor = '' }) {
    const link = depth === 1 ? '' : `<a class="anchor" href="#${anchor}" aria-label="Link to this section"></a>`;
    return `<h${depth} id="${anchor}">${this.parser.parseInline(tokens)}${link}</h${depth}>\n`;
  },
  link({ href, tokens, text }) {
    const html = this.parser.parseInline(tokens);
    const target = targetOf(page, href);
    // Addresses in the text are examples.
    if (target === null)
      return text === href || href.startsWith('mailto:') ? html : `<a href="${escaped(href)}">${html}</a>`;
    const { file, hash } = target;
    const isFileName = text.includes(posix.basename(file));
    if (!labels.has(file))
      return isFileName ? html : `${html} <span class="muted">(<code>${escaped(file)}</code> in the repository)</span>`;
    const label = text === posix.basename(file) ? escaped(labels.get(file)) : html;
    return `<a href="${escaped(file === page && hash !== '' ? hash : urlOf(file) + hash)}">${label}</a>`;
  },
  image({ href, text }) {
    const file = targetOf(page, href)?.file;
    return /\.(png|svg)$/.test(file ?? '')
      ? `<img src="/manual/${readImage(file)}" alt="${escaped(text)}">`
      : escaped(text);
  },
  table({ header, rows }) {
    const titles = header.map(({ tokens }) => lineOf(tokens));
    const cell = (tag, { tokens }, more = '') => `<${tag}${more}>${this.parser.parseInline(tokens)}</${tag}>`;
    const head =
      titles.join('') === ''
        ? ''
        : `<thead><tr>${header.map((one) => cell(one.text === '' ? 'td' : 'th', one)).join('')}</tr></thead>`;
    const body = rows.map(
      (row) =>
        `<tr${row.anchor ? ` id="${row.anchor}"` : ''}>${row.map((one, n) => cell('td', one, ` data-title="${escaped(titles[n])}"`)).join('')}</tr>`,
    );
    return `<div class="card scrolls" tabindex="0"><table>${head}<tbody>${body.join('\n')}</tbody></table></div>\n`;
  },
});

/** Gives each heading its anchor, and returns the parts that the search finds. In the reference, each row is one. */
function sectionsOf(file, tokens) {
  const taken = new Set();
  for (const token of tokens) if (token.type === 'heading') token.anchor = anchorFor(lineOf(token.tokens), taken);
  const sections = [];
  let section;
  for (const token of tokens) {
    if (token.type === 'heading') {
      section = { anchor: token.anchor, depth: token.depth, title: lineOf(token.tokens), text: '' };
      sections.push(section);
    } else if (section === undefined) {
      throw new Error(`${file} must begin with a heading`);
    } else if (file.startsWith('docs/reference/') && token.rows?.every(([first]) => /^\[?`/.test(first.text))) {
      for (const row of token.rows) {
        const title = lineOf(row[0].tokens.slice(0, 1));
        row.anchor = anchorFor(`${section.anchor} ${title}`, taken);
        sections.push({
          anchor: row.anchor,
          depth: Infinity,
          title,
          text: lineOf(row).slice(title.length).replace(/^ · /, ''),
        });
      }
    } else section.text += ` ${lineOf([token])}`;
  }
  return sections;
}

function navigation(pages, current) {
  const groups = [...new Set(pages.map(({ group }) => group))].map((group) => {
    const links = pages
      .filter((page) => page.group === group)
      .map(
        ({ file, label }) =>
          `<li><a href="${urlOf(file)}"${file === current ? ' aria-current="page"' : ''}>${escaped(label)}</a>`,
      );
    return `<p>${escaped(group)}</p><ul>${links.join('')}</ul>`;
  });
  return `<nav class="pages" aria-label="Pages">${groups.join('\n')}</nav>`;
}

function outline(sections) {
  const links = sections
    .filter(({ depth }) => depth === 2 || depth === 3)
    .map(({ anchor, depth, title }) => `<li class="level-${depth}"><a href="#${anchor}">${escaped(title)}</a>`);
  return links.length < 2
    ? ''
    : `<nav class="outline" aria-label="On this page"><details><summary>On this page</summary><ul>${links.join('')}</ul></details></nav>`;
}

/** `root` is the folder of the project. */
export function renderManual(root) {
  const tokensOf = (file) => new Marked().lexer(readFileSync(join(root, file), 'utf8'));
  const listed = pagesIn(tokensOf(INDEX));
  const all = [{ file: INDEX, label: 'Manual', about: '' }, ...listed];
  const labels = new Map(all.map(({ file, label }) => [file, label]));
  const manual = { pages: [], sections: [], images: {} };
  function readImage(file) {
    manual.images[posix.basename(file)] = readFileSync(join(root, file), 'base64');
    return posix.basename(file);
  }
  for (const { file, label, about } of all) {
    const tokens = tokensOf(file);
    const sections = sectionsOf(file, tokens);
    const name = nameOf(file);
    const content = new Marked({ renderer: rendererFor(file, labels, readImage) }).parser(tokens);
    const back = file === INDEX ? '' : '<a class="back" href="/manual">All pages</a>';
    const html = `<div class="manual">${navigation(listed, file)}\n${outline(sections)}\n<main id="_content" tabindex="-1">${back}\n${content}</main></div>`;
    manual.pages.push({ name, file, title: escaped(label), html });
    if (file === INDEX) continue;
    for (const { anchor, depth, title, text } of sections) {
      const isTop = depth === 1;
      manual.sections.push({
        path: isTop ? name : `${name}#${anchor}`,
        page: label,
        ...(isTop && { about }),
        title,
        text: (isTop ? `${about}.${text}` : text).trim(),
      });
    }
  }
  return manual;
}
