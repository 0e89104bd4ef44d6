// The files of sources and subscriptions that `npm run up` uses: your own, or examples. Also its holding location.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readKeyFile } from '../src/features/auth/key-file.ts';
import { linesOf } from '../src/operator/check/check-command.ts';
import { checkFiles, type FilePaths, misnamedFiles } from '../src/operator/check/check-files.ts';
import { FileError, readTextFile } from '../src/lib/json-file/json-file.ts';
import { readSources, type Source } from '../src/features/sources/source-file.ts';
import { type SubscriptionConfig, readSubscriptions } from '../src/features/delivery/subscription-file.ts';
import { holdingLocation } from './holding-location.ts';

export type UpFiles = {
  readonly paths: FilePaths;
  readonly holdUrl: string;
  /** Whether requests need an API key. */
  readonly hasKeys: boolean;
  /** The files that you could write instead of the examples. */
  readonly notWritten: readonly string[];
  readonly examples: readonly string[];
  readonly sources: readonly Source[];
  readonly subscriptions: readonly SubscriptionConfig[];
  /** What the check has found, if the service starts all the same. */
  readonly findings: readonly string[];
  /** The files in which it has found a mistake, and not only a warning. */
  readonly mistaken: readonly string[];
};

/** The settings that name the files. */
export const settingsFor = ({ paths, holdUrl, hasKeys }: UpFiles): Record<string, string> => ({
  HOLD_URL: holdUrl,
  SOURCES_FILE: paths.sources,
  SUBSCRIPTIONS_FILE: paths.subscriptions,
  ...(hasKeys && { API_KEYS_FILE: paths.keys }),
});

/** The same without the examples. With these settings, a file of your own stays in use while it is missing. */
export const ownSettingsFor = (files: UpFiles): Record<string, string> =>
  Object.fromEntries(Object.entries(settingsFor(files)).filter(([, path]) => !files.examples.includes(path)));

/** This source needs no signature, because without API keys only this machine may reach it. */
export const EXAMPLES = { sources: { verify: 'none' }, subscriptions: { from: 'beginning' } };

/** With API keys the service may be public, so the file has no example. Entries that somebody has added or changed stay. */
function writeExample(path: string, name: keyof typeof EXAMPLES, hasKeys: boolean): void {
  const write = (entries: object): void => {
    writeFileSync(`${path}.new`, `${JSON.stringify({ [name]: entries }, null, 2)}\n`);
    renameSync(`${path}.new`, path);
  };
  if (!existsSync(path)) return write(hasKeys ? {} : { demo: EXAMPLES[name] });
  const entries = entriesIn(path, name);
  if (entries === undefined) return;
  const { demo, ...others } = entries;
  if (hasKeys && isDeepStrictEqual(demo, EXAMPLES[name])) write(others);
  if (!hasKeys && Object.keys(entries).length === 0) write({ demo: EXAMPLES[name] });
}

/** Undefined for a file with comments or errors, which somebody has made their own. */
function entriesIn(path: string, name: string): Record<string, unknown> | undefined {
  try {
    return (
      (JSON.parse(readFileSync(path, 'utf8')) as Record<string, Record<string, unknown> | null>)[name] ?? undefined
    );
  } catch {
    return undefined;
  }
}

/**
 * Finds the files as Docker Compose does, in `folder`, and writes examples for missing ones into `dir`. Throws an error with all
 * mistakes if the service would not start.
 */
export function upFiles(
  dir: string,
  folder: string,
  keys: string,
  settings: Readonly<Record<string, string>>,
  adviceFor: (mistaken: readonly string[]) => string[] = () => [],
): UpFiles {
  const ownPath = (name: keyof typeof EXAMPLES): string =>
    resolve(settings[`${name.toUpperCase()}_FILE`] ?? join(folder, `${name}.json`));
  const own = { keys, sources: ownPath('sources'), subscriptions: ownPath('subscriptions') };
  const hasKeys = settings['API_KEYS_FILE'] !== undefined || existsSync(keys);
  const notWritten: string[] = [];
  const examples: string[] = [];
  const pathOf = (name: keyof typeof EXAMPLES): string => {
    if (existsSync(own[name]) || settings[`${name.toUpperCase()}_FILE`] !== undefined) return own[name];
    notWritten.push(own[name]);
    const path = join(dir, `${name}.json`);
    examples.push(path);
    mkdirSync(dir, { recursive: true });
    writeExample(path, name, hasKeys);
    return path;
  };
  const paths = { keys, sources: pathOf('sources'), subscriptions: pathOf('subscriptions') };
  const checked = checkFiles(paths, Date.now());
  // Only the folder of your own files can have one with a wrong name.
  const findings = linesOf({ ...checked, warnings: [...checked.warnings, ...notWritten.flatMap(misnamedFiles)] });
  const mistaken = checked.mistakes.map(({ path }) => path);
  try {
    if (existsSync(keys)) readKeyFile(keys);
    const sources = existsSync(paths.sources) ? [...readSources(paths.sources, false, readTextFile).values()] : [];
    const subscriptions = existsSync(paths.subscriptions)
      ? [...readSubscriptions(readTextFile(paths.subscriptions)).values()]
      : [];
    const holdUrl = holdingLocation(dir, settings['HOLD_URL']);
    return { paths, holdUrl, hasKeys, notWritten, examples, sources, subscriptions, findings, mistaken };
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    throw new Error([...findings, 'Nothing was started.', ...adviceFor(mistaken)].join('\n'), { cause: error });
  }
}

/** Like `upFiles`, but the service watches the files in `folder` before they exist: a restart of its only process costs webhooks. */
export function containerFiles(
  dir: string,
  folder: string,
  keys: string,
  settings: Readonly<Record<string, string>>,
): UpFiles {
  const named = { ...settings };
  for (const name of ['sources', 'subscriptions'] as const) {
    const [setting, own] = [`${name.toUpperCase()}_FILE`, join(folder, `${name}.json`)];
    if (named[setting] === undefined && retireExample(join(dir, `${name}.json`), own, name)) named[setting] = own;
  }
  return upFiles(dir, folder, keys, named, howToCorrect);
}

/** For a volume of 1.1 or of `npm run up`. False if its example has entries, and so must stay in use. */
function retireExample(example: string, own: string, name: keyof typeof EXAMPLES): boolean {
  if (existsSync(own) || !existsSync(example)) return true;
  writeExample(example, name, true);
  if (!isDeepStrictEqual(entriesIn(example, name), {})) return false;
  try {
    // Redis knows that a file was in use, so without one, each start would log that it is lost.
    renameSync(example, own);
  } catch {
    // The folder is a mount of its own.
  }
  return true;
}

/** `docker cp` into the container would give the file to another user. */
const howToCorrect = (mistaken: readonly string[]): string[] => [
  '"docker exec" needs a running container. Copy the file out, correct it, write it back, and start the container:',
  ...[...new Set(mistaken)].flatMap((path) => [
    `  docker cp NAME:${path} .`,
    `  docker run --rm -i --volumes-from NAME --entrypoint sh IMAGE -c 'cat >${path}' <${basename(path)}`,
  ]),
  'On a platform without these commands, see docs/install.md#correct-a-file-while-the-container-is-down.',
];
