// Finds imports that violate the layout.
import { isBuiltin } from 'node:module';
import { posix } from 'node:path';

/** Paths relative to src, with their text. */
export type Sources = Readonly<Record<string, string>>;

type Rule = {
  /** Allowed folders, or top-level files without `.ts`. Its own folder is always allowed. */
  readonly ours: readonly string[];
  readonly packages: readonly string[];
};

// Imports follow these arrows: main → process → http → items ← redis ← process. Observability is below all of
// them but items, and imports none.
const RULES: Readonly<Record<string, Rule>> = {
  items: { ours: [], packages: [] },
  search: { ours: ['items', 'subscriptions'], packages: ['p-limit'] },
  files: { ours: [], packages: ['@aws-sdk/client-s3'] },
  archive: { ours: ['files', 'items', 'search'], packages: ['lru-cache', 'p-limit'] },
  holding: { ours: ['files', 'items', 'setup'], packages: ['p-limit'] },
  site: { ours: ['holding', 'setup', 'files', 'items'], packages: [] },
  config: { ours: [], packages: ['@exodus/bytes', 'jsonc-parser', 'zod'] },
  access: { ours: ['config'], packages: ['jsonc-parser', 'zod'] },
  sources: { ours: ['access', 'config', 'items'], packages: ['standardwebhooks', 'zod'] },
  subscriptions: { ours: ['access', 'config', 'items'], packages: ['ipaddr.js', 'zod'] },
  'old-digests': { ours: ['items', 'sources'], packages: [] },
  setup: { ours: ['access', 'config', 'items', 'sources', 'subscriptions'], packages: ['zod'] },
  evidence: { ours: ['items', 'subscriptions'], packages: [] },
  erasure: { ours: ['evidence', 'items', 'status', 'subscriptions'], packages: [] },
  observability: { ours: [], packages: ['pino', 'prom-client', '@opentelemetry/*'] },
  status: { ours: [], packages: ['zod'] },
  notices: { ours: ['access', 'items', 'status', 'subscriptions'], packages: [] },
  outgoing: { ours: ['access', 'config', 'items', 'notices', 'sources', 'subscriptions'], packages: ['client'] },
  redis: {
    ours: [
      'archive',
      'erasure',
      'evidence',
      'files',
      'holding',
      'items',
      'notices',
      'search',
      'setup',
      'site',
      'status',
      'subscriptions',
    ],
    packages: ['ioredis', 'lru-cache', 'p-limit', 'redlock'],
  },
  migrations: { ours: ['archive', 'files', 'items', 'redis', 'subscriptions'], packages: ['ioredis', 'p-limit'] },
  http: {
    ours: [
      'access',
      'config',
      'erasure',
      'evidence',
      'holding',
      'items',
      'notices',
      'observability',
      'old-digests',
      'outgoing',
      'search',
      'setup',
      'sources',
      'status',
      'subscriptions',
    ],
    packages: ['fastify', 'ipaddr.js', 'p-limit', 'zod', '@fastify/cors'],
  },
  process: {
    ours: [
      'access',
      'archive',
      'config',
      'erasure',
      'evidence',
      'files',
      'holding',
      'http',
      'items',
      'migrations',
      'notices',
      'observability',
      'redis',
      'search',
      'setup',
      'site',
      'sources',
      'status',
      'subscriptions',
    ],
    packages: ['close-with-grace', 'p-limit', 'zod'],
  },
  // Most of its files decide only, and import nothing but types from these folders.
  keeper: { ours: ['http', 'observability', 'process', 'redis'], packages: ['ioredis'] },
  // Takes items like any other worker, with the client.
  push: {
    ours: [
      'access',
      'config',
      'http',
      'items',
      'notices',
      'observability',
      'outgoing',
      'process',
      'setup',
      'sources',
      'status',
      'subscriptions',
    ],
    packages: ['client', 'ipaddr.js', 'zod'],
  },
  archiver: {
    ours: [
      'archive',
      'evidence',
      'files',
      'holding',
      'http',
      'items',
      'migrations',
      'observability',
      'process',
      'redis',
      'setup',
      'site',
      'status',
    ],
    packages: ['p-limit'],
  },
  small: { ours: ['archiver', 'observability', 'process', 'push'], packages: [] },
  check: { ours: ['access', 'config', 'outgoing', 'sources', 'subscriptions'], packages: ['zod'] },
  operator: {
    ours: [
      'access',
      'archive',
      'archiver',
      'check',
      'config',
      'files',
      'holding',
      'items',
      'notices',
      'outgoing',
      'process',
      'push',
      'redis',
      'setup',
      'sources',
      'status',
      'subscriptions',
    ],
    packages: ['eventsource-parser', 'zod'],
  },
  reshard: { ours: ['access', 'items', 'process', 'redis'], packages: ['ioredis'] },
  main: { ours: ['process'], packages: [] },
  'node-version': { ours: [], packages: [] },
  'poll-loop': { ours: [], packages: [] },
  slices: { ours: [], packages: [] },
  timeout: { ours: [], packages: [] },
  zstd: { ours: [], packages: ['@hpcc-js/wasm-zstd'] },
};

