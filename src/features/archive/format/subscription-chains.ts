// Large subscriptions in sections of journal files. For each partition, a chain begins with all entries, and goes on with changes.
import { unlessLost } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { compressFast, decompress } from '../../../lib/zstd.ts';
import { openFile, sectionOf } from './file-reader.ts';
import type { FileWriter } from './file-writer.ts';
import type { Chain, JournalPart, SavedKeys } from './journal-file.ts';
import { JOURNAL, listOursBackwards } from './names.ts';
import { applyChanges, type Changes, noEntries, queuedIn, savedKeysOf } from './subscription-entries.ts';

const sectionName = (id: string, number: number): string => `subscription ${id} ${number}`;
const sectionsOf = ({ id, sections }: Chain): string[] =>
  Array.from({ length: sections }, (_, number) => sectionName(id, number));

/** Returns the longer chain, and the bytes by which the file has grown. */
export function addChanges(writer: FileWriter, { id, sections }: Chain, changes: Changes): [Chain, bytes: number] {
  const bytes = writer.addSection(sectionName(id, sections), Buffer.from(JSON.stringify(changes)));
  return [{ id, sections: sections + 1 }, bytes];
}

/** A value that takes little memory until it is used. */
export class Packed<T> {
  readonly #frame: Buffer;
  readonly #size: number;

  constructor(value: T) {
    const text = Buffer.from(JSON.stringify(value));
    // A copy, because the frame is a small part of its buffer.
    [this.#frame, this.#size] = [Buffer.from(compressFast(text)), text.length];
  }

  unpack(): T {
    return JSON.parse(decompress(this.#frame, this.#size).toString()) as T;
  }
}

type Sections = ReadonlyMap<string, () => Promise<Buffer>>;

/** A bucket needs tens of milliseconds for each. */
const SECTIONS_AT_ONCE = 16;

async function findSections(files: FileStore, chains: readonly Chain[]): Promise<Sections> {
  const wanted = new Set(chains.flatMap(sectionsOf));
  const found = new Map<string, () => Promise<Buffer>>();
  for await (const file of wanted.size === 0 ? [] : listOursBackwards(files, JOURNAL)) {
    const reader = await unlessLost(openFile(files, file, 'parts'));
    for (const [name, frame] of Object.entries(reader?.table.sections ?? {}))
      if (wanted.delete(name)) found.set(name, sectionOf(files, file, frame));
    if (wanted.size === 0) break;
  }
  return found;
}

/** Null if a section is in no readable file. */
async function readChain(sections: Sections, chain: Chain) {
  const [entries, names] = [noEntries(), sectionsOf(chain)];
  const read = async (name: string) => unlessLost(sections.get(name)?.() ?? Promise.resolve(null));
  while (names.length > 0) {
    for (const bytes of await Promise.all(names.splice(0, SECTIONS_AT_ONCE).map(read))) {
      if (bytes === null) return null;
      applyChanges(entries, JSON.parse(bytes.toString()) as Changes);
    }
  }
  return entries;
}

/** By partition. Null unless all its chains are whole, because the order queues in partition 0 have items of all partitions. */
async function readSubscription(sections: Sections, parts: readonly JournalPart[], name: string) {
  const found = new Map<number, Packed<SavedKeys>>();
  const queued = new Map(parts.map(({ partition }) => [partition, new Map<string, string>()]));
  for (const { partition, chains = {} } of parts.toSorted((a, b) => a.partition - b.partition)) {
    if (!Object.hasOwn(chains, name)) continue;
    const chain = chains[name];
    const entries = chain && (await readChain(sections, chain));
    if (!entries) return null;
    for (const one of entries.orderQueues.keys().map(queuedIn)) queued.get(one.partition)?.set(one.id, one.key);
    found.set(partition, new Packed(savedKeysOf(entries, queued.get(partition) ?? new Map())));
  }
  return found;
}

/** The large subscriptions of these parts, by name and partition. Null for one that must do with its rewound state. */
export type LargeSubscriptions = ReadonlyMap<string, ReadonlyMap<number, Packed<SavedKeys>> | null>;

export async function readLargeSubscriptions(
  files: FileStore,
  parts: readonly JournalPart[],
): Promise<LargeSubscriptions> {
  const named = parts.flatMap(({ chains = {} }) => Object.entries(chains));
  const sections = await findSections(
    files,
    named.flatMap(([, chain]) => chain ?? []),
  );
  const large = new Map<string, ReadonlyMap<number, Packed<SavedKeys>> | null>();
  for (const [name] of named) if (!large.has(name)) large.set(name, await readSubscription(sections, parts, name));
  return large;
}
