// The parameters of lists and searches.
import { z } from 'zod';
import { clientName } from '../../../features/auth/key-file.ts';
import { readBy } from '../../../lib/json-file/json-file.ts';
import { MAX_CURSOR_LENGTH } from '../../../model/list-cursor.ts';
import { parseItemId } from '../../../model/log-id.ts';
import { manySpaces } from '../../../features/delivery/subscription-file.ts';
import { SERVICE_SPACE } from '../../../model/space.ts';
import { EVENT_STATES } from '../../../features/search/event-states.ts';
import { STATUS_FILTER } from '../../../features/search/last-attempts.ts';
import { CHAT_FORMATS, pushUrlIn } from '../../../features/delivery/push-target.ts';
import { checkRequest, requestFields } from '../../../features/delivery/templates/request-template.ts';
import { NO_CURSOR } from '../../server/request/cursors.ts';

export const DEFAULT_EVENTS = 50;
export const MAX_EVENTS = 200;
/** Twice the largest content by default, because formatting makes a pasted one longer. */
export const MAX_TEXT_LENGTH = 2_097_152;
export const MAX_TEXTS = 20;
const MAX_TYPE_LENGTH = 300;
const A_STATUS = 'must be a text like 503, 5xx or none';
const A_LIMIT = `must be a whole number from 1 to ${MAX_EVENTS}`;

const time = z.iso.datetime({ offset: true, error: 'must be a time like 2027-01-31T00:00:00Z' }).optional();
const cursor = z.string(NO_CURSOR).max(MAX_CURSOR_LENGTH, NO_CURSOR).optional();
const limit = z.int(A_LIMIT).min(1, A_LIMIT).max(MAX_EVENTS, A_LIMIT);
const LIMIT = { description: 'The maximum number of events on the page.' };

const filters = {
  source: z
    .string('must be the name of a source')
    .regex(/^[a-z0-9._-]{1,64}$/, 'is not the name of a source')
    .optional()
    .meta({ description: 'Only events of this source or client.' }),
  since: time.meta({ description: 'Only events that were saved then or later.' }),
  until: time.meta({ description: 'Only events that were saved before this time.' }),
  state: z
    .enum(EVENT_STATES, `must be one of ${EVENT_STATES.join(', ')}`)
    .optional()
    .meta({
      description:
        'Only events that are in this state in a subscription. `failing` and `parked` are found at once; for the others, the service reads one event after the other.',
    }),
  subscription: z
    .string('must be the name of a subscription')
    .max(64, 'is not the name of a subscription')
    .optional()
    .meta({
      description: 'The subscription that `state` and `status` are about. Without them: only events that it wants.',
    }),
  status: z.string(A_STATUS).regex(STATUS_FILTER, A_STATUS).optional().meta({
    description:
      'Only events whose last attempt in a subscription got this HTTP status: `503`, `5xx`, or `none` for a failure without one. Without `state`, a status other than 2xx finds only failing and parked events.',
  }),
  type: z
    .string('must be the type of an event')
    .min(1, 'must be the type of an event')
    .max(MAX_TYPE_LENGTH, `must have at most ${MAX_TYPE_LENGTH} characters`)
    .optional()
    .meta({
      description:
        'Only events with this `type`, in any letter case. A `*` at the end stands for any rest, as in `invoice.*`. The service reads one event after the other.',
    }),
  repeat: z.literal('differs', 'must be differs').optional().meta({
    description:
      'Only events that were sent again with another content, as long as the delivery history has that duplicate.',
  }),
  cursor: cursor.meta({ description: 'The `nextCursor` of the previous page. Repeat all other parameters.' }),
};

export type Filters = Omit<z.output<z.ZodObject<typeof filters>>, 'cursor'>;

const AN_ID = 'must be the id of an item';
const itemId = z.string(AN_ID).refine((id) => parseItemId(id) !== null, AN_ID);
/** They must fit into a URL. */
const MAX_LISTED_IDS = 100;

export const eventsQuery = z.object({
  ...filters,
  after: cursor.meta({ description: 'The `newerCursor` of an earlier page: only events that were saved since.' }),
  ids: z
    .string('must be ids with commas between them')
    .transform((text) => text.split(','))
    .pipe(z.array(itemId).max(MAX_LISTED_IDS, `must have at most ${MAX_LISTED_IDS} ids`))
    .optional()
    .meta({
      description: `Only the events with these ids, up to ${MAX_LISTED_IDS} with commas between them. They are found at once.`,
    }),
  limit: z.coerce.number(A_LIMIT).pipe(limit).default(DEFAULT_EVENTS).meta(LIMIT),
});

