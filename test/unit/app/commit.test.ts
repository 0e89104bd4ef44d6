import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readCommit } from '../../../src/app/commit.ts';
import { gitRepository } from '../../support/git-repository.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('it is that of the checkout, however git has stored it', () => {
  const { dir, git, commit } = gitRepository();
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
