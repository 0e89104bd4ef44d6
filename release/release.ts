// npm run release -- VERSION, or major, minor or patch: gives this commit a version, and makes what people install.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { GATE } from './gate-parts.ts';
import { objectionsTo } from './parts.ts';
import { Results } from './results.ts';

const run = (program: string, ...args: string[]): Buffer | null =>
  execFileSync(program, args, { stdio: ['ignore', 'inherit', 'inherit'] });
const edit = (path: string, from: RegExp, to: string): void =>
  writeFileSync(path, readFileSync(path, 'utf8').replace(from, to));

if (execFileSync('git', ['status', '--porcelain']).length > 0) {
  console.error('Commit your changes first.');
  process.exit(2);
}
const objections = objectionsTo(GATE, new Results('.', process.env['REDIS_SERVER']));
if (objections.length > 0) {
  console.error(['This commit has not passed "npm run gate":', ...objections].join('\n- '));
  process.exit(2);
}
const versionNow = (): string => (JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }).version;
const former = versionNow();
run('npm', 'version', ...process.argv.slice(2), '--no-git-tag-version', '--allow-same-version');
const version = versionNow();
if (version !== former) edit('package.json', /(?<="previousRelease": ").*(?=")/, former);
run('npm', 'version', version, '--no-git-tag-version', '--allow-same-version', '--workspaces');
edit('CHANGELOG.md', /^## Next$/m, `## ${version}`);
edit('Dockerfile', /(?<=image\.version=).*/g, version);
edit('ops/kubernetes/Chart.yaml', /(?<=^(version|appVersion): ).*/gm, version);
edit('docs/kubernetes.md', /(?<=REGISTRY\/item-integration:)[\d.]+/g, version);
edit('docs/install.md', /(?<=-t item-integration:)[\d.]+/, version);
edit('client/README.md', /(?<=item-integration-client-)[\d.]+(?=\.tgz)/, version);
edit('docs/openapi.json', /(?<="version": ").*(?=")/, version);
run('npm', 'run', 'release-archive', '--', version);
run('git', 'add', '--all');
run('git', 'commit', '--quiet', '--message', `Release ${version}`);
// After the commit, because the package and the image report the commit that they were built from.
run('npm', 'pack');
run('docker', 'build', '--tag', `item-integration:${version}`, '.');
run('docker', 'build', '--target', 'standalone', '--tag', `item-integration:${version}-standalone`, '.');
run('git', 'tag', `v${version}`);
console.log(
  `Made the package, the images item-integration:${version} and item-integration:${version}-standalone, and the tag v${version}. Push the tag to publish them.`,
);
