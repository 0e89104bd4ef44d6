// items accept: saves rejected webhooks whose secret has been corrected.
import type { Acceptance, KeptWebhooks } from '../history-types.ts';
import { ProblemError } from '../errors.ts';
import { notKeptText } from '../not-kept.ts';
import { type Command, type Context, EXIT, onlyArgument, UsageError } from './command.ts';

export const accept: Command = {
  summary: 'Saves the rejected webhooks of a source that are valid with its present secret.',
  usage: 'SOURCE [--dry-run | --discard] [options]',
  help: `  --dry-run           only count them
  --discard           delete all rejected webhooks, also the valid ones, and save none

Correct the secret first. Webhooks whose signature is still wrong are never saved.
The exit code is 1 if there are rejected webhooks and none of them is valid.
`,
  options: { 'dry-run': { type: 'boolean', default: false }, discard: { type: 'boolean', default: false } },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const source = client.source(onlyArgument(context, 'SOURCE'));
    const dryRun = values['dry-run'] === true;
    if (values['discard'] === true) {
      if (dryRun) throw new UsageError('Give --dry-run or --discard, not both.');
      const discarded = await source.discardKept({ signal });
      await (output.isJson ? output.json({ discarded }) : output.line(`Rejected webhooks discarded: ${discarded}`));
      return EXIT.ok;
    }
    const result = await source.acceptKept({ dryRun, signal });
    const notKept = await notKeptBy(source.name, context);
    if (output.isJson) await output.json({ ...result, notKept });
    else await output.line([...linesOf(result, dryRun), ...(notKept ?? []).map(notKeptLine)].join('\n'));
    if (notKept === null) output.say('To see how many were not kept, the API key needs items:read.');
    return result.valid === 0 && result.invalid + result.tooLarge > 0 ? EXIT.failed : EXIT.ok;
  },
};

/** Null if the key may not know. */
async function notKeptBy(name: string, { client, signal }: Context): Promise<KeptWebhooks['notKept'] | null> {
  try {
    return (await client.sources({ signal })).find((source) => source.name === name)?.kept?.notKept ?? [];
  } catch (error) {
    if (error instanceof ProblemError && error.status === 403) return null;
    throw error;
  }
}

const notKeptLine = ({ count, reason, firstAt }: KeptWebhooks['notKept'][number]): string =>
  `Not kept since ${firstAt}: ${count} ${notKeptText(reason)}.`;

function linesOf(
  { valid, saved, duplicate, erased, checks, invalid, tooLarge }: Acceptance,
  dryRun: boolean,
): string[] {
  const all = valid + invalid + tooLarge;
  if (all === 0) return ['No rejected webhooks are kept.'];
  const details = [
    [saved, 'saved'],
    [duplicate, 'saved before'],
    [erased, 'not saved, because the item was erased meanwhile'],
    [checks, 'only verified the URL'],
    [invalid, 'still with a wrong signature, and kept'],
    [tooLarge, 'with a right signature, but too large for an item, and kept'],
  ] as const;
  return [
    `${valid} of ${all} rejected ${all === 1 ? 'webhook' : 'webhooks'} ${valid === 1 ? 'is' : 'are'} valid now.`,
    ...details.filter(([count]) => count > 0).map(([count, text]) => `  ${count} ${text}`),
    ...(dryRun && valid > 0 ? ['Nothing was saved. Run it without --dry-run to accept them.'] : []),
    ...(valid === 0 && invalid > 0 ? ["Compare the source's secret with the sender's."] : []),
  ];
}
