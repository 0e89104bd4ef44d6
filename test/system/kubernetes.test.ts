// The Helm chart in ops/kubernetes. test/slow/kubernetes.test.ts installs it.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { clientEntriesIn } from '../../src/features/auth/client-file.ts';
import { parseKeyFile } from '../../src/features/auth/key-file.ts';
import { setupKeysIn } from '../../src/features/auth/setup-key.ts';
import { hasHelm, type Manifest, manifestsOf } from '../support/helm.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const OPTIONS = {
  'with all options': {
    clients: { first: { keys: [1, 2] }, worker: { scopes: ['items:deliver'] }, admin: { scopes: ['setup'] } },
    subscriptions: { billing: { push: { url: 'https://billing.example' } } },
    nginx: { trustedProxies: ['10.0.0.0/8'] },
    ...Object.fromEntries(['route', 'metrics', 'backups', 'autoscaling'].map((name) => [name, { enabled: true }])),
  },
  'with an archive': { settings: { ARCHIVE_URL: 's3://events' }, metrics: { enabled: true } },
  'with rights for each part': {
    settings: { ARCHIVE_URL: 's3://events', ARCHIVE_ACCESS_KEY_ID: 'reader-id' },
    archiver: { settings: { ARCHIVE_ACCESS_KEY_ID: 'writer-id' }, secretFiles: { key: 'writer-secret' } },
    serviceAccounts: { api: 'reader-role', archiver: 'writer-role' },
    pod: { priorityClassName: 'high' },
  },
  'with an archive on a volume': { settings: { ARCHIVE_URL: '/archive' }, archiveClaim: 'shared' },
  'with held webhooks in a bucket': { settings: { HOLD_URL: 's3://held' } },
  'with held webhooks on a volume': { settings: { HOLD_URL: '/holding' }, holdingClaim: 'held' },
  'as a standby': {
    settings: { SITE: 'b', STANDBY_OF: 's3://first', HOLD_URL: 's3://held', ARCHIVE_URL: '/archive' },
    archiveClaim: 'shared',
  },
  'with another Redis set': { redis: { enabled: false }, settings: { REDIS_SENTINELS: 'sentinel:26379' } },
  'with a managed Redis': { settings: { REDIS_URL: 'rediss://default:hunter2@cache' }, metrics: { enabled: true } },
};

/** The packages with the schemas of each API group. */
const PACKAGES: Readonly<Record<string, string>> = {
  'monitoring.coreos.com': '@kubernetes-models/prometheus-operator',
  'gateway.networking.k8s.io': '@kubernetes-models/gateway-api',
};

function moduleOf({ apiVersion, kind }: Manifest): string {
  const group = apiVersion.split('/')[0] ?? '';
  return `${PACKAGES[group] ?? 'kubernetes-models'}/${apiVersion}/${kind}`;
}

type Model = { validate(): void };

