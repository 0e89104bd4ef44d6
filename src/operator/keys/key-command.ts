// `npm run key`: creates, rotates, lists and revokes API keys in the file that the instances read.
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { durationMs } from '../../lib/json-file/duration.ts';
import { FileError, jsonIn, readTextFile } from '../../lib/json-file/json-file.ts';
import { commandName } from '../../features/auth/command-name.ts';
import {
  createKey,
  EMPTY_KEY_FILE,
  fullNameOf,
  isLiveAt,
  type KeyRecord,
  KNOWN_SCOPES,
  OWN_SCOPE,
  readKeyFile,
  revokeKey,
} from '../../features/auth/key-file.ts';
import { limitsOf, modelFor, rotateKey } from '../../features/auth/key-limits.ts';
import { keysFolder, otherKeyPaths, type Shell, usualKeyPath } from '../../features/auth/key-path.ts';
import { reachSubscriptions } from '../../features/auth/keyring.ts';
import { about, KeyUsageError, mistakesIn } from './key-errors.ts';
import { editKeyFile } from './replace-file.ts';
import { runRules } from './rules-command.ts';
import { addSetupKey, SETUP_KEY_NAME } from '../../features/auth/setup-key.ts';

const COMMAND = commandName('key');

export const KEY_HELP = `${COMMAND} create --client NAME [--space NAME] [--scopes SCOPE,SCOPE] [--subscriptions NAME,NAME]
                     [--expires-days 365] [--expect-every 26h] [--no-inherit] [--file PATH]
${COMMAND} rotate --client NAME [--space NAME] [--overlap 24h] [--expires-days 365] [--file PATH]
${COMMAND} rules --client NAME [--space NAME] [--schema FILE|JSON|none] [--schema-mode reject|report]
                    [--rate-limit PER_SECOND|none] [--burst N] [--file PATH]
${COMMAND} list [--file PATH]
${COMMAND} revoke ID [--file PATH]
${COMMAND} setup [--file PATH]

Without --file, the file is API_KEYS_FILE, or else api-keys.json in keys/ (KEYS_DIR, also from .env), as for compose. The
service applies changes within seconds. A key is shown once, when it is created: only its hash is stored.
Scopes: ${KNOWN_SCOPES.join(', ')}.
Without --scopes, a key saves items and reads only those of its client (items:write,${OWN_SCOPE}). items:read reads the
items of all clients and sources.
Clients with different --space know nothing of each other's items.
With --subscriptions, a key can see and use only those. That hides no items: with items:read, it still reads all of its
space. Without --expires-days a key does not expire.
With --expect-every, you get a notice if no item of the client comes for that long.
A further key of a client gets the space, scopes, subscriptions and lifetime of its newest key, except those that you
name. With --no-inherit, it gets none of them.

"rotate" makes a key with all limits of the client's key, which ends after --overlap: by default 24h, and 0 is at once.
"rules" shows or changes the JSON Schema and the rate limit of a client, in clients.json beside the file. They hold for all its
keys, see docs/api.md#validate-items-with-a-json-schema.

"setup" makes no API key, but the key that encrypts stored secrets: SETUP_KEY_FILE, or else ${SETUP_KEY_NAME} in that folder.
If the file exists, it adds a key, see docs/setup.md#rotate-the-encryption-key.`;

const DEFAULT_OVERLAP = '24h';
const MAX_DAYS = 36_500;
const MS_PER_DAY = 86_400_000;

/** `notes` are for people, and go to standard error. */
type Output = { readonly text: string; readonly notes: readonly string[] };

type Arguments = ReturnType<typeof read>;

/** Runs one command and returns its output, which names the file. Throws `KeyUsageError` and `FileError`. */
export function runKeyCommand(args: readonly string[], now: Date, shell: Shell): Output {
  const given = read(args);
  const { file } = given.values;
  refuseForeignOptions(given);
  if (isDeepStrictEqual(given.positionals, ['setup'])) return makeSetupKey(file, shell);
  const path = file === undefined ? usualKeyPath(shell) : resolve(shell.cwd, file);
  const notes = otherKeyPaths(path, shell).map(
    (other) => `${other} was not used. If your service reads that file, add --file ${other}`,
  );
  try {
    const { client } = given.values;
    if (isDeepStrictEqual(given.positionals, ['rules']) && client !== undefined)
      return { text: runRules(path, client, given.values, shell.cwd), notes };
    const { text, note } = about(path, () => runOn(path, given, now));
    return { text, notes: note === undefined ? notes : [note, ...notes] };
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    throw new FileError([`${error.message}. Nothing was changed.`, ...notes].join('\n'));
  }
}

