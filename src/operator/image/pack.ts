// Collects the files that a server needs beside the image. The Dockerfile runs it, without packages: node pack.ts FROM TO
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const FILES = [
  'items',
  'package.json',
  '.env.example',
  'nginx.conf',
  'docker-compose*.yml',
  'ops',
  'docs/*.md',
  'docs/reference/*.md',
  'CHANGELOG.md',
  'LICENSE',
];

const [from, to] = process.argv.slice(2).map((path) => resolve(path));
if (from === undefined || to === undefined) throw new Error('Name two folders: node pack.ts FROM TO');

for (const name of ['keys', 'tls']) mkdirSync(join(to, name), { recursive: true });
// A plain name is not globbed, so that a missing file stops the build.
const paths = FILES.flatMap((name) => (name.includes('*') ? globSync(name, { cwd: from }) : [name]));
execFileSync('cp', ['--archive', '--parents', ...paths, to], { cwd: from });
execFileSync('chmod', ['-R', 'u=rwX,go=rX', to]);

// Unlike readdir, find does not follow a link to a folder.
const files = execFileSync('find', [to, '-type', 'f', '-printf', '%P\\n'], { encoding: 'utf8' }).trimEnd().split('\n');
const checksums = execFileSync('cksum', files.toSorted(), { cwd: to, encoding: 'utf8' });
// The first line tells this image from all others. With the checksums, "./items update" notices edited files.
writeFileSync(join(to, 'ops/unpacked'), `${randomBytes(16).toString('hex')}\n${checksums}`);
