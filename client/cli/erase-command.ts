// items erase: erases the reviewed events of a person, and writes the receipt.
import { type FileHandle, open, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import {
  eraseReviewed,
  existingOf,
  hiddenIn,
  isOnlyInHistory,
  leftoversOf,
  type Receipt,
  RECEIPT_FORMAT,
  receiptName,
  receiptText,
  withStatus,
} from '../erase-person.ts';
import { canBeHurried, type ErasureStatus, locationLines } from '../erasure.ts';
import type { FoundEvent } from '../events.ts';
import { findHits, type Hits, MAX_HITS } from '../person-search.ts';
import { type Command, type Context, EXIT, listOf, textOf, UsageError } from './command.ts';
import { ErasureProgress } from './erase-progress.ts';
import { textIn } from './item-commands.ts';
import { eventText, printable, showProgress } from './search-command.ts';

const MAX_TEXTS = 20;
const MAX_RECEIPT_BYTES = 1_048_576;
/** More ids are not worth copying from a message. */
const MAX_QUOTED_IDS = 20;
const HURRY =
  ' An operator can clean the archive and Redis at once with "./items erase --now". Without Docker, add --data and the folder of the data.';
const HISTORY_ONLY =
  'An event that has the text only in its delivery history may be that of another person. Unless you name it, it stays, and only the texts of its history are erased.';
const ITEM_ID = /^\d+-\d+-\d+$/;

export const erasePerson: Command = {
  summary: "Erases a person's events after you have reviewed them, and writes a receipt.",
  usage: '(TEXT… | --status FILE) [options]',
  help: `  TEXT…               what identifies the person. An event needs only one of them, as "items search --anywhere" finds it:
                      jo@example.com '"Jo Vogel"' cus_4711
  --only IDS          the events that you have reviewed, separated by commas; - reads them from standard input.
                      "none" erases no event, and only the delivery histories that have a text
  --yes               erase those without a question. It needs --only
  --receipt FILE      where the receipt goes (erasure-TIME.json). It has ids, and none of the texts
  --status FILE       bring a receipt up to date. The exit code is 0 if it is complete, and 1 until then

In a terminal, it lists the events and asks which to erase. Otherwise it only lists them, unless you give --only and --yes.
The search reads every event once. Until the receipt is written, a file in the current folder has its progress, without the
texts, and a command with the same texts continues there.
An event that you keep loses the errors, responses and differences of its delivery history, if that has a text.
The exit code is 1 if a part was not searched, or if new events were found afterwards. See docs/erasure.md.
`,
  options: {
    only: { type: 'string', multiple: true },
    yes: { type: 'boolean', default: false },
    receipt: { type: 'string' },
    status: { type: 'string' },
  },
  deadlineSeconds: 120,
  async run(context) {
    const { client, signal, values, positionals: texts } = context;
    const statusPath = textOf(values, 'status');
    if (statusPath !== undefined) return await renew(context, statusPath);
    if (texts.length === 0 || texts.length > MAX_TEXTS) throw new UsageError(`Give 1 to ${MAX_TEXTS} TEXTs.`);
    if (texts.some((text) => text.trim() === '')) throw new UsageError('A text is empty.');
    const only = await onlyIn(context);
    if (only !== null && values['yes'] !== true) throw new UsageError('This erases them for good. Confirm with --yes.');

    // First, so that a missing scope shows before a long search.
    const before = await client.erasureStatus({ signal });
    const progress = new ErasureProgress(context, before.space);
    try {
      return await findAndErase(context, only, before, progress);
    } finally {
      progress.mention();
    }
  },
};

async function findAndErase(
  context: Context,
  only: readonly string[] | null,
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
  const chosen = only === null ? await review(context, hits, warnings) : await checked(context, only, hits);
  if (chosen === null) {
    output.say('Nothing was erased.');
    return EXIT.usage;
  }
  if (only !== null)
    for (const event of excludedOf(hits.events, only)) output.say(`Not in --only, so it stays: ${eventText(event)}`);
  if (only !== null || hits.events.length === 0) for (const warning of warnings) output.say(warning);
  return await erase(context, hits, chosen, textOf(values, 'receipt') ?? receiptName(before.at), progress);
}

const counted = (count: number): string => (count === 1 ? '1 event' : `${count} events`);

function excludedOf(events: readonly FoundEvent[], chosen: readonly string[]): FoundEvent[] {
  const ids = new Set(chosen);
  return events.filter(({ id }) => !ids.has(id));
}

/** Null without the option. */
async function onlyIn({ values, signal }: Context): Promise<string[] | null> {
  const given = listOf(values, 'only');
  if (given.length === 0) return null;
  if (given.join() === 'none') return [];
  const texts = await Promise.all([...new Set(given)].map(async (text) => (text === '-' ? textIn('-', signal) : text)));
  const ids = [...new Set(texts.join().split(/[\s,]+/))].filter((id) => id !== '');
  const wrong = ids.find((id) => !ITEM_ID.test(id));
  if (wrong !== undefined) throw new UsageError(`--only has "${printable(wrong.slice(0, 60))}", which is no id.`);
  if (ids.length === 0 || ids.length > MAX_HITS) throw new UsageError(`--only needs 1 to ${MAX_HITS} ids.`);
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
  only: readonly string[],
  { events }: Hits,
): Promise<string[]> {
  const found = new Set(events.map(({ id }) => id));
  const others = only.filter((id) => !found.has(id));
  const [foreign] = await existingOf(client, others, signal);
  if (foreign !== undefined) throw new UsageError(`The event ${foreign} has none of the texts. Nothing was erased.`);
  for (const id of others) output.say(`There is no event ${id}. It may have been erased before.`);
  return [...only];
}

/** The ids to erase, or null for none. */
async function review(context: Context, { events }: Hits, warnings: readonly string[]): Promise<string[] | null> {
  const { output, values } = context;
  // A receipt is still of use: it covers expired contents and earlier erasures.
  if (events.length === 0) return [];
  const isAsking = process.stdin.isTTY && process.stderr.isTTY;
  for (const [i, event] of events.entries()) {
    if (isAsking) output.say(`${i + 1}. ${eventText(event)}`);
    else await (output.isJson ? output.json(event) : output.line(eventText(event)));
  }
  for (const warning of warnings) output.say(warning);
  if (events.some(isOnlyInHistory)) output.say(HISTORY_ONLY);
  if (isAsking) return await ask(context, events);
  const own = events.filter((event) => !isOnlyInHistory(event));
  const ids = own.length <= MAX_QUOTED_IDS ? own.map(({ id }) => id).join() || 'none' : 'ID,ID…';
  if (values['yes'] === true) output.say('--yes alone is not enough, because a text can also be in events of others.');
  output.say(`${counted(events.length)} found. Review them, and name those to erase: add --only ${ids} --yes`);
  return null;
}

async function ask({ output, signal }: Context, events: readonly FoundEvent[]): Promise<string[] | null> {
  const reader = createInterface({ input: process.stdin, terminal: false, signal });
  const lines = reader[Symbol.asyncIterator]();
  const answerTo = async (question: string): Promise<string> => {
    process.stderr.write(question);
    const { value = '' } = (await lines.next()) as { value?: string };
    signal.throwIfAborted();
    return value.trim().toLowerCase();
  };
  try {
    for (;;) {
      const answer = await answerTo('Erase which? Type "all", "all but 2,5" or "1-3,7", or nothing to cancel: ');
      if (answer === '') return null;
      const isChosen = choiceIn(answer, events.length);
      if (isChosen === null) {
        output.say(`Use the numbers from 1 to ${events.length}.`);
        continue;
      }
      const ids = events
        .filter((event, i) => isChosen(i + 1) && !(answer.startsWith('all') && isOnlyInHistory(event)))
        .map(({ id }) => id);
      const question = `Erase ${counted(ids.length)} for good, and keep ${events.length - ids.length}? (yes/no) `;
      return /^y(es)?$/.test(await answerTo(question)) ? ids : null;
    }
  } finally {
    reader.close();
  }
}

/** Null unless every part of the answer is understood. */
function choiceIn(answer: string, count: number): ((n: number) => boolean) | null {
  if (answer === 'all') return () => true;
  const list = answer.replace(/^all but /, '');
  const ranges = list.split(/[\s,]+/).map((part) => {
    const [, first = '0', last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    return [Number(first), Number(last)] as const;
  });
  if (ranges.some(([first, last]) => first < 1 || last < first || last > count)) return null;
  return (n) => ranges.some(([first, last]) => first <= n && n <= last) === (list === answer);
}

async function erase(
  context: Context,
  { events, inHistory, progress: searched }: Hits,
  chosen: readonly string[],
  path: string,
  progress: ErasureProgress,
): Promise<number> {
  const { client, output, positionals: texts } = context;
  const excluded = excludedOf(events, chosen).map(({ id }) => id);
  // Before the erasure, because afterwards no search can find the ids again.
  const file = await openReceipt(path);
  let count = 0;
  const onErased = (): void => showProgress(`Erased ${++count} of ${chosen.length}`);
  let receipt: Receipt;
  try {
    const choice = { texts, chosen, excluded, inHistory, progress: searched };
    receipt = await eraseReviewed(client, choice, { ...progress.options, onErased }).finally(() => showProgress(''));
    await file.writeFile(receiptText(receipt));
  } catch (error) {
    await rm(path, { force: true });
    if (chosen.length > 0)
      output.say(
        `Stopped after ${count} of ${chosen.length}. To finish, repeat it with: --only ${chosen.join()} --yes`,
      );
    throw error;
  } finally {
    await file.close();
  }
  await progress.remove();
  output.say(events.length === 0 ? 'No event was found.' : `Erased ${counted(events.length - excluded.length)}.`);
  const { erasedHistory = [] } = receipt;
  if (erasedHistory.length > 0)
    output.say(`Erased the texts in the delivery history of ${counted(erasedHistory.length)}.`);
  await show(context, receipt);
  output.say(`The receipt is ${path}. To bring it up to date: items erase --status ${path}`);
  // To keep an event is a choice of the reviewer, and no failure of this command.
  if (leftoversOf({ ...receipt, remaining: [] }).length > 0) return EXIT.failed;
  return chosen.length + events.length === 0 ? EXIT.notFound : EXIT.ok;
}

/** A command that was killed has left an empty file. */
async function openReceipt(path: string): Promise<FileHandle> {
  const found = await stat(path).catch(() => null);
  return await open(path, found?.isFile() === true && found.size === 0 ? 'w' : 'wx').catch(
    ({ code }: NodeJS.ErrnoException) => {
      const why = code === 'EEXIST' ? 'exists already' : `cannot be written (${code})`;
      throw new UsageError(`The receipt ${path} ${why}. Name another file with --receipt. Nothing was erased.`);
    },
  );
}

async function renew(context: Context, path: string): Promise<number> {
  const { client, signal, values, positionals } = context;
  if (positionals.length > 0 || values['only'] !== undefined || values['receipt'] !== undefined)
    throw new UsageError('--status takes only the receipt.');
  const former = await readReceipt(path);
  const status = await client.erasureStatus({ at: former.at, signal });
  if (status.space !== former.space) throw new UsageError('The receipt is of another space than this API key.');
  const receipt = withStatus({ ...former, returned: await existingOf(client, former.erased, signal) }, status);
  await show(context, receipt);
  // A crash must not cost the only list of the ids.
  await writeFile(`${path}.new`, receiptText(receipt), { mode: (await stat(path)).mode });
  await rename(`${path}.new`, path);
  return receipt.isComplete ? EXIT.ok : EXIT.failed;
}

const isTexts = (list: unknown): boolean => Array.isArray(list) && list.every((text) => typeof text === 'string');

async function readReceipt(path: string): Promise<Receipt> {
  const found = await stat(path).catch(() => null);
  if (found?.isFile() !== true) throw new UsageError(`There is no file ${path}.`);
  const text = found.size > MAX_RECEIPT_BYTES ? '' : await readFile(path, 'utf8');
  try {
    const receipt = JSON.parse(text) as Receipt;
    const { format, at, erased, excluded, unreviewed, remaining = [], unsearched } = receipt;
    const kinds = receipt.locations.map(({ kind }) => kind);
    if (format === RECEIPT_FORMAT && [[at], kinds, erased, excluded, unreviewed, remaining, unsearched].every(isTexts))
      return receipt;
  } catch {
    // Reported below.
  }
  throw new UsageError(`${path} is no receipt of an erasure, or one of a later version.`);
}

async function show({ output }: Context, receipt: Receipt): Promise<void> {
  if (output.isJson) await output.json(receipt);
  else await output.line(locationLines(receipt).join('\n'));
  const leftovers = leftoversOf(receipt).map(printable);
  if (leftovers.length > 0)
    output.say([...leftovers, 'Not complete: run "items erase" with the texts again.'].join('\n'));
  else if (receipt.isComplete) output.say('Complete, except for what is out of reach.');
  else output.say(`Not complete yet.${canBeHurried(receipt) ? HURRY : ''}`);
}
