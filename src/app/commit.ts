// Which commit the code is from.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/**
 * Its first seven digits, or null if the code came without git. An image or package has them in the file `COMMIT`. Reads
 * the files of git itself, because neither the image nor every server has that program.
 */
export function readCommit(root = ROOT): string | null {
  const hash = textOf(join(root, 'COMMIT')) ?? headOf(join(root, '.git'));
  return /^[0-9a-f]{7}/.exec(hash ?? '')?.[0] ?? null;
}

/** As semantic versioning writes it: `1.2.3+abcdef0`. */
export const withCommit = (version: string): string => [version, readCommit()].filter(Boolean).join('+');

function headOf(dotGit: string): string | null {
  // In a linked worktree, `.git` is a file that names the folder, and the branches are in a third one.
  const link = textOf(dotGit)?.replace('gitdir: ', '');
  const own = link === undefined ? dotGit : resolve(dotGit, '..', link);
  const head = textOf(join(own, 'HEAD'));
  if (head === null || !head.startsWith('ref: ')) return head;
  const branch = head.slice('ref: '.length);
  const common = resolve(own, textOf(join(own, 'commondir')) ?? '.');
  const packed = textOf(join(common, 'packed-refs'))?.split('\n');
  return textOf(join(common, branch)) ?? packed?.find((line) => line.endsWith(` ${branch}`)) ?? null;
}

function textOf(path: string): string | null {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return null;
  }
}
