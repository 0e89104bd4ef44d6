// Process entry: `node src/app/check-going-back.ts [VERSION]`, with the settings of an instance. Exits with code 1, and says
// why, if that release is older than the previous one, or would expose or misread the stored data. `update.sh --back` runs it.
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { ERASE_ANYWHERE_SCOPE, OWN_SCOPE, readKeyFile } from '../features/auth/key-file.ts';
import { jsonIn } from '../lib/json-file/json-file.ts';
import { isBefore } from '../lib/version.ts';
import { type Definition, storedEntryIn } from '../features/setup/stored-entry.ts';
import { type Config, loadConfig } from './config.ts';
import { readProcessConfig } from './entry.ts';
import { openCommandStore, readLayout } from './open-command-store.ts';
import { previousRelease } from './previous-release.ts';
import { storeSettings } from './store-settings.ts';

const previous = previousRelease();
const [version = previous] = process.argv.slice(2);
if (/^\d+\.\d+\.\d+$/.test(version)) {
  const reasons = isBefore(version, previous)
    ? [
        `A rollback goes only to the previous release, ${previous}. For an older one, restore a backup that it has made.`,
      ]
    : await obstaclesInData();
  if (reasons.length === 0) console.log(`${version} can use the stored data.`);
  else console.error([`Do not roll back to ${version}:`, ...reasons].join('\n- '));
  process.exitCode = reasons.length === 0 ? 0 : 1;
} else {
  console.error(`Name the release to roll back to, such as ${previous}.`);
  process.exitCode = 2;
}

async function obstaclesInData(): Promise<string[]> {
  const config = readProcessConfig(loadConfig);
  const store = openCommandStore(storeSettings(config));
  try {
    await readLayout(store);
    const records = Object.values((await store.storedSetup.read(null))?.records ?? {});
    const ofAccess = isBefore(version, '2.0.0')
      ? [
          ...unknownScopes(config),
          ...unknownFields(records),
          ...manySpaces(config, records),
          ...versionRules(config, records),
        ]
      : [];
    return [...(await store.obstaclesFor({ version })), ...ofAccess];
  } catch (error) {
    const causes = [(error as Error).message, ...store.checks.problems.map(({ text }) => text)];
    return [`The data could not be checked: ${causes.join('; ')}`];
  } finally {
    await store.close(0);
  }
}

function unknownScopes({ API_KEYS_FILE: path }: Config): string[] {
  const { keys = [] } = path !== undefined && existsSync(path) ? readKeyFile(path) : {};
  return [OWN_SCOPE, ERASE_ANYWHERE_SCOPE].flatMap((scope) => {
    const names = keys.filter(({ scopes }) => scopes.includes(scope)).map(({ id, client }) => `${id} (${client})`);
    const effect =
      scope === OWN_SCOPE
        ? ' Such a key then reads nothing, or with items:read in its place, the items of all clients of its space.'
        : '';
    return names.length === 0
      ? []
      : `That release does not start with the scope ${scope}, which these API keys have: ${names.join(', ')}. Remove the scope in ${basename(path ?? '')}.${effect}`;
  });
}

function unknownFields(records: readonly string[]): string[] {
  return records
    .flatMap((text) => storedEntryIn(text) ?? [])
    .filter(({ kind, action, entry }) => kind === 'sources' && action !== 'deleted' && 'clients' in entry)
    .map(
      ({ name }) =>
        `That release would reject all posts to the source ${name}, because it does not know "clients". Remove that field in the console. Every API key with items:write can then post there.`,
    );
}

/** Those of the file, and those of the console and API. */
function entriesOf(kind: 'sources' | 'subscriptions', path: string | undefined, records: readonly string[]) {
  const file = path !== undefined && existsSync(path) ? jsonIn(readFileSync(path, 'utf8')) : {};
  const stored = records
    .flatMap((text) => storedEntryIn(text) ?? [])
    .filter((record) => record.kind === kind && record.action !== 'deleted')
    .map(({ name, entry }) => [name, entry] as const);
  return [...Object.entries((file as Record<string, Record<string, Definition>>)[kind] ?? {}), ...stored];
}

function versionRules({ SOURCES_FILE, SUBSCRIPTIONS_FILE }: Config, records: readonly string[]): string[] {
  return [
    ...entriesOf('sources', SOURCES_FILE, records)
      .filter(([, entry]) => 'versionOf' in entry)
      .map(
        ([name]) =>
          `That release would reject all posts to the source ${name}, because it does not know "versionOf". Remove that field, and "version".`,
      ),
    ...entriesOf('subscriptions', SUBSCRIPTIONS_FILE, records)
      .filter(([, entry]) => /["{]version(?:Of|Number)["}|]/.test(JSON.stringify(entry)))
      .map(
        ([name]) =>
          `That release would deliver nothing to the subscription ${name}, because it knows neither versionOf nor versionNumber. Remove them.`,
      ),
  ];
}

function manySpaces({ SUBSCRIPTIONS_FILE: path }: Config, records: readonly string[]): string[] {
  return entriesOf('subscriptions', path, records).flatMap(([name, entry]) => {
    const start = `That release would deliver nothing to the subscription ${name}, because it does not know`;
    if ('spaces' in entry)
      return `${start} "spaces". Create a subscription for each space, let ${name} deliver what it has left, and delete it.`;
    return JSON.stringify(entry).includes('{space}') ? `${start} {space}. Write the name of the space there.` : [];
  });
}
