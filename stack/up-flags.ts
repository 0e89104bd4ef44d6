// The command line of `npm run up`.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { commandName } from '../src/features/auth/command-name.ts';

/** In the current directory. ops/items/main.sh and .gitignore name it, too. */
const DATA_FOLDER = 'items-data';

export const UP_HELP = `${commandName('up')} [options]

Starts the whole system as local processes on 127.0.0.1 and stops it on Ctrl-C. The next start goes on with its data.

  --small         one process and one Redis, for a server of 512 MB; no failover
  --grow          turn the small deployment in --keep into a Sentinel deployment, with all its data
  --instances N   instances of the service, and as many push workers, 1 to 16 (2 instances and 1 push worker)
  --shards N      Redis masters that share the items, 1 to 8 (1)
  --port P        port of nginx, 1 to 65535 (8080)
  --keep DIR      the folder of the items, the configuration and the logs (${DATA_FOLDER})
  --temporary     use a temporary folder instead, and delete it with all items at the end
  --container     for the standalone image: listen on all addresses, require API keys, and log to standard output
  --help          this text

Settings of the service in the environment are handed on, such as ALLOWED_HOSTS for a tunnel.`;

export type UpFlags = {
  readonly isSmall: boolean;
  readonly grows: boolean;
  readonly isContainer: boolean;
  readonly instances: number;
  readonly pushWorkers: number;
  readonly shards: number;
  readonly port: number;
  /** Undefined with --temporary. */
  readonly keep: string | undefined;
  readonly help: boolean;
};

/** Throws an error with one sentence for invalid arguments. */
export function parseUpFlags(args: readonly string[]): UpFlags {
  const { values } = parseArgs({
    args: [...args],
    options: {
      small: { type: 'boolean', default: false },
      grow: { type: 'boolean', default: false },
      container: { type: 'boolean', default: false },
      instances: { type: 'string' },
      shards: { type: 'string', default: '1' },
      port: { type: 'string', default: '8080' },
      keep: { type: 'string' },
      temporary: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const instances = wholeNumber('--instances', values.instances ?? (values.small ? '1' : '2'), 1, 16);
  const shards = wholeNumber('--shards', values.shards, 1, 8);
  if (values.small && (values.grow || instances > 1 || shards > 1))
    throw new Error('--small is one instance and one Redis: leave out --grow, --instances and --shards.');
  if (values.grow && shards > 1) throw new Error('--grow makes a Sentinel deployment: leave out --shards.');
  if (values.temporary && (values.keep !== undefined || values.grow))
    throw new Error('--temporary begins and ends without data: leave out --keep and --grow.');
  if (values.keep === '') throw new Error('--keep needs a folder.');
  if (values.container && (!values.small || values.keep === undefined))
    throw new Error('--container needs --small and --keep.');
  return {
    isSmall: values.small,
    grows: values.grow,
    isContainer: values.container,
    instances,
    // As in docker-compose.yml.
    pushWorkers: values.instances === undefined ? 1 : instances,
    shards,
    port: wholeNumber('--port', values.port, 1, 65_535),
    keep: values.temporary ? undefined : resolve(values.keep ?? DATA_FOLDER),
    help: values.help,
  };
}

/** Reads a whole number within bounds; throws an error that names the flag. */
export function wholeNumber(flag: string, text: string, min: number, max: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new Error(`${flag} must be a whole number from ${min} to ${max}, not "${text}".`);
}