/** The schema errors of a manifest: wrong types and formats, missing fields. Schemas accept unknown fields. */
async function faultsOf(manifest: Manifest): Promise<string | null> {
  const module = (await import(moduleOf(manifest))) as Record<string, new (data: Manifest) => Model>;
  const Kind = module[manifest.kind];
  if (Kind === undefined) throw new Error(`${moduleOf(manifest)} has no ${manifest.kind}`);
  try {
    new Kind(manifest).validate();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** The compiler errors of manifests as literals of their types, which finds unknown fields. */
function typeFaultsOf(manifests: readonly Manifest[]): string {
  const dir = temporaryFolder('manifests');
  const lines = manifests.map((manifest, i) => {
    const path = join(ROOT, 'node_modules', `${moduleOf(manifest)}.js`);
    const type = `import(${JSON.stringify(path)}).I${manifest.kind}`;
    return `const manifest${i}: ${type} = ${JSON.stringify(manifest, null, 2)};`;
  });
  writeFileSync(join(dir, 'manifests.ts'), lines.join('\n'));
  const options = { noEmit: true, strict: true, module: 'nodenext', target: 'esnext', skipLibCheck: true, types: [] };
  writeFileSync(join(dir, 'tsconfig.json'), JSON.stringify({ compilerOptions: options, files: ['manifests.ts'] }));
  const compile = [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', dir];
  return spawnSync(process.execPath, compile, { encoding: 'utf8' }).stdout;
}

const namesOf = (some: readonly Manifest[]): string[] => some.map(({ kind, metadata }) => `${kind} ${metadata.name}`);

test.skipIf(!hasHelm()).each(Object.entries(OPTIONS))('all manifests are valid, %s (needs helm)', async (_, values) => {
  const manifests = manifestsOf(values);
  expect(manifests.length).toBeGreaterThan(20);
  for (const one of manifests) expect(await faultsOf(one), `${one.kind} ${one.metadata.name}`).toBeNull();
  expect(typeFaultsOf(manifests)).toBe('');
});

function setupKeysOf(values: object) {
  const secret = manifestsOf(values).find(({ metadata }) => metadata.name === 'items-setup');
  expect(secret).toMatchObject({ metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } });
  return setupKeysIn((secret as Manifest & { stringData: { key: string } }).stringData.key);
}

test.skipIf(!hasHelm())(
  'instances and push workers get an encryption key, and the archiver does not (needs helm)',
  () => {
    const manifests = manifestsOf({ settings: { ARCHIVE_URL: 's3://events', PUSH_TARGETS: '10.2.0.0/16' } });
    const having = (text: string): string[] => namesOf(manifests.filter((one) => JSON.stringify(one).includes(text)));
    const both = ['Deployment items-api', 'Deployment items-push'];
    expect([having('"secretName":"items-setup"'), having('"/run/secrets/setup/key"')]).toEqual([both, both]);
    expect(having('10.2.0.0/16')).toEqual(expect.arrayContaining(both));
    const seed = 's'.repeat(32);
    expect(setupKeysOf({ seed })).toEqual(setupKeysOf({ seed }));
    expect(setupKeysOf({})).not.toEqual(setupKeysOf({}));
    const keys = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)] as const;
    expect(setupKeysOf({ setupKeys: [keys[0].toString('hex'), keys[1].toString('base64')] })).toEqual(keys);
    expect(namesOf(manifestsOf({ replicas: { push: 0 } }))).not.toContain('Deployment items-push');
  },
);

