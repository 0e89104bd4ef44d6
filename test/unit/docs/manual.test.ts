// The manual that the service serves: its pages, its search, and every link that the product has to it.
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fastify } from 'fastify';
import { afterAll, describe, expect, test } from 'vitest';
import { renderManual } from '../../../console/manual/render.mjs';
import { searchIn } from '../../../console/src/manual/search.ts';
import { manualRoutes } from '../../../src/http/routes/pages/manual-routes.ts';
import { hashSource } from '../../../src/http/routes/pages/page.ts';
import { PROBLEMS } from '../../../src/http/server/response/problems.ts';
import { noticeOf } from '../../../src/features/notices/notice.ts';
import { manualPath, sectionFor, sectionIn } from '../../../src/features/status/manual-links.ts';
import { PROBLEM_KINDS } from '../../../src/features/status/report.ts';
import { ALERTS } from '../../support/alerts.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const ROOT = join(import.meta.dirname, '../../..');
const manual = renderManual(ROOT);
const service = await sharedTestApp();

// Not the files in console/dist, which may be older than the pages.
const BUILT: Record<string, string> = {
  'manual.json': JSON.stringify(manual),
  'manual.js': 'go()',
  'manual.css': 'p{}',
};
const app = fastify();
manualRoutes(app, (name) => Buffer.from(BUILT[name] ?? ''));
afterAll(() => app.close());

const bodies = new Map<string, string | null>();

/** Whether the service has this page, and the page has this anchor. */
async function isServed(link: string): Promise<boolean> {
  const [path = '', anchor] = link.split('#');
  if (!bodies.has(path)) {
    const { statusCode, body } = await app.inject(path);
    bodies.set(path, statusCode === 200 ? body : null);
  }
  return bodies.get(path)?.includes(anchor === undefined ? '' : ` id="${anchor}"`) === true;
}

async function deadAmong(links: Iterable<string>): Promise<string[]> {
  const dead: string[] = [];
  for (const link of new Set(links)) if (!(await isServed(link))) dead.push(link);
  return dead;
}

