// Joins the entries of a file with the stored ones. The file wins.
import { jsonIn, type ReadFile } from '../lib/json-file/json-file.ts';
import type { Definition, Kind } from '../features/setup/stored-entry.ts';
import { type FileReporting, openEntries, type OpenEntries } from './open-file.ts';

type Entries<T> = ReadonlyMap<string, T>;

export type BothOrigins<T> = OpenEntries<T> & {
  /** The entries of the file as they are written. */
  readonly written: () => Entries<Definition>;
  /** Whether the file has changed, and its previous version stays in use. */
  readonly isFileInvalid: () => boolean;
  readonly useStored: (stored: Entries<T>) => void;
};

/** Like `openEntries`. `replaced` gets the entries of both origins, and returns those that are in force. */
export function openBothOrigins<T>(
  kind: Kind,
  path: string | undefined,
  read: (path: string, readFile: ReadFile) => Entries<T>,
  replaced: (next: Entries<T>, previous: Entries<T>) => Entries<T>,
  reporting: FileReporting,
): BothOrigins<T> {
  let [inFile, stored, current]: [Entries<T>, Entries<T>, Entries<T>] = [new Map(), new Map(), new Map()];
  let written: Entries<Definition> = new Map();
  let isFileInvalid = false;
  const join = (): void => void (current = replaced(new Map([...stored, ...inFile]), current));
  const readWritten = (file: string, readFile: ReadFile): Entries<T> => {
    const text = readFile(file);
    const entries = read(file, (other) => (other === file ? text : readFile(other)));
    written = new Map(Object.entries((jsonIn(text) as Record<Kind, Record<string, Definition>>)[kind]));
    return entries;
  };
  const useFile = (next: Entries<T>): void => {
    [inFile, isFileInvalid] = [next, false];
    join();
  };
  const { stop } = openEntries(kind === 'sources' ? 'SOURCES_FILE' : 'SUBSCRIPTIONS_FILE', path, readWritten, useFile, {
    ...reporting,
    rejected: () => void (isFileInvalid = true),
  });
  return {
    entries: () => current,
    written: () => written,
    isFileInvalid: () => isFileInvalid,
    useStored(next) {
      if (next.size === stored.size && next.entries().every(([name, one]) => stored.get(name) === one)) return;
      stored = next;
      join();
      reporting.changed?.();
    },
    stop,
  };
}
