// Tells whether files have changed, without reading them.
import { type BigIntStats, statfsSync, statSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';

/** The types of ext4, XFS, Btrfs, ZFS, tmpfs and overlay on Linux, see statfs(2). */
const LOCAL_DISKS = new Set([0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0x01021994, 0x794c7630]);
const MISSING = 'missing';

export type FileVersion = { readonly text: string; readonly isLocal: boolean };

export function versionOf(path: string): FileVersion {
  const text = textAt(path);
  try {
    return { text, isLocal: LOCAL_DISKS.has(statfsSync(text === MISSING ? dirname(path) : path).type) };
  } catch {
    return { text, isLocal: false };
  }
}

/** A network disk can hang, so another thread asks it. A local one answers from memory, which costs less than that thread. */
export async function haveChanged(versions: ReadonlyMap<string, FileVersion>): Promise<boolean> {
  for (const [path, { text, isLocal }] of versions) {
    const current = isLocal ? textAt(path) : await stat(path, { bigint: true }).then(textOf, () => MISSING);
    if (current !== text) return true;
  }
  return false;
}

function textAt(path: string): string {
  try {
    return textOf(statSync(path, { bigint: true, throwIfNoEntry: false }));
  } catch {
    return MISSING;
  }
}

const textOf = (stats: BigIntStats | undefined): string =>
  stats === undefined ? MISSING : [stats.dev, stats.ino, stats.size, stats.mtimeNs, stats.ctimeNs].join(' ');
