// `npm run up`. Builds the console and runs the sources, or the built package where Node is too old for TypeScript.
import { execFileSync } from 'node:child_process';

const [major, minor] = process.versions.node.split('.').map(Number);
const runsTypeScript = major > 24 || (major === 24 && minor >= 12);
const build = runsTypeScript ? ['console/build.mjs'] : ['release/build.mjs', '--service'];
execFileSync(process.execPath, build, { stdio: 'inherit' });
await import(runsTypeScript ? './up.ts' : '../dist/stack/up.js');
