// The review of `items erase`: lists the found events, and asks in a terminal which of them to erase.
import { createInterface } from 'node:readline';
import { type Choice, proposalFor } from '../erase-person.ts';
import { hasExactMatch, type Hit, isOnlyInHistory } from '../person-search.ts';
import type { Context } from './command.ts';
import { eventText, snippetText } from './search-command.ts';

/** More ids are not worth copying from a message. */
const MAX_QUOTED_IDS = 20;
const NOT_EXACT =
  'An event that is no exact match has the text only inside a longer word or number, or has its words apart. It is not touched unless you name it.';
const HISTORY_ONLY =
  'An event with an exact match only in its delivery history may be that of another person. Unless you name it, it stays, and only the texts of its history are erased.';
const QUESTION =
  'Erase which? Type "all" for the exact matches, "all but 2,5", or "1-3,7" (7h: only its history), or nothing to cancel: ';

export const counted = (count: number): string => (count === 1 ? '1 event' : `${count} events`);

export const summaryOf = ({ chosen, histories }: Choice): string =>
  counted(chosen.length) + (histories.length > 0 ? ` and the history of ${counted(histories.length)}` : '');

export function hitText(hit: Hit): string {
  const history = hit.history === null || isOnlyInHistory(hit) ? '' : `\n    ${snippetText(hit.history.snippet)}`;
  return eventText(hit) + history + (hasExactMatch(hit) ? '' : '\n    No exact match.');
}

/** Null erases nothing. */
export async function review(
  context: Context,
  hits: readonly Hit[],
  warnings: readonly string[],
): Promise<Choice | null> {
  const { output, values } = context;
  const proposal = proposalFor(hits);
  // A receipt is still of use: it covers expired contents and earlier erasures.
  if (hits.length === 0) return proposal;
  const isAsking = isAtTerminal();
  for (const [i, hit] of hits.entries()) {
    if (isAsking) output.say(`${i + 1}. ${hitText(hit)}`);
    else await (output.isJson ? output.json(hit) : output.line(hitText(hit)));
  }
  for (const warning of warnings) output.say(warning);
  if (!hits.every(hasExactMatch)) output.say(NOT_EXACT);
  if (proposal.histories.length > 0) output.say(HISTORY_ONLY);
  if (isAsking) return await ask(context, hits);
  const ids = proposal.chosen.length <= MAX_QUOTED_IDS ? proposal.chosen.join() || 'none' : 'ID,ID…';
  if (values['yes'] === true) output.say('--yes alone is not enough, because a text can also be in events of others.');
  output.say(
    `${counted(hits.length)} found. Review them, and name those to erase. For the exact matches, add --only ${ids} --yes`,
  );
  return null;
}

export const isAtTerminal = (): boolean => process.stdin.isTTY && process.stderr.isTTY;

/** Asks at the terminal. Answers are in lower case. */
export function questions(signal: AbortSignal) {
  const reader = createInterface({ input: process.stdin, terminal: false, signal });
  const lines = reader[Symbol.asyncIterator]();
  const answerTo = async (question: string): Promise<string> => {
    process.stderr.write(question);
    const { value = '' } = (await lines.next()) as { value?: string };
    signal.throwIfAborted();
    return value.trim().toLowerCase();
  };
  return { answerTo, [Symbol.dispose]: () => reader.close() };
}

async function ask({ output, signal }: Context, hits: readonly Hit[]): Promise<Choice | null> {
  using asking = questions(signal);
  for (;;) {
    const answer = await asking.answerTo(QUESTION);
    if (answer === '') return null;
    const choice = choiceIn(answer, hits);
    if (choice === null) {
      output.say(`Use the numbers from 1 to ${hits.length}.`);
      continue;
    }
    const question = `Erase ${summaryOf(choice)} for good, and keep ${hits.length - choice.chosen.length}? (yes/no) `;
    return /^y(es)?$/.test(await asking.answerTo(question)) ? choice : null;
  }
}

/** Null unless every part of the answer is understood. */
function choiceIn(answer: string, hits: readonly Hit[]): Choice | null {
  if (answer === 'all') return proposalFor(hits);
  const list = answer.replace(/^all but /, '');
  const ranges = list.split(/[\s,]+/).map((part) => {
    const [, first = '0', last = first, mark] = /^(\d+)(?:-(\d+))?(h)?$/.exec(part) ?? [];
    return { first: Number(first), last: Number(last), isHistory: mark !== undefined };
  });
  if (ranges.some(({ first, last }) => first < 1 || last < first || last > hits.length)) return null;
  const rangeOf = (i: number) => ranges.find(({ first, last }) => first <= i + 1 && i + 1 <= last);
  if (list !== answer) return proposalFor(hits.filter((_, i) => rangeOf(i) === undefined));
  const named = (isHistory: boolean): Hit[] => hits.filter((_, i) => rangeOf(i)?.isHistory === isHistory);
  return {
    chosen: named(false).map(({ id }) => id),
    histories: named(true).flatMap(({ id, history }) => (history === null ? [] : id)),
  };
}