const OPTIONS_OF = new Map([
  ['create', 'client space scopes subscriptions expect-every expires-days no-inherit'],
  ['rotate', 'client space overlap expires-days'],
  ['rules', 'client space schema schema-mode rate-limit burst'],
]);

/** Otherwise "create --schema" would seem to have worked. */
function refuseForeignOptions({ values, positionals: [command = ''] }: Arguments): void {
  const own = OPTIONS_OF.get(command)?.split(' ');
  const foreign = Object.keys(values).find((name) => name !== 'file' && own?.includes(name) === false);
  if (foreign === undefined) return;
  const [other] = [...OPTIONS_OF].find(([, names]) => names.split(' ').includes(foreign)) ?? [];
  throw new KeyUsageError(`--${foreign} is an option of "${other}", and not of "${command}"`);
}

function makeSetupKey(file: string | undefined, shell: Shell): Output {
  const path = resolve(shell.cwd, file ?? (shell.env['SETUP_KEY_FILE'] || join(keysFolder(shell), SETUP_KEY_NAME)));
  const next = existsSync(path)
    ? `Added a key to ${path}. When all instances and push workers have the file, encrypt the secrets with it (POST /v1/setup/rekey). Then remove the earlier lines.`
    : `Created ${path}, which only you can read. Give it to the instances and the push workers as SETUP_KEY_FILE.`;
  try {
    addSetupKey(path);
  } catch (error) {
    throw error instanceof FileError ? new FileError(`${path}: ${error.message}. Nothing was changed.`) : error;
  }
  return { text: `${next}\nBack it up: without it, all secrets must be entered again.`, notes: [] };
}

function runOn(path: string, { values, positionals }: Arguments, now: Date): { text: string; note?: string } {
  const { client } = values;
  const [command, id, ...more] = positionals;
  if (command === 'create' && id === undefined && client !== undefined) {
    const named = {
      space: values.space,
      scopes: values.scopes === undefined ? undefined : scopesIn(values.scopes),
      subscriptions: values.subscriptions === undefined ? undefined : listIn(values.subscriptions),
      lifetimeMs: lifetimeIn(values['expires-days']),
    };
    const expectEvery = values['expect-every'];
    if (expectEvery !== undefined && durationMs(expectEvery) === null)
      throw new KeyUsageError('--expect-every takes a duration like 90m, 26h or 8d');
    refuseSourceName(path, client);
    const isFirst = !existsSync(path);
    const { record, key, model } = editKeyFile(path, (file) => {
      const found = values['no-inherit'] === true ? undefined : modelFor(file, client, named.space, now);
      return { ...createKey(file, { client, ...limitsOf(named, found, now), expectEvery }, now), model: found };
    });
    const inherited =
      model === undefined ? '' : `. The limits that you have not named are those of the key ${model.id}`;
    const where = isFirst
      ? `Created ${path}. A service that reads it requires keys from now on; a running "up" does so within seconds.`
      : `Changed ${path}.`;
    const lines = [`${shownOnce(key, record)}${inherited}.`, ...remarksOn(record), where];
    return { text: lines.join('\n') };
  }
  if (command === 'rotate' && id === undefined && client !== undefined) {
    const { space, overlap = DEFAULT_OVERLAP } = values;
    const overlapMs = overlap === '0' ? 0 : durationMs(overlap);
    if (overlapMs === null) throw new KeyUsageError('--overlap takes 0, or a duration like 90m, 24h or 7d');
    const wanted = { client, space, overlapMs, lifetimeMs: lifetimeIn(values['expires-days']) };
    if (!existsSync(path)) throw new FileError('there is no such file');
    const { record, key, old } = editKeyFile(path, (file) => rotateKey(file, wanted, now));
    const end = isLiveAt(now.getTime())(old) ? `works until ${old.expiresAt}` : 'is no longer valid';
    return { text: `${shownOnce(key, record)}.\nThe old key ${old.id} ${end}.\nChanged ${path}.` };
  }
  if (command === 'list' && id === undefined) {
    const { keys } = existsSync(path) ? readKeyFile(path) : EMPTY_KEY_FILE;
    return { text: keys.map((key) => lineOf(key, now)).join('\n') || 'There are no keys.', note: `Read ${path}.` };
  }
  if (command === 'revoke' && id !== undefined && more.length === 0) {
    if (!existsSync(path)) throw new FileError('there is no such file');
    editKeyFile(path, (file) => ({ file: revokeKey(file, id) }));
    return { text: `${id} is revoked in ${path}; instances that read this file reject it within seconds.` };
  }
  throw new KeyUsageError('expected create, rotate or rules with --client NAME, list, or revoke and the id of one key');
}

