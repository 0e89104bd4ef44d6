import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readCommit } from '../../../src/process/commit.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

function repository() {
  const dir = temporaryFolder('commit');
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
      cwd: dir,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const commit = (message: string): string => {
    git('commit', '--allow-empty', '--message', message);
    return git('rev-parse', 'HEAD').slice(0, 7);
  };
  git('init', '--initial-branch', 'main');
  return { dir, git, commit };
}

test('it is that of the checkout, however git has stored it', () => {
  const { dir, git, commit } = repository();
  expect(readCommit(dir)).toBeNull();
  const first = commit('first');
  expect(readCommit(dir)).toBe(first);
  git('pack-refs', '--all');
  expect(readCommit(dir)).toBe(first);
  const second = commit('second');
  expect(readCommit(dir)).toBe(second);
  git('worktree', 'add', '-b', 'other', 'linked', first);
  expect(readCommit(join(dir, 'linked'))).toBe(first);
  git('checkout', '--detach', first);
  expect(readCommit(dir)).toBe(first);
});

test('an image or package has it in a file, which is empty if it was built without git', () => {
  const dir = temporaryFolder('commit');
  expect(readCommit(dir)).toBeNull();
  writeFileSync(join(dir, 'COMMIT'), '\n');
  expect(readCommit(dir)).toBeNull();
  writeFileSync(join(dir, 'COMMIT'), `${'0123abcd'.repeat(5)}\n`);
  expect(readCommit(dir)).toBe('0123abc');
});
