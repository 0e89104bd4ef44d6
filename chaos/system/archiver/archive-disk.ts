// The disk with the archive or the holding location, as a scenario sees it: it can be unmounted, and lose power.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type DiskEvent, Signals } from './signals.ts';

/** What a power cut undoes. */
export type Unsynced = {
  /** Files whose bytes are not on disk. */
  readonly contents: ReadonlySet<string>;
  /** Files and folders whose name is not on disk. */
  readonly names: ReadonlySet<string>;
  /** Removed files whose name is still on disk, each with a copy. */
  readonly removals: ReadonlyMap<string, string>;
};

export class ArchiveDisk {
  /** ARCHIVE_URL or HOLD_URL of the stack. It is a link, which can be changed in one step. */
  readonly path: string;
  readonly signals: Signals;
  /** The folder that is mounted. */
  readonly volume: string;

  /** `dir` is that of the stack. */
  constructor(dir: string, name = 'archive') {
    this.path = join(dir, name);
    this.signals = new Signals(`${this.path}-signals`);
    this.volume = `${this.path}-volume`;
    mkdirSync(this.volume);
    this.mount();
  }

  /** Leaves an empty, writable folder, like a mount point. What is written there is hidden by the next `mount`. */
  unmount(): void {
    this.#linkTo(mkdtempSync(`${this.path}-mount-point-`));
  }

  mount(): void {
    this.#linkTo(this.volume);
  }

  /** Call it while nobody writes. Returns how many changes it has undone. */
  losePower(): number {
    const { contents, names, removals } = unsyncedIn(this.signals.diskEvents);
    const emptied = [...contents].filter((path) => existsSync(path));
    for (const path of emptied) truncateSync(path, 0);
    for (const [path, copy] of removals) copyFileSync(copy, path);
    for (const path of names) rmSync(path, { recursive: true, force: true });
    this.signals.reset();
    return new Set([...emptied, ...names, ...removals.keys()]).size;
  }

  #linkTo(folder: string): void {
    symlinkSync(basename(folder), `${this.path}.next`);
    renameSync(`${this.path}.next`, this.path);
  }
}

/** The worst that POSIX allows: bytes last only after a sync of their file, and names only after a sync of their folder. */
export function unsyncedIn(events: readonly DiskEvent[]): Unsynced {
  const contents = new Set<string>();
  const names = new Set<string>();
  const removals = new Map<string, string>();
  for (const event of events) {
    const { path } = event;
    switch (event.kind) {
      case 'created':
        contents.add(path);
        names.add(path);
        break;
      case 'folder-created':
        names.add(path);
        break;
      case 'renamed':
        if (contents.delete(event.from)) contents.add(path);
        names.delete(event.from);
        names.add(path);
        break;
      case 'removed':
        if (!names.delete(path)) removals.set(path, event.copy);
        break;
      case 'synced':
        contents.delete(path);
        for (const changes of [names, removals])
          for (const name of changes.keys()) if (dirname(name) === path) changes.delete(name);
        break;
      case 'cut':
    }
  }
  return { contents, names, removals };
}
