// Schemas of the list of events and of the search.
import { z } from 'zod';
import { MAX_PREVIEW_LENGTH, MAX_PREVIEWS } from '../../../features/delivery/templates/body-preview.ts';
import { itemId } from './item-schemas.ts';

const time = z.string().meta({ format: 'date-time' });
const described = <T extends z.ZodType>(schema: T, description: string): T => schema.meta({ description });

const failure = z.strictObject({
  status: described(
    z.int().nullable(),
    'The HTTP status of the last attempt. Null if it got none, as after a timeout.',
  ),
  error: described(z.string().nullable(), 'Of the last attempt. Null, like `at`, if that is no longer known.'),
  at: time.nullable(),
  attempts: described(
    z.int(),
    'Those that have ended and count. An attempt does not count while the endpoint is down.',
  ),
  nextAttemptAt: described(
    time.nullable(),
    'The earliest time of the next attempt. Null while the event is parked, or a worker has it.',
  ),
});

const delivery = z.strictObject({
  subscription: z.string(),
  state: described(z.string(), '`unread`, `leased`, `waiting`, `parked` or `finished`.'),
  outcome: described(
    z.string().nullable(),
    'How it finished: `done`, `filtered`, `dropped`, `skipped`, `expired` or `outdated`. Also `filtered` for an unread or skipped event that the subscription does not want.',
  ),
  isFailing: described(z.boolean(), 'An attempt has failed, and more will follow.'),
  isRemoved: described(z.literal(true).optional(), 'The subscription is no longer in the file, and delivers nothing.'),
  failure: described(failure.optional(), 'Only while the event is failing or parked.'),
});

const eventFields = {
  id: itemId,
  createdAt: time,
  savedAt: described(time.optional(), 'As in the item.'),
  source: z.string(),
  space: described(z.string().optional(), 'Only if the event is in a space.'),
  postedBy: described(z.string().optional(), 'As in the item.'),
  type: described(z.string().nullable(), 'As its sender names it in a header or a field, such as `orders/paid`.'),
  dedupKey: z.string().nullable(),
  sizeBytes: described(z.int(), 'Of the content, in UTF-8.'),
  preview: described(z.string(), 'One line from the content, for people. Its form can change.'),
  isBinary: described(z.boolean(), 'The body is no text. The original request has its bytes.'),
  hasDifferingRepeat: described(
    z.boolean(),
    'It was sent again with another content, which was not saved. False once the delivery history no longer has that duplicate.',
  ),
  deliveries: described(z.array(delivery), 'For each subscription that the API key can use.'),
};
export const event = z.strictObject(eventFields).meta({ id: 'Event', description: 'An item as one row of a list.' });

const snippet = z.strictObject({
  place: described(z.string(), '`content`, `key`, `request`, `history` or `id`.'),
  before: z.string(),
  text: z.string(),
  after: z.string(),
});
export const foundEvent = z
  .strictObject({ ...eventFields, snippet: described(snippet, 'The text as the event has it, and its surroundings.') })
  .meta({ id: 'FoundEvent', description: 'An event that a search has found.' });

const pageFields = {
  nextCursor: described(z.string().nullable(), 'Continues with older events. Null on the last page.'),
  reachedAt: described(time.nullable(), 'All events after this time have been looked at. Null at the end.'),
  unreadable: described(
    z.array(z.strictObject({ since: time.nullable(), until: time, detail: z.string() })),
    'Times from which events can be missing, because the archive could not be read. Check this on every page.',
  ),
};

export const eventPage = z.strictObject({
  events: z.array(event),
  newerCursor: described(z.string().nullable(), 'For `after`. Null if the request had a `cursor`.'),
  filteredBy: described(z.array(z.string()), 'The names of the filters that were applied.'),
  ...pageFields,
});

export const searchPage = z.strictObject({
  events: z.array(foundEvent),
  newerCursor: described(
    z.string().optional(),
    'For `after`. Only on the first page of a search with `after`. If it is missing there, use the same `after` again.',
  ),
  match: described(z.string(), 'How this page was searched. After `whole`, a search with `anywhere` can find more.'),
  nextMatch: described(
    z.string().nullable(),
    'How the next page is searched. If it differs from `match`, `whole` has ended. Null on the last page.',
  ),
  remainingSeconds: described(
    z.int().nullable(),
    'An estimate for the further pages, if they must read every event. Null if the filters of the archive help them.',
  ),
  progress: described(z.number(), 'An estimate from 0 to 1. It begins again when `match` changes.'),
  archiveBytes: described(z.int().nullable(), 'What this page has read of the archive. Null for API keys in a space.'),
  expiredUntil: described(
    time.nullable(),
    'On the last page, if contents have expired and could not be searched: when the newest of them was saved.',
  ),
  ...pageFields,
});

export const matches = z.strictObject({
  examined: described(z.int(), 'How many recent events of the sources were held against the filter.'),
  matching: described(z.int(), 'How many of them it takes.'),
  taken: described(z.array(event), 'The newest of those that it takes.'),
  leftOut: described(z.array(event), 'The newest of the others.'),
  reachedAt: described(
    time.nullable(),
    'All events after this time have been looked at. Null if there are no older ones.',
  ),
  warnings: described(z.array(z.string()), 'Probable errors in `sources`, `where`, `orderKey` and `push`.'),
  bodies: described(
    z
      .array(
        z.strictObject({
          id: z.string(),
          path: described(z.string().optional(), 'With the query. Only if `url` has placeholders.'),
          headers: described(z.record(z.string(), z.string()).optional(), 'Those of `push.headers`.'),
          type: described(
            z.string(),
            'The Content-Type. It and `body` are empty for a push without a body of its own.',
          ),
          body: described(z.string().nullable(), 'Null if the event would be parked.'),
          isCut: described(z.boolean(), `Only the first ${MAX_PREVIEW_LENGTH} characters are shown. A push sends all.`),
          error: described(z.string().nullable(), 'Why the event would be parked.'),
        }),
      )
      .optional(),
    `With \`push\`: what it would send for the first ${MAX_PREVIEWS} events of \`taken\`.`,
  ),
});
