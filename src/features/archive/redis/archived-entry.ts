// Log entries as items of the archive, and back. Their texts are taken as they are, so an entry returns byte for byte.
import { FileError } from '../../../lib/object-store/errors.ts';
import type { ArchivedItem } from '../format/line.ts';
import type { StreamEntry } from '../../../redis/data/stream-entry.ts';

/** See `EntryFields`. */
const FIELD_NAMES = ['c', 'm', 'd', 'o'];
const META = /^([js]) (\S*) (.*)$/s;

/** Throws if the entry has more than a line holds, because trimming would lose the rest. */
export function archivedItemOf([id, fields]: StreamEntry, partition: number, digest: string): ArchivedItem {
  const [, content = '', , meta = '', , details = null, , original = null] = fields;
  const [, kind, source = '', token = ''] = META.exec(meta) ?? [];
  if (kind === undefined || fields.some((name, i) => i % 2 === 0 && name !== FIELD_NAMES[i / 2])) {
    throw new FileError('refused', `item ${id}-${partition} was saved by a newer version: update the archiver`);
  }
  return { partition, id, digest, source, kind: kind === 'j' ? 'json' : 'string', token, details, original, content };
}

export function entryOf({ id, kind, source, token, content, details, original }: ArchivedItem): StreamEntry {
  const fields = ['c', content, 'm', `${kind === 'json' ? 'j' : 's'} ${source} ${token}`];
  if (details !== null) fields.push('d', details);
  if (original !== null) fields.push('o', original);
  return [id, fields];
}
