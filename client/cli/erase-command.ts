// items erase: erases the reviewed events of a person, and writes the receipt.
import { type Choice, eraseReviewed, existingOf, hiddenIn, proposalFor, receiptName } from '../erase-person.ts';
import type { ErasureStatus } from '../erasure.ts';
import { findHits, type Hit, type Hits, MAX_HITS } from '../person-search.ts';
import { type Command, type Context, EXIT, listOf, textOf, UsageError } from './command.ts';
import { ErasureProgress } from './erase-progress.ts';
import { renew, showReceipt, writeReceipt } from './erase-receipt.ts';
import { counted, hitText, review, summaryOf } from './erase-review.ts';
import { eraseAllOf } from './erase-source-command.ts';
import { isItemId, textIn } from './item-commands.ts';
import { printable, showProgress } from './search-command.ts';

const MAX_TEXTS = 20;

export const erasePerson: Command = {
  summary: "Erases a person's events after you have reviewed them, or all items of a client, and writes a receipt.",
  usage: '(TEXT… | --source NAME | --status FILE) [options]',
  help: `  TEXT…               what identifies the person. An event needs only one of them, as "items search --anywhere" finds it:
                      jo@example.com '"Jo Vogel"' cus_4711
  --source NAME       all items of this client or webhook source, however many, with its history and rejections
  --only IDS          the events that you have reviewed, separated by commas; - reads them from standard input.
                      "none" erases no event
  --history IDS       with --only: the events that stay, and lose the errors, responses and differences of their delivery
                      history, or "none". By default those that have an exact match in their history, and not in themselves
  --yes               erase without a question. It needs --only or --source
  --receipt FILE      where the receipt goes (erasure-TIME.json). It has ids, and none of the texts
  --status FILE       bring a receipt up to date. The exit code is 0 if it is complete, and 1 until then

In a terminal, it lists the events and asks which to erase. Otherwise it only lists them, unless you give --only and --yes.
The search reads every event once. Until the receipt is written, a file in the current folder has its progress, without the
texts, and a command with the same texts continues there.
It proposes only exact matches, and not joann@example.com for ann@example.com.
The exit code is 1 if a part was not searched, or if new events were found afterwards. See docs/erasure.md.
`,
  options: {
    source: { type: 'string', multiple: true },
    only: { type: 'string', multiple: true },
    history: { type: 'string', multiple: true },
    yes: { type: 'boolean', default: false },
    receipt: { type: 'string' },
    status: { type: 'string' },
  },
  deadlineSeconds: 120,
  async run(context) {
    const { client, signal, values, positionals: texts } = context;
    const statusPath = textOf(values, 'status');
    if (statusPath !== undefined) return await renew(context, statusPath);
    const [source, ...others] = listOf(values, 'source');
    if (others.length > 0) throw new UsageError('Give --source once.');
    if (source !== undefined) return await eraseAllOf(context, source);
    if (texts.length === 0 || texts.length > MAX_TEXTS) throw new UsageError(`Give 1 to ${MAX_TEXTS} TEXTs.`);
    if (texts.some((text) => text.trim() === '')) throw new UsageError('A text is empty.');
    const [only, histories] = [await idsIn(context, 'only'), await idsIn(context, 'history')];
    if (only === null && histories !== null) throw new UsageError('--history needs --only, which can be "none".');
    if (only !== null && values['yes'] !== true) throw new UsageError('This erases them for good. Confirm with --yes.');

    // First, so that a missing scope shows before a long search.
    const before = await client.erasureStatus({ signal });
    const progress = new ErasureProgress(context, before.space);
    try {
      return await findAndErase(context, only && { only, histories }, before, progress);
    } finally {
      progress.mention();
    }
  },
};

/** The ids in the options. */
type Named = { readonly only: readonly string[]; readonly histories: readonly string[] | null };

async function findAndErase(
  context: Context,
  named: Named | null,
  before: ErasureStatus,
  progress: ErasureProgress,
): Promise<number> {
  const { client, output, values, positionals: texts } = context;
  const hits = await findHits(client, texts, await progress.resumed()).finally(() => showProgress(''));
  if (hits.isCut) {
    await progress.remove();
    throw new UsageError(
      `More than ${MAX_HITS} events were found, and nothing was erased. Give a longer text, or use "items search --ids" and "items delete".`,
    );
  }
  const warnings = warningsOf(before, hits);
  const choice = named === null ? await review(context, hits.events, warnings) : await checked(context, named, hits);
  if (choice === null) {
    output.say('Nothing was erased.');
    return EXIT.usage;
  }
  if (named !== null) {
    const histories = new Set(choice.histories);
    for (const hit of excludedOf(hits.events, choice.chosen))
      output.say(
        `Not in --only, so it stays${histories.has(hit.id) ? ', and only its history is erased' : ''}: ${hitText(hit)}`,
      );
  }
  if (named !== null || hits.events.length === 0) for (const warning of warnings) output.say(warning);
  return await erase(context, hits, choice, textOf(values, 'receipt') ?? receiptName(before.at), progress);
}

