// The chart never chooses a Redis that cannot read the volumes. Helm is real; the API of the cluster is a mock.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, expect, test } from 'vitest';
import { CHART, hasHelm, type Manifest, manifestsOf } from '../support/helm.ts';
import { NEWEST_8_6, REDIS_IMAGE } from '../support/redis-versions.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const isInstalled = hasHelm();
beforeEach((context) => context.skip(!isInstalled, 'helm is not installed'));

const pathOf = (apiVersion: string): string => (apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`);
const pluralOf = (kind: string): string => `${kind.toLowerCase()}s`;

/** The responses of a cluster that knows the kinds of the chart, and has these objects. */
function responsesOf(objects: readonly Manifest[]): Map<string, object> {
  const kinds = Map.groupBy(manifestsOf({ backups: { enabled: true } }), ({ apiVersion }) => apiVersion);
  const groups = [...kinds.keys()].flatMap((groupVersion) => {
    const [name, version] = groupVersion.split('/');
    return version === undefined ? [] : { name, versions: [{ groupVersion, version }] };
  });
  const responses = new Map<string, object>([
    ['/version', { major: '1', minor: '33', gitVersion: 'v1.33.0' }],
    ['/api', { versions: ['v1'] }],
    ['/apis', { groups }],
  ]);
  for (const [groupVersion, manifests] of kinds) {
    const names = [...new Set(manifests.map(({ kind }) => kind))];
    const resources = names.map((kind) => ({ kind, name: pluralOf(kind), namespaced: true }));
    responses.set(pathOf(groupVersion), { groupVersion, resources });
  }
  for (const one of objects)
    responses.set(`${pathOf(one.apiVersion)}/namespaces/default/${pluralOf(one.kind)}/${one.metadata.name}`, one);
  return responses;
}

async function imagesWith(objects: readonly Manifest[], ...options: string[]): Promise<string[]> {
  const responses = responsesOf(objects);
  await using cluster = createServer(({ url = '' }, response) => {
    const found = responses.get(url.replace(/\?.*/, ''));
    response.writeHead(found ? 200 : 404, { 'content-type': 'application/json' }).end(JSON.stringify(found));
  });
  await once(cluster.listen(0, '127.0.0.1'), 'listening');
  const server = `http://127.0.0.1:${(cluster.address() as AddressInfo).port}`;
  const HOME = temporaryFolder('helm');
  const KUBECONFIG = join(HOME, 'config');
  const contexts = [{ name: 'mock', context: { cluster: 'mock' } }];
  writeFileSync(
    KUBECONFIG,
    JSON.stringify({ clusters: [{ name: 'mock', cluster: { server } }], contexts, 'current-context': 'mock' }),
  );
  const flags = ['--dry-run=server', '--disable-openapi-validation', '--take-ownership', '--set=backups.enabled=true'];
  flags.push('--set=settings.ARCHIVE_URL=none,settings.HOLD_URL=none');
  const env = { PATH: process.env['PATH'], HOME, KUBECONFIG };
  const { stdout } = await promisify(execFile)('helm', ['template', 'items', CHART, ...flags, ...options], { env });
  return [...new Set(stdout.match(/(?<= image: )redis:\S+/g))];
}

const releaseWith = (redis: string): Manifest[] => manifestsOf({ images: { redis } });

test('a new installation gets the Redis of the compose file', async () => {
  expect(await imagesWith([])).toEqual([REDIS_IMAGE]);
});

test.each([
  ['redis:8.2.9', REDIS_IMAGE],
  ['redis:8.6.3', NEWEST_8_6],
  ['redis:8.6.12', 'redis:8.6.12'],
  ['redis:8.10.2', 'redis:8.10.2'],
])('an upgrade from %s gets %s', async (former, image) => {
  expect(await imagesWith(releaseWith(former), '--is-upgrade')).toEqual([image]);
});

test.each([REDIS_IMAGE, NEWEST_8_6])('%s returns after "helm uninstall"', async (image) => {
  expect(await imagesWith(releaseWith(image).filter(({ kind }) => kind === 'Service'))).toEqual([image]);
});

test('data of an unknown Redis gets 8.6', async () => {
  const leftByEarlierRelease = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'items-redis-0' } };
  expect(await imagesWith([leftByEarlierRelease])).toEqual([NEWEST_8_6]);
  expect(await imagesWith([], '--is-upgrade', '--dry-run=client')).toEqual([NEWEST_8_6]);
});

test('images.redis decides if it is set', async () => {
  expect(await imagesWith(releaseWith('redis:8.6.3'), '--set=images.redis=redis:8.6.9')).toEqual(['redis:8.6.9']);
});
