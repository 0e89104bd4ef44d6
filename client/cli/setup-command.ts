// items setup: the sources and subscriptions that the service stores.
import { text } from 'node:stream/consumers';
import type { SetupKind } from '../setup.ts';
import { type Command, type Context, EXIT, UsageError } from './command.ts';
import { stringifyExactly } from './exact-json.ts';
import { differences, secretsIn } from './setup-folder.ts';
import { apply, exportTo } from './setup-moves.ts';

type Action = {
  readonly run: (context: Context, argument: string) => Promise<number>;
  /** How many arguments it takes, at least and at most. */
  readonly takes: readonly [number, number];
  readonly flags: readonly string[];
};

const ACTIONS: Readonly<Record<string, Action>> = {
  apply: { run: apply, takes: [1, 1], flags: ['dry-run', 'prune', 'accept-loss'] },
  export: { run: (context, folder) => exportTo(context, folder || '.'), takes: [0, 1], flags: ['dry-run', 'prune'] },
  secret: { run: secret, takes: [1, 1], flags: ['dry-run', 'keep'] },
  test: { run: sendTest, takes: [1, 1], flags: [] },
  history: { run: history, takes: [0, 1], flags: [] },
  rekey: { run: rekey, takes: [0, 0], flags: [] },
};
const FLAG = { type: 'boolean', default: false } as const;
const OPTIONS = { 'dry-run': FLAG, prune: FLAG, 'accept-loss': FLAG, keep: FLAG };

export const setup: Command = {
  summary: 'Moves sources and subscriptions between a folder and the service, and sets their secrets.',
  usage: 'apply FOLDER | export [FOLDER] | secret ENTRY | test ENTRY | history [ENTRY] | rekey [options]',
  help: `  apply FOLDER        stores sources.json and subscriptions.json, with the secret files that they name
  export [FOLDER]     writes the configuration in Redis into these two files, and names the secret files to fill
  secret ENTRY        sets the secret of a source or subscription, such as sources/stripe, from standard input
  test sources/NAME   saves a signed test event; it is a real item, which subscriptions deliver
  history [ENTRY]     who changed what, newest first
  rekey               encrypts all secrets with the newest encryption key

  --dry-run           only show the differences
  --prune             for apply and export: also delete the sources and subscriptions that the other side does not have
  --accept-loss       for apply --prune: also delete subscriptions that have not delivered all their events
  --keep              for secret: the newest present secret stays valid, too. With empty input, only that one

apply and export show the differences first. With API keys, it needs the scope setup.
`,
  options: OPTIONS,
  deadlineSeconds: 60,
  async run(context) {
    const [name = '', ...given] = context.positionals;
    const action = Object.hasOwn(ACTIONS, name) ? ACTIONS[name] : undefined;
    if (action === undefined || given.length < action.takes[0] || given.length > action.takes[1])
      throw new UsageError(`Use it as: items setup ${setup.usage}`);
    const stray = Object.keys(OPTIONS).find((flag) => context.values[flag] === true && !action.flags.includes(flag));
    if (stray !== undefined) throw new UsageError(`"items setup ${name}" has no --${stray}.`);
    return await action.run(context, given[0] ?? '');
  },
};

function entryIn(argument: string): { readonly kind: SetupKind; readonly name: string } {
  const [, kind, name] = /^(sources|subscriptions)\/(.+)$/.exec(argument) ?? [];
  if (name === undefined) throw new UsageError('Name it as sources/NAME or subscriptions/NAME.');
  return { kind: kind as SetupKind, name };
}

async function secret({ client, output, signal, values }: Context, argument: string): Promise<number> {
  const { kind, name } = entryIn(argument);
  if (process.stdin.isTTY) output.say('Paste the secret, and press Enter and Ctrl-D.');
  const secrets = secretsIn(await text(process.stdin));
  const keep = values['keep'] === true ? 1 : 0;
  if (secrets.length + keep === 0) throw new UsageError('Standard input has no secret. Nothing was changed.');
  const result = await client.setup.setSecrets(
    kind,
    name,
    { secrets, keep },
    { signal, dryRun: values['dry-run'] === true },
  );
  const count = result.secrets?.count ?? 0;
  if (output.isJson) await output.json(result);
  else
    await output.line(
      [
        `${argument} ${result.dryRun ? 'would have' : 'has'} ${count} ${count === 1 ? 'secret' : 'secrets'}.`,
        ...result.warnings,
      ].join('\n'),
    );
  return EXIT.ok;
}

async function sendTest({ client, output, signal }: Context, argument: string): Promise<number> {
  const { kind, name } = entryIn(argument);
  if (kind !== 'sources') throw new UsageError('A test event goes to a source. Name it as sources/NAME.');
  const event = await client.setup.sendTestEvent(name, { signal });
  const where = event.id === null ? 'held until Redis is back' : `saved as ${event.id}`;
  await (output.isJson ? output.json(event) : output.line(`An event of the type ${event.type} is ${where}.`));
  return EXIT.ok;
}

/** The client keeps a field "content" as text. */
const plain = (entry: unknown): unknown => JSON.parse(stringifyExactly(entry)) ?? undefined;

async function history({ client, output, signal }: Context, argument: string): Promise<number> {
  const filter = { signal, limit: 100, ...(argument !== '' && entryIn(argument)) };
  for (
    let page = await client.setup.history(filter);
    ;
    page = await client.setup.history({ ...filter, before: page.next })
  ) {
    for (const change of page.changes) {
      const { at, by, action, kind, name, before, after } = change;
      const lines = [`${at}  ${by}  ${action}  ${kind}/${name}`, ...differences(plain(before), plain(after))];
      await (output.isJson ? output.json(change) : output.line(lines.join('\n    ')));
    }
    if (page.next === null) return EXIT.ok;
  }
}

async function rekey({ client, output, signal }: Context): Promise<number> {
  const result = await client.setup.rekey({ signal });
  await (output.isJson
    ? output.json(result)
    : output.line(`Sources and subscriptions that got the newest encryption key: ${result.rekeyed}`));
  if (result.locked.length === 0) return EXIT.ok;
  output.say(
    `No encryption key decrypts ${result.locked.join(', ')}. Restore the key in SETUP_KEY_FILE, or all their secrets must be entered again.`,
  );
  return EXIT.failed;
}
