// `npm run up`. Builds the console and runs the sources, or the built package where Node is too old for TypeScript.
import { execFileSync, spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, mkdirSync } from 'node:fs';
import module from 'node:module';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

const [major, minor] = process.versions.node.split('.').map(Number);
const runsTypeScript = major > 24 || (major === 24 && minor >= 12);
const build = runsTypeScript ? ['console/build.mjs'] : ['release/build.mjs', '--service'];
const built = runsTypeScript ? 'console/dist/console.js' : 'dist/stack/up.js';
// A read-only installation runs as "npm install" has built it.
if (!existsSync(built) || isWritable(built)) execFileSync(process.execPath, build, { stdio: 'inherit' });
if (runsTypeScript) await fillCompileCache();
await import(runsTypeScript ? './up.ts' : '../dist/stack/up.js');

function isWritable(path) {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** With --keep, nothing is written elsewhere. Node would make the folder readable for all users. */
function cacheInKept() {
  const { keep, help } = parseArgs({ options: { keep: { type: 'string' } }, strict: false }).values;
  if (typeof keep !== 'string' || keep.startsWith('-') || help) return null;
  try {
    mkdirSync(keep, { recursive: true, mode: 0o700 });
  } catch {
    // up.ts reports it.
  }
  return resolve(keep, 'compiled');
}

/** A process that strips types keeps over 20 MB for it. So another one does that, which ends at once. */
async function fillCompileCache() {
  process.env.NODE_COMPILE_CACHE ||= cacheInKept() ?? resolve('node_modules/.cache/compiled');
  spawnSync(process.execPath, [...process.execArgv, 'stack/up.ts', '--help'], { stdio: 'ignore' });
  module.enableCompileCache();
  // Each set of flags has a cache of its own. The small deployment fills the one for its flags when it starts.
  if (process.argv.includes('--small') || process.argv.includes('--help')) return;
  const { COLLECTOR_FLAGS } = await import('./root.ts');
  const env = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, LOG_LEVEL: 'invalid' };
  spawnSync(process.execPath, [...COLLECTOR_FLAGS, 'stack/load-programs.ts'], { stdio: 'ignore', env });
}
