// Reads a command line and runs its command.
import { readFile } from 'node:fs/promises';
import { ProblemError, UnreachableError } from '../errors.ts';
import { ItemsClient } from '../items-client.ts';
import type { Fetch } from '../reply.ts';
import { type Command, type Context, EXIT, helpOf, Interrupted, readArguments, textOf, UsageError } from './command.ts';
import { parseExactly } from './exact-json.ts';
import { Output } from './output.ts';

/** Each is loaded when it is used, because some bring large libraries. */
const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  import: async () => (await import('./import-command.ts')).importItems,
  undo: async () => (await import('./undo-command.ts')).undoImport,
  export: async () => (await import('./export-command.ts')).exportItems,
  post: async () => (await import('./item-commands.ts')).post,
  get: async () => (await import('./item-commands.ts')).get,
  find: async () => (await import('./item-commands.ts')).find,
  objects: async () => (await import('./objects-command.ts')).objects,
  search: async () => (await import('./search-command.ts')).search,
  delete: async () => (await import('./item-commands.ts')).erase,
  erase: async () => (await import('./erase-command.ts')).erasePerson,
  tail: async () => (await import('./tail-command.ts')).tail,
  stats: async () => (await import('./item-commands.ts')).stats,
  subscriptions: async () => (await import('./subscription-commands.ts')).subscriptions,
  parked: async () => (await import('./subscription-commands.ts')).parked,
  resend: async () => (await import('./subscription-commands.ts')).resend,
  deliveries: async () => (await import('./subscription-commands.ts')).deliveries,
  seek: async () => (await import('./subscription-commands.ts')).seek,
  pause: async () => (await import('./subscription-commands.ts')).pause,
  resume: async () => (await import('./subscription-commands.ts')).resume,
  listen: async () => (await import('./listen-command.ts')).listen,
  accept: async () => (await import('./accept-command.ts')).accept,
  notices: async () => (await import('./notices-command.ts')).notices,
  setup: async () => (await import('./setup-command.ts')).setup,
};
const MAX_DEADLINE_SECONDS = 86_400;

const summaries = (): Promise<string[]> =>
  Promise.all(Object.entries(COMMANDS).map(async ([name, load]) => `  ${name.padEnd(13)} ${(await load()).summary}`));

export const help = async (): Promise<string> => `items COMMAND [options]

${(await summaries()).join('\n')}

"items COMMAND --help" lists its options. ITEMS_URL is the service (http://localhost:8080), ITEMS_API_KEY an API key.

Exit codes: 0 done, 1 some lines were not saved, or an unexpected error, 2 invalid arguments,
3 the service was unreachable or unavailable, 4 no such item, 5 rejected by the service, 130 interrupted`;

type Version = { readonly version: string };

export type Surroundings = {
  /** With ITEMS_URL and ITEMS_API_KEY. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  readonly fetch?: Fetch;
};

/** Prints the result or the error, and returns the exit code. */
export async function runItems([name, ...args]: readonly string[], around: Surroundings): Promise<number> {
  try {
    if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
      await new Output(false).line(await help());
      return name === undefined ? EXIT.usage : EXIT.ok;
    }
    if (name === '--version') {
      const { version } = JSON.parse(await readFile(new URL('../package.json', import.meta.url), 'utf8')) as Version;
      await new Output(false).line(version);
      return EXIT.ok;
    }
    const command = Object.hasOwn(COMMANDS, name) ? await COMMANDS[name]?.() : undefined;
    if (command === undefined) throw new UsageError(`There is no command "${name}"; "items --help" shows them.`);
    return await run(name, command, args, around);
  } catch (error) {
    return explain(error);
  }
}

async function run(
  name: string,
  command: Command,
  args: readonly string[],
  { env, signal, fetch }: Surroundings,
): Promise<number> {
  const { values, positionals } = readArguments(command, args);
  const output = new Output(values['json'] === true);
  if (values['help'] === true) {
    await output.line(helpOf(name, command));
    return EXIT.ok;
  }
  const givenUrl = textOf(values, 'url') ?? env['ITEMS_URL'];
  const url = givenUrl ?? 'http://localhost:8080';
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) throw new UsageError(`--url is not an http URL: "${url}".`);
  const apiKey = env['ITEMS_API_KEY'];
  const space = textOf(values, 'space');
  if (space !== undefined && name === 'setup')
    throw new UsageError('items setup takes no --space: each source and subscription names its own.');
  const client = new ItemsClient({
    baseUrl: url,
    space,
    fetch,
    parse: parseExactly,
    ...(apiKey === undefined ? {} : { apiKey }),
    retry: { deadlineMs: deadlineOf(textOf(values, 'deadline'), command.deadlineSeconds) * 1_000 },
  });
  // It is printed, and written into the state of an import.
  const shownUrl = url.replace(/^(https?:\/\/)[^/]*@/, '$1');
  const context: Context = {
    client,
    url: shownUrl,
    isUrlGiven: givenUrl !== undefined,
    space,
    values,
    positionals,
    output,
    signal,
  };
  if (space !== undefined) await checkSpace(context);
  return await command.run(context);
}

/** An older service would act in the default space, and a mistyped space would only look empty. */
async function checkSpace({ client, space = '', output, signal }: Context): Promise<void> {
  const access = await client.access({ signal });
  if (access.space !== space) throw new UsageError('The service ignores --space, and needs an update.');
  if (access.spaces?.includes(space) === false)
    output.say(
      `No API key, source or subscription has the space ${space}. Unless you have removed them, check its spelling.`,
    );
}

function deadlineOf(text: string | undefined, byDefault: number): number {
  if (text === undefined) return byDefault;
  const seconds = /^\d+$/.test(text) ? Number(text) : 0;
  if (seconds >= 1 && seconds <= MAX_DEADLINE_SECONDS) return seconds;
  throw new UsageError(`--deadline must be a whole number from 1 to ${MAX_DEADLINE_SECONDS}, not "${text}".`);
}

/** Prints the error in one line, and returns the exit code. */
function explain(error: unknown): number {
  // A stream that is aborted throws an error of its own.
  if (error instanceof Interrupted || (error instanceof Error && error.cause instanceof Interrupted)) {
    return EXIT.interrupted;
  }
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`items: ${message}\n`);
  if (error instanceof UsageError) return EXIT.usage;
  if (error instanceof UnreachableError) return EXIT.unavailable;
  if (!(error instanceof ProblemError)) return EXIT.failed;
  for (const { pointer, parameter, detail } of error.errors) {
    process.stderr.write(`  ${pointer ?? parameter ?? ''} ${detail}\n`);
  }
  if (error.status === 401) process.stderr.write('  Set ITEMS_API_KEY to a valid API key.\n');
  process.stderr.write(`  ${error.status} ${error.code}, request ${error.requestId ?? 'unknown'}\n`);
  if (error.code === 'item-not-found') return EXIT.notFound;
  return error.status >= 500 || error.status === 429 ? EXIT.unavailable : EXIT.refused;
}