/** The rooms of redis, from the bottom. Each may only know rooms before its own; even types count, because readers follow them. */
const ROOMS = [
  ['connection'],
  ['masters'],
  ['confirm'],
  ['data'],
  ['save', 'read', 'deliver', 'evidence', 'checks'],
  ['read-through', 'holding', 'site', 'notices', 'stored-setup', 'erasure', 'tokens'],
  ['archiver-store', 'old-digests', 'retention'],
  ['topology'],
];
const floorOf = (path: string): number => ROOMS.findIndex((rooms) => rooms.includes(path.split('/')[1] ?? ''));

/** `npm run key` and `npm run check-files` read the environment to find the files of the service. */
const READ_ENVIRONMENT = ['process/entry.ts', 'access/main.ts', 'check/main.ts'];

type Import = { readonly from: string; readonly to: string };

const IMPORT = /(?:^|[;\n])\s*(?:import|export)\s+(?:type\s+)?(?:[^'"();]*?\sfrom\s*)?['"]([^'"]+)['"]/g;
const DYNAMIC_IMPORT = /\b(?:import|require)\s*\(\s*(?:['"]([^'"]+)['"])?/g;

/** Returns a line for each forbidden import in these files. */
export function findViolations(sources: Sources): string[] {
  const found: string[] = [];
  const imports = Object.entries(sources).flatMap(([from, text]) => importsOf(from, withoutComments(text)));
  for (const { from, to } of imports) {
    const why = whyForbidden(from, to, sources);
    if (why !== null) found.push(`${from} imports ${to}: ${why}`);
  }
  for (const [path, text] of Object.entries(sources)) {
    if (!READ_ENVIRONMENT.includes(path) && /\bprocess\s*(\.|\[\s*['"])\s*(env|exit)\b/.test(withoutComments(text))) {
      found.push(`${path} uses process.env or process.exit, which only entry.ts may`);
    }
  }
  return found;
}

function whyForbidden(from: string, to: string, sources: Sources): string | null {
  const layer = layerOf(from);
  const rule = RULES[layer];
  if (rule === undefined) return `there is no rule for ${layer}`;
  if (to.startsWith('node:')) return null;
  if (isBuiltin(to)) return 'Node modules are imported with node:';
  if (!to.startsWith('src/')) {
    const [scope = '', name = ''] = to.split('/');
    const packageName = scope.startsWith('@') ? `${scope}/${name}` : scope;
    return rule.packages.includes(packageName) || rule.packages.includes(`${scope}/*`)
      ? null
      : `${layer} may not use the package ${packageName}`;
  }
  const path = to.slice('src/'.length);
  if (sources[path] === undefined) return 'there is no such file in src';
  const target = layerOf(path);
  if (['node-version', 'poll-loop', 'slices', 'timeout', 'zstd'].includes(target)) return null;
  if (target === 'redis' && layer === 'redis' && posix.dirname(path) !== posix.dirname(from)) {
    return posix.dirname(from) === 'redis' || floorOf(path) < floorOf(from)
      ? null
      : `${posix.dirname(from)} may not know ${path}`;
  }
  return target === layer || rule.ours.includes(target) ? null : `${layer} may not know ${target}`;
}

const layerOf = (path: string): string => path.split('/')[0]?.replace(/\.ts$/, '') ?? '';

function importsOf(from: string, text: string): Import[] {
  const resolve = (name: string): string =>
    name.startsWith('.') ? posix.join('src', posix.dirname(from), name) : name;
  const named = [...text.matchAll(IMPORT), ...text.matchAll(DYNAMIC_IMPORT)];
  return named.map(([, name = 'a computed name']) => ({ from, to: resolve(name) }));
}

function withoutComments(text: string): string {
  return text.replaceAll(/\/\*[\s\S]*?\*\//g, '').replaceAll(/(^|[^:'"`\\])\/\/.*$/gm, '$1');
}
