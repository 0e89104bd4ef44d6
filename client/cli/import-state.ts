// The state of an import, in a file that survives a kill at any moment.
import { createHash } from 'node:crypto';
import { type FileHandle, open, readFile, rename } from 'node:fs/promises';

/** `replayed`: saved by an earlier run that was interrupted before it got the result. */
export type ImportCounts = {
  saved: number;
  replayed: number;
  duplicates: number;
  failed: number;
  blank: number;
  /** Those of the saved and replayed items that are a later version. Absent until the import meets a version. */
  changed?: number;
  /** Versions whose objects have a newer one. */
  outdated?: number;
  /** Events that a source has with another content. Without `--source`, such a line fails. */
  differing?: number;
  /** Duplicates by their deduplication key, whose originals have expired. */
  uncompared?: number;
  /** Those of the saved and replayed items that violate a schema which only reports. */
  warned?: number;
};

/** Recognizes a file. */
export type FileMark = { readonly sizeBytes: number; readonly modifiedMs: number; readonly headSha256: string };

export type ImportState = {
  readonly version: 2;
  readonly url: string;
  /** From --space. */
  readonly space?: string | undefined;
  /** The detected format, as text for the user. */
  readonly form: string;
  readonly file: FileMark | null;
  /** For all lines of this import, over all runs. */
  readonly idempotencyKey: string;
  /** When the key was made, since 1970. */
  readonly startedMs?: number;
  /** The number of lines with a result. */
  lines: number;
  /** The number of the next sent line. Other lines have none. */
  nextNumber: number;
  /** The length of the file of failed lines at this state. */
  failedBytes: number;
  /** The length of the file with the ids of saved items, see `savedIdsPath`. Absent until one is written. */
  savedIdsBytes?: number;
  /** Items that were saved in another space than that of the API key, which cannot read or erase them. */
  savedElsewhere?: number;
  counts: ImportCounts;
  /** The id of the last saved item; before the first one, of the last duplicate. */
  lastId?: string;
  isFinished: boolean;
};

const HEAD_BYTES = 65_536;

/** A line for each item that imports of the file have saved, for `items undo`. */
export const savedIdsPath = (statePath: string): string => `${statePath.replace(/\.json$/, '')}.ids`;

/** A state at the beginning of a file. */
export function newState(given: Pick<ImportState, 'url' | 'space' | 'form' | 'file' | 'idempotencyKey'>): ImportState {
  const counts = { saved: 0, replayed: 0, duplicates: 0, failed: 0, blank: 0 };
  return {
    version: 2,
    ...given,
    lines: 0,
    nextNumber: 1,
    failedBytes: 0,
    counts,
    isFinished: false,
  };
}

/** The saved state of an import, or null. Throws an `Error` if the file is something else. */
export async function readState(path: string): Promise<ImportState | null> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  let state: Partial<ImportState> | null = null;
  try {
    state = JSON.parse(text) as Partial<ImportState> | null;
  } catch {
    // Below.
  }
  const numbers = [state?.lines, state?.nextNumber, state?.failedBytes, state?.counts?.saved];
  if (state?.version !== 2 || !numbers.every(Number.isSafeInteger) || typeof state.idempotencyKey !== 'string') {
    throw new Error(`${path} is not the state of an import, or is from another version. --restart replaces it`);
  }
  return state as ImportState;
}

/** Replaces the state atomically. */
export async function writeState(path: string, state: ImportState): Promise<void> {
  const temporary = `${path}.tmp`;
  const handle = await open(temporary, 'w');
  try {
    await handle.writeFile(`${JSON.stringify(state, null, 2)}\n`);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(temporary, path);
}

export async function markOf(handle: FileHandle): Promise<FileMark> {
  const { size, mtimeMs } = await handle.stat();
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
  const headSha256 = createHash('sha256').update(buffer.subarray(0, bytesRead)).digest('hex');
  return { sizeBytes: size, modifiedMs: Math.round(mtimeMs), headSha256 };
}

export function isSameFile(a: FileMark | null, b: FileMark | null): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

export const withSpace = ({ space }: ImportState): string =>
  space === undefined ? 'without --space' : `with --space ${space}`;

/** Why an import cannot continue from a state, or null. */
export function obstacle(state: ImportState, now: Pick<ImportState, 'url' | 'space' | 'form' | 'file'>): string | null {
  if (!isSameFile(state.file, now.file)) return 'the file has changed since';
  if (state.url !== now.url) return `it used the service at ${state.url}`;
  if (state.space !== now.space) return `it ran ${withSpace(state)}`;
  return state.form === now.form ? null : `it read the file as ${state.form}`;
}