function wantedIn(values: object) {
  const map = manifestsOf(values).find(
    ({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === 'items-wanted',
  );
  return JSON.parse((map as Manifest & { data: Record<string, string> }).data['wanted.json'] ?? '') as unknown;
}
const target = (job: string) => ({ job, host: `items-${job}`, port: 3_000 });

test.skipIf(!hasHelm())('instances learn what should run from a file (needs helm)', () => {
  const targets = ['archiver', 'keeper', 'push'].map(target);
  expect(wantedIn(OPTIONS['with an archive'])).toEqual({ instance: 2, keeper: 2, push: 2, archiver: 1, targets });
  const few = { ...OPTIONS['with a managed Redis'], replicas: { api: 5, push: 0 }, autoscaling: { enabled: true } };
  expect(wantedIn(few)).toEqual({ instance: 5, targets: [] });
});

test.skipIf(!hasHelm())('TRUST_PROXY reaches nginx as in Compose, and instances still trust nginx (needs helm)', () => {
  const TRUST_PROXY = 'loopback, private,100.64.0.0/10';
  const manifests = manifestsOf({ settings: { TRUST_PROXY } });
  const map = manifests.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === 'items-nginx');
  const env = { PATH: process.env['PATH'], TRUST_PROXY };
  const ofCompose = spawnSync('sh', [join(ROOT, 'ops/nginx/trusted-proxies.sh')], { env, encoding: 'utf8' }).stdout;
  const ofChart = (map as Manifest & { data: Record<string, string> }).data['http.conf'];
  expect(ofChart?.trim().split(/\s+/)).toEqual(ofCompose.trim().split(/\s+/));
  expect(JSON.stringify(manifests)).toContain(`{"name":"TRUST_PROXY","value":"private,${TRUST_PROXY}"}`);
  expect(() => manifestsOf({ settings: { TRUST_PROXY: 'gateway' } })).toThrow('helm template');
});

test.skipIf(!hasHelm())('REDIS_URL replaces Redis and the keepers, and stays in a Secret (needs helm)', () => {
  const manifests = manifestsOf(OPTIONS['with a managed Redis']);
  const having = (text: RegExp): string[] => namesOf(manifests.filter((one) => text.test(JSON.stringify(one))));
  const running = manifests.filter(({ kind }) => kind === 'Deployment' || kind === 'StatefulSet');
  expect(namesOf(running)).toEqual(['Deployment items-api', 'Deployment items-nginx', 'Deployment items-push']);
  expect(having(/hunter2/)).toEqual(['Secret items-redis-service']);
  expect(having(/"REDIS_URL_FILE"/)).toEqual(['Deployment items-api']);
  expect(having(/"REDIS_(SENTINELS|USERNAME|PASSWORD_FILE)"/)).toEqual([]);
});

const rendering = (settings: object) => () => manifestsOf({ settings });

test.skipIf(!hasHelm())('it asks for each missing location, and passes no "none" on (needs helm)', () => {
  expect(rendering({ ARCHIVE_URL: undefined, HOLD_URL: undefined })).toThrow(/ARCHIVE_URL .* or to none.*HOLD_URL/);
  expect(rendering({ ARCHIVE_URL: 's3://events', HOLD_URL: '' })).toThrow(/: Set settings.HOLD_URL .* or to none/);
  expect(rendering({ ARCHIVE_URL: '', HOLD_URL: 's3://held' })).toThrow(/: Set settings.ARCHIVE_URL .* or to none/);
  const manifests = manifestsOf({ metrics: { enabled: true } });
  expect(JSON.stringify(manifests)).not.toMatch(/"name":"(ARCHIVE|HOLD)_URL"/);
  expect(namesOf(manifests).filter((name) => /^(Deployment|Service\w*) items-archiver/.test(name))).toEqual([]);
});

test.skipIf(!hasHelm())('an archive in a folder needs a shared volume, and gives no pod a way out (needs helm)', () => {
  const manifests = manifestsOf(OPTIONS['with an archive on a volume']);
  const having = (text: string): string[] => namesOf(manifests.filter((one) => JSON.stringify(one).includes(text)));
  expect(having('"claimName":"shared"')).toEqual(['Deployment items-api', 'Deployment items-archiver']);
  expect(having('"mountPath":"/archive","readOnly":true')).toEqual(['Deployment items-api']);
  expect(namesOf(manifests)).not.toContain('NetworkPolicy items-archiver');
  expect(() => manifestsOf({ settings: { ARCHIVE_URL: '/archive' } })).toThrow('helm');
  expect(() => manifestsOf({ archiveClaim: 'shared' })).toThrow('helm');
});

test.skipIf(!hasHelm())(
  'held webhooks need a bucket or a shared volume, which only instances reach (needs helm)',
  () => {
    const onVolume = manifestsOf(OPTIONS['with held webhooks on a volume']);
    const mounting = onVolume.filter((one) => /"mountPath":"\/holding"}.*"claimName":"held"/.test(JSON.stringify(one)));
    expect(namesOf(mounting)).toEqual(['Deployment items-api']);
    expect(namesOf(onVolume)).not.toContain('NetworkPolicy items-holding');
    const inBucket = manifestsOf(OPTIONS['with held webhooks in a bucket']);
    expect(inBucket.find(({ metadata }) => metadata.name === 'items-holding')).toMatchObject({
      spec: { podSelector: { matchLabels: { 'app.kubernetes.io/name': 'items-api' } }, egress: [{}] },
    });
    const shared = {
      settings: { HOLD_URL: '/holding', ARCHIVE_URL: '/archive' },
      holdingClaim: 'a',
      archiveClaim: 'a',
    };
    for (const values of [{ settings: { HOLD_URL: '/tmp/held' } }, { holdingClaim: 'held' }, shared])
      expect(() => manifestsOf(values)).toThrow('helm');
  },
);

test.skipIf(!hasHelm())('instances and archiver of a standby know the buckets, and reach them (needs helm)', () => {
  const { settings, archiveClaim } = OPTIONS['as a standby'];
  const manifests = manifestsOf({ settings, archiveClaim });
  const knowing = namesOf(manifests.filter((one) => JSON.stringify(one).includes('"value":"s3://first"')));
  expect(knowing).toEqual(expect.arrayContaining(['Deployment items-api', 'Deployment items-archiver']));
  expect(namesOf(manifests)).toContain('NetworkPolicy items-archiver');
  for (const mistake of [{ SITE: '' }, { HOLD_URL: 'none' }, { ARCHIVE_URL: 'none' }, { STANDBY_OF: '/first' }])
    expect(() => manifestsOf({ settings: { ...settings, ...mistake }, archiveClaim })).toThrow('helm');
});

type NginxContainer = { command: string[]; startupProbe: { httpGet: { path: string } } };

