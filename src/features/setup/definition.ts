// Reads a stored entry with the readers of the files, so that both have one schema. Its secrets stand in for the files that
// an entry of a file would name, and nothing is read from the disk.
import { basename } from 'node:path';
import { FileError, type ReadFile } from '../../lib/json-file/json-file.ts';
import { readSources, type Source } from '../sources/source-file.ts';
import { pushUrlIn } from '../delivery/push-target.ts';
import { type SubscriptionConfig, readSubscriptions } from '../delivery/subscription-file.ts';
import { type Definition, type Kind, type Secrets, withoutReleaseMark } from './stored-entry.ts';

/** Valid in every scheme and encoding. It lets a source without a secret be read, and is removed afterwards. */
const STAND_IN = '1'.repeat(64);

export const objectIn = (given: unknown): Definition | null =>
  typeof given === 'object' && given !== null && !Array.isArray(given) ? (given as Definition) : null;

/** As a file of secrets. A secret can begin like a comment. */
export const secretsText = (secrets: readonly string[]): string =>
  secrets.map((secret) => secret.replace(/^#/, '\\#')).join('\n');

/** The scheme that `verify` names; undefined if it needs no secret. */
export function schemeOf(entry: Definition): unknown {
  const scheme = objectIn(entry['verify'])?.['scheme'];
  return scheme === 'none' ? undefined : scheme;
}

export const oauth2Of = (entry: Definition): Definition | null => objectIn(objectIn(entry['push'])?.['oauth2']);

/** A line like those of `FileError` for each field that only a file can have. */
export function forbiddenFields(kind: Kind, name: string, entry: Definition): string[] {
  const checks: unknown[] = Array.isArray(entry['checks']) ? entry['checks'] : [];
  const parts = [
    ...Object.entries(entry),
    ['push.oauth2', oauth2Of(entry)] as const,
    ...checks.map((check, i) => [`checks.${i}`, check] as const),
  ];
  return parts.flatMap(([section, part]) =>
    Object.keys((section === 'where' ? null : objectIn(part)) ?? {}).flatMap((field) => {
      const at = `${kind}.${name}.${section}.${field}`;
      if (section === 'push' && field === 'allow')
        return `${at}: is only for files; the operator lists private networks in PUSH_TARGETS`;
      if (!/^[a-zA-Z]+Files?$/.test(field)) return [];
      return `${at}: a configuration from the console or API can name no file; leave it out, and set secrets with PUT /v1/setup/${kind}/${name}/secrets`;
    }),
  );
}

/** Without secrets, it verifies nothing. Throws `FileError`. */
export function sourceOf(name: string, entry: Definition, secrets: readonly string[]): Source {
  const verify =
    schemeOf(entry) === undefined ? {} : { verify: { ...objectIn(entry['verify']), secretFile: 'secrets' } };
  const text = JSON.stringify({ sources: { [name]: { ...entry, ...verify } } });
  const readFile: ReadFile = (path) => (path === '' ? text : secretsText(secrets) || STAND_IN);
  const source = readSources('', false, readFile).get(name) as Source;
  if (source.signer === null || secrets.length > 0) return source;
  return { ...source, signer: { ...source.signer, secrets: [], publicKeys: [] }, lacksSecret: 'missing' };
}

/** The files that its `push` names are those of `filesOf`. Throws `FileError`. */
export function subscriptionOf(
  name: string,
  entry: Definition,
  { secrets, authorization, headers }: Secrets,
): SubscriptionConfig {
  const given = objectIn(entry['push']);
  const names = Object.keys(headers);
  const oauth2 = oauth2Of(entry);
  const push = given && {
    ...given,
    ...(given['url'] === undefined && { urlFile: 'url' }),
    ...(secrets.length > 0 && { secretFile: 'secrets' }),
    ...(authorization !== null && { authorizationFile: 'authorization' }),
    ...(oauth2 && { oauth2: { ...oauth2, secretFile: 'client-secret' } }),
    ...(names.length > 0 && { headerFiles: Object.fromEntries(names.map((header, i) => [header, `header-${i}`])) }),
  };
  const text = JSON.stringify({
    subscriptions: { [name]: { ...withoutReleaseMark(entry), ...(push && { push }) } },
  });
  return readSubscriptions(text).get(name) as SubscriptionConfig;
}

export function filesOf({ secrets, url, authorization, headers, clientSecret = '' }: Secrets): ReadFile {
  const texts = new Map([
    ['secrets', secretsText(secrets)],
    ['url', url ?? ''],
    ['authorization', authorization ?? ''],
    ['client-secret', clientSecret],
    ...Object.values(headers).map((value, i) => [`header-${i}`, value] as const),
  ]);
  return (path) => texts.get(basename(path)) ?? '';
}

/** Whether the schema demands a signing secret for this entry. */
export function needsSigningSecret(name: string, entry: Definition, secrets: Secrets): boolean {
  try {
    subscriptionOf(name, entry, { ...secrets, secrets: [] });
    return false;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return error.message.includes('.push.secretFile: ');
  }
}

/** Where its push goes; null without a push or an address. */
export function addressOf(entry: Definition, { url }: Pick<Secrets, 'url'>): URL | null {
  const push = objectIn(entry['push']);
  const text = push && (push['url'] ?? url);
  return typeof text === 'string' ? pushUrlIn(text) : null;
}
