// Reads the files of the archive as docs/reference/file-formats.md describes them, without code of the service.
import { hash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { type Copy, type Entry, entryOf } from './copy.ts';

/** The first four bytes of a frame with lines. All of those come before the frames that readers skip. */
const ORDINARY_FRAME = 0xfd2fb528;
const SUM = /_([0-9a-f]{16})_[0-9a-f]+\.ndjson\.zst$/;

export type ArchiveFile = { readonly name: string; readonly entries: readonly Entry[] };

type Line = Readonly<Record<'id' | 'kind' | 'content', string> & Record<'details' | 'original', string | null>>;
type Frame = { readonly buffer: Buffer; readonly engine: { readonly bytesWritten: number } };

export class ArchiveReader {
  readonly #folder: string;
  readonly #known = new Map<string, ArchiveFile>();

  /** Reads each file once, so use it only after the last fault. */
  constructor(folder: string) {
    this.#folder = folder;
  }

  /** The segments and journal files that exist now. A damaged file has no entries. */
  read(): ArchiveFile[] {
    const names = globSync(['items/*/*.zst', 'journal/*.zst'], { cwd: this.#folder }).toSorted();
    return names.map((name) => {
      const file = this.#known.get(name) ?? { name, entries: entriesIn(name, readFileSync(join(this.#folder, name))) };
      this.#known.set(name, file);
      return file;
    });
  }
}

function entriesIn(name: string, bytes: Buffer): Entry[] {
  if (SUM.exec(name)?.[1] !== hash('sha256', bytes).slice(0, 16)) return [];
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length && bytes.readUInt32LE(at) === ORDINARY_FRAME;) {
    // Node reads one frame or all, depending on its version, and reports their length.
    const { buffer, engine } = zstdDecompressSync(bytes.subarray(at), { info: true }) as unknown as Frame;
    at += engine.bytesWritten;
    for (const text of buffer.toString().split('\n').slice(0, -1)) {
      const { id, kind, content, details, original } = JSON.parse(text) as Line;
      entries.push(entryOf({ id, isJson: kind === 'json', content, details, original, rest: text }));
    }
  }
  return entries;
}

/** Completes the data of a node: an item that only its index has gets its entry from a segment, if any has it. */
export function withArchived(copy: Copy, files: readonly ArchiveFile[]): Copy {
  const inLog = new Set(copy.entries.map(({ id }) => id));
  const segments = files.filter(({ name }) => name.startsWith('items/'));
  const sealed = new Map(segments.flatMap(({ entries }) => entries.map((entry) => [entry.id, entry])));
  const trimmed = [...copy.index.values()].flatMap((id) => (inLog.has(id) ? [] : (sealed.get(id) ?? [])));
  return { ...copy, entries: [...copy.entries, ...trimmed] };
}
