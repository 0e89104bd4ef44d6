// Entries as the API shows them: never with a secret.
import { shownAddress } from '../delivery/shown-setup.ts';
import { addressOf, objectIn } from './definition.ts';
import type { EntryProblem, OpenEntry } from './open-entry.ts';
import { type Definition, definitionOf, type Kind, type SecretsState } from './stored-entry.ts';

export type EntryView = {
  readonly kind: Kind;
  readonly name: string;
  readonly origin: 'stored' | 'file';
  readonly entry: Definition;
  readonly etag: string | null;
  readonly changedAt: string | null;
  readonly changedBy: string | null;
  readonly secrets: SecretsState | null;
  readonly problem: EntryProblem | null;
};

const HIDDEN: EntryProblem = {
  code: 'hidden-by-file',
  detail:
    'A file has a source or subscription with this name, and wins. Remove it from the file to use this configuration, or delete this one.',
};

export const etagOf = ({ revision }: OpenEntry['record']): string => `"${revision}"`;

export function storedView({ record, problem }: Pick<OpenEntry, 'record' | 'problem'>, isHidden = false): EntryView {
  const { kind, name, atMs, by: changedBy, secrets } = record;
  const entry = definitionOf(record);
  const changed = { etag: etagOf(record), changedAt: new Date(atMs).toISOString(), changedBy };
  return { kind, name, origin: 'stored', entry, ...changed, secrets, problem: isHidden ? HIDDEN : problem };
}

/** Whoever wrote the file may have left a secret in the path of an address. */
export function fileView(kind: Kind, name: string, written: Definition): EntryView {
  const address = addressOf(written, { url: null });
  const entry =
    address === null || shownAddress(address) === address.href
      ? written
      : { ...written, push: { ...objectIn(written['push']), url: shownAddress(address) } };
  const unknown = { etag: null, changedAt: null, changedBy: null, secrets: null, problem: null };
  return { kind, name, origin: 'file', entry, ...unknown };
}
