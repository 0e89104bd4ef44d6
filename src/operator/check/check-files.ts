// Finds all mistakes and doubts in the files of keys, clients, sources and subscriptions, by reading them as the service does.
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { clientRulesReader } from '../../features/auth/client-file.ts';
import { clientsPathFor } from '../../features/auth/client-rules.ts';
import { ANONYMOUS, isLiveAt, type KeyFile, readKeyFile } from '../../features/auth/key-file.ts';
import { SETUP_KEY_NAME } from '../../features/auth/setup-key.ts';
import { doubtsAbout, type Finding, locate, fieldsIn, fileAndLineOf } from '../../lib/json-file/file-findings.ts';
import { FileError, type ReadFile, readTextFile } from '../../lib/json-file/json-file.ts';
import { childrenOf, lineAt, syntaxOf, valueOf } from '../../lib/json-file/json-syntax.ts';
import { nearest } from '../../lib/json-file/schema-messages.ts';
import { readEndpoints } from '../../features/push-request/read-endpoints.ts';
import { readSources } from '../../features/sources/source-file.ts';
import { warningsOf } from '../../features/delivery/filter-warnings.ts';
import { readSubscriptions } from '../../features/delivery/subscription-file.ts';
import { type AddressesOf, addressMistake, addressWarnings } from './check-addresses.ts';

/** A file need not exist. */
export type FilePaths = { readonly keys: string; readonly sources: string; readonly subscriptions: string };

export type Findings = { readonly mistakes: readonly Finding[]; readonly warnings: readonly Finding[] };

export type CheckResult = Findings & {
  /** The files that exist. */
  readonly checked: readonly string[];
};

/** Reads a file as the service does. Returns its warnings, and throws `FileError` for its mistakes. */
type Read = (readFile: ReadFile) => readonly string[];

/** The entries of a file by name, as they are written. */
type Entries = Readonly<Record<string, unknown>>;

/** A warning if the files do not have this name of a `kind` of entry. */
type Unknown = (kind: string, name: string, known: readonly string[]) => string[];

export function checkFiles(
  paths: FilePaths,
  nowMs: number,
  addressesOf: AddressesOf = () => [],
  setupKeyPath = join(dirname(paths.keys), SETUP_KEY_NAME),
): CheckResult {
  const unknown = existsSync(setupKeyPath) ? misspelled : notInFiles;
  const hasKeys = existsSync(paths.keys);
  const sources = entriesIn(paths.sources, 'sources');
  const subscriptions = entriesIn(paths.subscriptions, 'subscriptions');
  const keys = entriesIn(paths.keys, 'keys');
  const clients = keys && Object.values(keys).flatMap((key) => textsAt(key, 'client'));
  const senders = sources && clients && [...Object.keys(sources), ...clients];
  const clientsPath = clientsPathFor(paths.keys);
  const all = [
    checkFile(paths.keys, null, (readFile) =>
      keyWarnings(readKeyFile(paths.keys, readFile), subscriptions, nowMs, unknown),
    ),
    checkFile(clientsPath, null, (readFile) => clientWarnings(readFile(clientsPath), keys)),
    checkFile(
      paths.sources,
      'sources',
      (readFile) => sourceWarnings(paths.sources, hasKeys, readFile),
      unknownClients(sources, clients),
    ),
    checkFile(
      paths.subscriptions,
      'subscriptions',
      (readFile) => [...checkEndpoints(paths, readFile, addressesOf), ...filterWarnings(readFile(paths.subscriptions))],
      unknownSources(subscriptions, senders, unknown),
    ),
  ];
  return {
    checked: [...Object.values(paths), clientsPath].filter((path) => existsSync(path)),
    mistakes: all.flatMap(({ mistakes }) => mistakes),
    warnings: [...all.flatMap(({ warnings }) => warnings), ...Object.values(paths).flatMap(misnamedFiles)],
  };
}