function excludedOf(events: readonly Hit[], chosen: readonly string[]): Hit[] {
  const ids = new Set(chosen);
  return events.filter(({ id }) => !ids.has(id));
}

/** Null without the option. */
async function idsIn({ values, signal }: Context, option: string): Promise<string[] | null> {
  const given = listOf(values, option);
  if (given.length === 0) return null;
  if (given.join() === 'none') return [];
  const texts = await Promise.all([...new Set(given)].map(async (text) => (text === '-' ? textIn('-', signal) : text)));
  const ids = [...new Set(texts.join().split(/[\s,]+/))].filter((id) => id !== '');
  const wrong = ids.find((id) => !isItemId(id));
  if (wrong !== undefined) throw new UsageError(`--${option} has "${printable(wrong.slice(0, 60))}", which is no id.`);
  if (ids.length === 0 || ids.length > MAX_HITS) throw new UsageError(`--${option} needs 1 to ${MAX_HITS} ids.`);
  return ids;
}

const warningsOf = (status: ErasureStatus, { unsearched }: Hits): string[] => [
  ...unsearched,
  ...hiddenIn(status).flatMap(({ detail, sources = [] }) => [
    detail,
    ...sources.map(({ name }) => `  items accept ${name}, and then items accept ${name} --discard`),
  ]),
];

/** An id that no longer exists is allowed, so that an interrupted command can be repeated. */
async function checked(
  { client, output, signal }: Context,
  { only, histories }: Named,
  { events }: Hits,
): Promise<Choice> {
  const found = new Set(events.map(({ id }) => id));
  const others = only.filter((id) => !found.has(id));
  const [foreign] = await existingOf(client, others, signal);
  if (foreign !== undefined) throw new UsageError(`The event ${foreign} has none of the texts. Nothing was erased.`);
  for (const id of others) output.say(`There is no event ${id}. It may have been erased before.`);
  const kept = excludedOf(events, only);
  if (histories === null) return { chosen: only, histories: proposalFor(kept).histories };
  const erasable = new Set(kept.filter(({ history }) => history !== null).map(({ id }) => id));
  for (const id of histories)
    if (!erasable.has(id) && !only.includes(id)) output.say(`The history of ${id} has none of the texts, so it stays.`);
  return { chosen: only, histories: histories.filter((id) => erasable.has(id)) };
}

async function erase(
  context: Context,
  { events, progress: searched }: Hits,
  choice: Choice,
  path: string,
  progress: ErasureProgress,
): Promise<number> {
  const { client, output, positionals: texts } = context;
  const { chosen, histories } = choice;
  const excluded = excludedOf(events, chosen).map(({ id }) => id);
  let count = 0;
  const onErased = (): void => showProgress(`Erased ${++count} of ${chosen.length}`);
  const receipt = await writeReceipt(path, async () => {
    try {
      const reviewed = { ...choice, texts, excluded, progress: searched };
      return await eraseReviewed(client, reviewed, { ...progress.options, onErased }).finally(() => showProgress(''));
    } catch (error) {
      const options = `--only ${chosen.join() || 'none'} --history ${histories.join() || 'none'} --yes`;
      if (chosen.length + histories.length > 0)
        output.say(
          `Stopped while erasing ${summaryOf(choice)}. It is not known how much is erased, but at least ${counted(count)}. To finish, and to get the receipt, repeat it with: ${options}`,
        );
      throw error;
    }
  });
  await progress.remove();
  output.say(events.length === 0 ? 'No event was found.' : `Erased ${counted(events.length - excluded.length)}.`);
  const { erasedHistory = [] } = receipt;
  if (erasedHistory.length > 0)
    output.say(`Erased the texts in the delivery history of ${counted(erasedHistory.length)}.`);
  if (!(await showReceipt(context, receipt, path))) return EXIT.failed;
  return chosen.length + events.length === 0 ? EXIT.notFound : EXIT.ok;
}
