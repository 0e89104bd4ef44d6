// The rules of the linter. They also hold the directions of imports in src, see src/README.md.
import { defineConfig, type OxlintOverride } from 'oxlint';

/** From the bottom. Each may import only those before it. */
const LAYERS = [
  'lib',
  'model',
  'redis',
  'features',
  'http',
  'migrations',
  'app',
  'archiver',
  'push',
  'keeper',
  'small',
  'operator',
];
/** The same within src/features. */
const FEATURES = [
  'auth',
  'status',
  'items',
  'sources',
  'delivery',
  'history',
  'search',
  'setup',
  'archive',
  'old-digests',
  'holding',
  'site',
  'intake',
  'rejected',
  'erasure',
  'sender-health',
  'notices',
  'push-request',
];
/** The same within src/redis. */
const REDIS_PARTS = ['connection', 'masters', 'confirm', 'data', 'checks'];
/** The same within src/http, and within its two upper parts. */
const HTTP_PARTS = ['server', 'admission', 'routes'];
const ADMISSION_PARTS = ['limits', 'access', 'rejections', 'overload'];
/** `contract` is outside this order: it describes the routes, and they import only its types. */
const ROUTE_GROUPS = [
  'common',
  'pages',
  'health',
  'items',
  'clients',
  'webhooks',
  'events',
  'subscriptions',
  'setup',
  'history',
  'notices',
];

const WITHOUT_REDIS = new Set(['lib', 'model', 'features', 'http', 'push']);

const FASTIFY = { regex: '^(fastify$|@fastify/)', message: 'Only src/http uses Fastify.' };
const REDIS = {
  // The exception has only the types of what the status page shows of a shard.
  group: ['ioredis', 'redlock', '**/redis/**', '!**/redis/masters/shard-report.ts'],
  message: 'Rules and routes know a store only by its interface.',
};

const after = (names: readonly string[], name: string): object[] =>
  names.slice(names.indexOf(name) + 1).map((later) => ({
    regex: `^(\\.\\./)+${later}/`,
    message: `${name} comes before ${later}, and must not import it.`,
  }));

/** Of several overrides that match a file, only the last one counts. */
const forbid = (folder: string, ...patterns: object[]): OxlintOverride => ({
  files: [`src/${folder}/**`],
  rules: { 'no-restricted-imports': ['error', { patterns }] },
});

function bansOf(layer: string): object[] {
  return [
    ...after(LAYERS, layer),
    ...(layer === 'http' ? [] : [FASTIFY]),
    ...(WITHOUT_REDIS.has(layer) ? [REDIS] : []),
  ];
}

function ofFeature(feature: string): OxlintOverride[] {
  const bans = [...after(LAYERS, 'features'), ...after(FEATURES, feature), FASTIFY];
  return [forbid(`features/${feature}`, ...bans, REDIS), forbid(`features/${feature}/redis`, ...bans)];
}

function ofHttpPart(part: string, folders: readonly string[] = []): OxlintOverride[] {
  const bans = [...bansOf('http'), ...after(HTTP_PARTS, part)];
  return [
    forbid(`http/${part}`, ...bans),
    ...folders.map((folder) => forbid(`http/${part}/${folder}`, ...bans, ...after(folders, folder))),
  ];
}

export default defineConfig({
  plugins: ['typescript', 'import', 'node', 'promise', 'unicorn', 'vitest'],
  categories: { correctness: 'error', suspicious: 'error' },
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/await-thenable': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
    'typescript/no-unsafe-type-assertion': 'off',
    'typescript/consistent-return': 'off',
    'typescript/consistent-type-imports': 'error',
    'typescript/only-throw-error': 'error',
    'vitest/no-focused-tests': 'error',
    'vitest/expect-expect': ['error', { assertFunctionNames: ['expect', 'expect*', 'problemOf'] }],
    'vitest/valid-expect': ['error', { maxArgs: 2 }],
    'vitest/no-disabled-tests': 'error',
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-named-as-default-member': 'off',
    'no-await-in-loop': 'off',
  },
  overrides: [
    ...LAYERS.map((layer) => forbid(layer, ...bansOf(layer))),
    ...FEATURES.flatMap(ofFeature),
    ...ofHttpPart('server'),
    ...ofHttpPart('admission', ADMISSION_PARTS),
    ...ofHttpPart('routes', ROUTE_GROUPS),
    ...REDIS_PARTS.map((part) => forbid(`redis/${part}`, ...bansOf('redis'), ...after(REDIS_PARTS, part))),
    {
      files: ['src/**'],
      excludeFiles: ['src/app/{entry,environment}.ts', 'src/operator/{keys,check,local}/main.ts'],
      rules: {
        'node/no-process-env': 'error',
        'unicorn/no-process-exit': 'error',
        'unicorn/prefer-node-protocol': 'error',
      },
    },
  ],
});
