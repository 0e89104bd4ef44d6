// Notes as they are stored: a JSON list on one line, which needs half the memory of an object. Later versions may add to its end.
import type { ActionNote, AttemptNote, Note, RepeatNote } from '../store.ts';

/** The first word of the line that says that earlier ones of this item were removed, see notes.lua. */
const CUT = 'cut';

const FIELDS = {
  attempt: [
    'kind',
    'subscription',
    'atMs',
    'tag',
    'attempt',
    'result',
    'error',
    'durationMs',
    'status',
    'answer',
    'requestDigest',
    'isOfManySpaces',
  ],
  action: ['kind', 'subscription', 'atMs', 'action', 'by'],
  repeat: ['kind', 'atMs', 'changes', 'hasMoreChanges', 'isOutdated'],
} as const satisfies { attempt: (keyof AttemptNote)[]; action: (keyof ActionNote)[]; repeat: (keyof RepeatNote)[] };

/** Undefined fields at the end are left out. Others become null. */
export function lineOf(note: Note): string {
  const values: unknown[] = FIELDS[note.kind].map((name) => note[name as keyof Note]);
  return `${JSON.stringify(values.slice(0, values.findLastIndex((value) => value !== undefined) + 1))}\n`;
}

/** How the lines of the attempts of a subscription begin. Inside a text, its quotation marks would be escaped. */
export const beginningOfAttempts = (subscription: string): string => `["attempt",${JSON.stringify(subscription)},`;

export const BEGINNING_OF_REPEATS = '["repeat",';

export function notesIn(text: string): { notes: Note[]; isCut: boolean } {
  const lists = text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as [string, ...unknown[]]);
  const notes = lists
    .filter(([kind]) => Object.hasOwn(FIELDS, kind))
    .map((values) => Object.fromEntries(FIELDS[values[0] as Note['kind']].map((name, i) => [name, values[i]])) as Note);
  return { notes, isCut: lists.some(([kind]) => kind === CUT) };
}
