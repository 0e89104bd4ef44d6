// Decides which layout the stored data has, or why this version cannot use it. No I/O.
import type { Layout } from './keys.ts';

/** The format of new data, and of older data after its migration. */
export const DATA_VERSION = 7;
/** Format 7 with an archive that has forgotten items. Only FORGET_AFTER leads to it. */
export const FORGETTING_VERSION = 8;
/** Formats 5 and 6 differ from 7 only in having no compressed contents. */
const VERSIONS = [5, 6, DATA_VERSION, FORGETTING_VERSION];
/** Added to the format while the index gets another number of buckets, see resize.lua. */
const RESIZING_VERSIONS = 1_000;

/** The fields of a hash that describes the data, as stored. */
export type Meta = Readonly<Record<string, string>>;

export const metaOf = ({ partitions, buckets, records }: Layout, version = DATA_VERSION): Meta => ({
  version: `${version}`,
  partitions: `${partitions}`,
  buckets: `${buckets}`,
  ...(records === undefined ? {} : { records }),
});

export function isMetaOf(layout: Layout, meta: Meta): boolean {
  const version = versionIn(meta);
  if (!VERSIONS.includes(version)) return false;
  return Object.entries(metaOf(layout, version)).every(([name, value]) => meta[name] === value);
}

/** 0 if the hash has none. */
export const versionIn = (meta: Meta): number => Number(meta['version'] ?? 0);

/** Data that began with these fields has each item under the digest that it would get today, see features/old-digests/README.md. */
export const NEW_DIGESTS: Meta = { digests: 'new' };
export const OLD_DIGESTS: Meta = { digests: 'old' };
export const mayHaveOldDigests = (meta: Meta): boolean => meta['digests'] !== NEW_DIGESTS['digests'];

export const isResizing = (meta: Meta): boolean => versionIn(meta) > RESIZING_VERSIONS;
export const wasResized = (meta: Meta): boolean => 'resizes' in meta;
export const beforeResize = (meta: Meta): Meta =>
  isResizing(meta) ? { ...meta, version: `${versionIn(meta) - RESIZING_VERSIONS}` } : meta;

export const describe = ({ partitions, buckets }: Layout): string => `${partitions} partitions and ${buckets} buckets`;

/** Returns the layout in the hashes of the partitions, null if there is none, or why this version cannot use the data. */
export function decideLayout(metas: readonly Meta[]): Layout | string | null {
  const versions = metas.flatMap(({ version }) => (version === undefined ? [] : [Number(version)]));
  const unknown = versions.find((version) => !VERSIONS.includes(version));
  if (unknown !== undefined) return unknownVersion(unknown);
  const [layout = null, other] = layoutsIn(metas);
  if (layout === null || other === undefined) return layout;
  return `some data in Redis has ${describe(layout)}, and some has ${describe(other)}: restore a backup, or start with an empty Redis`;
}

export function unknownVersion(version: number): string {
  const text = `the data in Redis has format ${version}, and this version of the service can use formats 2, ${VERSIONS.join(', ')}`;
  return version > FORGETTING_VERSION
    ? `${text}: start the newer version that was used last, or restore a backup from before its first start`
    : `${text}: export the items with the version that saved them, and import them into an empty Redis`;
}

/** The different layouts in these hashes. An interrupted first start can leave some without one. */
export function layoutsIn(metas: readonly Meta[]): Layout[] {
  const sizes = metas.flatMap(({ partitions, buckets }) =>
    partitions === undefined || buckets === undefined ? [] : [`${partitions} ${buckets}`],
  );
  const records = metas.some((meta) => meta['records'] === 'k') ? { records: 'k' as const } : {};
  return [...new Set(sizes)].map((text) => {
    const [partitions = 0, buckets = 0] = text.split(' ').map(Number);
    return { partitions, buckets, ...records };
  });
}
