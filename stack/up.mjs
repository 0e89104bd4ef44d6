// `npm run up`. Builds the console and runs the sources, or the built package where Node is too old for TypeScript.
import { execFileSync, spawnSync } from 'node:child_process';
import module from 'node:module';
import { resolve } from 'node:path';

const [major, minor] = process.versions.node.split('.').map(Number);
const runsTypeScript = major > 24 || (major === 24 && minor >= 12);
const build = runsTypeScript ? ['console/build.mjs'] : ['release/build.mjs', '--service'];
execFileSync(process.execPath, build, { stdio: 'inherit' });
if (runsTypeScript) await fillCompileCache();
await import(runsTypeScript ? './up.ts' : '../dist/stack/up.js');

/** A process that strips types keeps over 20 MB for it. So another one does that, which ends at once. */
async function fillCompileCache() {
  process.env.NODE_COMPILE_CACHE ||= resolve('node_modules/.cache/compiled');
  spawnSync(process.execPath, [...process.execArgv, 'stack/up.ts', '--help'], { stdio: 'ignore' });
  module.enableCompileCache();
  // Each set of flags has a cache of its own. The small deployment fills the one for its flags when it starts.
  if (process.argv.includes('--small') || process.argv.includes('--help')) return;
  const { COLLECTOR_FLAGS } = await import('./root.ts');
  const env = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, LOG_LEVEL: 'invalid' };
  spawnSync(process.execPath, [...COLLECTOR_FLAGS, 'stack/load-programs.ts'], { stdio: 'ignore', env });
}
