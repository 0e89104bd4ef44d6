// Builds what npm installs: the client in client/dist, and with --service the console and the service in dist. They need
// no other package and run on Node 20. Plain JavaScript, because npm runs it on any Node, also in a clone without packages.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const CLIENT = join(ROOT, 'client');
const DIST = join(ROOT, 'dist');

/** Programs of the service, without `.ts`. */
const PROGRAMS = [
  'src/main',
  'src/operator/keys/main',
  'src/archiver/main',
  'src/archiver/command',
  'src/archiver/segment-thread-main',
  'src/operator/check/main',
  'src/features/holding/write-thread-main',
  'src/keeper/main',
  'src/operator/main',
  'src/operator/local/main',
  'src/push/main',
  'src/operator/reshard/main',
  'src/small/main',
  'stack/up',
];

/** What the service reads besides JavaScript. */
const FILES = [
  'items',
  'Dockerfile',
  'console/dist',
  'ops',
  'nginx.conf',
  'docs/openapi.json',
  'stack/bootstrap.sh',
  'stack/watchdog.sh',
];
const SWAGGER_FILES = ['swagger-ui.css', 'swagger-ui-bundle.js', 'LICENSE', 'NOTICE'];

const isService = process.argv.includes('--service');

/** For the image, which needs neither the library nor its types. */
const isCommandOnly = process.argv.includes('--command');

function installTools() {
  if (['marked', 'preact', 'rolldown', 'typescript'].every((name) => existsSync(join(ROOT, 'node_modules', name))))
    return;
  // npm hands its own options on to scripts, such as those of the project that installs this one.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name)));
  // The same as for `npm run up`, see stack/bootstrap.sh.
  const workspaces = ['client', 'console', 'examples', 'src'].map((name) => `--workspace=${name}`);
  const options = [...workspaces, '--ignore-scripts', '--no-audit', '--no-fund'];
  const { status } = spawnSync('npm', ['ci', ...options, '--loglevel=error'], {
    cwd: ROOT,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  if (status !== 0) throw new Error('the packages that build this one could not be installed');
}

/** Bundles programs and modules with the packages that they use, and returns the names of these packages. */
async function bundle(input, output, options = {}) {
  const { build } = await import('rolldown');
  const written = await build({
    cwd: ROOT,
    input,
    platform: 'node',
    tsconfig: false,
    // Its main file loads the others in a way that bundlers cannot follow.
    resolve: { alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' } },
    transform: { target: 'es2022' },
    ...options,
    output,
  });
  const modules = written.output.flatMap(({ moduleIds = [] }) => moduleIds);
  return new Set(modules.flatMap((id) => /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(id)?.[1] ?? []));
}

/** Lets each module find the files beside it, although it has moved. */
const ownUrl = {
  name: 'own-url',
  transform: (code, id) =>
    /(\.ts|compile-cache\.mjs)$/.test(id) && code.includes('import.meta.url')
      ? code.replaceAll(
          'import.meta.url',
          `new URL('${relative(ROOT, id).replace('.ts', '.js')}', import.meta.resolve('#package')).href`,
        )
      : null,
};

const licenceOf = (name) => {
  const folder = join(ROOT, 'node_modules', name);
  const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
  return file === undefined
    ? `${name}: ${JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).license}\n`
    : readFileSync(join(folder, file), 'utf8');
};

const writeLicences = (path, packages) =>
  writeFileSync(path, [readFileSync(join(ROOT, 'LICENSE'), 'utf8'), ...Array.from(packages, licenceOf)].join('\n'));

async function buildClient() {
  rmSync(join(CLIENT, 'dist'), { recursive: true, force: true });
  const packages = await bundle('client/cli/main.ts', {
    dir: 'client/dist',
    entryFileNames: 'cli.js',
    chunkFileNames: 'cli-[name].js',
  });
  chmodSync(join(CLIENT, 'dist/cli.js'), 0o755);
  writeLicences(join(CLIENT, 'LICENSE'), packages);
  if (isCommandOnly) return;
  await bundle('client/index.ts', { file: 'client/dist/index.js' }, { platform: 'neutral' });
  execFileSync(join(ROOT, 'node_modules/.bin/tsc'), ['--project', CLIENT], { stdio: ['ignore', 'ignore', 'inherit'] });
}

const isAsset = (path) => !/(\.ts|README\.md|package\.json)$/.test(path);

async function buildService() {
  execFileSync(process.execPath, [join(ROOT, 'console/build.mjs')], { stdio: ['ignore', 'ignore', 'inherit'] });
  rmSync(DIST, { recursive: true, force: true });
  const packages = await bundle(
    PROGRAMS.map((path) => `${path}.ts`),
    {
      dir: 'dist',
      entryFileNames: ({ facadeModuleId }) => relative(ROOT, facadeModuleId).replace('.ts', '.js'),
      banner: ({ isEntry }) => (isEntry ? "import '#older-node';" : ''),
    },
    { plugins: [ownUrl] },
  );
  await bundle('release/older-node.cjs', { file: 'dist/older-node.js' });
  writeLicences(join(DIST, 'LICENSE'), [...packages, 'core-js']);
  cpSync(join(ROOT, 'src'), join(DIST, 'src'), { recursive: true, filter: isAsset });
  for (const path of FILES) cpSync(join(ROOT, path), join(DIST, path), { recursive: true });
  for (const name of SWAGGER_FILES)
    cpSync(join(ROOT, 'node_modules/swagger-ui-dist', name), join(DIST, 'swagger-ui', name));
  cpSync(join(ROOT, 'release/command.mjs'), join(DIST, 'command.mjs'));
  chmodSync(join(DIST, 'command.mjs'), 0o755);
  // Empty without git.
  const { stdout: commit } = spawnSync('git', ['--git-dir=.git', 'rev-parse', 'HEAD'], { cwd: ROOT, encoding: 'utf8' });
  writeFileSync(join(DIST, 'COMMIT'), commit ?? '');
  const { version, previousRelease } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const imports = { '#package': './package.json', '#older-node': './older-node.js', '#swagger-ui/*': './swagger-ui/*' };
  writeFileSync(join(DIST, 'package.json'), JSON.stringify({ version, previousRelease, type: 'module', imports }));
}

if (!isCommandOnly) installTools();
await buildClient();
if (isService) await buildService();