describe('the pages', () => {
  test('are all those in docs, so each must be in docs/README.md', () => {
    const files = globSync(['docs/*.md', 'docs/reference/*.md'], { cwd: ROOT });
    expect(files.filter((file) => !manual.pages.some((page) => page.file === file))).toEqual([]);
    expect(new Set(manual.pages.map(({ name }) => name)).size).toBe(manual.pages.length);
  });

  test('link only to pages, sections and images that are served', async () => {
    const links = manual.pages.flatMap(({ name, html }) =>
      Array.from(html.matchAll(/(?: href="(?!https?:)| src=")([^"]*)/g), ([, link = '']) =>
        link.startsWith('#') ? `/manual${name && '/'}${name}${link}` : link,
      ),
    );
    expect(links).toEqual(expect.arrayContaining(['/manual/runbook#noinstance', '/manual/console.png']));
    expect(await deadAmong(links)).toEqual([]);
  });

  test('have their diagrams drawn (console/manual/diagram.mjs says what it can draw)', () => {
    expect(manual.pages.filter(({ html }) => html.includes('data-language="mermaid"')).map(({ file }) => file)).toEqual(
      [],
    );
  });

  test.each(['/manual', '/manual/', '/manual/push/', '/manual/reference/fields', '/manual/docs/reference/fields.md'])(
    '%s keeps its links below the path of a proxy, and allows only its own script and style',
    async (path) => {
      const { body, headers } = await app.inject(path);
      const links = Array.from(
        body.matchAll(/(?: href="| src="| action="|url\(')(?!data:|https?:)([^"']*)/g),
        ([, link = '']) => new URL(link, `http://host/in/hooks${path}`).pathname,
      );
      expect(links).toEqual(expect.arrayContaining(['/in/hooks/manual/runbook', '/in/hooks/assets/text.woff2']));
      expect(links.filter((link) => !link.startsWith('/in/hooks/'))).toEqual([]);
      const style = /<style>(.*?)<\/style>/s.exec(body)?.[1] ?? '';
      expect(String(headers['content-security-policy']).split('; ')).toEqual(
        expect.arrayContaining([
          "default-src 'none'",
          `script-src ${hashSource('go()')}`,
          `style-src ${hashSource(style)}`,
        ]),
      );
    },
  );

  test('include no other file', async () => {
    const others = ['nothing', 'constructor', 'package.json', '..%2Fmanual.json', 'docs/internals/decisions.md'];
    for (const path of others) expect(await isServed(`/manual/${path}`), path).toBe(false);
  });

  test('say what to run if they are not built, and come once they are', async () => {
    const built: Record<string, Buffer> = {};
    await using early = fastify();
    manualRoutes(early, (name) => built[name] ?? null);
    expect((await early.inject('/manual/push')).body).toContain('npm install');
    for (const [name, text] of Object.entries(BUILT)) built[name] = Buffer.from(text);
    expect((await early.inject('/manual/push')).body).toContain('<main id="_content"');
  });

  test('show HTML as text, number equal headings, and name a file that is not served', () => {
    const root = temporaryFolder('manual');
    mkdirSync(join(root, 'docs'));
    writeFileSync(join(root, 'docs/README.md'), '# Manual\n## Use\n| Page |\n|---|\n| [First](a.md) |\n');
    const text = '# A\n<!-- note -->\n\n## B `c`\nx <script> `a href="/x"` [a.md](a.md) [why](../src/x.ts)\n## B c\n';
    writeFileSync(join(root, 'docs/a.md'), text);
    const html = renderManual(root).pages[1]?.html;
    expect(html).toContain(
      'x &lt;script&gt; <code>a href=&quot;/x&quot;</code> <a href="/manual/a">First</a> why <span',
    );
    expect(html).toMatch(/<h2 id="b-c">.*src\/x\.ts.*<h2 id="b-c-1">/s);
    expect(html).not.toContain('note');
  });
});

describe('the search', () => {
  const search = searchIn([
    { path: 'changelog#1', page: 'Changelog', title: 'Retries', text: 'A retry is quicker.' },
    {
      path: 'push#long',
      page: 'Push',
      title: 'Limits',
      text: `${'word '.repeat(100)}One retry of MAX_BYTES.${' more'.repeat(100)}`,
    },
    { path: 'push#retries', page: 'Push', title: 'Retries', text: 'When the endpoint fails.' },
  ]);

  test.each([
    ['retry', 'push#retries'],
    ['How do I retry?', 'push#retries'],
    ['endpo', 'push#retries'],
    ['endpont', 'push#retries'],
    ['endpoint unknown', 'push#retries'],
    ['max_bytes retry', 'push#long'],
    ['(*', undefined],
  ])('for "%s" finds %s first', (query, path) => {
    expect(search(query)[0]?.path).toBe(path);
  });

  test('finds the page of a task first', () => {
    const inManual = searchIn(manual.sections);
    const pages = ['delete customer', 'transform', 'slack'].map((query) => inManual(query)[0]?.path.split('#')[0]);
    expect(pages).toEqual(['erasure', 'templates', 'templates']);
  });

  test('shows the text around the words, and marks them', () => {
    expect(search('max bytes')[0]?.excerpt).toEqual([
      expect.stringMatching(/^… (word ){1,9}One retry of $/),
      'MAX',
      '_',
      'BYTES',
      expect.stringMatching(/^\.( more){1,30} …$/),
    ]);
  });

  test('gets each section and each row of the reference, with a link that works', async () => {
    const paths = (await app.inject('/manual/search.json'))
      .json<{ path: string }[]>()
      .map(({ path }) => `/manual/${path}`);
    expect(paths).toEqual(expect.arrayContaining(['/manual/runbook#datalost', '/manual/reference/fields#push-url']));
    expect(await deadAmong(paths)).toEqual([]);
  });
});

describe('the product leads to sections that exist', () => {
  test('in the console, in messages, in help texts and in comments', async () => {
    const files = globSync(
      [
        '{src,stack,client,console/src,ops}/**/*.{ts,tsx,sh,lua,txt,yml,yaml}',
        'docker-compose*.yml',
        '.env.example',
        'nginx.conf',
      ],
      { cwd: ROOT, exclude: ['**/node_modules', '**/dist', 'ops/kubernetes/files'] },
    );
    const sections = files.flatMap((file) =>
      readFileSync(join(ROOT, file), 'utf8')
        .split('\n')
        .filter((line) => line.includes('docs/'))
        .flatMap((line) => line.match(/.*?docs\/[a-z/-]+\.md(#[\w-]+)?/g) ?? [])
        .flatMap((part) => sectionIn(part) ?? []),
    );
    // Only comments name the internals.
    const links = sections.filter((section) => !section.startsWith('docs/internals/')).map(manualPath);
    expect(links).toEqual(expect.arrayContaining(['/manual/backup#rebuild-redis', '/manual/console#sign-in']));
    expect(await deadAmong(links)).toEqual([]);
  });

  test('on the page of each error', async () => {
    const pages = await Promise.all(Object.keys(PROBLEMS).map((code) => service.get(`/problems/${code}`)));
    expect(await deadAmong(pages.map(({ body }) => /href="\.\.(\/manual\/[^"]+)/.exec(body)?.[1] ?? '/none'))).toEqual(
      [],
    );
  });

  test('in the notices about each kind of problem, until it is over', async () => {
    const subjects = PROBLEM_KINDS.map((kind) => ({ kind, name: null, text: 'Wrong.', path: '/', sinceMs: 0 }));
    const links = subjects.map((subject) => noticeOf(subject, 'open', 'https://host/in').manualUrl ?? '/none');
    expect(await deadAmong(links.map((link) => link.replace('https://host/in', '')))).toEqual([]);
    expect(subjects.filter((subject) => 'manualUrl' in noticeOf(subject, 'resolved', null))).toEqual([]);
  });

  test('with /manual/ in front of the runbook_url of each alert', async () => {
    expect(await deadAmong(ALERTS.map(({ annotations }) => `/manual/${annotations.runbook_url}`))).toEqual([]);
  });

  test.each([
    ['archive', 'It is empty: see "Rebuild Redis" in docs/backup.md.', 'docs/backup.md#rebuild-redis'],
    ['setup', 'Follow DataLost in docs/runbook.md. Then go on.', 'docs/runbook.md#datalost'],
    ['setup', 'Allow it (docs/redis.md)', 'docs/redis.md'],
    ['proxy-untrusted', 'Set it (docs/proxy.md).', 'docs/proxy.md#trust_proxy'],
    ['of-a-later-version', 'Wrong.', 'docs/monitoring.md#kinds-of-problems'],
  ])('a problem of the kind %s with "%s" leads to %s', (kind, text, section) => {
    expect(sectionFor({ kind, text })).toBe(section);
  });
});