/** Runs the commands with which the pod writes its configuration. */
function nginxIn(manifests: readonly Manifest[]): { servers: string[] | null; startupPath: string } {
  const deployment = manifests.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'items-nginx');
  const { spec } = deployment as Manifest & { spec: { template: { spec: { containers: [NginxContainer] } } } };
  const [{ command, startupProbe }] = spec.template.spec.containers;
  const cwd = temporaryFolder('nginx');
  writeFileSync(join(cwd, 'resolv.conf'), 'search items.svc svc\nnameserver 10.96.0.10\n');
  writeFileSync(join(cwd, 'given.conf'), read('nginx.conf'));
  const script = (command.at(-1) ?? '')
    .replace('/config/nginx.conf', 'given.conf')
    .replaceAll(/\/(etc|tmp)\//g, '')
    .replace(/^ln [^]*/m, 'cat nginx.conf');
  const { stdout } = spawnSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
  return { servers: stdout.match(/(?<=server )items-[^;]+/g), startupPath: startupProbe.httpGet.path };
}

test.skipIf(!hasHelm())(
  'with a holding location, nginx also starts without Redis, and reaches instances that are not ready (needs helm)',
  () => {
    const ready = [3_000, 3_001, 9_464].map((port) => `items-api.items.svc:${port} resolve max_fails=0`);
    // For the reports of refused webhooks.
    ready.splice(1, 0, `${ready[0]} max_conns=256`);
    // nginx would not start with a backup in that upstream, because it has a hash.
    const collector = 'items-api.items.svc:9464 resolve fail_timeout=2s';
    const without = manifestsOf({});
    expect(nginxIn(without)).toEqual({ servers: [...ready, collector], startupPath: '/readyz' });
    expect(namesOf(without)).not.toContain('Service items-api-all');

    const manifests = manifestsOf(OPTIONS['with held webhooks in a bucket']);
    const servers = ready.flatMap((server) => [server, `${server.replace('-api', '-api-all')} backup`]);
    expect(nginxIn(manifests)).toEqual({ servers: [...servers, collector], startupPath: '/livez' });
    expect(manifests.find(({ metadata }) => metadata.name === 'items-api-all')).toMatchObject({
      spec: { clusterIP: 'None', publishNotReadyAddresses: true, selector: { 'app.kubernetes.io/name': 'items-api' } },
    });
  },
);

test.skipIf(!hasHelm())('only the archiver gets its key and its role (needs helm)', () => {
  const manifests = manifestsOf(OPTIONS['with rights for each part']);
  const having = (text: string): string[] => namesOf(manifests.filter((one) => JSON.stringify(one).includes(text)));
  for (const text of ['writer-id', 'writer-role', '"secretName":"items-archiver-files"'])
    expect(having(text)).toEqual(['Deployment items-archiver']);
  expect(having('writer-secret')).toEqual(['Secret items-archiver-files']);
  expect(having('reader-role')).toEqual(['Deployment items-api']);
  expect(having('reader-id')).not.toContain('Deployment items-archiver');
});

function clientsOf(values: object): string[] {
  const secret = manifestsOf(values).find(({ metadata }) => metadata.name === 'items-clients');
  const { data, stringData } = secret as { readonly data?: object; readonly stringData?: object };
  return Object.keys({ ...data, ...stringData });
}

test.skipIf(!hasHelm())('the client "first" is there only if the values name no client (needs helm)', () => {
  expect(clientsOf({})).toEqual(['first']);
  expect(clientsOf({ clients: { shop: {} } })).toEqual(['shop']);
  expect(clientsOf({ clients: { first: null, shop: {} } })).toEqual(['shop']);
});

test.skipIf(!hasHelm())('the rules of a client are in a file beside its API key (needs helm)', () => {
  const rules = { schema: { required: ['price'], additionalProperties: false }, rateLimit: { perSecond: 0.5 } };
  const manifests = manifestsOf({ clients: { acme: { space: 'north', ...rules }, bolt: rules, shop: {} } });
  const secret = manifests.find(({ metadata }) => metadata.name === 'items-api-keys');
  const fileOf = (name: string) =>
    (secret as { readonly stringData?: Record<string, string> }).stringData?.[name] ?? '';
  expect(Object.fromEntries(clientEntriesIn(fileOf('clients.json')))).toEqual({ 'north/acme': rules, bolt: rules });
  expect(parseKeyFile(fileOf('api-keys.json'), 0).keys).toHaveLength(3);
});

