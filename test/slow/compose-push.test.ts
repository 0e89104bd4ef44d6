// A receiver that needs a proxy and every kind of file gets its items, with Compose and with what the Helm chart renders.
import { chmodSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { certifyIn } from '../support/certificates.ts';
import { defineStack, needDocker } from '../support/compose.ts';
import { hasHelm, manifestsOf } from '../support/helm.ts';
import { statusOfPost } from '../support/http-load.ts';
import { SECRET } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const HTTPS_PROXY = 'http://me:pass@receiver.test:3128';
const push = {
  urlFile: 'url',
  secretFile: 'secret',
  headerFiles: { 'x-api-key': 'api-key' },
  caFile: 'ca.crt',
  certFile: 'client.crt',
  keyFile: 'client.key',
  accept: [302],
  allow: ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'],
};
const subscriptions = { flow: { from: 'beginning', push } };

/** The user of the containers can read them. */
function writeAll(dir: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  for (const name of ['.', ...readdirSync(dir)]) chmodSync(join(dir, name), 0o755);
}

needDocker();
const keysDir = temporaryFolder('keys');
const ca = certifyIn(keysDir, 'ca');
const client = certifyIn(keysDir, 'client', 'ca');
certifyIn(keysDir, 'server', 'ca');
const filesFor = (setUp: string) => ({
  url: `https://receiver.test:8443/${setUp}?sig=1\n`,
  secret: SECRET,
  'api-key': `key of ${setUp}\n`,
  'ca.crt': ca.cert,
  'client.crt': client.cert,
  'client.key': client.key,
});
writeAll(keysDir, { ...filesFor('compose'), 'subscriptions.json': JSON.stringify({ subscriptions }) });

// Not in the environment, because the manual says that .env is enough.
const envFile = join(temporaryFolder('env'), '.env');
writeFileSync(envFile, `HTTPS_PROXY=${HTTPS_PROXY}\nNO_PROXY=other.test\n`);
for (const name of ['HTTPS_PROXY', 'NO_PROXY']) delete process.env[name];
const stack = await defineStack({
  keysDir,
  env: {
    INSTANCES: '1',
    MONITORING: '0',
    COMPOSE_FILE:
      'docker-compose.yml:docker-compose.override.yml:test/support/slow-start.yml:test/support/proxied-receiver.yml',
  },
});
const compose = (...args: string[]): Promise<string> => stack.compose('--env-file', envFile, ...args);

async function expectDelivered(setUp: string, done: number): Promise<void> {
  expect(await statusOfPost(stack.url, setUp)).toBe(201);
  const state = async (): Promise<unknown> => (await fetch(`${stack.url}/v1/subscriptions/flow`)).json();
  await expect.poll(state, { interval: 500 }).toMatchObject({ done });
  const request = { url: `/${setUp}?sig=1`, apiKey: `key of ${setUp}`, client: 'client' };
  expect(await compose('logs', 'receiver')).toContain(JSON.stringify(request));
}

test('with Compose', { timeout: 1_200_000 }, async () => {
  await compose('up', '--build', '--wait');
  await expectDelivered('compose', 1);
});

type Pod = {
  readonly containers: readonly {
    readonly env: readonly { readonly name: string; readonly value: string }[];
    readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  }[];
  readonly volumes: readonly { readonly name: string; readonly secret?: { readonly secretName: string } }[];
};

test.skipIf(!hasHelm())('with the settings and files of the pod in the chart (needs helm)', async () => {
  const manifests = manifestsOf({ subscriptions, secretFiles: filesFor('chart'), settings: { HTTPS_PROXY } });
  const find = (kind: string, name?: string): unknown =>
    manifests.find((one) => one.kind === kind && one.metadata.name === name);
  const pod = (find('Deployment', 'items-push') as { spec: { template: { spec: Pod } } }).spec.template.spec;
  const { env, volumeMounts } = pod.containers[0]!;
  const secretName = pod.volumes.find(({ name }) => name === 'files')?.secret?.secretName;
  const { stringData } = find('Secret', secretName) as { stringData: Record<string, string> };
  const dir = temporaryFolder('secret');
  writeAll(dir, stringData);

  // The instances and their key are those of Compose. Its volume is read-only, so the files get a place beside it.
  const mountPath = volumeMounts.find(({ name }) => name === 'files')?.mountPath ?? '';
  const settings = env
    .filter(({ name }) => name !== 'ITEMS_URL' && name !== 'PUSH_KEY_FILE')
    .flatMap(({ name, value }) => ['--env', `${name}=${value.replace(mountPath, '/files')}`]);
  await compose('stop', 'push');
  await stack.compose('run', '--detach', '--no-deps', '--volume', `${dir}:/files:ro`, ...settings, 'push');
  await expectDelivered('chart', 2);
});
