// The files of an archive in memory. It reads them by docs/reference/file-formats.md, and not with the code of the product.
import { zstdDecompressSync } from 'node:zlib';
import { missing } from '../../../src/lib/object-store/errors.ts';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import type { Actor } from '../actor.ts';
import { wallMs } from '../virtual-time.ts';

type Frame = { readonly at: number; readonly length: number };
type Part = {
  readonly partition: number;
  readonly round: number;
  readonly after: string;
  readonly last: string;
  readonly currentMs?: number;
  readonly chains?: object;
};
type Table = {
  readonly blocks: readonly Frame[];
  readonly about: {
    readonly parts?: readonly Part[];
    readonly condemned?: readonly string[];
  } | null;
};

export type DiskFile = {
  readonly bytes: Buffer;
  /** Of the items whose contents it has. */
  readonly ids: ReadonlySet<string>;
  /** Of a list of erased items. */
  readonly erasedIds?: ReadonlySet<string>;
  /** Of a journal file. */
  readonly parts: readonly Part[];
  /** Of a checkpoint: the segments that its sweep deletes. */
  readonly condemned?: readonly string[];
  readonly isSpoiled?: boolean;
  readonly writer: string;
  readonly arrivedMs: number;
};
/** By name. */
export type Disk = Map<string, DiskFile>;

const FOOTER_BYTES = 12;
const FRAME_HEADER_BYTES = 8;

function fileOf(name: string, bytes: Buffer, writer: string): DiskFile {
  const file = { bytes, writer, arrivedMs: wallMs() };
  if (!/^(items|journal|erased)\//.test(name)) return { ...file, ids: new Set(), parts: [] };
  const textOf = ({ at, length }: Frame): string => zstdDecompressSync(bytes.subarray(at, at + length)).toString();
  const length = bytes.readUInt32LE(bytes.length - FOOTER_BYTES);
  const table = JSON.parse(textOf({ at: bytes.length - FOOTER_BYTES - FRAME_HEADER_BYTES - length, length })) as Table;
  const lines = table.blocks.flatMap((block) => textOf(block).split('\n').slice(0, -1));
  const ids = new Set(lines.map((line) => (JSON.parse(line) as { id: string }).id));
  if (name.startsWith('erased/')) return { ...file, ids: new Set(), erasedIds: ids, parts: [] };
  return { ...file, ids, parts: table.about?.parts ?? [], condemned: table.about?.condemned ?? [] };
}

/** Without its second half, or with a wrong byte in its first block. It counts as having nothing. */
export function spoiled(file: DiskFile, isCut: boolean): DiskFile {
  const bytes = Buffer.from(file.bytes.subarray(0, isCut ? file.bytes.length >> 1 : undefined));
  // A second wrong byte must not make it right again.
  if (!isCut) bytes.writeUInt8((bytes.readUInt8(FRAME_HEADER_BYTES) + 1) % 256, FRAME_HEADER_BYTES);
  return { ...file, bytes, ids: new Set(), parts: [], condemned: [], isSpoiled: true };
}

/** The same files, as if they had been written now. */
export const copyOf = (disk: Disk): Disk =>
  new Map([...disk].map(([name, file]) => [name, { ...file, arrivedMs: wallMs() }]));

/** The parts with the highest round of their partition that are older than another one, so they are from before a restore. */
export function lateWinnersIn(disk: Disk): Part[] {
  const all = [...disk.values()].flatMap(({ parts }) => parts);
  return [...Map.groupBy(all, ({ partition }) => partition).values()].flatMap((parts) => {
    const highest = parts.reduce((a, b) => (b.round > a.round ? b : a));
    return parts.some(({ currentMs = 0 }) => currentMs > (highest.currentMs ?? Infinity)) ? [highest] : [];
  });
}

/** Ids compare like these numbers. An item's id has its partition as a third part. */
export function rankOf(id: string): bigint {
  const [ms = '0', seq = '0'] = id.split('-');
  return BigInt(ms) * 10n ** 15n + BigInt(seq);
}

export type SegmentName = {
  readonly name: string;
  readonly after: bigint;
  readonly last: bigint;
  readonly version: number;
};

export function segmentNamed(name: string): SegmentName {
  const [last = '', after = '', version = ''] = name.slice(name.lastIndexOf('/') + 1).split('_');
  return { name, after: rankOf(after), last: rankOf(last), version: Number(version.slice(1)) };
}

export function isInRange(
  { id, partition }: { readonly id: string; readonly partition: number },
  name: string,
): boolean {
  const { after, last } = segmentNamed(name);
  return name.startsWith(`items/00${partition}/`) && after < rankOf(id) && rankOf(id) <= last;
}

/** Whether a step can still put this file into the catalog: as the next segment, or in the place of others. */
export const mayEnter = ({ after, last, version }: SegmentName, catalog: readonly SegmentName[]): boolean =>
  after >= (catalog.at(-1)?.last ?? 0n) ||
  catalog.some((one) => one.last === last && one.version + 1 === version && (one.after === after || after === 0n));

type FilesOptions = {
  /** The disk at the time of the call. */
  readonly disk: () => Disk;
  /** A folder reads the names first, and then looks at each file. A bucket lists them in one request. */
  readonly isFolder: boolean;
  /** Comes before the kind of each call. */
  readonly prefix?: string;
};

export function filesOf(actor: Pick<Actor, 'name' | 'call'>, { disk, isFolder, prefix = '' }: FilesOptions): FileStore {
  const call = <T>(verb: string, name: string, effect: () => T): Promise<T> =>
    actor.call(`${prefix}${verb}:${name.split('/')[0]?.replace('archive.json', 'label')}`, name, effect);
  const noun = 'the archive';
  return {
    location: `${prefix}archive`,
    noun,
    write: (name, bytes) => call('write', name, () => void disk().set(name, fileOf(name, bytes, actor.name))),
    remove: (name) => call('remove', name, () => void disk().delete(name)),
    read: (name, at, length) =>
      call('read', name, () => {
        const file = disk().get(name);
        if (file === undefined) throw missing(name, noun);
        return file.bytes.subarray(at, at + length);
      }),
    async *list(folder, after = '') {
      const listing = () =>
        [...disk()]
          .filter(([name]) => name.startsWith(`${folder}/`) && name > after)
          .map(([name, { bytes }]) => ({ name, size: bytes.length }))
          .toSorted((a, b) => (a.name < b.name ? -1 : 1));
      for (const file of await call('list', folder, listing))
        if (!isFolder || (await call('stat', file.name, () => disk().has(file.name)))) yield file;
    },
    diskSpace: async () => null,
    close() {},
  };
}
