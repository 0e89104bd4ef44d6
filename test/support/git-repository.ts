// An empty git repository in a temporary folder.
import { execFileSync } from 'node:child_process';
import { temporaryFolder } from './temporary-folder.ts';

export function gitRepository() {
  const dir = temporaryFolder('git');
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
      cwd: dir,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  /** Commits all files, and returns the first seven digits. */
  const commit = (message: string): string => {
    git('add', '--all');
    git('commit', '--allow-empty', '--message', message);
    return git('rev-parse', 'HEAD').slice(0, 7);
  };
  git('init', '--initial-branch', 'main');
  return { dir, git, commit };
}
