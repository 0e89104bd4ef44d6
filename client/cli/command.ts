// The interface of a command, and exit codes.
import { parseArgs, type ParseArgsConfig } from 'node:util';
import type { ItemsClient } from '../items-client.ts';
import type { Output } from './output.ts';

/** Exit codes are part of the interface. */
export const EXIT = {
  ok: 0,
  /** Some lines of an import were not saved, or something unexpected happened. */
  failed: 1,
  usage: 2,
  /** No response, or 5xx, until the deadline. Running the command again is safe. */
  unavailable: 3,
  notFound: 4,
  /** The service rejected the request (4xx). */
  refused: 5,
  interrupted: 130,
} as const;

/** Invalid arguments. The message says how to correct them. */
export class UsageError extends Error {}

/** Ctrl-C, or SIGTERM. */
export class Interrupted extends Error {}

export type Options = NonNullable<ParseArgsConfig['options']>;
export type Values = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

export type Context = {
  readonly client: ItemsClient;
  readonly url: string;
  /** False if `url` is the default. */
  readonly isUrlGiven: boolean;
  /** From --space. */
  readonly space: string | undefined;
  readonly values: Values;
  readonly positionals: readonly string[];
  readonly output: Output;
  readonly signal: AbortSignal;
};

export type Command = {
  readonly summary: string;
  /** The text after `items <name> `. */
  readonly usage: string;
  readonly help: string;
  readonly options: Options;
  /** How long the client retries without success. */
  readonly deadlineSeconds: number;
  /** Returns the exit code. */
  readonly run: (context: Context) => Promise<number>;
};

const COMMON: Options = {
  url: { type: 'string' },
  space: { type: 'string' },
  json: { type: 'boolean', default: false },
  deadline: { type: 'string' },
  help: { type: 'boolean', short: 'h', default: false },
};

const COMMON_HELP = `  --url URL           the service (ITEMS_URL, or http://localhost:8080)
  --space NAME        act in this space, with an admin API key
  --json              machine output
  --deadline SECONDS  give up after this time without success
  --help              this text`;

/** Reads a command's arguments. Throws a `UsageError`. */
export function readArguments(command: Command, args: readonly string[]): { values: Values; positionals: string[] } {
  try {
    const options = { ...COMMON, ...command.options };
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
    return { values: values as Values, positionals };
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

export function helpOf(name: string, { usage, summary, help }: Command): string {
  const own = help === '' ? '' : `${help}\n`;
  return `items ${name} ${usage}\n\n${summary}\n\n${own}${COMMON_HELP}`;
}

/** The only argument of a command. Throws a `UsageError` for none or several. */
export function onlyArgument({ positionals }: Context, name: string): string {
  const [value, ...others] = positionals;
  if (value === undefined || others.length > 0) throw new UsageError(`Give ${name} exactly once.`);
  return value;
}

/** The value of an option that takes one. */
export function textOf(values: Values, name: string): string | undefined {
  const value = values[name];
  return typeof value === 'string' ? value : undefined;
}

/** The values of an option that can be given several times. */
export function listOf(values: Values, name: string): readonly string[] {
  const value = values[name];
  return Array.isArray(value) ? (value as readonly string[]) : [];
}