function shownOnce(key: string, record: KeyRecord): string {
  const only = record.subscriptions === undefined ? '' : `, only ${record.subscriptions.join(' ')}`;
  const until = record.expiresAt === null ? 'does not expire' : `expires at ${record.expiresAt}`;
  const facts = `Id ${record.id}, client ${fullNameOf(record)}, ${record.scopes.join(' ')}${only}, ${until}`;
  return `${key}\n\nThis is the only time that it is shown. ${facts}`;
}

/** What people may not expect of a new key. */
function remarksOn({ scopes, subscriptions }: KeyRecord): string[] {
  if (scopes.includes('items:read'))
    return scopes.includes('items:write') ? ['It reads the items of all clients and sources of its space.'] : [];
  const remarks = scopes.includes(OWN_SCOPE)
    ? ['It reads only what its client has saved. To read the items of others, a key needs the scope items:read.']
    : [];
  if (subscriptions !== undefined && !reachSubscriptions(scopes))
    remarks.push('It cannot use its subscriptions. To pull from them, a key needs the scope items:deliver.');
  return remarks;
}

/**
 * Throws a `FileError` if the sources file beside the key file has this name. Client and source would share their
 * deduplication keys, so an item of one could make an event of the other a duplicate.
 */
function refuseSourceName(keyPath: string, client: string): void {
  const path = join(dirname(keyPath), 'sources.json');
  if (!existsSync(path)) return;
  let sources: object | undefined;
  try {
    ({ sources } = (jsonIn(readTextFile(path)) ?? {}) as { readonly sources?: object });
  } catch (error) {
    throw error instanceof FileError ? new FileError(`first correct ${mistakesIn(path, error)}`) : error;
  }
  if (Object.hasOwn(sources ?? {}, client))
    throw new FileError(`${client} is a webhook source in ${path}: choose another name for the client`);
}

function read(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        file: { type: 'string' },
        client: { type: 'string' },
        space: { type: 'string' },
        scopes: { type: 'string' },
        subscriptions: { type: 'string' },
        'expect-every': { type: 'string' },
        'expires-days': { type: 'string' },
        'no-inherit': { type: 'boolean' },
        overlap: { type: 'string' },
        schema: { type: 'string' },
        'schema-mode': { type: 'string' },
        'rate-limit': { type: 'string' },
        burst: { type: 'string' },
      },
    });
  } catch (error) {
    throw new KeyUsageError((error as Error).message);
  }
}

const listIn = (text: string): string[] => [...new Set(text.split(',').map((part) => part.trim()))];

function scopesIn(text: string): string[] {
  const scopes = listIn(text);
  if (!scopes.every((scope) => KNOWN_SCOPES.some((known) => known === scope)))
    throw new KeyUsageError(`--scopes takes ${KNOWN_SCOPES.join(', ')}`);
  return scopes;
}

function lifetimeIn(days: string | undefined): number | undefined {
  if (days === undefined) return undefined;
  const count = Number(days);
  if (!Number.isInteger(count) || count < 1 || count > MAX_DAYS) {
    throw new KeyUsageError(`--expires-days takes a whole number from 1 to ${MAX_DAYS}`);
  }
  return count * MS_PER_DAY;
}

function lineOf(key: KeyRecord, now: Date): string {
  const expiry = `${isLiveAt(now.getTime())(key) ? 'expires' : 'expired'} ${key.expiresAt}`;
  const only = key.subscriptions === undefined ? '' : `  only ${key.subscriptions.join(' ')}`;
  const expected = key.expectEvery === undefined ? '' : `  expected every ${key.expectEvery}`;
  return `${key.id}  ${fullNameOf(key)}  ${key.scopes.join(' ')}${only}${expected}  created ${key.createdAt}  ${key.expiresAt === null ? 'never expires' : expiry}`;
}
