// A folder with sources.json, subscriptions.json and their secret files, and how its entries differ from stored ones.
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { decodeText, EncodingError } from '../../src/lib/json-file/decode-text.ts';
import { childrenOf, syntaxOf, valueOf } from '../../src/lib/json-file/json-syntax.ts';
import { onlyLineIn, secretLinesIn } from '../../src/lib/json-file/secret-file.ts';
import type { EntryDefinition, NewSecrets, SecretsState, SetupEntry, SetupKind } from '../setup.ts';
import { UsageError } from './command.ts';

/** Subscriptions come first, so that they get the first event of a new source. */
export const KINDS = ['subscriptions', 'sources'] as const;
const PEM = /-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g;
const LOOPBACK = /^https?:\/\/(localhost|127\.0\.0\.1|\[::1\])([:/]|$)/;
/** What a stored entry has among its secrets, or gets from PUSH_TARGETS. */
const OF_FILES: readonly string[] = ['secretFile', 'urlFile', 'authorizationFile', 'headerFiles', 'allow'];

const objectIn = (given: unknown): EntryDefinition | null =>
  typeof given === 'object' && given !== null && !Array.isArray(given) ? (given as EntryDefinition) : null;
const partName = (kind: SetupKind): string => (kind === 'sources' ? 'verify' : 'push');
/** The field of an entry that names its secret files. */
export const partOf = (kind: SetupKind, entry: EntryDefinition | undefined): EntryDefinition =>
  objectIn(entry?.[partName(kind)]) ?? {};

/** Null if there is no such file. Throws `UsageError` if it is no text. */
export function textAt(path: string): string | null {
  try {
    return existsSync(path) ? decodeText(readFileSync(path)) : null;
  } catch (error) {
    throw error instanceof EncodingError ? new UsageError(`${path}: ${error.message}.`) : error;
  }
}

export const pathOf = (folder: string, kind: SetupKind): string => join(folder, `${kind}.json`);

/** By name; null without the file. Throws `UsageError`. */
export function readEntries(folder: string, kind: SetupKind): Map<string, EntryDefinition> | null {
  const path = pathOf(folder, kind);
  const text = textAt(path);
  if (text === null) return null;
  const { root, mistakes } = syntaxOf(text);
  if (root === undefined || mistakes.length > 0)
    throw new UsageError(mistakes.map(({ line, message }) => `${path}:${line}: ${message}`).join('\n'));
  const [list, ...others] = childrenOf(root).filter(({ name }) => name !== '$schema');
  if (list?.name !== kind || list.value.type !== 'object' || others.length > 0)
    throw new UsageError(`${path} must have the form { "${kind}": { "NAME": { … } } }.`);
  const entries = new Map<string, EntryDefinition>();
  for (const { name, value } of childrenOf(list.value)) {
    const entry = objectIn(valueOf(value));
    if (entry === null || entries.has(name)) throw new UsageError(`${path} must have "${name}" once, as an object.`);
    entries.set(name, entry);
  }
  return entries;
}

export function storedForm(kind: SetupKind, entry: EntryDefinition): EntryDefinition {
  const part = objectIn(entry[partName(kind)]);
  if (part === null) return entry;
  const oauth2 = objectIn(part['oauth2']);
  return { ...entry, [partName(kind)]: { ...withoutFiles(part), ...(oauth2 && { oauth2: withoutFiles(oauth2) }) } };
}

const withoutFiles = (part: EntryDefinition): EntryDefinition =>
  Object.fromEntries(Object.entries(part).filter(([name]) => !OF_FILES.includes(name)));

