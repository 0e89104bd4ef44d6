// `npm run check-files`: lists every mistake and warning in the files that operators write.
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { commandName } from '../../features/auth/command-name.ts';
import { keysFolder, type Shell, usualKeyPath } from '../../features/auth/key-path.ts';
import { findingText, fileAndLineOf } from '../../lib/json-file/file-findings.ts';
import { type AddressesOf, lookUp } from './check-addresses.ts';
import { checkFiles, type FilePaths, type Findings } from './check-files.ts';
import { jsonSchemas } from './json-schemas.ts';

const HELP = `${commandName('check-files')} [FOLDER] [options]

Lists every error and warning in api-keys.json, clients.json, sources.json, subscriptions.json and the files that they name.
It needs no running service.

  FOLDER     by default keys/ (KEYS_DIR, also from .env), or API_KEYS_FILE, SOURCES_FILE and SUBSCRIPTIONS_FILE
  --strict   count warnings as errors
  --schemas  instead of checking, write JSON Schemas into the folder, which give editors completion
  --help     this text

Exit codes: 0 no errors, 1 errors, 2 invalid arguments or nothing to check`;

type Output = { readonly text: string; readonly exitCode: 0 | 1 | 2 };

const OPTIONS = {
  strict: { type: 'boolean' },
  schemas: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** `runCheckCommand` with the addresses of all endpoints. A first run finds their names. */
export async function runWithLookups(
  args: readonly string[],
  nowMs: number,
  shell: Shell,
  lookup: LookupFunction,
): Promise<Output> {
  const addresses = new Map<string, readonly string[]>();
  const run = (): Output =>
    runCheckCommand(args, nowMs, shell, (name) => {
      addresses.set(name, addresses.get(name) ?? []);
      return addresses.get(name) ?? [];
    });
  const first = run();
  if (addresses.size === 0) return first;
  await Promise.all([...addresses.keys()].map(async (name) => addresses.set(name, await lookUp(name, lookup))));
  return run();
}

/** Throws `FileError` if the folder cannot be found out. */
export function runCheckCommand(
  args: readonly string[],
  nowMs: number,
  shell: Shell,
  addressesOf?: AddressesOf,
): Output {
  let given;
  try {
    given = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
  } catch (error) {
    return { text: `${(error as Error).message}\n\n${HELP}`, exitCode: 2 };
  }
  const { values, positionals } = given;
  if (values.help === true || positionals.length > 1) return { text: HELP, exitCode: values.help === true ? 0 : 2 };
  const [named] = positionals;
  const folder = named === undefined ? keysFolder(shell) : resolve(shell.cwd, named);
  if (existsSync(folder) && !statSync(folder).isDirectory()) {
    return { text: `${folder} is a file. Name its folder, because the files are checked together.`, exitCode: 2 };
  }
  if (values.schemas === true) return { text: writeSchemas(folder), exitCode: 0 };
  const paths = named === undefined ? usualPaths(folder, shell) : pathsIn(folder);
  const { checked, ...findings } = checkFiles(paths, nowMs, addressesOf);
  const lines = linesOf(findings);
  if (checked.length === 0) {
    return { text: [...lines, `There is none of ${Object.values(paths).join(', ')}.`].join('\n'), exitCode: 2 };
  }
  const { mistakes, warnings } = findings;
  const summary = `${counted(mistakes.length, 'error')} and ${counted(warnings.length, 'warning')} in ${checked.join(', ')}.`;
  const fails = mistakes.length > 0 || (values.strict === true && warnings.length > 0);
  return { text: [...lines, summary].join('\n'), exitCode: fails ? 1 : 0 };
}

export const linesOf = ({ mistakes, warnings }: Findings): string[] => [
  ...mistakes.map(findingText),
  ...warnings.map((warning) => `${fileAndLineOf(warning)}: warning: ${warning.message}`),
];

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const pathsIn = (folder: string): FilePaths => ({
  keys: join(folder, 'api-keys.json'),
  sources: join(folder, 'sources.json'),
  subscriptions: join(folder, 'subscriptions.json'),
});

function usualPaths(folder: string, shell: Shell): FilePaths {
  const { sources, subscriptions } = pathsIn(folder);
  return {
    keys: usualKeyPath(shell),
    sources: resolve(shell.cwd, shell.env['SOURCES_FILE'] || sources),
    subscriptions: resolve(shell.cwd, shell.env['SUBSCRIPTIONS_FILE'] || subscriptions),
  };
}

function writeSchemas(folder: string): string {
  mkdirSync(folder, { recursive: true });
  const lines = Object.entries(jsonSchemas()).map(([name, schema]) => {
    writeFileSync(join(folder, `${name}.schema.json`), `${JSON.stringify(schema, null, 2)}\n`);
    return `  ${`${name}.json`.padEnd(20)}"$schema": "./${name}.schema.json",`;
  });
  return `The schemas are in ${folder}. For completion, make this the first field of each file:\n\n${lines.join('\n')}`;
}
