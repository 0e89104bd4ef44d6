// items notices: lists the open problems, or sends a test notice.
import { setTimeout as sleep } from 'node:timers/promises';
import { ProblemError } from '../errors.ts';
import type { AttemptEntry } from '../history-types.ts';
import { type Command, type Context, EXIT, UsageError } from './command.ts';

const WAIT_MS = 20_000;
const POLL_MS = 250;

export const notices: Command = {
  summary: 'Lists the problems of the service, or sends a test notice.',
  usage: '[--test] [options]',
  help: `  --test              save a test notice, and wait up to ${WAIT_MS / 1_000} s for each subscription that gets it

With --test, the exit code is 1 unless all have delivered it. Links in notices then lead to the URL in --url.
`,
  options: { test: { type: 'boolean', default: false } },
  deadlineSeconds: 30,
  async run(context) {
    const { client, output, signal, values, positionals, url } = context;
    if (positionals.length > 0) throw new UsageError('It takes no arguments. To send a test notice, give --test.');
    if (values['test'] === true) return await test(context);
    const { openProblems } = await client.status({ signal });
    const lines = openProblems.map(({ text, path }) => `${text}\n  ${url.replace(/\/+$/, '')}${path}`);
    if (output.isJson) await output.json(openProblems);
    else await output.line(lines.join('\n') || 'No problems.');
    return EXIT.ok;
  },
};

async function test(context: Context): Promise<number> {
  const { client, output, signal } = context;
  const { id, subscriptions } = await client.testNotice({ signal });
  const attempts = await attemptsAt(id, subscriptions, context);
  if (attempts === null) {
    await (output.isJson ? output.json({ id, results: null }) : output.line(`Saved for ${subscriptions.join(', ')}.`));
    output.say('To see whether it arrives, the API key needs items:read.');
    return EXIT.ok;
  }
  const results = subscriptions.map((subscription, i) => ({
    subscription,
    isDelivered: attempts[i]?.result === 'delivered',
    error:
      attempts[i] === undefined ? 'nobody has taken it; is it paused, and do push workers run?' : attempts[i].error,
  }));
  const lines = results.map(
    ({ subscription, isDelivered, error }) =>
      `${subscription}: ${isDelivered ? 'delivered' : `not delivered: ${error}`}`,
  );
  await (output.isJson ? output.json({ id, results }) : output.line(lines.join('\n')));
  return results.every(({ isDelivered }) => isDelivered) ? EXIT.ok : EXIT.failed;
}

/** The last attempt of each subscription. Null if the key may not know. */
async function attemptsAt(id: string, names: readonly string[], { client, signal }: Context) {
  const endMs = performance.now() + WAIT_MS;
  try {
    for (;;) {
      const { entries = [], deliveries = [] } = (await client.timeline(id, { signal })) ?? {};
      const attempts = names.map((name): Pick<AttemptEntry, 'result' | 'error'> | undefined =>
        deliveries.some(({ subscription, outcome }) => subscription === name && outcome === 'done')
          ? { result: 'delivered', error: null }
          : entries.filter((entry) => entry.kind === 'attempt').findLast(({ subscription }) => subscription === name),
      );
      if (!attempts.includes(undefined) || performance.now() > endMs) return attempts;
      await sleep(POLL_MS, undefined, { signal });
    }
  } catch (error) {
    if (error instanceof ProblemError && error.status === 403) return null;
    throw error;
  }
}
