// The weekly check of the pinned images, against a server that answers as GitHub's API does.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NODE_VERSION } from '../../stack/node-image.ts';
import { ROOT } from '../../stack/root.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { NEWEST_8_6, REDIS_IMAGE } from '../support/redis-versions.ts';

const IMAGES = [
  `node:${NODE_VERSION}`,
  REDIS_IMAGE,
  NEWEST_8_6,
  ...new Set(readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8').match(/(?<=image: )[a-z]\S+/g)),
];

/** The first page of `repository` has `releases`. Our own versions are on the second page, unless `status` is given. */
async function check(repository: string, releases: Record<string, string | null>, status?: number) {
  await using server = createServer(({ url = '' }, response) => {
    const isMeant = url.startsWith(`/repos/${repository}/releases?`);
    const ours = IMAGES.filter((image) => `/${image}`.includes(`/${url.split('/')[3]}:`));
    const page =
      isMeant && (url.endsWith('&page=1') || status !== undefined)
        ? Object.entries(releases)
        : ours.map((image) => [image.split(':')[1], 'This is a security release.']);
    response.statusCode = isMeant ? (status ?? 200) : 200;
    response.end(JSON.stringify(page.map(([tag, body]) => ({ tag_name: tag, body }))));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = { ...COMPILE_CACHE, GITHUB_API_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  return await new Promise<{ code: unknown; stdout: string }>((resolve) => {
    execFile(process.execPath, ['.ci/image-patches.ts'], { cwd: ROOT, env }, (error, stdout) =>
      resolve({ code: error?.code ?? 0, stdout }),
    );
  });
}

test('every image is checked, and ordinary releases, candidates and other lines do not count', async () => {
  const { code, stdout } = await check('nodejs/node', {
    'v99.0.1': 'This is a security release.',
    'v24.101.0-rc.1': 'CVE-2027-1',
    'v24.100.0': 'doc: update the security release process',
    'v24.99.0': null,
    'v24.9.0': 'This is a security release.',
  });
  expect(new Set(stdout.trim().split('\n'))).toEqual(
    new Set(IMAGES.map((image) => `${image} has no newer security release`)),
  );
  expect(code).toBe(0);
});

test.each([
  ['nodejs/node', 'v24.100.1', 'This is a security release.'],
  ['redis/redis', '8.2.100', 'Update urgency: `SECURITY`'],
  ['redis/redis', '8.6.100', 'Upgrade urgency SECURITY'],
  ['nginx/nginx', 'release-1.30.100', 'with a fix for a buffer overflow (CVE-2027-1)'],
  ['prometheus/prometheus', 'v3.13.100', '* [SECURITY] Escape labels'],
  ['prometheus/alertmanager', 'v9.0.0', 'Fixes GHSA-aaaa-bbbb-cccc'],
])('it fails when %s has the security release %s', async (repository, tag, body) => {
  expect(await check(repository, { [tag]: body })).toEqual({
    code: 1,
    stdout: expect.stringContaining(`lacks the security fixes of ${tag.replace(/^\D+/, '')}\n`) as string,
  });
});

test.each([
  [403, 'GitHub answered 403'],
  [200, 'nginx/nginx lists no release'],
])('it fails when it cannot tell: %i', async (status, reason) => {
  expect(await check('nginx/nginx', {}, status)).toEqual({
    code: 1,
    stdout: expect.stringContaining(`was NOT checked: ${reason}`) as string,
  });
});
