// items search: any text in any event.
import type { EventState, FoundEvent, SearchCall, SearchPage } from '../events.ts';
import { type Command, type Context, EXIT, textOf, UsageError } from './command.ts';
import { textIn } from './item-commands.ts';
import { withZone } from './local-time.ts';

const PAGE_EVENTS = 200;
const SLOW_SECONDS = 5;
const CLEAR_LINE = '\r\u001B[K';

export const search: Command = {
  summary: 'Finds any text in any event, also in the archive. Newest first.',
  usage: '(TEXT | -) [options]',
  help: `  TEXT                such as an order number, a name, an e-mail address, an id or JSON; - reads standard input.
                      An event must have all words. '"Hanna Vogel"', with both kinds of quotes, is one text
  --anywhere          also inside longer numbers and codes. Use it to find a person's data for erasure
  --source NAME       only events of this source
  --since TIME        only events from then on, such as 2027-01-31 (local time) or 2027-01-31T12:00:00Z (UTC)
  --until TIME        only events before then
  --state STATE       only events that are parked, failing, done, … in a subscription
  --subscription NAME only events of this subscription
  --type TYPE         only events of this type, such as invoice.paid or 'invoice.*'
  --status STATUS     only events whose last attempt got this HTTP status, such as 503, 5xx or none
  --ids               print only the ids
  --after CURSOR      continue after the cursor that a stopped search has printed`,
  options: {
    anywhere: { type: 'boolean', default: false },
    source: { type: 'string' },
    since: { type: 'string' },
    until: { type: 'string' },
    state: { type: 'string' },
    subscription: { type: 'string' },
    type: { type: 'string' },
    status: { type: 'string' },
    ids: { type: 'boolean', default: false },
    after: { type: 'string' },
  },
  deadlineSeconds: 120,
  async run(context) {
    const { client, output, signal } = context;
    const argument = wordsIn(context);
    const text = argument === '-' ? await textIn('-', signal) : argument;
    if (text.trim() === '') throw new UsageError('The text is empty.');
    const call = callOf(context);
    let { cursor } = call;
    let last: SearchPage | undefined;
    let found = 0;
    let isComplete = true;
    let isAnnounced = false;
    try {
      for await (const page of client.searchEvents(text, call)) {
        showProgress('');
        for (const event of page.events) await print(context, event);
        for (const { since, until, detail } of page.unreadable) {
          output.say(`Not searched: some events from ${since ?? 'the beginning'} to ${until}, because ${detail}.`);
        }
        found += page.events.length;
        isComplete &&= page.unreadable.length === 0;
        const widens = page.match === 'whole' && page.nextMatch === 'anywhere';
        if (widens) output.say(`${resultOfWhole(found, isComplete)} Looking inside longer ones.`);
        const seconds = page.remainingSeconds ?? 0;
        if (seconds >= SLOW_SECONDS && (widens || !isAnnounced)) {
          output.say(
            `This reads every event, and takes ${aboutText(seconds)}. Ctrl-C stops it; --since makes it shorter.`,
          );
          isAnnounced = true;
        }
        cursor = page.nextCursor ?? undefined;
        last = page;
        const left = seconds > 0 ? `, ${aboutText(seconds)} left` : '';
        if (page.reachedAt !== null)
          showProgress(`${Math.floor(100 * page.progress)} %, back to ${page.reachedAt}${left}`);
      }
    } catch (error) {
      showProgress('');
      if (cursor !== undefined) output.say(`Stopped. To continue, add: --after=${cursor}`);
      throw error;
    }
    for (const line of conclusionOf(found, isComplete, last)) output.say(line);
    if (!isComplete) return EXIT.unavailable;
    return found === 0 ? EXIT.notFound : EXIT.ok;
  },
};

function wordsIn({ positionals: words, values }: Context): string {
  if (words.length === 0) throw new UsageError('Give a TEXT.');
  if (words.length > 1 && words.includes('-')) throw new UsageError('Give either TEXT or -, or put TEXT in quotes.');
  // In `--since 2027-01-31 12:00`, the time would become a word that no event has.
  const hasDate = values['since'] !== undefined || values['until'] !== undefined;
  if (words.length > 1 && hasDate && words.some((word) => /^\d\d?:\d\d/.test(word)))
    throw new UsageError('Write a time like 2027-01-31T12:00, or put TEXT in quotes.');
  return words.join(' ');
}

function resultOfWhole(found: number, isComplete: boolean): string {
  if (found > 0) return 'These are the events with whole numbers or codes.';
  return `No event ${isComplete ? '' : 'in the searched part '}has this as a whole number or code.`;
}

export function aboutText(seconds: number): string {
  if (seconds < 120) return `about ${seconds} s`;
  return seconds < 7_200 ? `about ${Math.round(seconds / 60)} minutes` : `about ${Math.round(seconds / 3_600)} hours`;
}

function callOf({ values, signal, output }: Context): SearchCall {
  const timeIn = (name: string): string | undefined => {
    const time = textOf(values, name);
    return time === undefined ? undefined : withZone(time, { output });
  };
  return {
    match: values['anywhere'] === true ? 'anywhere' : undefined,
    source: textOf(values, 'source'),
    since: timeIn('since'),
    until: timeIn('until'),
    state: textOf(values, 'state') as EventState | undefined,
    subscription: textOf(values, 'subscription'),
    type: textOf(values, 'type'),
    status: textOf(values, 'status'),
    cursor: textOf(values, 'after'),
    limit: PAGE_EVENTS,
    signal,
  };
}

export function showProgress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(CLEAR_LINE + text);
}

async function print({ output, values }: Context, event: FoundEvent): Promise<void> {
  if (values['ids'] === true) return output.line(event.id);
  return output.isJson ? output.json(event) : output.line(eventText(event));
}

/** Two lines: the event with its deliveries, and the found text with its surroundings. */
export function eventText({ id, createdAt, source, type, deliveries, snippet }: FoundEvent): string {
  const states = deliveries
    .filter(({ state, outcome, isRemoved }) => outcome !== 'filtered' && !(isRemoved && state === 'unread'))
    .map((delivery) => `${delivery.subscription}: ${stateText(delivery)}`);
  const head = [id, createdAt, source, type ?? '', ...states].filter((part) => part !== '').join('  ');
  return `${printable(head)}\n    ${snippetText(snippet)}`;
}

export const snippetText = ({ place, before, text, after }: FoundEvent['snippet']): string =>
  (place === 'history' ? 'In its delivery history: ' : '') + printable(before + text + after);

function stateText({ state, outcome, isFailing, isRemoved }: FoundEvent['deliveries'][number]): string {
  if (isRemoved && state !== 'finished') return 'removed';
  return isFailing ? 'failing' : (outcome ?? state);
}

/** Senders write these texts, and a terminal would obey their control characters. */
export const printable = (text: string): string => text.replaceAll(/[\p{Cc}\p{Bidi_Control}]/gu, '\uFFFD');

function* conclusionOf(found: number, isComplete: boolean, last: SearchPage | undefined): Generator<string> {
  const count = found === 0 ? 'No event' : found === 1 ? '1 event' : `${found} events`;
  yield isComplete ? `${count} found.` : `The search is incomplete. ${count} found in the rest.`;
  if (last?.match === 'whole') yield 'To look inside longer numbers and codes too, add --anywhere.';
  if (last?.expiredUntil) yield `Contents up to ${last.expiredUntil} have expired, so they were not searched.`;
}
