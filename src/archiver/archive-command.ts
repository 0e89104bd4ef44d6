// `npm run archive`: what an operator does with the archive by hand. Archivers may run meanwhile.
import { parseArgs } from 'node:util';
import type { Command, CommandDeps } from './command-types.ts';

export const ARCHIVE_HELP = `archive COMMAND, with the settings of the archiver in the environment

  verify      reads every file, and looks for missing items. Needs only ARCHIVE_URL
  copy TO     copies the archive to a folder or bucket. A second run copies only what has changed. Needs only ARCHIVE_URL
  rebuild     fills an empty or older Redis from the archive
  sweep       removes erased items and expired contents from the files now
  gather      gathers the search filters of all files now. The archiver does that every hour
  repair      writes damaged and missing files again, where Redis or any other file has their items
  take-over   at a standby: says what a takeover would miss. With --yes, makes this site the active one
  recover [FROM]  after a takeover: brings what the old site has saved and erased last. Needs the settings of an instance

  --data DIR     take the settings of "up --keep DIR"
  --buckets N    for rebuild: give the index N buckets, up to 65536. The service may run: saves wait, and webhooks are held
  --accept-loss  for rebuild, repair, take-over and recover: give up the items whose only copy is lost
  --own-data     for take-over: a site that has stepped down goes on with its own data

docs/backup.md and docs/second-site.md say when to use which.`;

/** The numbers of arguments that each command takes. */
const ARGUMENTS: Readonly<Record<string, readonly number[]>> = {
  ...Object.fromEntries(['verify', 'rebuild', 'sweep', 'gather', 'repair', 'take-over'].map((name) => [name, [0]])),
  copy: [1],
  recover: [0, 1],
};
const TEXT = { type: 'string' } as const;
const FLAG = { type: 'boolean' } as const;

export function commandIn(args: readonly string[]): Command {
  const options = { data: TEXT, buckets: TEXT, 'accept-loss': FLAG, 'own-data': FLAG, yes: FLAG, help: FLAG } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [name = '', location] = positionals;
  const isKnown = Object.hasOwn(ARGUMENTS, name) && ARGUMENTS[name]?.includes(positionals.length - 1) === true;
  return { name, location, values, isKnown, needsRedis: name !== 'verify' && name !== 'copy' };
}

/** Returns the exit code. */
export async function runArchiveCommand(args: readonly string[], deps: CommandDeps): Promise<number> {
  const command = commandIn(args);
  const { values, isKnown, needsRedis } = command;
  if (values.help === true || !isKnown) {
    deps.say(ARCHIVE_HELP);
    return values.help === true ? 0 : 2;
  }
  // Loading the archiver takes longer than verifying a small archive.
  if (needsRedis) return (await import('./redis-commands.ts')).runInRedis(command, deps);
  return (await import('./file-commands.ts')).runOnFiles(command, deps);
}
