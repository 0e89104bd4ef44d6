// The configurations of docs/proxy.md with the real programs. Only ports, host names and certificates are replaced.
import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { beforeAll, describe, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { caOf, makeCertificates } from '../../stack/certificates.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { optionalProgram } from '../../stack/optional-program.ts';
import { Part } from '../../stack/part.ts';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { buttonOf, expectText, hasBrowser, openPage } from '../support/browser.ts';
import { atEnd, opened } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SECRET = 'the-signature-key-of-square';
const dir = temporaryFolder('proxies');
const tls = join(dir, 'tls');
makeCertificates(tls);
const [certificate, key] = [join(tls, 'nginx.crt'), join(tls, 'nginx.key')];
const trusted = getCACertificates();
setDefaultCACertificates([caOf(tls)]);
atEnd(() => setDefaultCACertificates(trusted));

const env = {
  API_KEYS_FILE: join(dir, 'api-keys.json'),
  SETUP_KEY_FILE: join(dir, 'setup.key'),
  TRUST_PROXY: 'loopback',
  REDIS_MAXMEMORY: '512mb',
};
addSetupKey(env.SETUP_KEY_FILE);
const scopes = 'setup,items:read,items:write,subscriptions:manage';
const create = [
  'src/operator/keys/main.ts',
  'create',
  '--client',
  'admin',
  '--scopes',
  scopes,
  '--file',
  env.API_KEYS_FILE,
];
const [apiKey = ''] = /items_\S+/.exec(execFileSync(process.execPath, create, { cwd: ROOT, encoding: 'utf8' })) ?? [];
const authorization = `Bearer ${apiKey}`;
const stack = await opened(startSmallStack({ dir: join(dir, 'stack'), archivers: 0, metricsPorts: true, env }));
const ports = await opened(Ports.reserve());

/** The blocks of code below this heading. */
function blocksOf(heading: string): string[] {
  const section = readFileSync(join(ROOT, 'docs/proxy.md'), 'utf8').split(`\n## ${heading}\n`)[1]?.split('\n## ')[0];
  return Array.from(section?.matchAll(/^```\w+\n(.*?)^```$/gms) ?? [], ([, text = '']) =>
    text.replaceAll('127.0.0.1:8080', `127.0.0.1:${stack.nginx.port}`),
  );
}

/** Only localhost resolves everywhere, so each run of a proxy gives that name to one of its two sites. */
const withHosts = (text: string, host: string, port = ''): string =>
  text.replaceAll(/(hooks\.)?example\.com(?!\.)/g, (name) =>
    name === host ? `localhost${port}` : `unused.test${port}`,
  );

function written(folder: string, name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** Each returns the arguments of its program. */
const PROXIES: Readonly<Record<string, (folder: string, host: string, port: number) => string[]>> = {
  caddy(folder, host, port) {
    const [sites = ''] = blocksOf('Caddy');
    const text = withHosts(sites, host, `:${port}`).replaceAll(
      /^\S+ \{$/gm,
      `$&\nbind 127.0.0.1\ntls ${certificate} ${key}`,
    );
    return ['run', '--config', written(folder, 'Caddyfile', `{\nadmin off\nauto_https off\n}\n${text}`)];
  },
  traefik(folder, host, port) {
    const [main = '', routes = ''] = blocksOf('Traefik');
    const certificates = `tls: { certificates: [{ certFile: ${certificate}, keyFile: ${key} }] }\n`;
    const items = written(folder, 'items.yml', withHosts(routes, host) + certificates);
    const text = main.replace(':443', `127.0.0.1:${port}`).replace('/etc/traefik/items.yml', items);
    const offline = 'global: { checkNewVersion: false, sendAnonymousUsage: false }\n';
    return ['--configFile', written(folder, 'traefik.yml', text + offline)];
  },
  nginx(folder, host, port) {
    const [servers = ''] = blocksOf('nginx');
    const text = withHosts(servers, host)
      .replaceAll('listen 443', `listen 127.0.0.1:${port}`)
      .replaceAll('/etc/ssl/example.com.crt', certificate)
      .replaceAll('/etc/ssl/example.com.key', key);
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
    const user = process.getuid?.() === 0 ? 'user root;' : '';
    const main = `${user} daemon off; pid nginx.pid; error_log stderr; events {}`;
    const config = written(folder, 'nginx.conf', `${main} http { access_log off; ${paths.join(' ')}\n${text}}`);
    return ['-p', `${folder}/`, '-c', config];
  },
};

const PLACES = [
  { where: 'at a host of its own', host: 'hooks.example.com', path: '' },
  { where: 'below a path', host: 'example.com', path: '/hooks' },
];
const SITES = await Promise.all(
  Object.keys(PROXIES).flatMap((proxy) =>
    PLACES.map(async (place, i) => ({
      proxy,
      ...place,
      name: `${proxy}-${i}`,
      port: await ports.get(`${proxy}-${i}`),
    })),
  ),
);

describe.each(SITES)('$proxy, $where', ({ proxy, host, path, name, port }) => {
  const program = optionalProgram(proxy);
  const url = `https://localhost:${port}${path}`;
  const client = new ItemsClient({ baseUrl: url, apiKey });

  describe.skipIf(program === undefined)('(needs the program)', () => {
    beforeAll(async () => {
      const folder = temporaryFolder(name);
      const argv = [program ?? '', ...(PROXIES[proxy]?.(folder, host, port) ?? [])] as const;
      const part = new Part({
        launcher: new LocalLauncher(folder),
        command: { name, argv, env: { HOME: folder }, dir: folder },
        isReady: async () => (await fetch(`${url}/readyz`)).ok,
        stopGraceMs: 1_000,
      });
      await part.start();
      await part.ready();
      await client.setup.put('sources', name, { verify: { scheme: 'square' } });
      await client.setup.setSecrets('sources', name, { secrets: [SECRET] });
      return () => part.stop();
    });

    test('a webhook is verified for the public URL, and a rejection shows that URL', async () => {
      const body = JSON.stringify({ event_id: name });
      const post = (signed: string) =>
        fetch(`${url}/v1/sources/${name}`, {
          method: 'POST',
          headers: {
            'x-square-hmacsha256-signature': createHmac('sha256', SECRET).update(signed).digest('base64'),
            // The proxy must not pass these on.
            'x-forwarded-port': '1',
            'x-forwarded-prefix': '/other',
          },
          body,
        });
      const saved = await post(`${url}/v1/sources/${name}${body}`);
      expect(saved.status).toBe(201);
      const item = await fetch(new URL(saved.headers.get('location') ?? '', url), { headers: { authorization } });
      expect(await item.json()).toMatchObject({ content: body });
      expect((await post(body)).status).toBe(401);
      const rejections = async () =>
        (await fetch(`${url}/v1/sources/${name}/rejections`, { headers: { authorization } })).text();
      await expect.poll(rejections).toContain(`checked for ${url}/v1/sources/${name} `);
      expect((await client.status()).openProblems?.map(({ kind }) => kind)).not.toContain('proxy-untrusted');
    });

    test('the feed has an item at once', async () => {
      const feed = await fetch(`${url}/v1/items/feed?after=latest`, { headers: { authorization } });
      let text = '';
      for await (const chunk of feed.body!.pipeThrough(new TextDecoderStream())) {
        if (text === '') await client.save(`fed through ${name}`);
        text += chunk;
        if (text.includes(`fed through ${name}`)) break;
      }
      expect(text).toContain(`fed through ${name}`);
    });

    test('an import of 20 MB gets all its results in one request', async () => {
      const lines = Array.from({ length: 2_000 }, (_, i) => `{"content":"${`${name} ${i} `.padEnd(10_000, 'x')}"}\n`);
      const headers = { authorization, 'content-type': 'application/x-ndjson', prefer: 'return=minimal, results=each' };
      const answer = await fetch(`${url}/v1/items/batch`, { method: 'POST', headers, body: lines.join('') });
      expect((await answer.text()).match(/"status":201/g)).toHaveLength(lines.length);
    });

    test('a program can change an entry with the ETag of a compressed response', async () => {
      const entry = { where: { '/type': Array.from({ length: 30 }, (_, i) => `${i}`.padEnd(60, 'x')) } };
      await client.setup.put('subscriptions', name, entry);
      const at = `${url}/v1/setup/subscriptions/${name}`;
      const { headers: got } = await fetch(at, { headers: { authorization, 'accept-encoding': 'gzip' } });
      expect(got.get('content-encoding')).toBe('gzip');
      const headers = { authorization, 'content-type': 'application/json', 'if-match': got.get('etag') ?? '' };
      expect((await fetch(at, { method: 'PUT', headers, body: '{}' })).status).toBe(200);
    });

    test.skipIf(!hasBrowser)('a person signs in, connects a sender, and tries the API (needs Chromium)', async () => {
      const { page, seen } = await openPage(url, { ignoreHTTPSErrors: true });
      const expectLinksBelow = async (): Promise<void> => {
        const links = await page.evaluate<string[]>(
          '[...document.querySelectorAll("a[href]")].map(({ href }) => href)',
        );
        expect(links.filter((link) => link.includes('//localhost') && !link.startsWith(`${url}/`))).toEqual([]);
      };
      await page.getByLabel('API key').fill(apiKey);
      await buttonOf(page, 'Sign in').click();
      for (const section of ['Events', 'Subscriptions', 'Overview', 'Sources']) {
        await page.getByRole('navigation').getByRole('link', { name: section }).click();
        await page.getByRole('heading', { name: section, exact: true, level: 1 }).waitFor();
        await expect.poll(() => page.locator('.loading').count()).toBe(0);
        await expectLinksBelow();
      }
      await page.goto(`${url}/console/connect`);
      await page.getByLabel('Name', { exact: true }).fill(`stripe-${name}`);
      await page.keyboard.press('Enter');
      await expectText(page.locator('main'), `${url}/v1/sources/stripe-${name}`);
      await page.getByLabel('Secret', { exact: true }).fill('whsec_aSecretThatOnlyThisTestKnows42');
      await page.keyboard.press('Enter');
      await expect.poll(async () => (await client.setup.get('sources', `stripe-${name}`)).secrets?.count).toBe(1);
      await expectLinksBelow();

      await page.goto(`${url}/docs`);
      const alive = page.locator('.opblock', { has: page.locator('[data-path="/livez"]') }).first();
      await alive.locator('.opblock-summary-control').click();
      await buttonOf(alive, 'Try it out').click();
      await buttonOf(alive, 'Execute').click();
      await expectText(alive.locator('.live-responses-table'), 'alive');
      await expectLinksBelow();
      expect(seen.urls.filter((one) => !one.startsWith(url) && !one.startsWith('data:'))).toEqual([]);
      expect(seen.errors.filter((text) => !text.includes('status of 401'))).toEqual([]);
      await page.close();
    });
  });
});
