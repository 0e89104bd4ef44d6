// An operator's clone of this repository with its own compose project, for tests that follow the manual word for word.
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ports } from '../../stack/ports.ts';
import { despiteStuckNetworks } from './compose.ts';
import { atEnd, opened, whenWeHaveEnded } from './ending.ts';
import { temporaryFolder } from './temporary-folder.ts';

export { commitOf } from '../../chaos/system/earlier-release.ts';

const ROOT = join(import.meta.dirname, '../..');
const PORTS = ['PORT', 'TLS_PORT', 'STATUS_PORT', 'PROMETHEUS_PORT', 'ALERTMANAGER_PORT'];

const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
    cwd,
    encoding: 'utf8',
  });

/** The numbers of the releases, newest first. */
export const VERSIONS: readonly string[] =
  readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8').match(/(?<=^## )\d+\.\d+\.\d+$/gm) ?? [];

/** A block of commands below this heading of a page in docs/, counted from 0. */
export function commandsOf(page: string, heading: string, block = 0): string {
  const text = readFileSync(join(ROOT, 'docs', page), 'utf8');
  const next = '(?:(?!^#)[^])*?^```sh\n([^]*?)^```$';
  const commands = new RegExp(`^#+ ${heading}\n${next.repeat(block + 1)}`, 'm').exec(text)?.[block + 1];
  if (commands === undefined) throw new Error(`${page} has no commands below "${heading}"`);
  return commands;
}

/**
 * Clones this checkout with its uncommitted changes. `commit` is where the clone stands; `git pull` brings the rest. Its
 * containers and volumes are removed at the end.
 */
export async function operatorsClone(settings: Readonly<Record<string, string>>, commit = 'HEAD') {
  const origin = temporaryFolder('origin');
  git(origin, 'clone', '--quiet', '--shared', '--no-checkout', ROOT, '.');
  git(origin, 'symbolic-ref', 'HEAD', 'refs/heads/under-test');
  git(origin, 'reset', '--quiet', git(ROOT, 'rev-parse', 'HEAD').trim());
  git(origin, '--work-tree', ROOT, 'add', '--all');
  git(origin, 'commit', '--quiet', '--allow-empty', '--message', 'Uncommitted changes');
  const dir = temporaryFolder('operator');
  chmodSync(dir, 0o755);
  git(dir, 'clone', '--quiet', '--shared', origin, '.');
  git(dir, 'reset', '--quiet', '--hard', commit);

  const project = `items-test-${randomBytes(4).toString('hex')}`;
  const ports = await opened(Ports.reserve());
  const env: Record<string, string> = {
    COMPOSE_PROJECT_NAME: project,
    DATA_NETWORK: `10.${randomInt(90, 250)}.${randomInt(1, 250)}`,
    ...settings,
  };
  for (const name of PORTS) env[name] = `${await ports.get(name)}`;
  const lines = Object.entries(env).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(join(dir, '.env'), lines.join(''));
  const down = `docker compose --project-name ${project} down --volumes --remove-orphans --rmi local --timeout 1`;
  whenWeHaveEnded(`cd / && ${down}`);
  atEnd(() => spawnSync('sh', ['-c', down], { cwd: '/' }));

  /** Runs commands in the clone until one fails. */
  const attempt = (commands: string) =>
    new Promise<{ isSuccess: boolean; output: string }>((resolve) => {
      const child = execFile(
        'sh',
        ['-ec', `exec 2>&1\n${despiteStuckNetworks(commands)}`],
        { cwd: dir, maxBuffer: 2 ** 26 },
        (error, output) => resolve({ isSuccess: error === null, output }),
      );
      child.stdin?.end();
    });

  return {
    dir,
    env,
    url: `http://127.0.0.1:${env['PORT']}`,
    attempt,
    /** The same, but throws with the output if one fails. */
    run: async (commands: string): Promise<string> => {
      const { isSuccess, output } = await attempt(commands);
      if (!isSuccess) throw new Error(`${commands}\n${output}`);
      return output;
    },
    write: (path: string, json: object): void => writeFileSync(join(dir, path), JSON.stringify(json)),
  };
}