test.skipIf(!hasHelm())('the Redis nodes get REDIS_REWRITE=off, which YAML reads as false (needs helm)', () => {
  for (const REDIS_REWRITE of ['off', false]) {
    const nodes = manifestsOf({ settings: { REDIS_REWRITE } }).find(
      ({ kind, metadata }) => kind === 'StatefulSet' && metadata.name === 'items-redis',
    );
    expect(JSON.stringify(nodes)).toContain('{"name":"REDIS_REWRITE","value":"off"}');
  }
});

const backupJobOf = (values: object): Manifest | undefined =>
  manifestsOf({ backups: { enabled: true }, ...values }).find(({ kind }) => kind === 'Job');

test.skipIf(!hasHelm())('a Job uses the volume of backups at once, beside the node that they copy (needs helm)', () => {
  const job = backupJobOf({});
  expect(JSON.stringify(job)).toMatch(/pod-name":"items-redis-2".*"claimName":"items-backup"/);
  // Kubernetes rejects a change of its pod.
  expect(backupJobOf({ images: { redis: 'redis:9' } })?.metadata.name).not.toBe(job?.metadata.name);
  expect(backupJobOf({ replicas: { api: 3 } })).toEqual(job);
  expect(() => backupJobOf(OPTIONS['with another Redis set'])).toThrow('helm');
});

test('the images are those of docker-compose.yml', () => {
  const { images } = parse(read('ops/kubernetes/values.yaml')) as { images: Record<string, string> };
  for (const image of Object.values(images).filter(Boolean))
    expect(read('docker-compose.yml')).toContain(`image: ${image}\n`);
});

test.skipIf(!hasHelm()).each([
  [{}, { limits: { memory: '2Gi' }, requests: { cpu: '400m' } }],
  [{ archiver: { requests: { cpu: '2' } } }, { requests: { cpu: '2' } }],
  [{ api: { limits: { cpu: '200m' } } }, { limits: { cpu: '200m' }, requests: { cpu: '100m' } }],
])('with the resources %j, the archiver gets %j (needs helm)', (resources, expected) => {
  const archiver = manifestsOf({ ...OPTIONS['with an archive'], resources }).find(
    ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'items-archiver',
  );
  expect(archiver).toMatchObject({ spec: { template: { spec: { containers: [{ resources: expected }] } } } });
});

function archiverLimitsOf(resources: object): unknown {
  const archiver = manifestsOf({ ...OPTIONS['with an archive'], resources }).find(
    ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'items-archiver',
  ) as unknown as { spec: { template: { spec: { containers: { resources: Record<string, unknown> }[] } } } };
  return archiver.spec.template.spec.containers[0]?.resources['limits'] ?? {};
}

test.skipIf(!hasHelm()).each([
  [{ archiver: { limits: null } }, {}],
  [{ archiver: { limits: null, requests: null } }, {}],
  [{ archiver: { limits: null }, api: { limits: { cpu: '200m' } } }, {}],
  [{ archiver: { limits: { memory: null } } }, {}],
  [{ archiver: { limits: { memory: null, cpu: 2 } } }, { cpu: 2 }],
  [{ archiver: { requests: { memory: '3Gi' } } }, { memory: '3Gi' }],
  [{ archiver: { requests: { memory: '2.5G' } } }, { memory: '2.5G' }],
  [{ archiver: { requests: { memory: 3e9 } } }, { memory: 3e9 }],
  [{ archiver: { requests: { memory: '2100M' } } }, { memory: '2Gi' }],
  [{ archiver: { requests: { memory: '3Gi' }, limits: { memory: '4Gi' } } }, { memory: '4Gi' }],
  [{ archiver: { requests: { memory: '3Gi' }, limits: { memory: '1Gi' } } }, { memory: '1Gi' }],
  [
    { archiver: { requests: { cpu: 2 } }, api: { limits: { cpu: '500m' } } },
    { memory: '2Gi', cpu: 2 },
  ],
])('with the resources %j, the archiver has the limits %j (needs helm)', (resources, limits) => {
  expect(archiverLimitsOf(resources)).toEqual(limits);
});

test('the chart advises the same upgrade as the manual, which takes the new defaults', () => {
  for (const path of ['ops/kubernetes/values.yaml', 'docs/kubernetes.md'])
    expect(read(path).match(/(?<=helm upgrade .*)--[\w-]*reuse-values/g)).toEqual(['--reset-then-reuse-values']);
});