/** `field`: the one that has the named entries of this file. */
function checkFile(path: string, field: string | null, read: Read, knownWarnings: readonly string[] = []): Findings {
  if (!existsSync(path)) return { mistakes: [], warnings: [] };
  const texts = new Map<string, string>();
  const readFile: ReadFile = (file) => {
    const text = texts.get(file) ?? readTextFile(file);
    texts.set(file, text);
    return text;
  };
  const mistakes = new Set<string>();
  const warnings = new Set(knownWarnings);
  const attempt = (readOne: ReadFile): void => {
    try {
      for (const warning of read(readOne)) warnings.add(warning);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      for (const line of error.message.split('\n')) mistakes.add(line);
    }
  };
  attempt(readFile);
  // A mistake in one entry would hide those in the secrets of the others.
  const entries = mistakes.size > 0 && field !== null ? entriesIn(path, field) : null;
  for (const [name, entry] of Object.entries(entries ?? {})) {
    const alone = JSON.stringify({ [field ?? '']: { [name]: entry } });
    attempt((file) => (file === path ? alone : readFile(file)));
  }
  const located = (lines: Set<string>): Finding[] =>
    lines.size === 0 ? [] : locate([...lines].join('\n'), { path, texts });
  const found = located(mistakes);
  const missing = unreadableFiles(path, texts.get(path) ?? '', readFile).filter(
    (one) => !found.some(({ message }) => message.endsWith(one.reason)),
  );
  return {
    mistakes: inOrder([...found, ...missing.map(({ finding }) => finding)]),
    warnings: inOrder([...located(warnings), ...doubtsAbout({ path, texts })]),
  };
}

const inOrder = (findings: readonly Finding[]): Finding[] =>
  findings.toSorted((a, b) => fileAndLineOf(a).localeCompare(fileAndLineOf(b), 'en', { numeric: true }));

/** Empty without the file; null if its mistakes hide the entries. */
function entriesIn(path: string, field: string): Entries | null {
  if (!existsSync(path)) return {};
  try {
    const { root } = syntaxOf(readTextFile(path));
    const list = root === undefined ? undefined : childrenOf(root).findLast(({ name }) => name === field)?.value;
    if (list?.type !== (field === 'keys' ? 'array' : 'object')) return null;
    return Object.fromEntries(childrenOf(list).map(({ name, value }) => [name, valueOf(value)]));
  } catch (error) {
    if (error instanceof FileError) return null;
    throw error;
  }
}

/** The texts in a field of an entry that may be invalid. */
const textsAt = (entry: unknown, field: string): string[] =>
  [(entry as Entries | null)?.[field]].flat().filter((text) => typeof text === 'string');

/** Of the files that fields like `secretFile` name, also in entries with other mistakes. */
function unreadableFiles(path: string, text: string, readFile: ReadFile): { reason: string; finding: Finding }[] {
  const { root } = syntaxOf(text);
  if (root === undefined) return [];
  return [...fieldsIn(root)].flatMap(({ at, nameNode, value }) => {
    const namesFile = /^\w+File$/.test(at.at(-1) ?? '') || at.at(-2) === 'headerFiles';
    if (at[0] === 'clients' || !namesFile || value.type !== 'string' || value.value === '') return [];
    try {
      readFile(resolve(dirname(path), String(value.value)));
      return [];
    } catch (error) {
      const { message: reason } = error as FileError;
      return [
        { reason, finding: { path, line: lineAt(text, nameNode.offset), message: `${at.join('.')}: ${reason}` } },
      ];
    }
  });
}

function keyWarnings({ keys }: KeyFile, subscriptions: Entries | null, nowMs: number, unknown: Unknown): string[] {
  return keys.flatMap((key, index) => {
    if (!isLiveAt(nowMs)(key)) return [`keys.${index}.expiresAt: the key ${key.id} has expired; revoke it`];
    if (subscriptions === null) return [];
    const known = Object.keys(subscriptions);
    return (key.subscriptions ?? [])
      .flatMap((name) => unknown('subscription', name, known))
      .map((warning) => `keys.${index}.subscriptions: ${warning}`);
  });
}

function clientWarnings(text: string, keys: Entries | null): string[] {
  const names = [...clientRulesReader()(text).keys()];
  if (keys === null) return [];
  const known = Object.values(keys).map((key) => [...textsAt(key, 'space'), ...textsAt(key, 'client')].join('/'));
  return names.flatMap((name) => notInFiles('client', name, known).map((warning) => `clients.${name}: ${warning}`));
}