/** It keeps `allow` and the names of the files that `former` has. */
export function fileForm({ kind, name, entry, secrets }: SetupEntry, former?: EntryDefinition): EntryDefinition {
  const part = objectIn(entry[partName(kind)]);
  if (part === null || part['scheme'] === 'none') return entry;
  const had = partOf(kind, former);
  const isPush = kind === 'subscriptions';
  // A source and a subscription can have the same name.
  const start = isPush ? `${name}.push` : name;
  const headers = (secrets?.headerNames ?? []).map((header) => [
    header,
    objectIn(had['headerFiles'])?.[header] ?? `${start}.header.${header}`,
  ]);
  const url = part['url'] ?? secrets?.urlOrigin;
  const allow = had['allow'] ?? (typeof url === 'string' && LOOPBACK.test(url) ? ['127.0.0.1', '::1'] : undefined);
  const oauth2 = objectIn(part['oauth2']);
  const clientSecretFile = objectIn(had['oauth2'])?.['secretFile'] ?? `${start}.client-secret`;
  const files = {
    ...(oauth2 && { oauth2: { ...oauth2, secretFile: clientSecretFile } }),
    ...((!isPush || (secrets?.count ?? 0) > 0) && { secretFile: had['secretFile'] ?? `${start}.secret` }),
    ...(isPush && part['url'] === undefined && { urlFile: had['urlFile'] ?? `${start}.url` }),
    ...(secrets?.hasAuthorization === true && {
      authorizationFile: had['authorizationFile'] ?? `${start}.authorization`,
    }),
    ...(headers.length > 0 && { headerFiles: Object.fromEntries(headers) as object }),
    ...(allow !== undefined && { allow }),
  };
  return { ...entry, [partName(kind)]: { ...part, ...files } };
}

export const secretsIn = (text: string): readonly string[] => text.match(PEM) ?? secretLinesIn(text).secrets;

/** A secret file that is missing or empty. `isIn` says whether a stored entry has that secret. */
export type Lack = { readonly file: string; readonly isIn: (stored: SecretsState) => boolean };

/** The secrets in the files that an entry names. Of a push, those that it does not name are removed. */
export function readSecrets(folder: string, kind: SetupKind, entry: EntryDefinition) {
  const part = partOf(kind, entry);
  const lacks: Lack[] = [];
  const read = <T extends { length: number }>(file: unknown, parse: (text: string) => T, isIn: Lack['isIn']) => {
    if (typeof file !== 'string') return null;
    const value = parse(textAt(resolve(folder, file)) ?? '');
    if (value.length === 0) lacks.push({ file, isIn });
    return value.length === 0 ? undefined : value;
  };
  const secrets = read(part['secretFile'], secretsIn, ({ count }) => count > 0);
  if (kind === 'sources' || entry['push'] === undefined) return { given: secrets ? { secrets } : {}, lacks };
  const url = read(part['urlFile'], onlyLineIn, ({ urlOrigin }) => urlOrigin !== null);
  const authorization = read(part['authorizationFile'], onlyLineIn, ({ hasAuthorization }) => hasAuthorization);
  const clientSecret = read(
    objectIn(part['oauth2'])?.['secretFile'],
    onlyLineIn,
    (state) => state.hasClientSecret === true,
  );
  const files = Object.entries(objectIn(part['headerFiles']) ?? {});
  const names = files.map(([header]) => header).toSorted();
  // Headers are replaced together, so all files are needed or none.
  const areStored = ({ headerNames }: SecretsState): boolean =>
    headers.every(([, value]) => !value) && isDeepStrictEqual(headerNames.toSorted(), names);
  const headers: [string, string | null | undefined][] = files.map(([header, file]) => [
    header,
    read(file, onlyLineIn, areStored),
  ]);
  const isUnsigned = secrets === null && (part['as'] ?? 'item') !== 'item';
  const given: NewSecrets = {
    ...((secrets || isUnsigned) && { secrets: secrets ?? [] }),
    ...(url && { url }),
    ...(clientSecret && { clientSecret }),
    ...(authorization !== undefined && { authorization }),
    ...(headers.every(([, value]) => value) && { headers: Object.fromEntries(headers) as Record<string, string> }),
  };
  return { given, lacks };
}

/** A line for each value that goes (-) or comes (+). */
export function differences(before: unknown, after: unknown, fieldPath = ''): string[] {
  if (isDeepStrictEqual(before, after)) return [];
  const [was, is] = [before, after].map((value) => (value === undefined ? {} : objectIn(value)));
  const names = was && is ? [...new Set([...Object.keys(was), ...Object.keys(is)])] : [];
  if (names.length > 0)
    return names.flatMap((name) => differences(was?.[name], is?.[name], fieldPath ? `${fieldPath}.${name}` : name));
  const line = (sign: string, value: unknown): string[] =>
    value === undefined || fieldPath === '' ? [] : [`${sign} ${fieldPath}: ${JSON.stringify(value)}`];
  return [...line('-', before), ...line('+', after)];
}