const searchedText = z
  .string('must be a text')
  .max(MAX_TEXT_LENGTH, `must have at most ${MAX_TEXT_LENGTH} characters`)
  .regex(/\S/, 'must have more than spaces');

export const eventSearchBody = z
  .strictObject(
    {
      text: searchedText.meta({
        description:
          'Words that the content, key or request must all have, a text in quotes, the id of an item, or JSON.',
        example: '4711',
      }),
      or: z
        .array(searchedText, 'must be a list of texts')
        .max(MAX_TEXTS - 1, `must have at most ${MAX_TEXTS - 1} texts`)
        .optional()
        .meta({
          description:
            'Further texts like `text`. An event needs only one of all texts, and is read once for all. It needs `match`, and a `limit` of at least the number of texts.',
        }),
      match: z.enum(['exact', 'whole', 'anywhere'], 'must be exact, whole or anywhere').optional().meta({
        description:
          '`exact` finds the words only in a row, and not inside a longer word, number or e-mail address: use it to choose what to erase. `whole` does not find a number or short code inside a longer one, and is quick in the archive. `anywhere` finds every occurrence. By default `whole`, and then `anywhere` unless that has found the text as it was typed.',
      }),
      in: z.enum(['events', 'history'], 'must be events or history').optional().meta({
        description:
          '`history` searches the delivery history in place of the events: responses of handlers, errors of workers, and the differences of duplicates. It takes no `state`, `status`, `subscription` or `repeat`. By default `events`.',
      }),
      ...filters,
      after: cursor.meta({
        description:
          'The `newerCursor` of an earlier search: only events that were saved since it began. `beginning` searches all events, and gets the first `newerCursor`.',
      }),
      ids: z
        .array(itemId, 'must be a list of ids')
        .max(MAX_EVENTS, `must have at most ${MAX_EVENTS} ids`)
        .optional()
        .meta({ description: 'Only the events with these ids. They are found at once.' }),
      limit: limit.default(DEFAULT_EVENTS).meta(LIMIT),
    },
    'must be an object',
  )
  .refine(
    (search) =>
      search.in !== 'history' || (search.state ?? search.status ?? search.subscription ?? search.repeat) === undefined,
    {
      path: ['in'],
      error: 'cannot be history together with state, status, subscription or repeat',
    },
  )
  .refine(({ or = [], match }) => or.length === 0 || match !== undefined, { path: ['or'], error: 'needs match' })
  // Each text can be an id, and the first page has all those events.
  .refine((search) => (search.or?.length ?? 0) < Math.max(1, search.limit), {
    path: ['limit'],
    error: 'must be at least the number of texts',
  })
  .refine(({ text, or = [] }) => or.length === 0 || [text, ...or].join('').length <= MAX_TEXT_LENGTH, {
    path: ['or'],
    error: `must have at most ${MAX_TEXT_LENGTH} characters together with text`,
  });

export const triedPush = z
  .strictObject({
    as: z
      .enum(['item', ...CHAT_FORMATS])
      .default('item')
      .meta({ description: 'The chat that reads the body, or `item` for none.' }),
    url: readBy(pushUrlIn, 'an http:// or https:// URL').optional().meta({
      description: 'To recognise a chat, and to fill its placeholders. It is never called, so leave out its secrets.',
    }),
    ...requestFields,
  })
  .superRefine(checkRequest);

export const matchesBody = z.strictObject(
  {
    space: z.literal(SERVICE_SPACE, 'can only be _service; other spaces come with the API key').optional().meta({
      description: 'Tries the filter on notices. Only for API keys that manage all subscriptions.',
    }),
    spaces: manySpaces.optional().meta({ description: 'As in a subscription. It needs the scope `setup`.' }),
    sources: z
      .array(clientName)
      .min(1)
      .max(200)
      .optional()
      .meta({ description: 'As in a subscription. By default all.' }),
    where: z.record(z.string(), z.unknown()).default({}).meta({ description: 'As in a subscription.' }),
    orderKey: z.string().optional().meta({ description: 'As in a subscription. Only for `warnings`.' }),
    push: triedPush
      .optional()
      .meta({ description: 'The fields of a push that can have placeholders. The response then has `bodies`.' }),
    limit: limit.default(10).meta({ description: 'The maximum number of events in each list.' }),
  },
  'must be an object',
);

export type EventSearch = z.output<typeof eventSearchBody>;