function sourceWarnings(path: string, hasKeys: boolean, readFile: ReadFile): string[] {
  const open =
    'everybody can post, because it has no verify and there are no API keys; add verify before other machines can reach the service';
  return [...readSources(path, false, readFile)].flatMap(([name, { warnings, asksFor }]) =>
    [...warnings, ...(asksFor === 'api-key' && !hasKeys ? [open] : [])].map((warning) => `sources.${name}: ${warning}`),
  );
}

function checkEndpoints({ subscriptions, sources }: FilePaths, readFile: ReadFile, addressesOf: AddressesOf): string[] {
  // The sources are checked by themselves, and nothing is signed here.
  const files = { subscriptions, sources, signers: new Map(), allowsLoopback: true };
  const mistakes: string[] = [];
  const warnings: string[] = [];
  for (const [name, endpoint] of readEndpoints(files, readFile)) {
    const placed = (text: string): string => `subscriptions.${name}.push: ${text}`;
    const mistake = 'mistake' in endpoint ? endpoint.mistake : addressMistake(endpoint);
    if (mistake !== null) mistakes.push(placed(mistake));
    else if ('url' in endpoint) warnings.push(...addressWarnings(endpoint, addressesOf).map(placed));
    if ('mistake' in endpoint || endpoint.oauth2 === undefined) continue;
    const ofToken = { ...endpoint, url: endpoint.oauth2.url };
    const atToken = (text: string): string => `subscriptions.${name}.push.oauth2.url: ${text}`;
    const refusal = addressMistake(ofToken);
    if (refusal === null) warnings.push(...addressWarnings(ofToken, addressesOf).map(atToken));
    else mistakes.push(atToken(refusal));
  }
  if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
  return warnings;
}

/** Those that need no items. Names of sources are checked apart, because that also works in a file with mistakes. */
const filterWarnings = (text: string): string[] =>
  [...readSubscriptions(text)].flatMap(([name, { where, orderKey, push }]) =>
    warningsOf({ where, orderKey, push }, []).map((warning) => `subscriptions.${name}: ${warning}`),
  );

/** `senders`: the names of all sources and clients. */
function unknownSources(subscriptions: Entries | null, senders: readonly string[] | null, unknown: Unknown): string[] {
  if (senders === null) return [];
  return Object.entries(subscriptions ?? {}).flatMap(([name, entry]) =>
    textsAt(entry, 'sources')
      .filter(() => !textsAt(entry, 'space').includes('_service'))
      .flatMap((source) => (source === ANONYMOUS ? [] : unknown('source or client', source, senders)))
      .map((warning) => `subscriptions.${name}.sources: ${warning}`),
  );
}

function unknownClients(sources: Entries | null, clients: readonly string[] | null): string[] {
  if (clients === null) return [];
  return Object.entries(sources ?? {}).flatMap(([name, entry]) =>
    textsAt(entry, 'clients')
      .flatMap((client) => (client === ANONYMOUS ? [] : notInFiles('client', client, clients)))
      .map((warning) => `sources.${name}.clients: ${warning}`),
  );
}

const notInFiles: Unknown = (kind, name, known) => {
  if (known.includes(name)) return [];
  const meant = nearest(name, known);
  const cure = meant === undefined ? 'add it, or correct the name' : `did you mean "${meant}"?`;
  return [`there is no ${kind} "${name}"; ${cure}`];
};

/** With an encryption key, Redis can have further sources and subscriptions, which this check does not see. */
const misspelled: Unknown = (kind, name, known) => {
  const meant = known.includes(name) ? undefined : nearest(name, known);
  return meant === undefined
    ? []
    : [`the files have no ${kind} "${name}"; unless it is configured in the console or API, did you mean "${meant}"?`];
};

/** Files beside a missing one that were probably meant to be it, such as the `sources.json.txt` of Notepad. */
export function misnamedFiles(path: string): Finding[] {
  if (existsSync(path) || !existsSync(dirname(path))) return [];
  const wanted = basename(path);
  const [stem = ''] = wanted.split('.');
  return readdirSync(dirname(path))
    .filter((name) => {
      const [, written] = /^([^.]+)\.(json[c5]?|ya?ml|json\.(txt|json))$/i.exec(name) ?? [];
      return written !== undefined && nearest(written, [stem]) !== undefined;
    })
    .map((name) => ({
      path: join(dirname(path), name),
      message: `this file is not read; the service reads ${wanted}`,
    }));
}
